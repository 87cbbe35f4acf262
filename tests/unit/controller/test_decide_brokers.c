#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "common/base/canary.h"
#include "controller/decide/brokers.h"
#include "proto/kafka/kafka_errors.h"
#include "tests/unit/controller/decide_fixture.h"

/* ---- Fencing. ---- */

Test(fence, next_in_order_of_preference_leads)
{
    struct fixture *f = fixture_with(3, "2,3,1");
    fixture_fence(f, 2);
    EXPECT(f, "t", "leader 3 epoch 1 isr 3,1 elr -");
    fixture_close(f);
}

Test(fence, a_node_that_leaves_too_small_an_isr_stays_eligible)
{
    struct fixture *f = fixture_with(3, "1,2,3");
    fixture_fence(f, 1);
    fixture_fence(f, 2);
    EXPECT(f, "t", "leader 3 epoch 2 isr 3 elr 2");
    fixture_fence(f, 3);
    EXPECT(f, "t", "leader -1 epoch 3 isr - elr 2,3");
    fixture_close(f);
}

Test(fence, last_broker_of_a_lone_replica_stays_eligible_and_comes_back)
{
    struct fixture *f = fixture_with(1, "1");
    fixture_fence(f, 1);
    EXPECT(f, "t", "leader -1 epoch 1 isr - elr 1");
    fixture_unfence(f, 1);
    EXPECT(f, "t", "leader 1 epoch 2 isr 1 elr -");
    fixture_close(f);
}

Test(fence, nobody_is_elected_from_outside_of_isr_and_elr)
{
    struct fixture *f = fixture_with(3, "1,2,3");
    fixture_fence(f, 1);
    fixture_fence(f, 2);
    fixture_fence(f, 3);
    /* 1 left when enough others were in sync: it may be missing what they committed afterwards. */
    fixture_unfence(f, 1);
    EXPECT(f, "t", "leader -1 epoch 3 isr - elr 2,3");
    fixture_unfence(f, 3);
    EXPECT(f, "t", "leader -1 epoch 3 isr - elr 2,3"); /* See decide_elr_election(). */
    fixture_close(f);
}

Test(fence, is_one_batch_for_all_partitions)
{
    struct fixture *f = fixture_open();
    fixture_brokers(f, 3);
    fixture_topic(f, "a", "1,2,3");
    fixture_topic(f, "b", "2,1");
    fixture_topic(f, "c", "2,3");
    decide_fence(&f->image, 1, "a test", &f->d);
    cr_assert_eq(f->d.count, 3);
    cr_expect_eq(f->d.records[0].kind, META_PARTITION);
    cr_expect_eq(f->d.records[1].kind, META_PARTITION);
    cr_expect_eq(f->d.records[2].kind, META_BROKER_STATE);
    cr_expect_str_eq(f->d.cause, "broker 1 fenced: a test");
    fixture_commit(f);
    EXPECT(f, "b", "leader 2 epoch 0 isr 2 elr 1");
    EXPECT(f, "c", "leader 2 epoch 0 isr 2,3 elr -");
    fixture_close(f);
}

/* ---- Registration. ---- */

Test(registration, takes_the_broker_out_of_everything_in_the_batch_that_gives_its_epoch)
{
    struct fixture *f = fixture_with(3, "1,2,3");
    int64_t before = meta_broker_find(&f->image, 1)->epoch;
    cr_assert_eq(fixture_register(f, 1, 2, NULL, true), 0);
    cr_assert_eq(f->d.count, 2);
    uint64_t index = fixture_commit(f);

    const struct meta_broker *b = meta_broker_find(&f->image, 1);
    cr_expect_gt(b->epoch, before);
    cr_expect_eq(b->epoch, (int64_t)index);
    cr_expect(b->fenced);
    EXPECT(f, "t", "leader 2 epoch 1 isr 2,3 elr -");
    fixture_close(f);
}

