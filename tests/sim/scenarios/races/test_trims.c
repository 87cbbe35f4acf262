/* A trim is committed before its response, and reaches the replicas that were away. */
#include "journal/format/files.h"
#include "journal/format/snapshots.h"
#include "proto/msg/data/delete_records.h"
#include "tests/sim/scenarios/races/race_rig.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"
#include "tests/sim/world/sim_files.h"
#include "tests/sim/world/sim_watch.h"

#define MANY 600

TestSuite(trims, .fini = race_close);

static void open_cluster(uint32_t broker_count, const char *settings)
{
    struct cluster_options o = race_options(broker_count);
    cluster_rig_open(&rig, &o);
    race_create((int32_t)broker_count);
    upload_rig_set(&rig, "retention.ms=-1 file.delete.delay.ms=100");
    upload_rig_set(&rig, settings);
}

/* Returns the error of the first partition. */
static int16_t trim(int32_t partition_count, int64_t offset, int32_t timeout_ms)
{
    static struct delete_records_request_partition parts[MANY];
    for (int32_t i = 0; i < partition_count; i++)
        parts[i] = (struct delete_records_request_partition){i, offset};
    struct delete_records_request_topic topic = {slice_of_text(CLUSTER_RIG_TOPIC),
                                                 {parts, partition_count}};
    struct delete_records_request q = {.topics = {&topic, 1}, .timeout_ms = timeout_ms};
    cluster_rig_send(&rig, KAFKA_API_DELETE_RECORDS, &q);
    return cluster_rig_await(&rig);
}

static bool has_segment(int32_t id, int64_t base)
{
    struct path path = files_segment(REPLICA_DIR, base, ".log");
    return sim_disk_find(sim_node_disk(race_node(id)), path.text) != NULL;
}

/* Returns the log start offset in the turn in which the broker begins to lead. */
static int64_t start_as_leader(int32_t id)
{
    cluster_start(&rig.cluster.brokers[id - 1]);
    uint64_t until_us = sim_now_us(rig.cluster.sim) + 2 * RACE_LIMIT_US; /* An unclean one waits. */
    while (!race_is_ready(id) || !partition_leads(race_replica(id))) {
        race_step();
        if (sim_now_us(rig.cluster.sim) > until_us) cr_assert_fail("broker %d never leads", id);
    }
    int64_t start = journal_start(race_replica(id)->journal);
    cluster_rig_run_ms(&rig, 100);
    race_use(id);
    return start;
}

Test(trims, a_replica_that_was_down_leads_without_the_records)
{
    open_cluster(2, "min.insync.replicas=2");
    upload_rig_fill(&rig, 0, 25);
    race_kill(2);
    upload_rig_delete_records(&rig, 22);
    race_kill(1);
    cr_assert(has_segment(2, 10));
    cr_expect_eq(start_as_leader(2), 22);
    AWAIT(!has_segment(2, 0) && !has_segment(2, 10));
    race_start(1);
    race_expect_in_sync(1, 22, 25);
}

Test(trims, a_power_failure_before_the_checkpoint_brings_nothing_back)
{
    open_cluster(1, "flush.messages=1");
    upload_rig_fill(&rig, 0, 25);
    sim_disk_stall(race_node(1), 500000);
    upload_rig_delete_records(&rig, 22);
    sim_node_power_fail(race_node(1));
    cr_expect_eq(start_as_leader(1), 22);
}

Test(trims, a_shorter_log_continues_at_the_trim)
{
    open_cluster(2, "min.insync.replicas=1 unclean.leader.election.enable=true");
    upload_rig_fill(&rig, 0, 5);
    race_kill(2);
    upload_rig_fill(&rig, 0, 20);
    upload_rig_delete_records(&rig, 22);
    race_kill(1);
    cr_expect_eq(start_as_leader(2), 22);
    upload_rig_fill(&rig, 0, 2);
    race_expect_in_sync(2, 22, 24);
    race_start(1);
    race_expect_in_sync(1, 22, 24);
}

