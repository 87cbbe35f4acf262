/* The statement that a log is closed cleanly (DESIGN 6.10). The reboots sync nothing. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/log_dirs/last_run.h"
#include "controller/state/internal.h"
#include "journal/format/files.h"
#include "tests/sim/scenarios/cluster_rig.h"
#include "tests/sim/world/sim_files.h"

#define REPLICA_DIR CLUSTER_LOG_DIR "/" CLUSTER_RIG_TOPIC "-0"
#define PARTITION_COUNT 2
#define RECORD_COUNT 3

static struct cluster_rig rig;

#define WAIT(condition)                                              \
    for (uint32_t waited_ms = 0; !(condition); waited_ms += 10) {    \
        cr_assert_lt(waited_ms, 60000, "timed out: %s", #condition); \
        cluster_rig_run_ms(&rig, 10);                                \
    }

static struct cluster_node *broker(int32_t id)
{
    return &rig.cluster.brokers[id - 1];
}

static struct sim_node *host(int32_t id)
{
    return broker(id)->node;
}

static const struct meta_image *image(void)
{
    return &rig.cluster.controllers[0].controller->committed;
}

static const struct meta_partition *state(int32_t number)
{
    return meta_partition_find(image(), rig.topic_id, number);
}

static void write_records(int32_t number, uint32_t count)
{
    rig.leader = (uint32_t)state(number)->leader - 1;
    sim_node_wake(rig.client.node); /* Its pause after a lost connection has ended. */
    cluster_rig_run_ms(&rig, 10);
    for (uint32_t i = 0; i < count; i++) cluster_rig_write(&rig, number);
}

static void open_cluster(uint32_t broker_count, uint32_t dir_count)
{
    struct cluster_options o = cluster_rig_options(broker_count, 2);
    o.log_dir_count = dir_count;
    (void)snprintf(o.broker.node.seeds[0], sizeof o.broker.node.seeds[0], "min.insync.replicas=2");
    cluster_rig_open(&rig, &o);
    cluster_rig_create_topic(&rig, PARTITION_COUNT);
    for (int32_t i = 0; i < PARTITION_COUNT; i++) write_records(i, RECORD_COUNT);
}

static void stop(int32_t id)
{
    sim_node_stop(host(id));
    WAIT(sim_node_state(host(id)) == SIM_DOWN);
    cluster_rig_run_ms(&rig, 1000);
}

static void reboot(int32_t id)
{
    sim_node_power_fail(host(id));
}

/* Returns whether the controller takes the broker's logs for complete. */
static bool start(int32_t id)
{
    int64_t epoch = meta_broker_find(image(), id)->epoch;
    cluster_start(broker(id));
    WAIT(meta_broker_find(image(), id)->epoch > epoch && !meta_broker_find(image(), id)->fenced);
    cluster_rig_run_ms(&rig, 1000);
    return meta_broker_find(image(), id)->intact_since <= epoch;
}

static void expect_clean_leaders(uint32_t isr_count)
{
    for (int32_t i = 0; i < PARTITION_COUNT; i++) {
        WAIT(state(i)->isr.count == isr_count);
        const struct partition *p = cluster_replica(broker(state(i)->leader), rig.topic_id, i);
        cr_expect_geq(journal_written(p->journal), RECORD_COUNT);
        cr_expect_eq(state(i)->history.cause, HISTORY_CREATION);
    }
}

static void copy(int32_t id, const char *from, const char *to)
{
    cr_assert(sim_files_copy(host(id), from, host(id), to, SIM_COPY_CURRENT));
}

Test(clean_stop, a_reboot_of_all_hosts_needs_no_unclean_election)
{
    for (int32_t absent = 0; absent <= 3; absent++) {
        open_cluster(3, 2);
        for (int32_t id = 1; id <= 3; id++) sim_node_stop(host(id));
        for (int32_t id = 1; id <= 3; id++) {
            stop(id);
            reboot(id);
        }
        for (int32_t id = 1; id <= 3; id++) cr_expect(id == absent || start(id));
        expect_clean_leaders(absent == 0 ? 3 : 2);
        cluster_rig_close(&rig);
    }
}