Test(registration, leader_epoch_rises_even_if_the_same_broker_leads_again)
{
    struct fixture *f = fixture_with(1, "1");
    cr_assert_eq(fixture_register(f, 1, 2, NULL, true), 0);
    fixture_commit(f);
    fixture_unfence(f, 1);
    EXPECT(f, "t", "leader 1 epoch 2 isr 1 elr -");
    fixture_close(f);
}

Test(registration, with_a_complete_log_stays_eligible)
{
    struct fixture *f = fixture_with(2, "1,2");
    cr_assert_eq(fixture_register(f, 1, 2, NULL, true), 0);
    fixture_commit(f);
    EXPECT(f, "t", "leader 2 epoch 1 isr 2 elr 1");
    fixture_close(f);
}

Test(registration, after_a_power_failure_leaves_isr_and_elr)
{
    struct fixture *f = fixture_with(2, "1,2");
    cr_assert_eq(fixture_register(f, 1, 2, NULL, false), 0);
    fixture_commit(f);
    EXPECT(f, "t", "leader 2 epoch 1 isr 2 elr - last 1");
    cr_assert_eq(fixture_register(f, 1, 3, NULL, true), 0);
    fixture_commit(f);
    fixture_unfence(f, 1);
    cr_assert_eq(fixture_alter_isr(f, "t", 2, "2,1"), 0);
    EXPECT(f, "t", "leader 2 epoch 1 isr 2,1 elr -");
    fixture_close(f);
}

Test(registration, of_the_last_ones_after_a_power_failure_is_in_last_known_elr)
{
    struct fixture *f = fixture_with(2, "1,2");
    fixture_fence(f, 1);
    fixture_fence(f, 2);
    EXPECT(f, "t", "leader -1 epoch 2 isr - elr 1,2");
    cr_assert_eq(fixture_register(f, 2, 2, NULL, false), 0);
    fixture_commit(f);
    EXPECT(f, "t", "leader -1 epoch 2 isr - elr 1 last 2");
    cr_assert_eq(fixture_register(f, 1, 2, NULL, false), 0);
    fixture_commit(f);
    EXPECT(f, "t", "leader -1 epoch 2 isr - elr - last 2,1");

    /* Nobody leads until both have reported their log end offsets
     * (test_decide_leader_recovery.c). */
    fixture_unfence(f, 2);
    fixture_unfence(f, 1);
    EXPECT(f, "t", "leader -1 epoch 2 isr - elr - last 2,1");
    fixture_close(f);
}

Test(registration, of_the_last_ones_with_empty_disks_waits_for_lagging_replicas)
{
    struct fixture *f = fixture_with(3, "1,2,3");
    for (int32_t id = 3; id >= 1; id--) fixture_fence(f, id);
    EXPECT(f, "t", "leader -1 epoch 1 isr - elr 2,1");
    cr_assert_eq(fixture_register_empty(f, 1, 2), 0);
    fixture_commit(f);
    EXPECT(f, "t", "leader -1 epoch 1 isr - elr 2 last 1,3");
    cr_assert_eq(fixture_register_empty(f, 2, 2), 0);
    fixture_commit(f);
    EXPECT(f, "t", "leader -1 epoch 1 isr - elr - last 1,3,2");
    fixture_close(f);
}

Test(registration, kill_9_of_everything_needs_no_operator)
{
    struct fixture *f = fixture_with(3, "1,2,3");
    for (int32_t id = 1; id <= 3; id++) fixture_fence(f, id);
    for (int32_t id = 1; id <= 3; id++) {
        cr_assert_eq(fixture_register(f, id, 2, NULL, true), 0);
        fixture_commit(f);
    }
    for (int32_t id = 1; id <= 3; id++) fixture_unfence(f, id);
    struct log_ends ends = {0};
    for (int32_t id = 2; id <= 3; id++) {
        struct rpc_log_end reported = {
            .topic_id = meta_topic_by_name(&f->image, slice_of_text("t"))->id, .end = 7};
        log_ends_put(&ends, &f->image, id, &reported, 0);
    }
    decide_elr_elections(&f->image, &ends, 0, 1000, &f->d);
    fixture_commit(f);
    log_ends_close(&ends);
    EXPECT(f, "t", "leader 2 epoch 4 isr 2 elr 3");
    fixture_close(f);
}