/* Broker 1 has 25 records. Broker 2 has the first 5 of them and 15 others, and is trimmed. */
static void elect_first_history_after_trim(void)
{
    upload_rig_set(&rig, "min.insync.replicas=1 unclean.leader.election.enable=true");
    upload_rig_fill(&rig, 0, 5);
    race_kill(2);
    upload_rig_fill(&rig, 0, 20);
    race_kill(1);
    cr_assert_eq(start_as_leader(2), 0);
    upload_rig_fill(&rig, 0, 15);
    upload_rig_delete_records(&rig, 18);
    race_kill(2);
    (void)start_as_leader(1);
}

Test(trims, a_trim_deletes_only_the_common_records_of_another_history)
{
    open_cluster(2, "cleanup.policy=delete");
    elect_first_history_after_trim();
    race_expect_in_sync(1, 5, 25);
    race_start(2);
    race_expect_in_sync(2, 5, 25);
}

Test(trims, nor_does_the_start_of_a_copy_that_it_has_raised)
{
    struct cluster_options o = upload_rig_options(2);
    upload_rig_open(&rig, &o, 1);
    upload_rig_set(&rig, "remote.storage.enable=true retention.ms=-1");
    AWAIT(race_state()->tier != NULL);
    upload_rig_set(&rig, "remote.storage.enable=false remote.log.delete.on.disable=true");
    AWAIT(race_state()->tier->is_copy);
    elect_first_history_after_trim();
    cr_assert_eq(race_state()->tier->start, 18);
    race_expect_in_sync(1, 5, 25);
}

/* Broker 2 is killed before it has stored a high watermark for its 15 records. */
Test(trims, it_reaches_the_common_records_above_the_fork_offset)
{
    open_cluster(2, "min.insync.replicas=1 unclean.leader.election.enable=true");
    upload_rig_fill(&rig, 0, 15);
    race_kill(2);
    upload_rig_fill(&rig, 0, 10);
    race_kill(1);
    race_start(1);
    race_kill(1);
    cr_assert_eq(start_as_leader(2), 0);
    cr_assert_lt(race_state()->history.fork_offset, 15);
    upload_rig_fill(&rig, 0, 5);
    upload_rig_delete_records(&rig, 18);
    race_kill(2);
    cr_expect_eq(start_as_leader(1), 15);
    race_start(2);
    race_expect_in_sync(2, 15, 25);
}

Test(trims, without_a_controller_it_times_out_and_deletes_nothing)
{
    open_cluster(2, "min.insync.replicas=1");
    upload_rig_fill(&rig, 0, 25);
    sim_node_kill(rig.cluster.controllers[0].node);
    cr_expect_eq(trim(1, 22, 2000), KAFKA_REQUEST_TIMED_OUT);
    cluster_start(&rig.cluster.controllers[0]);
    HOLDS_FOR_MS(5000, journal_start(race_replica(1)->journal) == 0);
    cr_expect_eq(race_state()->trim, 0);
    cr_expect_eq(trim(1, 22, 2000), KAFKA_NONE);
}

/* As in Kafka, where the leader deletes before it waits. */
Test(trims, a_request_that_does_not_wait_takes_effect)
{
    open_cluster(2, "min.insync.replicas=1");
    upload_rig_fill(&rig, 0, 25);
    cr_expect_eq(trim(1, 22, 0), KAFKA_REQUEST_TIMED_OUT);
    race_expect_in_sync(2, 22, 25);
}

/* Retention is a local decision, which the replica that is down has missed. */
Test(trims, an_offset_below_the_log_start_is_committed_too)
{
    open_cluster(2, "min.insync.replicas=2");
    upload_rig_fill(&rig, 0, 25);
    race_kill(2);
    upload_rig_set(&rig, "retention.bytes=1");
    AWAIT(journal_start(race_replica(1)->journal) >= 20);
    upload_rig_set(&rig, "retention.bytes=-1");
    upload_rig_delete_records(&rig, 12);
    race_kill(1);
    cr_expect_eq(start_as_leader(2), 12);
}

Test(trims, a_full_disk_does_not_delay_it)
{
    open_cluster(1, "min.insync.replicas=1");
    upload_rig_fill(&rig, 0, 25);
    sim_disk_limit(race_node(1), 1);
    cluster_rig_produce(&rig, 0);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_KAFKA_STORAGE_ERROR);
    AWAIT(race_is_ready(1));
    cr_expect_eq(trim(1, 22, 1000), KAFKA_NONE);
    cr_expect_eq(journal_start(race_replica(1)->journal), 22);
}

