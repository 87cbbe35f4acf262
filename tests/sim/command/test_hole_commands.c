/* Replicas that lack offsets after `jackdaw log repair`. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/steps/stable.h"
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

static bool is_settled(void)
{
    for (int32_t id = 1; id <= (int32_t)state()->replicas.count; id++) {
        const struct partition *p = cluster_replica(broker(id), rig.topic_id, 0);
        if (p == NULL || p->replica.role == REPLICA_NONE || !id_set_has(&state()->isr, id))
            return false;
        if (sim_files_exist(broker(id)->node, REPLICA_DIR "/" STATEMENT_NAME)) return false;
    }
    return state()->holes == NULL;
}

static void expect_records(int32_t count)
{
    WAIT(is_settled());
    for (int32_t id = 1; id <= (int32_t)state()->replicas.count; id++)
        cr_expect_eq(records_of(id), count, "broker %d has %d", id, records_of(id));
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

/* Broker 2 has the offsets below `end`. Broker 1 has all but 10 to 19, and does not lead. */
static void repair_beside_a_stopped_follower(uint32_t end)
{
    open_with(2, end);
    stop(2);
    upload_rig_fill(&rig, 0, RECORDS - end);
    stop(1);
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