Test(clean_stop, it_needs_no_controller)
{
    open_cluster(1, 1);
    sim_isolate(host(1), true);
    stop(1);
    reboot(1);
    sim_heal_all(rig.cluster.sim);
    cr_expect(start(1));
    expect_clean_leaders(1);
    cluster_rig_close(&rig);
}

Test(clean_stop, it_needs_no_free_space)
{
    open_cluster(1, 1);
    sim_disk_limit(host(1), sim_disk_used(host(1)));
    stop(1);
    reboot(1);
    cr_expect(start(1));
    expect_clean_leaders(1);
    cluster_rig_close(&rig);
}

Test(clean_stop, starts_that_reach_no_controller_keep_the_statement)
{
    open_cluster(1, 2);
    stop(1);
    for (uint32_t i = 0; i < 2 * RPC_INCARNATIONS_MAX; i++) {
        sim_isolate(host(1), true);
        cluster_start(broker(1));
        cluster_rig_run_us(&rig, i % 2 == 0 ? 100000 : 50 * i);
        if (i % 3 == 0) stop(1);
        if (i % 3 == 1) sim_node_kill(host(1));
        if (i % 4 != 0 || i % 3 == 2) reboot(1);
    }
    sim_heal_all(rig.cluster.sim);
    cr_expect(start(1));
    cr_expect_eq(meta_broker_find(image(), 1)->reboot_epoch, meta_broker_find(image(), 1)->epoch);
    cluster_rig_close(&rig);
}

Test(clean_stop, a_later_stop_does_not_hide_a_power_failure)
{
    open_cluster(1, 1);
    reboot(1);
    sim_isolate(host(1), true);
    cluster_start(broker(1));
    cluster_rig_run_ms(&rig, 1000);
    stop(1);
    sim_heal_all(rig.cluster.sim);
    cr_expect_not(start(1));
    cluster_rig_close(&rig);
}

/* The power fails before the next checkpoint. */
static bool is_complete_after_power_failure(void)
{
    open_cluster(1, 1);
    stop(1);
    cr_assert(start(1));
    write_records(0, 1);
    reboot(1);
    bool is_complete = start(1);
    cluster_rig_close(&rig);
    return is_complete;
}

Test(clean_stop, a_start_revokes_the_statement)
{
    cr_expect_not(is_complete_after_power_failure());
    canary_active = CANARY_stays_closed;
    cr_expect(is_complete_after_power_failure());
}

Test(clean_stop, a_kill_after_a_reboot_is_no_power_failure)
{
    open_cluster(1, 1);
    stop(1);
    reboot(1);
    int64_t epoch = meta_broker_find(image(), 1)->epoch;
    cluster_start(broker(1));
    while (meta_broker_find(image(), 1)->epoch == epoch) cr_assert(sim_step(rig.cluster.sim));
    sim_node_kill(host(1));
    cr_expect(start(1));
    cr_expect_gt(meta_broker_find(image(), 1)->reboot_epoch, epoch);
    cluster_rig_close(&rig);
}

/* An earlier release writes only the two copies. */
Test(clean_stop, a_start_of_an_earlier_release_revokes_it_too)
{
    struct last_run run = {.count = 1, .closed_by = {{1}}}, found;
    struct writer closed = writer_with(LAST_RUN_SIZE), started = writer_with(LAST_RUN_SIZE);
    last_run_encode(&run, &closed);
    cr_assert(last_run_decode(writer_slice(&closed), &found));
    cr_expect(uuid_equal(found.closed_by, run.closed_by));

    last_run_add(&run, (struct uuid){{2}});
    last_run_encode(&run, &started);
    memcpy(closed.base, started.base, 2 * LAST_RUN_COPY_SIZE);
    cr_assert(last_run_decode(writer_slice(&closed), &found));
    cr_expect_eq(found.count, 2);
    cr_expect(uuid_is_zero(found.closed_by));
    writer_close(&closed);
    writer_close(&started);
}

