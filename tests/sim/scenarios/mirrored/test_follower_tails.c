/* The uncommitted tail of a mirrored partition's follower, after an ordinary failover. */
#include <criterion/criterion.h>

#include "tests/sim/scenarios/mirrored/three_replicas.h"
#include "tests/sim/scenarios/removal/quarantined.h"
#include "tests/sim/world/sim_files.h"

TestSuite(follower_tails, .init = open_mirror, .fini = close_mirror);

/* Broker 0 dies. Broker 1 leads without the offsets 10 to 19. Broker 2 has them, and is in the ISR,
 * but cannot fetch. */
static void fail_over_with_slow_follower(void)
{
    set_policy("compact");
    copy(0, 10, 3);
    settle_for(SETTLE_MS);
    sim_block(node(0), node(1), true);
    copy(10, 20, 3);
    settle_for(50);
    cr_assert_eq(journal_written(replica(2)->journal), 20);
    sim_block_both(node(2), node(1), true);
    sim_node_kill(node(0));
    for (int i = 0; !partition_leads(replica(1)); i++) {
        cr_assert_lt(i, 300);
        cluster_rig_run_ms(&rig, 10);
    }
    rig.leader = 1;
    cr_assert_eq(journal_assigned(leader()->journal), 10);
    cr_assert_eq(leader()->replica.isr.count, 2);
}

/* The source has compacted 10 to 14. */
Test(follower_tails, a_slow_follower_keeps_no_value_that_the_new_leader_lacks)
{
    fail_over_with_slow_follower();
    sim_reset_connections(node(0), node(1));
    sim_heal_all(rig.cluster.sim);
    for (int i = 0; !mirrored_can_append(leader()); i++) {
        cr_assert_lt(i, 200);
        cluster_rig_run_ms(&rig, 10);
    }
    copy(15, 25, 3);
    for (int i = 0; i < 200; i++) {
        settle_for(10);
        cr_assert_eq(leader()->replica.isr.count, 2);
    }
    cr_assert_eq(journal_written(replica(2)->journal), 25);
    cr_expect_eq(journal_size_bytes(replica(2)->journal), journal_size_bytes(leader()->journal));
}

Test(follower_tails, a_new_leader_waits_for_a_follower_only_until_it_leaves_the_isr)
{
    set_topic_key("min.insync.replicas", "1");
    fail_over_with_slow_follower();
    cr_expect_not(mirrored_can_append(leader()));
    cluster_rig_run_ms(&rig, 6 * SETTLE_MS);
    cr_expect_eq(leader()->replica.isr.count, 1);
    cr_expect(mirrored_can_append(leader()));
}

/* The high watermark does not move, so nothing else wakes the mirror's fetcher. */
Test(follower_tails, the_first_fetch_of_a_follower_wakes_the_mirror)
{
    fail_over_with_slow_follower();
    cluster_rig_run_ms(&rig, 50);
    struct partition *p = leader();
    cr_assert_eq(p->replica.high_watermark, 10);
    cr_assert_not(p->steps.is_changed);

    struct replica_event event = {.kind = REPLICA_FETCHED};
    event.fetched.id = replica(2)->replica.options.self;
    event.fetched.offset = 10;
    partition_step(p, &event);
    cr_expect(mirrored_can_append(p));
    cr_expect(p->steps.is_changed);
}

Test(follower_tails, a_restart_puts_nothing_in_the_quarantine)
{
    set_policy("compact");
    copy(0, 10, 3);
    settle_for(6000);
    copy(10, 20, 3);
    settle_for(SETTLE_MS);
    sim_node_kill(node(0));
    cluster_rig_run_ms(&rig, SETTLE_MS);
    rig.leader = partition_leads(replica(1)) ? 1 : 2;
    restart(0);
    expect_logs(0, 20, 3);
    cr_expect_eq(quarantined_in(sim_node_fs(node(0)), CLUSTER_LOG_DIR, ".log").file_count, 0);
}
