/* Files of a replica are removed, renamed or replaced while its broker runs (DESIGN 6.11). */
#include <criterion/criterion.h>

#include "controller/state/internal.h"
#include "journal/format/files.h"
#include "journal/format/statement.h"
#include "tests/sim/scenarios/cluster_rig.h"
#include "tests/sim/world/sim_files.h"

#define REPLICA_DIR CLUSTER_LOG_DIR "/" CLUSTER_RIG_TOPIC "-0"
#define SEGMENT REPLICA_DIR "/00000000000000000000.log"
#define ELSEWHERE "/elsewhere"
#define RECORDS 5

static struct cluster_rig rig;

#define WAIT(condition, ms)                                       \
    for (uint32_t waited_ms = 0; !(condition); waited_ms += 10) { \
        cr_assert_lt(waited_ms, ms, "timed out: %s", #condition); \
        cluster_rig_run_ms(&rig, 10);                             \
    }

static const struct meta_partition *state(int32_t partition)
{
    const struct meta_image *image = &rig.cluster.controllers[0].controller->committed;
    return meta_partition_find(image, rig.topic_id, partition);
}

static int64_t log_end(uint32_t broker)
{
    const struct partition *p = cluster_replica(&rig.cluster.brokers[broker], rig.topic_id, 0);
    return p != NULL ? journal_written(p->journal) : -1;
}

static struct sim_node *node(uint32_t broker)
{
    return rig.cluster.brokers[broker].node;
}

/* ELSEWHERE ".old" is a copy of the first partition with one record. */
static void open_cluster(uint32_t broker_count, uint32_t victim)
{
    struct cluster_options o = cluster_rig_options(broker_count, 1);
    cluster_rig_open(&rig, &o);
    cluster_rig_create_topic(&rig, 2);
    cluster_rig_write(&rig, 0);
    cr_assert(sim_files_copy(node(victim), REPLICA_DIR, node(victim), ELSEWHERE ".old",
                             SIM_COPY_CURRENT));
    for (int i = 1; i < RECORDS; i++) cluster_rig_write(&rig, 0);
}

static int16_t produce(void)
{
    cluster_rig_produce(&rig, 0);
    return cluster_rig_await(&rig);
}

enum mistake { REMOVE_DIRECTORY, REMOVE_SEGMENT, RENAME, REPLACE_BY_OLDER, REPLACE_BY_EQUAL };

static void make(enum mistake mistake, uint32_t broker)
{
    struct sim_node *n = node(broker);
    switch (mistake) {
    case REMOVE_DIRECTORY: sim_files_remove(n, REPLICA_DIR); return;
    case REMOVE_SEGMENT: sim_files_remove(n, SEGMENT); return;
    case RENAME: sim_files_move(n, REPLICA_DIR, ELSEWHERE); return;
    case REPLACE_BY_OLDER: sim_files_move(n, ELSEWHERE ".old", REPLICA_DIR); return;
    case REPLACE_BY_EQUAL:
        cr_assert(sim_files_copy(n, REPLICA_DIR, n, ELSEWHERE, SIM_COPY_CURRENT));
        sim_files_move(n, ELSEWHERE, REPLICA_DIR);
        return;
    }
}

static void expect_others_unaffected(void)
{
    cr_expect_eq(state(1)->leader_epoch, 0);
    cr_expect_eq(state(1)->isr.count, state(1)->replicas.count);
}

static void expect_on_disk(uint32_t broker, int64_t end)
{
    sim_node_kill(node(broker));
    cluster_start(&rig.cluster.brokers[broker]);
    WAIT(log_end(broker) >= 0, 30000);
    cr_expect_eq(log_end(broker), end);
}

Test(missing_files, an_idle_replica_leaves_the_isr_and_is_fetched_again)
{
    for (enum mistake mistake = REMOVE_DIRECTORY; mistake <= REPLACE_BY_OLDER; mistake++) {
        for (uint32_t victim = 0; victim < 2; victim++) { /* The leader, and a follower. */
            open_cluster(3, victim);
            make(mistake, victim);
            WAIT(state(0)->isr.count == 2, 3000);
            WAIT(state(0)->isr.count == 3, 10000);
            expect_others_unaffected();
            expect_on_disk(victim, RECORDS);
            cluster_rig_close(&rig);
        }
    }
}

Test(missing_files, the_only_replica_refuses_writes_and_writes_deleted_segments_back)
{
    for (enum mistake mistake = REMOVE_DIRECTORY; mistake <= REMOVE_SEGMENT; mistake++) {
        open_cluster(1, 0);
        make(mistake, 0);
        int64_t end = RECORDS;
        for (; produce() == KAFKA_NONE; end++) {
            cr_assert_leq(end, RECORDS + 10, "writes are acknowledged for over a second");
            cluster_rig_run_ms(&rig, 100);
        }
        WAIT(log_end(0) == end && state(0)->leader == 1, 30000);
        cluster_rig_run_ms(&rig, 100);
        cr_expect_eq(produce(), KAFKA_NONE);
        cr_expect_eq(state(0)->leader_epoch, 0, "no election reports a loss");
        expect_others_unaffected();
        expect_on_disk(0, end + 1);
        cluster_rig_close(&rig);
    }
}

/* Only the identity of the file shows this. */
static int16_t write_after_replacement(void)
{
    open_cluster(1, 0);
    make(REPLACE_BY_EQUAL, 0);
    cluster_rig_run_ms(&rig, 1000);
    int16_t error = produce();
    expect_on_disk(0, RECORDS);
    cluster_rig_close(&rig);
    return error;
}

Test(missing_files, a_write_to_a_replaced_segment_is_not_acknowledged)
{
    cr_expect_neq(write_after_replacement(), KAFKA_NONE);
    canary_active = CANARY_removal_unnoticed;
    cr_expect_eq(write_after_replacement(), KAFKA_NONE);
}

Test(missing_files, the_only_replica_waits_for_its_renamed_directory)
{
    static const char *const paths[] = {REPLICA_DIR, CLUSTER_LOG_DIR};
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++) {
        open_cluster(1, 0);
        sim_files_move(node(0), paths[i], ELSEWHERE);
        cluster_rig_run_ms(&rig, 30000);
        cr_expect_neq(produce(), KAFKA_NONE);
        cr_expect_not(sim_files_exist(node(0), paths[i]));

        sim_files_move(node(0), ELSEWHERE, paths[i]);
        WAIT(log_end(0) == RECORDS && state(0)->leader == 1, 30000);
        cluster_rig_run_ms(&rig, 100);
        cr_expect_eq(produce(), KAFKA_NONE);
        cluster_rig_close(&rig);
    }
}

