/* A deleted topic is restored completely, or the request is refused with a reason. */
#include <criterion/criterion.h>
#include <string.h>

#include "controller/decide/disks.h"
#include "controller/decide/quorum_recovery.h"
#include "controller/decide/topics/deleted_topics.h"
#include "controller/decide/topics/topics.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/meta_history.h"
#include "tests/unit/controller/decide_fixture.h"

#define NOW_MS 1000000
#define DELAY_MS 60000 /* Unless the topic overrides it. */

static void set_level(struct fixture *f, int32_t level)
{
    struct meta_record *r = decision_add(&f->d, META_FEATURE);
    r->feature.name = slice_of_text("metadata.version");
    r->feature.level = level;
    fixture_commit(f);
}

static struct fixture *open_cluster(void)
{
    struct fixture *f = fixture_open();
    fixture_brokers(f, 3);
    set_level(f, META_LEVEL_RESTORE);
    return f;
}

static void delete_topic(struct fixture *f, const char *name)
{
    struct slice names[] = {slice_of_text(name)};
    struct delete_topics_request request = {.topic_names = {.items = names, .count = 1}};
    struct delete_topics_response reply;
    cr_assert_eq(decide_delete_topics(&f->image, &request, NOW_MS, &f->d, &reply), 0);
    const struct delete_topics_response_topic *r = reply.responses.items;
    cr_assert_eq(r[0].error_code, KAFKA_NONE);
    fixture_commit(f);
}

/* Kafka's code; committed if there is something to commit. */
static int16_t act_on(struct fixture *f, enum deleted_action action,
                      struct restore_topics_request_topic topic)
{
    struct restore_topics_request request = {.action = (int8_t)action,
                                             .topics = {.items = &topic, .count = 1}};
    struct restore_topics_response reply;
    cr_assert_eq(decide_restore_topics(&f->image, &request, NOW_MS, &f->d, &reply), 0);
    const struct restore_topics_response_topic *r = reply.topics.items;
    int16_t error = r[0].error_code;
    if (f->d.count > 0) fixture_commit(f);
    return error;
}

static int16_t act(struct fixture *f, enum deleted_action action, const char *name)
{
    return act_on(f, action, (struct restore_topics_request_topic){.name = slice_of_text(name)});
}

/* Restarts the broker with the same log, which is complete unless the power failed. */
static void register_again(struct fixture *f, int32_t id, bool is_log_intact)
{
    cr_assert_eq(fixture_register(f, id, 2, NULL, is_log_intact), KAFKA_NONE);
    fixture_commit(f);
}

/* Of a name that has been used. */
static struct uuid recreate(struct fixture *f, const char *name)
{
    struct uuid id = {{9}};
    struct meta_record *r = decision_add(&f->d, META_TOPIC);
    r->topic.id = id;
    r->topic.name = slice_of_text(name);
    fixture_commit(f);
    return id;
}

Test(deleted_topics, a_topic_is_restored_with_its_id_its_settings_and_a_new_leader_epoch)
{
    struct fixture *f = open_cluster();
    struct uuid id = fixture_topic(f, "a", "1,2,3");
    fixture_config(f, 2, "a", "retention.ms", "77");
    delete_topic(f, "a");
    cr_expect_null(meta_topic_by_name(&f->image, slice_of_text("a")));
    cr_expect_null(meta_config_find(&f->image, 2, "a", "retention.ms"));
    cr_expect_eq(f->image.topic_count, 0);

    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_NONE);
    const struct meta_topic *t = meta_topic_by_name(&f->image, slice_of_text("a"));
    cr_assert_not_null(t);
    cr_expect(uuid_equal(t->id, id));
    cr_expect_str_eq(meta_config_find(&f->image, 2, "a", "retention.ms"), "77");
    cr_expect_str_eq(fixture_text(f, "a"), "leader 1 epoch 1 isr 1,2,3 elr -");
    cr_expect_null(f->image.deleted);
    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    fixture_close(f);
}