Test(trims, it_frees_a_full_disk_that_has_no_reserve)
{
    struct cluster_options o = race_options(1);
    o.broker.retention_first_ms = o.broker.retention_check_ms = 300000;
    cr_assert_eq(o.broker.reserve_bytes, 0);
    cluster_rig_open(&rig, &o);
    race_create(1);
    upload_rig_set(&rig, "retention.ms=-1 file.delete.delay.ms=300000");
    upload_rig_fill(&rig, 0, 25);
    sim_disk_limit(race_node(1), sim_disk_used(race_node(1)));
    cluster_rig_produce(&rig, 0);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_KAFKA_STORAGE_ERROR);
    AWAIT(race_is_ready(1));
    uint64_t used = sim_disk_used(race_node(1));
    cr_assert_eq(trim(1, 25, 1000), KAFKA_NONE);
    AWAIT(sim_disk_used(race_node(1)) < used - 20 * UPLOAD_VALUE_BYTES);
    upload_rig_fill(&rig, 0, 1);
}

/* Without the snapshot, a restarted replica would not know the producers of those segments. */
Test(trims, local_retention_waits_for_a_snapshot_that_it_cannot_write)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(&rig, &o, 1);
    upload_rig_set(&rig, "remote.storage.enable=true retention.ms=-1");
    upload_rig_fill(&rig, 0, 25);
    AWAIT(race_state()->tier != NULL && race_state()->tier->end == 20);
    struct sim_node *node = race_node(1);
    cr_assert_eq(snapshots_remove(sim_node_fs(node), REPLICA_DIR, 20), 0);
    sim_disk_limit(node, 1);
    upload_rig_set(&rig, "local.retention.bytes=1");
    HOLDS_FOR_MS(5 * UPLOAD_CHECK_MS, journal_start(race_replica(1)->journal) < 20);
    int64_t start = journal_start(race_replica(1)->journal);
    struct path snapshot = files_segment(REPLICA_DIR, start, ".snapshot");
    cr_expect_not_null(sim_disk_find(sim_node_disk(node), snapshot.text));

    sim_disk_limit(node, 1u << 30);
    AWAIT(journal_start(race_replica(1)->journal) == 20);
    snapshot = files_segment(REPLICA_DIR, 20, ".snapshot");
    cr_expect_not_null(sim_disk_find(sim_node_disk(node), snapshot.text));
}

Test(trims, many_partitions_share_few_decisions_and_a_repetition_needs_none)
{
    struct cluster_options o = race_options(1);
    cluster_rig_open(&rig, &o);
    cluster_rig_create_topic(&rig, MANY);
    for (int32_t i = 0; i < MANY; i++) cluster_rig_write(&rig, i);

    uint64_t index = race_image()->index;
    cr_assert_eq(trim(MANY, -1, 1000), KAFKA_NONE);
    for (int32_t i = 0; i < MANY; i++)
        cr_assert_eq(meta_partition_find(race_image(), rig.topic_id, i)->trim, 1);
    cr_expect_leq(race_image()->index - index, 10);

    index = race_image()->index;
    cr_assert_eq(trim(MANY, 1, 1000), KAFKA_NONE);
    cr_expect_eq(race_image()->index, index);
}

/* The start of a copy's objects is no log start offset. */
Test(trims, it_holds_after_tiering_is_switched_off)
{
    struct cluster_options o = upload_rig_options(2);
    upload_rig_open(&rig, &o, 1);
    upload_rig_set(&rig, "remote.storage.enable=true min.insync.replicas=2 retention.ms=-1");
    upload_rig_fill(&rig, 0, 25);
    AWAIT(race_state()->tier != NULL && race_state()->tier->end == 20);
    race_kill(2);
    upload_rig_delete_records(&rig, 22);
    cr_expect_eq(race_state()->tier->start, 22);
    upload_rig_set(&rig, "remote.storage.enable=false remote.log.delete.on.disable=true");
    AWAIT(race_state()->tier->is_copy);
    race_kill(1);
    cr_expect_eq(start_as_leader(2), 22);
}