Test(registration, of_another_cluster_is_refused_with_both_named)
{
    struct fixture *f = fixture_open();
    struct rpc_msg m = {.kind = RPC_REGISTER, .register_broker.level_max = META_LEVEL};
    struct slice why;
    m.register_broker.id = 1;
    m.register_broker.cluster_id = slice_of_text("BBBBBBBBBBBBBBBBBBBBBB");
    cr_expect_eq(decide_register(&f->image, &m, f->image.index + 1, &f->d, &why),
                 KAFKA_INCONSISTENT_CLUSTER_ID);
    char text[256];
    snprintf(text, sizeof text, "%.*s", (int)why.size, (const char *)why.data);
    cr_expect_not_null(strstr(text, "BBBBBBBBBBBBBBBBBBBBBB"));
    cr_expect_not_null(strstr(text, "AAAAAAAAAAAAAAAAAAAAAA"));
    fixture_close(f);
}

Test(registration, that_is_invalid_in_itself_is_refused_and_leaves_nothing)
{
    struct fixture *f = fixture_open();
    struct rpc_msg m = {.kind = RPC_REGISTER, .register_broker.level_max = META_LEVEL};
    struct slice why;
    m.register_broker.id = 1;
    cr_expect_eq(decide_register(&f->image, &m, f->image.index + 1, &f->d, &why),
                 KAFKA_INVALID_REGISTRATION);
    cr_expect_eq(f->d.count, 0);
    fixture_close(f);
}

Test(registration, of_the_first_broker_brings_its_seeds)
{
    struct fixture *f = fixture_open();
    struct rpc_msg m = {.kind = RPC_REGISTER, .register_broker.level_max = META_LEVEL};
    struct slice why;
    m.register_broker.id = 1;
    m.register_broker.incarnation.bytes[0] = 1;
    m.register_broker.shard_count = 1;
    m.register_broker.listener_count = 1;
    m.register_broker.listeners[0] = (struct meta_listener){.name = slice_of_text("X"),
                                                            .host = slice_of_text("h"),
                                                            .port = 1,
                                                            .protocol = slice_of_text("PLAINTEXT")};
    m.register_broker.replication_listener = slice_of_text("X");
    m.register_broker.version = slice_of_text("1");
    m.register_broker.seed_count = 3;
    m.register_broker.seeds[0] = slice_of_text("default.replication.factor=1");
    m.register_broker.seeds[1] = slice_of_text("num.partitions=none");
    m.register_broker.seeds[2] = slice_of_text("log.segment.bytes=1048576");
    cr_assert_eq(decide_register(&f->image, &m, f->image.index + 1, &f->d, &why), 0);
    fixture_commit(f);
    cr_expect_str_eq(meta_config_find(&f->image, 4, "", "default.replication.factor"), "1");
    cr_expect_str_eq(meta_config_find(&f->image, 4, "", "log.segment.bytes"), "1048576");
    cr_expect_null(meta_config_find(&f->image, 4, "", "num.partitions"));
    fixture_close(f);
}

/* ---- Controlled shutdown. ---- */

