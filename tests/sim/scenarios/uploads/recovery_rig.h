/* recovery_rig.h -- the cluster of test_recoveries.c and test_cut_transactions.c. Each has its own.
 */
#ifndef TESTS_SIM_SCENARIOS_UPLOADS_RECOVERY_RIG_H
#define TESTS_SIM_SCENARIOS_UPLOADS_RECOVERY_RIG_H

#include <criterion/criterion.h>

#include "tests/sim/scenarios/uploads/upload_rig.h"

#define ENABLE "remote.storage.enable=true"
#define LIMIT_MS 120000
#define AWAIT(condition)                                     \
    for (uint32_t ms = 0; !(condition); ms += 10) {          \
        cr_assert_lt(ms, LIMIT_MS, "never: %s", #condition); \
        cluster_rig_run_ms(r, 10);                           \
    }

static struct cluster_rig rig, *const r = &rig;
static struct sim_s3 *const s3 = &rig.cluster.s3;

static inline void close_rig(void)
{
    cluster_rig_close(r);
}

static inline struct partition *first(void)
{
    return cluster_rig_partition(r, 0);
}

static inline const struct meta_tier *tier(void)
{
    return upload_rig_tier(r, 0);
}

static inline void open_with(uint32_t broker_count, const char *settings)
{
    struct cluster_options o = upload_rig_options(broker_count);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, settings);
}

static inline bool has_leader(void)
{
    for (r->leader = 0; r->leader < r->cluster.options.broker_count; r->leader++) {
        if (sim_node_state(r->cluster.brokers[r->leader].node) != SIM_RUNNING) continue;
        struct shard *s = cluster_rig_owner(r, 0);
        const struct partition *p = s != NULL ? shard_partition(s, r->topic_id, 0) : NULL;
        if (p != NULL && partition_leads(p) && p->state == PARTITION_READY) return true;
    }
    return false;
}

static inline void start_broker(uint32_t index)
{
    cluster_start(&r->cluster.brokers[index]);
    r->client.conns[index].retry_ms = 0; /* The client has no turns, so its clock stands still. */
}

static inline void restart_brokers(void (*fault)(struct sim_node *node))
{
    for (uint32_t i = 0; i < r->cluster.options.broker_count; i++)
        fault(r->cluster.brokers[i].node);
    cluster_rig_run_ms(r, 3000);
    for (uint32_t i = 0; i < r->cluster.options.broker_count; i++) start_broker(i);
    AWAIT(has_leader());
}

static inline void reboot(struct sim_node *node)
{
    sim_node_kill(node);
    struct fs *fs = sim_node_fs(node);
    cr_assert_eq(fs->ops->sync_all(fs, CLUSTER_LOG_DIR), 0);
    sim_node_power_fail(node);
}

static inline int16_t try_to_write(void)
{
    cluster_rig_produce(r, 0);
    return cluster_rig_await(r);
}

static inline void wipe(struct sim_node *node)
{
    sim_node_kill(node);
    sim_disk_wipe(node);
}

static inline void elect_uncleanly(void)
{
    struct elect_leaders_request q = {
        .election_type = 1, .topic_partitions.count = -1, .timeout_ms = 30000};
    cluster_rig_send(r, KAFKA_API_ELECT_LEADERS, &q);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    AWAIT(has_leader());
}

#endif
