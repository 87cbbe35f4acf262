/* Replicas that lack offsets after `jackdaw log repair`. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "controller/decide/partitions.h"
#include "controller/quorum/quorum.h"
#include "journal/format/files.h"
#include "journal/format/statement.h"
#include "proto/meta/meta_holes.h"
#include "tests/sim/cluster/disk_log.h"
#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"
#include "tests/sim/world/sim_files.h"

#define REPLICA_DIR CLUSTER_LOG_DIR "/data-0"
#define RECORDS 65 /* In segments of ten. */

static struct cluster_rig rig;

#define WAIT(condition)                                              \
    for (uint32_t waited_ms = 0; !(condition); waited_ms += 20) {    \
        cr_assert_lt(waited_ms, 60000, "timed out: %s", #condition); \
        cluster_rig_run_ms(&rig, 20);                                \
    }

static void close_rig(void)
{
    cluster_rig_close(&rig);
}

TestSuite(holes, .fini = close_rig);

static struct cluster_node *broker(int32_t id)
{
    return &rig.cluster.brokers[id - 1];
}

static const struct meta_partition *state(void)
{
    return meta_partition_find(controller_image(cluster_active(&rig.cluster)), rig.topic_id, 0);
}

static void expect(struct command_result r, int status, const char *text)
{
    cr_assert(r.status == status && strstr(r.out, text) != NULL, "%d\n%s%s", r.status, r.out,
              r.err);
}

static void open_with(uint32_t broker_count, uint32_t records)
{
    struct cluster_options o = upload_rig_options(broker_count);
    o.world.verbose = getenv("VERBOSE") != NULL;
    upload_rig_open(&rig, &o, 1);
    upload_rig_set(&rig, "retention.ms=-1 min.insync.replicas=1");
    upload_rig_fill(&rig, 0, records);
}

static void stop(int32_t id)
{
    sim_node_stop(broker(id)->node);
    WAIT(sim_node_state(broker(id)->node) == SIM_DOWN);
}

static void remove_segment(int32_t id, int64_t base)
{
    sim_files_remove(broker(id)->node, files_segment(REPLICA_DIR, base, ".log").text);
}

static void run(const char *line)
{
    expect(command_run(&rig.cluster, "%s", line), 0, "");
}

static void repair(int32_t id)
{
    expect(command_run_on(broker(id), "log repair " REPLICA_DIR " --yes"), 0, "lost: offsets");
}

static bool count_batch(void *count, struct slice batch, const struct record_batch_header *header)
{
    (void)batch;
    *(int32_t *)count += header->record_count;
    return true;
}

static int32_t records_of(int32_t id)
{
    struct disk_log log = {0};
    int32_t count = 0;
    (void)disk_log_read(&log, sim_node_fs(broker(id)->node), REPLICA_DIR, INT64_MAX, count_batch,
                        &count);
    return count;
}

/* All replicas are in sync, and state only the known losses. */
static bool is_settled(void)
{
    const struct holes *lost = meta_holes_entry(state(), META_HOLES_LOST);
    for (uint32_t i = 0; i < state()->replicas.count; i++) {
        int32_t id = state()->replicas.ids[i];
        const struct partition *p = cluster_replica(broker(id), rig.topic_id, 0);
        struct log_statement stated;
        if (p == NULL || p->replica.role == REPLICA_NONE || !id_set_has(&state()->isr, id))
            return false;
        cr_assert_eq(statement_load(sim_node_fs(broker(id)->node), REPLICA_DIR, &stated), 0);
        if (!holes_equal(&stated.holes, lost) || !holes_equal(meta_holes_entry(state(), id), lost))
            return false;
    }
    return true;
}

static void expect_records(int32_t count)
{
    WAIT(is_settled());
    for (uint32_t i = 0; i < state()->replicas.count; i++) {
        int32_t id = state()->replicas.ids[i];
        cr_expect_eq(records_of(id), count, "broker %d has %d", id, records_of(id));
    }
}

static void repair_one_of_three(void)
{
    open_with(3, RECORDS);
    stop(1);
    remove_segment(1, 10);
    repair(1);
    cluster_start(broker(1));
}

Test(holes, a_repaired_replica_fetches_its_hole_again)
{
    repair_one_of_three();
    expect_records(RECORDS);
    cr_expect_null(state()->losses);
}

Test(holes, canary_it_counts_as_complete)
{
    canary_active = CANARY_hole_unstated;
    repair_one_of_three();
    WAIT(state()->isr.count == 3);
    cr_expect_eq(records_of(1), RECORDS - 10);
}

Test(holes, a_crash_at_any_time_leaves_no_unstated_hole)
{
    repair_one_of_three();
    for (uint32_t ms = 10; !is_settled(); ms += ms / 4) {
        cr_assert_lt(ms, 60000);
        sim_node_kill(broker(1)->node);
        cluster_start(broker(1));
        cluster_rig_run_ms(&rig, ms);
    }
    expect_records(RECORDS);
}

Test(holes, replicas_with_different_holes_lose_only_what_both_lack)
{
    open_with(2, RECORDS);
    stop(1);
    stop(2);
    for (int64_t base = 10; base <= 50; base += 10) {
        if (base != 40) remove_segment(base == 30 ? 2 : 1, base);
    }
    remove_segment(2, 20);
    for (int32_t id = 1; id <= 2; id++) repair(id);
    for (int32_t id = 1; id <= 2; id++) cluster_start(broker(id));
    expect_records(RECORDS - 10);
    cr_assert_eq(state()->losses->count, 1);
    cr_expect(meta_holes_are_lost(state(), &(struct holes){1, {{20, 30}}}));
}

/* Broker 1 was the last leader. Broker 2 ends at `end`. */
static void stop_follower_then_leader(uint32_t end)
{
    open_with(2, end);
    stop(2);
    upload_rig_fill(&rig, 0, RECORDS - end);
    stop(1);
}

/* Broker 2 has the offsets below `end`. Broker 1 has all but 10 to 19, and does not lead. */
static void repair_beside_a_stopped_follower(uint32_t end)
{
    stop_follower_then_leader(end);
    remove_segment(1, 10);
    repair(1);
    cluster_start(broker(1));
    cluster_rig_run_ms(&rig, 15000);
    cr_assert_eq(state()->leader, META_NOBODY);
}

Test(holes, a_follower_that_is_behind_fills_the_hole_of_the_last_leader)
{
    repair_beside_a_stopped_follower(25);
    expect(command_run(&rig.cluster, "why data-0"), 1, "lacks offsets 10 to 19");
    cluster_start(broker(2));
    expect_records(RECORDS);
    cr_expect_null(state()->losses);
}

Test(holes, a_follower_that_ends_within_the_hole_fills_a_part_of_it)
{
    repair_beside_a_stopped_follower(15);
    cluster_start(broker(2));
    expect_records(RECORDS - 5);
    cr_expect(meta_holes_are_lost(state(), &(struct holes){1, {{15, 20}}}));
    cr_expect_not(meta_holes_are_lost(state(), &(struct holes){1, {{14, 15}}}));
}

Test(holes, a_hole_that_an_operator_gives_up_is_still_filled_later)
{
    repair_beside_a_stopped_follower(25);
    const struct partition *p = cluster_replica(broker(1), rig.topic_id, 0);
    cr_expect_eq(partition_readable_end(p, 0), 10);
    expect(command_run(&rig.cluster, "partitions recover data-0 --yes"), 0, "lacks offsets 10 to");
    WAIT(partition_leads(p));
    cr_expect_eq(partition_readable_end(p, 0), INT64_MAX);
    cluster_start(broker(2));
    expect_records(RECORDS);
}

static bool has_pending_loss(void)
{
    return known_losses_state(state()->losses) != LOSS_STATE_NONE;
}

static bool prints(const char *line, const char *text)
{
    return strstr(command_run(&rig.cluster, "%s", line).out, text) != NULL;
}

Test(holes, a_filled_hole_is_no_loss_and_its_segment_no_last_copy)
{
    stop_follower_then_leader(RECORDS);
    cr_assert_eq(
        sim_disk_flip(broker(1)->node, files_segment(REPLICA_DIR, 40, ".log").text, 200, 1), 0);
    expect(command_run_on(broker(1), "log repair " REPLICA_DIR " --yes"), 0, "lost: offset 40");
    cluster_start(broker(1));
    cluster_rig_run_ms(&rig, 15000);
    run("partitions recover data-0 --yes");
    cr_assert(has_pending_loss());
    cluster_start(broker(2));
    expect_records(RECORDS);
    WAIT(!has_pending_loss());
    for (int i = 0; prints("doctor", "last copy"); i++) {
        cr_assert_lt(i, 20, "%s", command_run(&rig.cluster, "doctor").out);
        cluster_rig_run_ms(&rig, 5000);
    }
    cr_expect_null(state()->holes);
}

Test(holes, a_loss_stays_if_the_next_leader_has_only_a_part_of_the_hole)
{
    repair_beside_a_stopped_follower(15);
    run("partitions recover data-0 --yes");
    cluster_start(broker(2));
    expect_records(RECORDS - 5);
    cr_expect(has_pending_loss());
}

Test(holes, a_loss_stays_if_the_next_leader_ends_below_the_hole)
{
    repair_beside_a_stopped_follower(5);
    run("partitions recover data-0 --yes");
    stop(1);
    cluster_start(broker(2));
    cluster_rig_run_ms(&rig, 15000);
    run("partitions recover data-0 --yes");
    WAIT(state()->leader == 2);
    cluster_rig_run_ms(&rig, 5000);
    cr_expect(has_pending_loss());
}

Test(holes, the_advice_for_a_corrupt_last_leader_loses_nothing)
{
    stop_follower_then_leader(RECORDS - 1);
    remove_segment(1, 10);
    cluster_start(broker(1));
    WAIT(id_set_has(&state()->offline, 1));
    for (int round = 0; round < 2; round++) {
        cluster_rig_run_ms(&rig, 15000);
        const char *why = "why data-0 --timeout 1";
        cr_expect(prints(why, "run `jackdaw log repair`, and start all replicas"));
        cr_expect(prints(why, "see the log of broker 1"));
        cr_expect(prints("doctor", "`jackdaw log repair` loses only"));
        if (round == 0) cluster_start(broker(2));
    }
    stop(1);
    repair(1);
    cluster_start(broker(1));
    expect_records(RECORDS);
}

Test(holes, canary_readers_pass_an_unreported_hole)
{
    canary_active = CANARY_hole_skipped;
    repair_beside_a_stopped_follower(25);
    cr_expect_eq(partition_readable_end(cluster_replica(broker(1), rig.topic_id, 0), 0), INT64_MAX);
}

Test(holes, a_replica_keeps_its_records_while_the_leader_has_them_only_corrupt)
{
    open_with(2, RECORDS);
    stop(1);
    remove_segment(1, 10);
    repair(1);
    cr_assert_eq(
        sim_disk_flip(broker(2)->node, files_segment(REPLICA_DIR, 40, ".log").text, 200, 1), 0);
    cluster_start(broker(1));
    cluster_rig_run_ms(&rig, 10000);
    cr_assert_eq(records_of(1), RECORDS - 10);

    stop(2);
    expect(command_run_on(broker(2), "log repair " REPLICA_DIR " --yes"), 0, "lost: offset 40");
    cluster_start(broker(2));
    expect_records(RECORDS);
    cr_expect_null(state()->losses);
}

/* Broker 1 starts at its hole, so its fetch has no epoch. Broker 2 is elected with five records. */
static void elect_log_that_ends_below_a_hole(uint32_t new_records)
{
    open_with(2, 5);
    stop(2);
    upload_rig_fill(&rig, 0, RECORDS - 5);
    stop(1);
    cr_assert_eq(
        sim_disk_flip(broker(1)->node, files_segment(REPLICA_DIR, 10, ".log").text, 200, 1), 0);
    expect(command_run_on(broker(1), "log repair " REPLICA_DIR " --yes"), 0, "lost: offset 10");
    cluster_start(broker(1));
    cluster_rig_run_ms(&rig, 15000);
    run("partitions recover data-0 --yes");
    const struct partition *p = cluster_replica(broker(1), rig.topic_id, 0);
    WAIT(partition_leads(p));
    expect(command_run(&rig.cluster, "configs set topic data retention.bytes=%llu",
                       (unsigned long long)journal_bytes_from(p->journal, 10)),
           0, "");
    WAIT(journal_start(p->journal) == 10);
    run("configs set topic data retention.bytes=-1");
    stop(1);
    cluster_start(broker(2));
    cluster_rig_run_ms(&rig, 15000);
    run("partitions recover data-0 --yes");
    WAIT(state()->leader == 2);
    cluster_rig_run_ms(&rig, 1000);
    rig.leader = 1;
    upload_rig_fill(&rig, 0, new_records);
    cluster_start(broker(1));
    expect_records(5 + (int32_t)new_records);
}

Test(holes, a_log_that_starts_at_a_hole_follows_a_leader_that_ends_below_it)
{
    elect_log_that_ends_below_a_hole(0);
}

Test(holes, a_log_that_starts_at_a_hole_gets_the_new_records_below_it)
{
    elect_log_that_ends_below_a_hole(20);
}

/* ---- Holes that are known losses ---- */

static void repair_both(void)
{
    open_with(2, RECORDS);
    for (int32_t id = 1; id <= 2; id++) {
        stop(id);
        remove_segment(id, 10);
        repair(id);
    }
}

static void remove_lost_hole(const char *command)
{
    repair_both();
    for (int32_t id = 1; id <= 2; id++) cluster_start(broker(id));
    WAIT(state()->losses != NULL && is_settled());
    int32_t epoch = state()->leader_epoch;
    run(command);
    WAIT(state()->holes == NULL || state()->isr.count < 2);
    cr_expect_eq(state()->isr.count, 2);
    cr_expect_eq(state()->leader_epoch, epoch);
    cr_expect_eq(state()->losses->count, 1);
}

Test(holes, a_trim_of_a_lost_hole_changes_no_role)
{
    remove_lost_hole("topics trim data-0 --before-offset 25");
}

Test(holes, retention_of_a_lost_hole_changes_no_role)
{
    remove_lost_hole("configs set topic data retention.bytes=10000");
}

Test(holes, local_retention_of_a_lost_hole_changes_no_role)
{
    remove_lost_hole("configs set topic data remote.storage.enable=true local.retention.bytes=1");
}

Test(holes, a_lost_hole_stays_stated_and_is_reported_once)
{
    repair_both();
    for (int round = 0; round < 2; round++) {
        for (int32_t id = 1; id <= 2; id++) cluster_start(broker(id));
        WAIT(state()->losses != NULL && state()->leader != META_NOBODY);
        expect_records(RECORDS - 10);
        cr_expect(holes_cover(meta_holes_entry(state(), 2), 10, 20));
        if (round == 0) run("partitions accept-loss data-0 --yes");
        cr_expect_null(strstr(command_run(&rig.cluster, "doctor").out, "lacks offsets"));
        cr_expect_eq(state()->losses->count, 1);
        for (int32_t id = 1; id <= 2; id++) stop(id);
    }
}

/* Broker 2 is down with an intact log. The replicas, 1 and 3, have lost 10 to 19. */
static void lose_hole_beside_an_intact_log(void)
{
    run("partitions move data-0 --to 1,2 --fewer --wait");
    stop(2);
    stop(1);
    remove_segment(1, 10);
    repair(1);
    cluster_start(broker(1));
    cluster_rig_run_ms(&rig, 15000);
    run("partitions recover data-0 --yes");
    run("partitions move data-0 --to 1,3 --wait");
    WAIT(state()->isr.count == 2 && state()->losses != NULL);
    expect_records(RECORDS - 10);
}

/* Copies the ID of the first whole log in a broker's quarantine. */
static bool find_entry(int32_t id, char out[32])
{
    const json_t *row, *all = command_json(command_run(&rig.cluster, "quarantine --json"));
    size_t i;
    json_array_foreach(all, i, row)
    {
        if (json_integer_value(json_object_get(row, "broker")) != id) continue;
        if (!json_is_true(json_object_get(row, "is_whole_log"))) continue;
        (void)snprintf(out, 32, "%s", json_string_value(json_object_get(row, "entry")));
        return true;
    }
    return false;
}

static void restore_entry_of(int32_t id)
{
    char entry[32];
    WAIT(find_entry(id, entry));
    expect(command_run(&rig.cluster, "quarantine restore %s --yes", entry), 0, "taken back");
}

static void propose(struct decision *d)
{
    uint64_t index;
    decision_cause(d, "a test");
    cr_assert_eq(quorum_propose(rig.cluster.controllers[0].controller, d, &index), 0);
    decision_close(d);
    sim_node_wake(rig.cluster.controllers[0].node);
}

/* As a move does just before the broker is fenced. */
static void add_stopped_broker(int32_t id)
{
    struct decision d = decision_begin(rig.cluster.controllers[0].controller, 4096);
    struct meta_partition p = *state();
    p.partition_epoch++;
    p.leader_epoch++;
    cr_assert(id_set_add(&p.replicas, id) && id_set_add(&p.adding, id));
    partition_write(&d, rig.topic_id, 0, &p);
    propose(&d);
    WAIT(id_set_has(&state()->replicas, id));
}

Test(holes, an_intact_log_that_becomes_a_replica_again_fills_a_lost_hole)
{
    open_with(3, RECORDS);
    lose_hole_beside_an_intact_log();
    add_stopped_broker(2);
    cluster_start(broker(2));
    WAIT(state()->isr.count == 3);
    run("partitions move data-0 --to 1,3 --fewer --wait");
    expect_records(RECORDS);
    cr_expect_null(state()->holes);
    cr_expect_not(has_pending_loss());
}

Test(holes, a_restored_log_fills_a_hole_that_the_list_of_losses_has_dropped)
{
    open_with(3, RECORDS);
    lose_hole_beside_an_intact_log();
    for (int64_t base = 30; base < 30 + 10 * KNOWN_LOSSES_MAX; base += 10) {
        run("partitions accept-loss data-0 --yes");
        for (int32_t id = 1; id <= 3; id += 2) {
            stop(id);
            remove_segment(id, base);
            repair(id);
        }
        for (int32_t id = 1; id <= 3; id += 2) cluster_start(broker(id));
        WAIT(known_losses_state(state()->losses) == LOSS_STATE_CERTAIN && is_settled());
    }
    cr_assert_eq(state()->losses->items[0].from_offset, 30);
    cluster_start(broker(2));
    restore_entry_of(2);
    WAIT(!has_pending_loss());
    run("partitions move data-0 --to 1,3 --wait");
    expect_records(RECORDS);
}

Test(holes, two_equally_long_logs_replace_each_other_on_request)
{
    open_with(3, RECORDS);
    lose_hole_beside_an_intact_log();
    char entry[32];
    cluster_start(broker(2));
    WAIT(find_entry(2, entry));
    run("partitions move data-0 --to 2 --fewer --wait");
    for (int round = 1; round <= 3; round++) {
        restore_entry_of(2);
        expect_records(round % 2 == 1 ? RECORDS : RECORDS - 10);
        WAIT(has_pending_loss() == (round % 2 == 0));
    }
}

Test(holes, a_removed_log_is_kept_if_it_has_offsets_that_the_replicas_lack)
{
    open_with(2, RECORDS);
    stop(2);
    run("partitions move data-0 --to 1 --fewer --wait");
    stop(1);
    remove_segment(1, 10);
    repair(1);
    cluster_start(broker(1));
    WAIT(state()->losses != NULL && state()->leader == 1);
    cluster_start(broker(2));
    WAIT(!sim_files_exist(broker(2)->node, REPLICA_DIR "/partition.metadata"));
    restore_entry_of(2);
    expect_records(RECORDS);
}

Test(holes, crashes_while_a_lost_hole_is_filled_lose_nothing)
{
    open_with(3, RECORDS);
    lose_hole_beside_an_intact_log();
    add_stopped_broker(2);
    cluster_start(broker(2));
    for (uint32_t ms = 10, i = 0; state()->holes != NULL; ms += ms / 8, i++) {
        cr_assert_lt(ms, 60000);
        cluster_rig_run_ms(&rig, ms);
        sim_node_kill(broker((int32_t)(i % 3) + 1)->node);
        cluster_start(broker((int32_t)(i % 3) + 1));
    }
    expect_records(RECORDS);
}

/* ---- Tiered partitions ---- */

static void repair_uploaded_segment(int32_t broker_count, bool loses_objects)
{
    open_with((uint32_t)broker_count, RECORDS);
    upload_rig_set(&rig, "remote.storage.enable=true");
    WAIT(state()->tier != NULL && state()->tier->end == 60);
    struct remote_key data = layout_objects(upload_rig_dir(&rig, 0).text, OBJECT_DATA);
    for (int32_t id = broker_count; id >= 1; id--) {
        stop(id);
        remove_segment(id, 10);
        repair(id);
    }
    for (uint32_t i = rig.cluster.s3.bucket.count; loses_objects && i > 0; i--) {
        struct sim_object *object = rig.cluster.s3.bucket.objects[i - 1];
        if (strncmp(object->key, data.text, strlen(data.text)) == 0) sim_object_delete(object);
    }
    for (int32_t id = 1; id <= broker_count; id++) cluster_start(broker(id));
    WAIT(state()->holes != NULL);
}

static void expect_hole_from_bucket(int32_t broker_count)
{
    repair_uploaded_segment(broker_count, false);
    WAIT(state()->holes == NULL && is_settled());
    cr_expect_null(state()->losses);
    const struct partition *p = cluster_replica(broker(state()->leader), rig.topic_id, 0);
    cr_expect(partition_is_remote(p, 19) && !partition_is_remote(p, 20));
    cr_expect_eq(upload_rig_committed(&rig, 0).record_count, 60);
}

Test(holes, the_bucket_replaces_the_hole_of_an_only_replica)
{
    expect_hole_from_bucket(1);
}

Test(holes, the_bucket_replaces_a_hole_of_all_replicas)
{
    expect_hole_from_bucket(2);
}

/* All replicas lack offset 1. The bucket ends at 5, within their only segment. */
static void repair_partly_uploaded_segment(int32_t broker_count, const char *settings)
{
    open_with((uint32_t)broker_count, 5);
    upload_rig_set(&rig, "remote.storage.enable=true remote.upload.interval.ms=100");
    WAIT(state()->tier != NULL && state()->tier->end == 5);
    upload_rig_set(&rig, "remote.upload.interval.ms=-1");
    upload_rig_set(&rig, settings);
    upload_rig_fill(&rig, 0, 3);
    for (int32_t id = broker_count; id >= 1; id--) {
        stop(id);
        struct sim_node *node = broker(id)->node;
        cr_assert_eq(sim_disk_flip(node, files_segment(REPLICA_DIR, 0, ".log").text, 700, 1), 0);
        expect(command_run_on(broker(id), "log repair " REPLICA_DIR " --yes"), 0, "lost: offset 1");
    }
    cr_assert_eq(state()->tier->end, 5);
    for (int32_t id = 1; id <= broker_count; id++) cluster_start(broker(id));
    WAIT(state()->holes != NULL);
    WAIT(state()->losses != NULL || (state()->holes == NULL && is_settled()));
}

static void expect_segment_from_bucket(int32_t broker_count, const char *settings)
{
    repair_partly_uploaded_segment(broker_count, settings);
    cr_assert_null(state()->losses);
    cr_expect(partition_is_remote(cluster_replica(broker(state()->leader), rig.topic_id, 0), 1));
    cr_expect_eq(upload_rig_committed(&rig, 0).record_count, 8);
}

Test(holes, the_bucket_replaces_a_hole_in_a_partly_uploaded_segment)
{
    expect_segment_from_bucket(2, "remote.copy.lag.ms=0");
}

Test(holes, a_copy_lag_does_not_delay_the_segment_of_a_hole)
{
    expect_segment_from_bucket(1, "remote.copy.lag.ms=3600000 remote.copy.lag.bytes=1000000");
}

Test(holes, a_hole_is_lost_if_the_rest_of_its_segment_cannot_be_uploaded)
{
    repair_partly_uploaded_segment(2, "remote.log.copy.disable=true");
    cr_expect_eq(known_losses_state(state()->losses), LOSS_STATE_CERTAIN);
}

Test(holes, a_hole_is_lost_if_the_bucket_lacks_its_objects)
{
    repair_uploaded_segment(1, true);
    WAIT(known_losses_state(state()->losses) == LOSS_STATE_CERTAIN);
    expect_records(RECORDS - 10);
}

/* ---- Below level 8 ---- */

/* No request can lower the level. The metadata have nothing of level 8 yet. */
static void open_below_level_8(uint32_t broker_count)
{
    open_with(broker_count, RECORDS);
    struct controller *c = rig.cluster.controllers[0].controller;
    struct decision d = decision_begin(c, 4096);
    struct meta_record *r = decision_add(&d, META_FEATURE);
    r->feature.name = slice_of_text(META_FEATURE_METADATA);
    r->feature.level = META_LEVEL_HISTORY - 1;
    propose(&d);
    WAIT(!meta_holes_are_enabled(controller_image(c)));
}

Test(holes, below_level_8_a_repaired_replica_fetches_its_hole_again)
{
    open_below_level_8(3);
    stop(1);
    remove_segment(1, 10);
    repair(1);
    cluster_start(broker(1));
    expect_records(RECORDS);
    cr_expect_null(state()->losses);
}

Test(holes, below_level_8_the_hole_of_an_only_replica_is_a_known_loss)
{
    open_below_level_8(1);
    stop(1);
    remove_segment(1, 10);
    repair(1);
    cluster_start(broker(1));
    expect_records(RECORDS - 10);
    cr_expect_null(state()->holes);
    cr_expect(meta_holes_are_lost(state(), &(struct holes){1, {{10, 20}}}));
}

Test(holes, a_restored_log_fills_a_hole_that_was_given_up_below_level_8)
{
    open_below_level_8(3);
    lose_hole_beside_an_intact_log();
    cluster_start(broker(2));
    WAIT(!meta_broker_find(controller_image(cluster_active(&rig.cluster)), 2)->fenced);
    run("features upgrade");
    restore_entry_of(2);
    cr_expect_eq(state()->history.cause, HISTORY_REFILL);
    expect_records(RECORDS);
}
