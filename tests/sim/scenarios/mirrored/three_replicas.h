/* three_replicas.h -- the fixture of a mirrored partition with three replicas. Each file of tests
 * has its own rig. */
#ifndef TESTS_SIM_SCENARIOS_MIRRORED_THREE_REPLICAS_H
#define TESTS_SIM_SCENARIOS_MIRRORED_THREE_REPLICAS_H

#include <criterion/criterion.h>

#include "broker/partition/steps/steps.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/admin/incremental_alter_configs.h"
#include "proto/msg/mirror/alter_mirror.h"
#include "tests/sim/scenarios/cluster_rig.h"
#include "tests/sim/scenarios/mirrored/source_batches.h"

#define BROKER_COUNT 3
#define SETTLE_MS 700

static struct cluster_rig rig;

static inline struct partition *leader(void)
{
    return cluster_rig_partition(&rig, 0);
}

static inline const struct partition *replica(uint32_t broker)
{
    return cluster_replica(&rig.cluster.brokers[broker], rig.topic_id, 0);
}

static inline struct sim_node *node(uint32_t broker)
{
    return rig.cluster.brokers[broker].node;
}

/* The tests call the partition between the turns of its shard, so a request starts one. */
static inline void settle_for(uint64_t ms)
{
    cluster_rig_produce(&rig, 0);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_POLICY_VIOLATION);
    cluster_rig_run_ms(&rig, ms);
}

static inline void alter(enum mirror_action action, int64_t offset)
{
    struct mirror_setting_entry settings[] = {
        {slice_of_text("bootstrap.servers"), slice_of_text("source:9092")},
        {slice_of_text("mirror.topics"), slice_of_text(CLUSTER_RIG_TOPIC)},
        {slice_of_text("mirror.paused"), slice_of_text("true")}};
    struct alter_mirror_partition part = {.leader_epoch = leader()->replica.leader_epoch,
                                          .offset = offset};
    if (action == MIRROR_REPORT) {
        part.report = offset > 0 ? MIRROR_REPORT_LOST_MARKER : MIRROR_REPORT_LOST_TOMBSTONE;
        part.end_offset = journal_assigned(leader()->journal);
        part.log_version = leader()->mirror.log_version;
    }
    bool has_part = action == MIRROR_REWIND_TO || action == MIRROR_REPORT || offset > 0;
    struct alter_mirror_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                       .partitions = {&part, has_part},
                                       .is_retention_covered = action == MIRROR_FOLLOW,
                                       .ends_cut = action == MIRROR_PROMOTE};
    struct alter_mirror_request q = {.timeout_ms = 100,
                                     .action = (int8_t)action,
                                     .name = slice_of_text("old"),
                                     .source_cluster_id = slice_of_text("source"),
                                     .settings = {settings, action == MIRROR_CREATE ? 3 : 0},
                                     .topics = {&topic, action != MIRROR_CREATE}};
    cluster_rig_send(&rig, KAFKA_API_ALTER_MIRROR, &q);
    int16_t error = cluster_rig_await(&rig);
    cr_assert(error == KAFKA_NONE || error == KAFKA_REQUEST_TIMED_OUT, "action %d: error %d",
              action, error);
    cluster_rig_run_ms(&rig, 100);
}

static inline void finish_rewind(void)
{
    if (partition_is_rewinding(leader())) alter(MIRROR_REWIND_TO, MIRROR_REWIND_DONE);
    cr_assert_eq(leader()->mirror.state, MIRROR_COPYING);
}

static inline void await_rewind(void)
{
    for (int i = 0; partition_is_rewinding(leader()); i++) {
        cr_assert_lt(i, 100);
        cluster_rig_run_ms(&rig, 100);
    }
}

static inline void open_mirror(void)
{
    struct cluster_options o = cluster_rig_options(BROKER_COUNT, 1);
    o.broker.replica_lag_max_ms = 2000;
    o.broker.share.topic.partitions = 1;
    o.world.verbose = getenv("VERBOSE") != NULL;
    cluster_rig_open(&rig, &o);
    cluster_rig_create_topic(&rig, 1);
    alter(MIRROR_CREATE, 0);
    alter(MIRROR_REWIND, 0);
    alter(MIRROR_REWIND_TO, 0);
    finish_rewind();
    alter(MIRROR_FOLLOW, 0); /* It then follows the source's start. */
}

static inline void close_mirror(void)
{
    cluster_rig_close(&rig);
}

static inline void copy(int64_t from, int64_t to, int32_t epoch)
{
    for (int64_t i = from; i < to; i++) SOURCE_COPY(leader(), .offset = i, .epoch = epoch);
}

static inline void expect_logs(int64_t start, int64_t end, int32_t last_epoch)
{
    for (uint32_t i = 0; i < BROKER_COUNT; i++) {
        const struct journal *j = replica(i)->journal;
        cr_expect_eq(journal_start(j), start, "broker %u: %ld", i, (long)journal_start(j));
        cr_expect_eq(journal_written(j), end, "broker %u: %ld", i, (long)journal_written(j));
        cr_expect_eq(epochs_last(journal_epochs(j)), last_epoch, "broker %u", i);
    }
    cr_expect_eq(leader()->replica.high_watermark, end);
    cr_expect_eq(leader()->replica.isr.count, BROKER_COUNT);
}

static inline void restart(uint32_t broker)
{
    cluster_start(&rig.cluster.brokers[broker]);
    cluster_rig_run_ms(&rig, 4 * SETTLE_MS);
}

static inline void set_topic_key(const char *key, const char *value)
{
    struct incremental_alter_configs_request_config config = {slice_of_text(key), CONFIG_OP_SET,
                                                              slice_of_text(value)};
    struct incremental_alter_configs_request_resource topic = {
        CONFIG_RESOURCE_TOPIC, slice_of_text(CLUSTER_RIG_TOPIC), {&config, 1}};
    struct incremental_alter_configs_request q = {.resources = {&topic, 1}};
    cluster_rig_send(&rig, KAFKA_API_INCREMENTAL_ALTER_CONFIGS, &q);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
}

static inline void set_policy(const char *value)
{
    set_topic_key("cleanup.policy", value);
}

/* Only broker 2 closes its segment, so only it compacts. It keeps the offsets 11, 19 and 20. */
static inline void copy_compacted(void)
{
    set_policy("compact");
    copy(0, 11, 3);
    SOURCE_COPY(leader(), .offset = 11, .epoch = 3, .producer_id = 7, .kind = SOURCE_COMMIT);
    copy(12, 20, 3);
    settle_for(SETTLE_MS);
    journal_roll(replica(2)->journal);
    copy(20, 21, 3);
    settle_for(3 * SETTLE_MS);
    cr_assert_eq(journal_cleaned(replica(2)->journal), 20);
}

/* The leader has found a missed tombstone. The new copy has the offsets from 10 to `end`. */
static inline void copy_again(int64_t end)
{
    alter(MIRROR_REPORT, 0);
    if (leader()->mirror.rewind_offset == MIRROR_REWIND_UNKNOWN) alter(MIRROR_REWIND_TO, 0);
    await_rewind();
    copy(10, end, 3);
    settle_for(SETTLE_MS);
}

#endif