Test(deleted_topics, the_previous_leader_leads_again)
{
    struct fixture *f = open_cluster();
    fixture_topic(f, "a", "1,2,3");
    fixture_fence(f, 1);
    fixture_unfence(f, 1);
    cr_assert_eq(fixture_alter_isr(f, "a", 2, "1,2,3"), KAFKA_NONE);
    cr_assert_eq(fixture_partition(f, "a", 0)->leader, 2);
    delete_topic(f, "a");
    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_NONE);
    cr_expect_eq(fixture_partition(f, "a", 0)->leader, 2);
    cr_expect_eq(meta_unclean_epoch(fixture_partition(f, "a", 0)), 0, "no record can be lost");
    fixture_close(f);
}

Test(deleted_topics, a_replica_that_was_started_again_with_a_complete_log_is_in_sync)
{
    struct fixture *f = open_cluster();
    fixture_topic(f, "a", "1,2,3");
    delete_topic(f, "a");
    for (int32_t id = 1; id <= 3; id++) {
        fixture_fence(f, id);
        register_again(f, id, true);
    }
    fixture_unfence(f, 1);
    fixture_unfence(f, 2);
    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_NONE);
    EXPECT(f, "a", "leader 1 epoch 1 isr 1,2 elr -");
    fixture_close(f);
}

Test(deleted_topics, a_replica_that_lost_its_power_meanwhile_is_not_in_sync)
{
    struct fixture *f = open_cluster();
    fixture_topic(f, "a", "1,2,3");
    delete_topic(f, "a");
    register_again(f, 1, false);
    register_again(f, 1, true); /* A later restart with a complete log does not restore the lost
                                 * records. */
    fixture_unfence(f, 1);
    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_NONE);
    EXPECT(f, "a", "leader 2 epoch 1 isr 2,3 elr -");
    fixture_close(f);
}

Test(deleted_topics, last_known_elr_is_kept_until_a_sole_leader_proposes)
{
    struct fixture *f = open_cluster();
    fixture_topic(f, "a", "1,2,3");
    fixture_config(f, 2, "a", "min.insync.replicas", "1");
    delete_topic(f, "a");
    fixture_fence(f, 2);
    fixture_fence(f, 3);
    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_NONE);
    EXPECT(f, "a", "leader 1 epoch 1 isr 1 elr - last 2,3");
    fixture_close(f);
}

Test(deleted_topics, no_leader_is_elected_until_a_complete_replica_returns)
{
    struct fixture *f = open_cluster();
    fixture_topic(f, "a", "1,2,3");
    delete_topic(f, "a");
    register_again(f, 1, false);
    fixture_unfence(f, 1);
    register_again(f, 2, false);
    fixture_fence(f, 3);
    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_NONE);
    EXPECT(f, "a", "leader -1 epoch 2 isr - elr 3 last 1,2");
    fixture_unfence(f, 3);
    cr_expect_eq(fixture_partition(f, "a", 0)->leader, 3);
    fixture_close(f);
}

static void report_disk(struct fixture *f, int32_t id, enum rpc_disk disk)
{
    const struct meta_topic *t = meta_topic_by_name(&f->image, slice_of_text("a"));
    struct rpc_replica_disk report = {.topic_id = t->id, .disk = disk, .successor = META_NOBODY};
    struct rpc_msg m = {.kind = RPC_DISKS};
    m.disks.id = id;
    m.disks.count = 1;
    m.disks.replicas = &report;
    decide_disks(&f->image, &m, &f->d);
    fixture_commit(f);
}

Test(deleted_topics, a_stalled_replica_stays_eligible_and_a_lost_one_does_not)
{
    struct fixture *f = open_cluster();
    fixture_topic(f, "a", "1,2,3");
    fixture_config(f, 2, "a", "min.insync.replicas", "3");
    report_disk(f, 3, RPC_DISK_SLOW);
    report_disk(f, 2, RPC_DISK_SLOW);
    report_disk(f, 1, RPC_DISK_LOST);
    EXPECT(f, "a", "leader -1 epoch 1 isr - elr 3,2 last 1 offline 3,2,1");
    delete_topic(f, "a");
    register_again(f, 3, false);
    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_NONE);
    EXPECT(f, "a", "leader -1 epoch 3 isr - elr 2 last 1,3 offline 3,2,1");
    report_disk(f, 2, RPC_DISK_HEALTHY);
    cr_expect_eq(fixture_partition(f, "a", 0)->leader, 2);
    cr_expect_eq(meta_unclean_epoch(fixture_partition(f, "a", 0)), 0);
    fixture_close(f);
}

