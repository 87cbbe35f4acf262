/* What a replica reports after a crash between the cut of a rewind and its checkpoint. */
#include <criterion/criterion.h>

#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/executor.h"
#include "broker/partition/storage/recorded_history.h"
#include "tests/sim/oracles/unclean_elections.h"
#include "tests/sim/scenarios/mirrored/three_replicas.h"
#include "tests/sim/world/sim_files.h"

TestSuite(rewind_crashes, .init = open_mirror, .fini = close_mirror);

/* Broker 2's replica in any state, or NULL. */
static const struct partition *last_replica(void)
{
    const struct shard *s = rig.cluster.brokers[2].broker.shards[0];
    return s == NULL ? NULL : shard_partition(s, rig.topic_id, 0);
}

/* Kills all brokers when broker 2 has cut its log, but has not updated its checkpoint. */
static void crash_in_rewind(int64_t cut, int64_t end)
{
    settle_for(10 * SETTLE_MS);
    cr_assert_geq(replica(2)->checkpoint.stored.watermark, 20);
    const char *path = CLUSTER_LOG_DIR "/offset-checkpoint";
    struct sim_node *archive = sim_files_archive(rig.cluster.sim);
    cr_assert(sim_files_clone(node(2), path, archive, "/old", SIM_COPY_CURRENT));
    alter(MIRROR_REWIND, 0);
    sim_block(node(2), node(0), true);
    alter(MIRROR_REWIND_TO, cut);
    sim_heal_all(rig.cluster.sim);
    for (int i = 0; !last_replica()->checkpoint.is_stale; i++) {
        cr_assert_lt(i, 200000);
        cluster_rig_run_us(&rig, 10);
    }
    cr_assert_eq(journal_assigned(last_replica()->journal), end);
    for (uint32_t i = 0; i < BROKER_COUNT; i++) sim_node_kill(node(i));
    /* A dying process may have finished the write. */
    cr_assert(sim_files_clone(archive, "/old", node(2), path, SIM_COPY_CURRENT));
    cluster_rig_run_ms(&rig, 100);
}

static bool finds_loss_at_start(void)
{
    cluster_start(&rig.cluster.brokers[2]);
    for (int i = 0; i < 2000000; i++) {
        cluster_rig_run_us(&rig, 10);
        const struct partition *p = last_replica();
        if (p == NULL) continue;
        if (p->state == PARTITION_FAILED || loss_is_detected(&p->loss)) return true;
        if (!life_is_opening(p->state)) return false;
    }
    cr_assert_fail("the log is not opened");
    return false;
}

static void expect_no_loss(int64_t cut)
{
    cr_assert_not(finds_loss_at_start());
    restart(0);
    restart(1);
    for (rig.leader = 0; !partition_leads(replica(rig.leader)); rig.leader++)
        cr_assert_lt(rig.leader + 1, BROKER_COUNT);
    rig.client.conns[rig.leader].retry_ms = 0; /* Without turns, the client's clock stands still. */
    await_rewind();
    copy(cut, 30, 5);
    settle_for(4 * SETTLE_MS);
    cr_expect_eq(journal_written(replica(2)->journal), 30);
    expect_logs(journal_start(leader()->journal), 30, 5);
}

Test(rewind_crashes, a_crash_between_a_cut_and_its_checkpoint_is_no_loss)
{
    copy(0, 20, 3);
    crash_in_rewind(12, 12);
    expect_no_loss(12);
}

Test(rewind_crashes, nor_is_one_after_the_reset_of_a_compacted_log)
{
    copy_compacted();
    crash_in_rewind(12, 0);
    expect_no_loss(12);
}

Test(rewind_crashes, nor_if_the_rewind_waits_for_that_replica)
{
    set_topic_key("min.insync.replicas", "3");
    copy_compacted();
    crash_in_rewind(12, 0);
    expect_no_loss(12);
}

Test(rewind_crashes, nor_is_one_after_a_cut_below_the_log_start_offset)
{
    copy(0, 20, 3);
    settle_for(SETTLE_MS);
    for (uint32_t i = 0; i < BROKER_COUNT; i++)
        executor_raise_start((struct partition *)(uintptr_t)replica(i), 15, PROOF_REQUESTED);
    crash_in_rewind(12, 12);
    expect_no_loss(12);
}

Test(rewind_crashes, a_log_that_has_no_segment_in_a_rewind_is_a_loss)
{
    copy(0, 20, 3);
    crash_in_rewind(12, 12);
    sim_files_remove(node(2), CLUSTER_LOG_DIR "/data-0/00000000000000000000.log");
    cr_expect(finds_loss_at_start());
}