Test(stop, hands_over_what_it_leads_and_leaves_the_rest)
{
    struct fixture *f = fixture_with(3, "1,2,3");
    fixture_topic(f, "alone", "1");
    fixture_topic(f, "followed", "2,1,3");
    fixture_stop(f, 1);
    EXPECT(f, "t", "leader 1 epoch 0 isr 1,2,3 elr - successor 2");
    EXPECT(f, "followed", "leader 2 epoch 0 isr 2,3 elr -");
    cr_expect_eq(fixture_hand_over(f, "t", 1, 2, 0), 0);
    EXPECT(f, "t", "leader 2 epoch 1 isr 2,3 elr -");
    EXPECT(f, "alone", "leader -1 epoch 1 isr - elr 1");
    cr_expect_eq(meta_broker_find(&f->image, 1)->isr_count, 0);
    cr_expect_not(meta_broker_find(&f->image, 1)->fenced);

    fixture_fence(f, 1);
    cr_assert_eq(fixture_register(f, 1, 2, NULL, true), 0);
    fixture_commit(f);
    fixture_unfence(f, 1);
    EXPECT(f, "alone", "leader 1 epoch 2 isr 1 elr -");
    fixture_close(f);
}

/* ---- Canaries. ---- */

Test(canary, electing_outside_of_the_isr_is_possible_only_when_requested)
{
    struct fixture *f = fixture_with(3, "1,2,3");
    cr_assert_eq(fixture_alter_isr(f, "t", 1, "1,3"), 0);
    canary_active = CANARY_elect_outside_isr;
    fixture_fence(f, 1);
    EXPECT(f, "t", "leader 2 epoch 1 isr 2 elr -");
    fixture_close(f);
}

/* ---- Last copies. ---- */

static void set_level(struct fixture *f, int32_t level)
{
    *decision_add(&f->d, META_FEATURE) = (struct meta_record){
        META_FEATURE, .feature = {slice_of_text(META_FEATURE_METADATA), level}};
    fixture_commit(f);
}

/* Returns whether the heartbeat of broker 1, which has one log directory, has changed anything. */
static bool report_dir(struct fixture *f, uint8_t dir, bool is_known, uint32_t count)
{
    struct rpc_msg m = {RPC_HEARTBEAT, .heartbeat = {.id = 1, .dir_count = 1}};
    m.heartbeat.dirs[0] = (struct last_copies){{{dir}}, count, .is_listed = is_known};
    decide_last_copies(&f->image, &m, &f->d);
    if (f->d.count == 0) return false;

    fixture_commit(f);
    return true;
}

Test(last_copies, a_report_stays_until_the_broker_has_listed_its_quarantine_again)
{
    struct fixture *f = fixture_with(2, "2");
    set_level(f, META_LEVEL_MIRROR);
    cr_expect_not(report_dir(f, 1, true, 2), "the level is too low");
    set_level(f, META_LEVEL_HISTORY);
    cr_expect_not(report_dir(f, 1, false, 0));
    cr_expect_not(meta_broker_find(&f->image, 1)->has_reported);
    cr_expect(report_dir(f, 1, true, 0), "an empty report is not the same as none");
    cr_expect_not(report_dir(f, 1, true, 0));
    cr_expect(report_dir(f, 1, true, 2));
    cr_expect_not(report_dir(f, 1, true, 2));

    fixture_fence(f, 1);
    cr_assert_eq(fixture_register(f, 1, 9, NULL, true), KAFKA_NONE);
    fixture_commit(f);
    cr_expect_not(report_dir(f, 1, false, 0));
    cr_expect(report_dir(f, 2, true, 0), "the first directory is missing");
    cr_expect_not(report_dir(f, 2, true, 0));

    struct meta_image copy = {0};
    struct writer snapshot = writer_with(1 << 20);
    meta_snapshot_write(&f->image, &snapshot);
    cr_assert_eq(meta_snapshot_read(writer_slice(&snapshot), &copy), 0);
    const struct meta_broker *b = meta_broker_find(&copy, 1);
    cr_expect(b->has_reported && b->reported_dir_count == 1);
    cr_expect(b->last_copies[0].count == 2 && b->last_copies[0].is_missing);
    cr_expect_not(meta_broker_find(&copy, 2)->has_reported);
    writer_close(&snapshot);
    meta_image_close(&copy);

    cr_expect(report_dir(f, 1, true, 0));
    cr_expect_eq(meta_broker_find(&f->image, 1)->reported_dir_count, 0);
    fixture_close(f);
}