Test(deleted_topics, replicas_stay_eligible_below_the_min_isr_of_the_restored_topic)
{
    for (int is_own = 0; is_own <= 1; is_own++) {
        struct fixture *f = open_cluster();
        fixture_topic(f, "a", "1,2,3");
        fixture_config(f, 4, "", "min.insync.replicas", is_own ? "1" : "2");
        if (is_own) fixture_config(f, 2, "a", "min.insync.replicas", "2");
        delete_topic(f, "a");
        (void)recreate(f, "a");
        fixture_config(f, 2, "a", "min.insync.replicas", "1");
        fixture_fence(f, 2);
        fixture_fence(f, 3);
        cr_expect_eq(act(f, DELETED_REPLACE, "a"), KAFKA_NONE);
        EXPECT(f, "a", "leader 1 epoch 1 isr 1 elr 2,3");
        fixture_close(f);
    }
}

Test(deleted_topics, no_replica_stays_eligible_if_the_elected_one_commits_alone)
{
    struct fixture *f = open_cluster();
    fixture_config(f, 4, "", "min.insync.replicas", "2");
    fixture_topic(f, "a", "1,2");
    fixture_fence(f, 2);
    fixture_unfence(f, 2);
    delete_topic(f, "a");
    fixture_config(f, 4, "", "min.insync.replicas", "1");
    fixture_fence(f, 1);
    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_NONE);
    EXPECT(f, "a", "leader 2 epoch 1 isr 2 elr - last 1");
    fixture_close(f);
}

Test(deleted_topics, after_a_recovery_of_the_quorum_all_replicas_are_asked)
{
    struct fixture *f = open_cluster();
    fixture_topic(f, "a", "1,2,3");
    delete_topic(f, "a");
    fixture_fence(f, 3);
    cr_assert(decide_quorum_recovery(&f->image, f->image.index, &f->d));
    fixture_commit(f);
    for (int32_t id = 1; id <= 3; id++) {
        register_again(f, id, true);
        fixture_unfence(f, id);
    }
    cr_expect_eq(act(f, DELETED_RESTORE, "a"), KAFKA_NONE);
    EXPECT(f, "a", "leader -1 epoch 2 isr - elr - last 1,2,3");
    fixture_close(f);
}

Test(deleted_topics, a_name_that_is_taken_is_refused_with_a_reason)
{
    struct fixture *f = open_cluster();
    fixture_topic(f, "a.b", "1,2,3");
    delete_topic(f, "a.b");
    struct uuid second = recreate(f, "a.b");
    cr_expect_eq(act(f, DELETED_RESTORE, "a.b"), KAFKA_TOPIC_ALREADY_EXISTS);
    cr_expect(uuid_equal(meta_topic_by_name(&f->image, slice_of_text("a.b"))->id, second));
    delete_topic(f, "a.b");
    fixture_topic(f, "a_b", "1,2,3");
    cr_expect_eq(act(f, DELETED_RESTORE, "a.b"), KAFKA_INVALID_TOPIC_EXCEPTION);
    delete_topic(f, "a_b");
    cr_expect_eq(act(f, DELETED_RESTORE, "a.b"), KAFKA_NONE);
    /* Of two, the one that was deleted last. */
    cr_expect(uuid_equal(meta_topic_by_name(&f->image, slice_of_text("a.b"))->id, second));
    fixture_close(f);
}