Test(rewind_crashes, also_if_the_rewind_has_ended_without_it)
{
    copy_compacted();
    crash_in_rewind(12, 0);
    sim_files_remove(node(2), CLUSTER_LOG_DIR "/data-0/00000000000000000000.log");
    cr_expect(finds_loss_at_start());
}

Test(rewind_crashes, so_is_one_that_ends_below_the_cut)
{
    copy(0, 5, 3);
    settle_for(SETTLE_MS);
    journal_roll(replica(2)->journal);
    copy(5, 20, 3);
    crash_in_rewind(12, 12);
    sim_files_remove(node(2), CLUSTER_LOG_DIR "/data-0/00000000000000000005.log");
    cr_expect(finds_loss_at_start());
}

/* The rewind compares nothing below offset 12, while the disk of `broker` is slow. The cut is
 * committed as soon as the leader would propose it. Then all crash, and `broker` returns first. */
static void expect_start_after_crash(uint32_t broker)
{
    set_topic_key("min.insync.replicas", "3"); /* So that each broker stays eligible. */
    copy(0, 20, 3);
    settle_for(10 * SETTLE_MS);
    alter(MIRROR_REWIND, 0);
    settle_for(SETTLE_MS);
    sim_disk_stall(node(broker), 1200000);
    executor_raise_start(leader(), 12, PROOF_REQUESTED);
    settle_for(1);
    for (uint32_t ms = 0; !mirrored_has_common_start(leader()); ms++) {
        cr_assert_lt(ms, 5000);
        cluster_rig_run_ms(&rig, 1);
    }
    cr_assert_eq(leader()->replica.isr.count, BROKER_COUNT);
    alter(MIRROR_REWIND_TO, 20);
    const char *path = CLUSTER_LOG_DIR "/offset-checkpoint";
    struct sim_node *archive = sim_files_archive(rig.cluster.sim);
    cr_assert(sim_files_clone(node(broker), path, archive, "/old", SIM_COPY_CURRENT));
    for (uint32_t i = 0; i < BROKER_COUNT; i++) sim_node_kill(node(i));
    /* A dying process may have finished the write. */
    cr_assert(sim_files_clone(archive, "/old", node(broker), path, SIM_COPY_CURRENT));
    cluster_rig_run_ms(&rig, 100);

    restart(broker);
    rig.leader = broker;
    for (int i = 0; !partition_leads(leader()); i++) {
        cr_assert_lt(i, 600);
        cluster_rig_run_ms(&rig, 1000);
    }
    for (uint32_t i = 1; i < BROKER_COUNT; i++) restart((broker + i) % BROKER_COUNT);
    await_rewind();
    cr_expect_eq(partition_log_start(leader()), 12, "consumers read from offset %ld",
                 (long)partition_log_start(leader()));
}

Test(rewind_crashes, a_crash_of_a_follower_brings_back_no_uncompared_record)
{
    expect_start_after_crash(2);
}

Test(rewind_crashes, nor_does_one_of_the_leader)
{
    expect_start_after_crash(0);
}

/* Broker 2 makes the cut at its start. No leader responds, so it does not record the rewind.
 * Broker 1 returns when there is no leader, so it keeps its log. */
Test(rewind_crashes, the_oracles_accept_a_log_that_is_cut_but_has_not_recorded_the_rewind)
{
    copy(0, 20, 3);
    settle_for(SETTLE_MS);
    sim_node_kill(node(1));
    sim_node_kill(node(2));
    cluster_rig_run_ms(&rig, 30000);
    alter(MIRROR_REWIND, 0);
    alter(MIRROR_REWIND_TO, 12);
    sim_block(node(2), node(0), true);
    restart(2);
    sim_node_kill(node(0));
    cluster_rig_run_ms(&rig, 30000);
    restart(1);
    const struct partition *missed = replica(1), *cut = replica(2);
    cr_assert_eq(journal_written(missed->journal), 20);
    cr_assert_eq(journal_written(cut->journal), 12);
    const struct meta_partition *state = meta_partition_find(cut->host->image, rig.topic_id, 0);
    cr_assert_eq(partition_match(cut, state).common_end, 12);

    cr_expect(log_is_given_up(missed, cut));
    cr_expect_not(log_is_given_up(missed, missed));
    cr_expect_not(log_is_given_up(cut, cut));
}
