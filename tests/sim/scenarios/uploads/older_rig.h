/* older_rig.h -- a cluster whose controller is restored or recovered. Each file has its own. */
#ifndef TESTS_SIM_SCENARIOS_UPLOADS_OLDER_RIG_H
#define TESTS_SIM_SCENARIOS_UPLOADS_OLDER_RIG_H

#include <criterion/criterion.h>

#include "proto/msg/cluster/elect_leaders.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"
#include "tests/sim/world/sim_files.h"

#define ENABLE "remote.storage.enable=true"
#define LOCAL "local.retention.bytes=1"
#define OWNER_WAIT_MS 130000
#define BACKUP "/backup"

static struct cluster_rig rig, *const r = &rig;

static inline void close_rig(void)
{
    cluster_rig_close(r);
}

static inline struct partition *first(void)
{
    return cluster_rig_partition(r, 0);
}

static inline struct cluster_node *controller(void)
{
    return &r->cluster.controllers[0];
}

static inline void start_all(void)
{
    cluster_start_all(&r->cluster);
    for (uint32_t i = 0; i < r->cluster.options.broker_count; i++)
        r->client.conns[i].retry_ms = 0; /* The client has no turns, so its clock stands still. */
    cluster_rig_run_ms(r, 15000);
}

static inline void back_up_controller(void)
{
    cr_assert(sim_files_copy(controller()->node, CLUSTER_LOG_DIR, sim_files_archive(r->cluster.sim),
                             BACKUP, SIM_COPY_CURRENT));
}

static inline void recover_quorum(void)
{
    for (uint32_t i = 0; i < r->cluster.options.broker_count; i++)
        sim_node_kill(r->cluster.brokers[i].node);
    sim_node_kill(controller()->node);
    cr_assert(sim_files_copy(sim_files_archive(r->cluster.sim), BACKUP, controller()->node,
                             CLUSTER_LOG_DIR, SIM_COPY_CURRENT));
    r->cluster.options.controller.recover = CONTROLLER_RECOVER_DO;
    cluster_start(controller());
    cluster_rig_run_ms(r, 3000);
    cr_assert_eq(sim_node_state(controller()->node), SIM_DOWN);
    r->cluster.options.controller.recover = CONTROLLER_RECOVER_NO;
}

static inline void recover_from_backup(void)
{
    recover_quorum();
    start_all();
}

static inline void restore_controller(const char *path)
{
    sim_node_kill(controller()->node);
    cr_assert(sim_files_copy(sim_files_archive(r->cluster.sim), path, controller()->node,
                             CLUSTER_LOG_DIR, SIM_COPY_CURRENT));
    cluster_start(controller());
}

/* The other broker leaves the ISR first. */
static inline void start_only(uint32_t broker)
{
    sim_node_kill(r->cluster.brokers[1 - broker].node);
    cluster_rig_run_ms(r, 3000);
    sim_node_kill(r->cluster.brokers[broker].node);
    cluster_rig_run_ms(r, 3000);
    cluster_start(&r->cluster.brokers[broker]);
    r->leader = broker;
    r->client.conns[broker].retry_ms = 0;
    cluster_rig_run_ms(r, 15000);
}

static inline void elect_unclean(void)
{
    struct elect_leaders_request q = {
        .election_type = 1, .topic_partitions.count = -1, .timeout_ms = 30000};
    cluster_rig_send(r, KAFKA_API_ELECT_LEADERS, &q);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    cluster_rig_run_ms(r, 1000);
    cr_assert(partition_leads(first()));
}

static inline void put_keys(int count)
{
    for (int key = 0; key < count; key++) upload_rig_put(r, 0, key, false);
}

/* Both brokers have `shared_count` records, and only broker 0 has the next 15. Restored controllers
 * then elect broker 1. Returns the size of the 15. */
static inline uint64_t write_two_histories(const char *settings, int shared_count,
                                           int restart_count)
{
    struct cluster_options o = upload_rig_options(2);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, settings);
    upload_rig_set(r, "min.insync.replicas=2");
    put_keys(shared_count);
    cluster_rig_run_ms(r, 3000);
    cr_assert(sim_files_copy(controller()->node, CLUSTER_LOG_DIR, sim_files_archive(r->cluster.sim),
                             "/older", SIM_COPY_CURRENT));
    r->cluster.s3.outage = OUTAGE_RESETS;
    for (int i = 0; i < 3; i++) start_only(0);
    upload_rig_set(r, "min.insync.replicas=1");
    put_keys(15);
    cluster_rig_run_ms(r, 6000); /* The checkpoint gets the high watermark. */
    uint64_t log_bytes = journal_bytes_between(first()->journal, shared_count, shared_count + 15);
    back_up_controller();

    sim_node_kill(r->cluster.brokers[0].node);
    restore_controller("/older");
    r->cluster.s3.outage = OUTAGE_NONE;
    for (int i = 0; i < restart_count; i++) start_only(1);
    return log_bytes;
}

static inline void recover_first_history(void)
{
    recover_quorum();
    cluster_start(controller());
    start_only(0);
    elect_unclean();
    cluster_start(&r->cluster.brokers[1]); /* It shows that the cluster owns the bucket. */
    cluster_rig_run_ms(r, OWNER_WAIT_MS);
}

#endif