/* A producer recreates the topic within milliseconds of its deletion. */
Test(deleted_topics, a_restored_topic_reclaims_its_name_and_the_other_stays_restorable)
{
    struct fixture *f = open_cluster();
    struct uuid first = fixture_topic(f, "a", "1,2,3");
    fixture_config(f, 2, "a", "retention.ms", "77");
    delete_topic(f, "a");
    struct uuid second = recreate(f, "a");
    for (int round = 0; round < 2; round++) {
        cr_expect_eq(act(f, DELETED_REPLACE, "a"), KAFKA_NONE);
        struct uuid there = round == 0 ? first : second, gone = round == 0 ? second : first;
        cr_expect(uuid_equal(meta_topic_by_name(&f->image, slice_of_text("a"))->id, there));
        cr_expect_not_null(meta_deleted_find(&f->image, gone));
        bool has_config = meta_config_find(&f->image, 2, "a", "retention.ms") != NULL;
        cr_expect_eq(has_config, round == 0);
    }
    fixture_close(f);
}

Test(deleted_topics, a_name_with_a_dot_replaces_only_itself)
{
    struct fixture *f = open_cluster();
    struct uuid first = fixture_topic(f, "a.b", "1,2,3");
    delete_topic(f, "a.b");
    fixture_topic(f, "a_b", "1,2,3");
    cr_expect_eq(act(f, DELETED_REPLACE, "a.b"), KAFKA_INVALID_TOPIC_EXCEPTION);
    delete_topic(f, "a_b");
    (void)recreate(f, "a.b");
    cr_expect_eq(act(f, DELETED_REPLACE, "a.b"), KAFKA_NONE);
    cr_expect(uuid_equal(meta_topic_by_name(&f->image, slice_of_text("a.b"))->id, first));
    fixture_close(f);
}

Test(deleted_topics, deletion_is_final_when_the_delay_is_over_or_at_once_where_there_is_none)
{
    struct fixture *f = open_cluster();
    fixture_topic(f, "a", "1,2,3");
    fixture_topic(f, "b", "1,2,3");
    fixture_config(f, 2, "b", "file.delete.delay.ms", "0");
    delete_topic(f, "b");
    cr_expect_null(f->image.deleted);
    cr_expect_eq(next_purge_ms(&f->image, NOW_MS), -1);

    delete_topic(f, "a");
    cr_expect_eq(next_purge_ms(&f->image, NOW_MS), DELAY_MS);
    decide_purge_expired(&f->image, NOW_MS + DELAY_MS - 1, &f->d);
    cr_expect_eq(f->d.count, 0);
    decide_purge_expired(&f->image, NOW_MS + DELAY_MS, &f->d);
    cr_expect_eq(f->d.count, 1);
    fixture_commit(f);
    cr_expect_null(f->image.deleted);

    fixture_topic(f, "c", "1,2,3");
    delete_topic(f, "c");
    cr_expect_eq(act(f, DELETED_LIST, "c"), KAFKA_NONE);
    cr_expect_eq(act(f, DELETED_DROP, "c"), KAFKA_NONE);
    cr_expect_eq(act(f, DELETED_RESTORE, "c"), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    fixture_close(f);
}

Test(deleted_topics, a_cluster_of_the_first_level_deletes_permanently)
{
    struct fixture *f = fixture_open();
    fixture_brokers(f, 3);
    set_level(f, 1);
    fixture_topic(f, "a", "1,2,3");
    delete_topic(f, "a");
    cr_expect_null(f->image.deleted);
    fixture_close(f);
}

Test(deleted_topics, a_repeated_request_by_id_is_applied_once)
{
    struct fixture *f = open_cluster();
    struct restore_topics_request_topic first = {.topic_id = fixture_topic(f, "a", "1,2,3")};
    delete_topic(f, "a");
    struct uuid second = recreate(f, "a");
    for (int i = 0; i < 2; i++) {
        cr_expect_eq(act_on(f, DELETED_REPLACE, first), KAFKA_NONE);
        const struct meta_topic *t = meta_topic_by_name(&f->image, slice_of_text("a"));
        cr_expect(uuid_equal(t->id, first.topic_id));
        cr_expect_not_null(meta_deleted_find(&f->image, second));
    }
    fixture_close(f);
}