/* The metadata say that a later run has registered without storing its incarnation. */
Test(clean_stop, so_does_a_run_that_has_left_no_trace)
{
    open_cluster(1, 1);
    stop(1);
    reboot(1);
    struct controller *c = rig.cluster.controllers[0].controller;
    meta_broker_find(&c->tentative, 1)->incarnation = (struct uuid){{1}};
    cr_expect_not(start(1));
    cluster_rig_close(&rig);
}

Test(clean_stop, a_copy_is_complete_until_the_broker_runs_again)
{
    open_cluster(1, 1);
    stop(1);
    copy(1, CLUSTER_LOG_DIR, "/backup");
    copy(1, "/backup", CLUSTER_LOG_DIR);
    cr_expect(start(1));
    expect_clean_leaders(1);
    stop(1);
    copy(1, "/backup", CLUSTER_LOG_DIR);
    cr_expect_not(start(1));
    cluster_rig_close(&rig);
}

Test(clean_stop, a_copy_without_its_checkpoints_is_not_complete)
{
    open_cluster(1, 1);
    stop(1);
    copy(1, CLUSTER_LOG_DIR, "/backup");
    sim_files_remove(host(1), "/backup/offset-checkpoint");
    copy(1, "/backup", CLUSTER_LOG_DIR);
    cr_expect_not(start(1));
    cluster_rig_close(&rig);
}

Test(clean_stop, a_failed_directory_is_not_closed)
{
    open_cluster(3, 2);
    sim_disk_break(host(1), CLUSTER_LOG_DIR_2);
    stop(1);
    reboot(1);
    cr_expect(start(1)); /* Without that directory. */
    stop(1);
    sim_disk_break(host(1), NULL);
    reboot(1);
    cr_expect_not(start(1));
    expect_clean_leaders(3);
    cluster_rig_close(&rig);
}

enum change { SHORTER, LONGER, REPLACED, MISSING };

static void change_log(enum change change)
{
    if (change == SHORTER || change == REPLACED) copy(1, "/early", REPLICA_DIR);
    if (change == MISSING) sim_files_remove(host(1), REPLICA_DIR);
    if (change == SHORTER || change == MISSING) return;

    /* The last batch is repeated. Its checksum does not cover its offset. */
    struct fs *fs = sim_node_fs(host(1));
    struct path path = files_segment(REPLICA_DIR, 0, ".log");
    uint8_t *log = NULL;
    size_t size = 0;
    cr_assert_eq(fs_read_file(fs, path.text, 1 << 20, &log, &size), 0);
    size_t count = RECORD_COUNT + (change == LONGER), batch_size = size / count;
    uint8_t *last = log + size - batch_size;
    kafka_batch_set_base_offset(last, (int64_t)count);
    cr_assert_eq(files_extend(fs, &path, last, size, batch_size), 0);
    free(log);
}

Test(clean_stop, a_changed_log_fails_only_its_replica)
{
    for (enum change change = SHORTER; change <= MISSING; change++) {
        open_cluster(3, 1);
        copy(1, REPLICA_DIR, "/early");
        stop(1);
        cr_assert(start(1));
        WAIT(state(0)->isr.count == 3);
        write_records(0, 1); /* In a later epoch. */
        for (int32_t id = 3; id >= 1; id--) stop(id);
        reboot(1);
        change_log(change);
        cr_expect(start(1));
        cluster_rig_run_ms(&rig, 15000);
        cr_expect_eq(state(0)->leader, META_NOBODY, "change %d", change);
        cr_expect_eq(state(1)->leader, 1, "change %d", change);
        cr_expect(start(2));
        cr_expect(start(3));
        expect_clean_leaders(3);
        cluster_rig_close(&rig);
    }
}