Test(missing_files, a_file_in_the_place_of_a_deleted_segment_is_not_overwritten)
{
    open_cluster(1, 0);
    make(REPLACE_BY_OLDER, 0);
    cluster_rig_run_ms(&rig, 30000);
    cr_expect_eq(log_end(0), -1);

    sim_files_move(node(0), REPLICA_DIR, ELSEWHERE);
    WAIT(log_end(0) == RECORDS, 30000);
    cluster_rig_close(&rig);
}

Test(missing_files, a_stop_writes_deleted_segments_back)
{
    open_cluster(1, 0);
    make(REMOVE_DIRECTORY, 0);
    sim_node_stop(node(0));
    WAIT(sim_node_state(node(0)) == SIM_DOWN, 30000);
    expect_on_disk(0, RECORDS);
    cluster_rig_close(&rig);
}

Test(missing_files, no_record_is_lost_if_the_directories_of_all_replicas_are_removed)
{
    open_cluster(3, 0);
    for (uint32_t i = 0; i < 3; i++) make(REMOVE_DIRECTORY, i);
    WAIT(state(0)->isr.count < 3, 3000);
    cluster_rig_run_ms(&rig, 10000);
    WAIT(state(0)->isr.count == 3, 30000);
    for (uint32_t i = 0; i < 3; i++) expect_on_disk(i, RECORDS);
    cluster_rig_close(&rig);
}

Test(missing_files, a_loss_stays_certain_if_a_broker_restarts_before_the_election)
{
    open_cluster(2, 0);
    cluster_rig_run_ms(&rig, 10000);
    for (uint32_t i = 0; i < 2; i++) sim_node_kill(node(i));
    for (uint32_t i = 0; i < 2; i++) make(REMOVE_DIRECTORY, i);
    cluster_rig_run_ms(&rig, 10000);
    cluster_start(&rig.cluster.brokers[0]);
    WAIT(log_end(0) == 0, 30000);
    cluster_rig_run_ms(&rig, 10000);
    expect_on_disk(0, 0);
    cr_assert_eq(state(0)->leader, META_NOBODY);

    cluster_start(&rig.cluster.brokers[1]);
    WAIT(state(0)->isr.count == 2, 30000);
    cr_expect_eq(known_losses_state(state(0)->losses), LOSS_STATE_CERTAIN);
    for (uint32_t i = 0; i < 2; i++)
        WAIT(!sim_files_exist(node(i), REPLICA_DIR "/" STATEMENT_NAME), 3000);
    cluster_rig_close(&rig);
}

Test(missing_files, the_holes_are_written_back_before_the_segments)
{
    struct log_statement stated = {.holes = {1, {{1, 3}}}}, found;
    open_cluster(2, 0);
    sim_node_kill(node(1));
    WAIT(state(0)->isr.count == 1, 30000);
    sim_node_kill(node(0));
    cr_assert_eq(statement_store(sim_node_fs(node(0)), REPLICA_DIR, &stated), 0);
    cluster_start(&rig.cluster.brokers[0]);
    WAIT(state(0)->holes != NULL && state(0)->leader == META_NOBODY, 30000);

    make(REMOVE_DIRECTORY, 0);
    uint64_t until_us = sim_now_us(rig.cluster.sim) + 30000000;
    while (!sim_files_exist(node(0), SEGMENT))
        cr_assert(sim_step(rig.cluster.sim) && sim_now_us(rig.cluster.sim) < until_us);
    sim_node_kill(node(0));
    cr_assert_eq(statement_load(sim_node_fs(node(0)), REPLICA_DIR, &found), 0);
    cr_expect(holes_equal(&found.holes, &stated.holes));
    cluster_rig_close(&rig);
}
