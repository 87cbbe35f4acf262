/* A replica of a mirrored partition returns after an unclean election. */
#include <criterion/criterion.h>

#include "tests/sim/scenarios/mirrored/three_replicas.h"
#include "tests/sim/scenarios/removal/quarantined.h"
#include "tests/sim/world/sim_files.h"

TestSuite(missed_elections, .init = open_mirror, .fini = close_mirror);

/* Broker 1 is away with the offsets 0 to 19. Broker 2 is elected without 10 to 19, and copies them
 * again. The source has compacted 10 to 14 by then. */
static void copy_again_after_election(const char *policy)
{
    set_policy(policy);
    set_topic_key("unclean.leader.election.enable", "true");
    copy(0, 10, 3);
    settle_for(4 * SETTLE_MS);
    sim_node_kill(node(2));
    cluster_rig_run_ms(&rig, 4 * SETTLE_MS);
    copy(10, 20, 3);
    settle_for(4 * SETTLE_MS);
    sim_node_kill(node(0));
    sim_node_kill(node(1));
    cluster_rig_run_ms(&rig, 4 * SETTLE_MS);
    restart(2);
    for (int i = 0; !partition_leads(replica(2)); i++) {
        cr_assert_lt(i, 600);
        cluster_rig_run_ms(&rig, 1000);
    }
    rig.leader = 2;
    cr_assert_eq(journal_assigned(leader()->journal), 10);
    copy(15, 25, 3);
    settle_for(SETTLE_MS);
    restart(0);
}

static void expect_copy_of_leader(void)
{
    restart(1);
    expect_logs(0, 25, 3);
    cr_expect_eq(journal_size_bytes(replica(1)->journal), journal_size_bytes(leader()->journal));
    const char *name = "00000000000000000000.log";
    cr_expect_gt(quarantined_in(sim_node_fs(node(1)), CLUSTER_LOG_DIR, name).file_count, 0);
}

Test(missed_elections, a_replica_that_misses_an_election_keeps_no_value_that_the_leader_lacks)
{
    copy_again_after_election("compact");
    expect_copy_of_leader();
}

Test(missed_elections, nor_does_one_that_returns_after_the_promotion)
{
    copy_again_after_election("compact");
    alter(MIRROR_PROMOTE, 0);
    expect_copy_of_leader();
}

Test(missed_elections, without_compaction_it_keeps_its_log)
{
    copy_again_after_election("delete");
    restart(1);
    expect_logs(0, 25, 3);
    cr_expect_gt(journal_size_bytes(replica(1)->journal), journal_size_bytes(leader()->journal));
}
