/* A former leader returns with records that were never committed. */
#include <criterion/criterion.h>

#include "controller/state/internal.h"
#include "tests/sim/scenarios/cluster_rig.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define SLOW_LINK_US 40000

static struct cluster_rig rig;

#define WAIT(condition)                                              \
    for (uint32_t waited_ms = 0; !(condition); waited_ms++) {        \
        cr_assert_lt(waited_ms, 60000, "timed out: %s", #condition); \
        cluster_rig_run_ms(&rig, 1);                                 \
    }

static struct cluster_node *broker(int32_t id)
{
    return &rig.cluster.brokers[id - 1];
}

static const struct meta_partition *state(void)
{
    return meta_partition_find(&rig.cluster.controllers[0].controller->committed, rig.topic_id, 0);
}

static const struct partition *replica(int32_t id)
{
    return cluster_replica(broker(id), rig.topic_id, 0);
}

static void open_cluster(void)
{
    struct cluster_options o = cluster_rig_options(3, 1);
    cluster_rig_open(&rig, &o);
    cluster_rig_create_topic(&rig, 1);
}

static void replace_first_leader(void)
{
    sim_node_kill(broker(1)->node);
    WAIT(partition_leads(replica(2)) && replica(3)->replica.leader == 2);
    rig.leader = 1;
    rig.acks = -1;
    cluster_rig_write(&rig, 0);
}

/* The leader has deleted the epochs with which it could compare that log (DESIGN 6.3). */
Test(stale_tail, a_follower_does_not_join_with_another_record_below_the_log_start)
{
    open_cluster();
    for (int32_t id = 2; id <= 3; id++) sim_link_delay(broker(1)->node, broker(id)->node, 1000000);
    rig.acks = 1;
    cluster_rig_write(&rig, 0);
    replace_first_leader();
    cr_assert_eq(journal_assigned(replica(2)->journal), 1);
    upload_rig_delete_records(&rig, 1);

    /* It could be elected before it has the response to the fetch with which it joins. */
    sim_heal_all(rig.cluster.sim);
    sim_link_delay(broker(2)->node, broker(1)->node, SLOW_LINK_US);
    cluster_start(broker(1));
    WAIT(id_set_has(&state()->isr, 1));
    cr_expect_eq(journal_start(replica(1)->journal), 1, "it has a record that was never committed");
    cluster_rig_run_ms(&rig, 1000);
    cr_expect_neq(epochs_last(journal_epochs(replica(1)->journal)), 0,
                  "it has that record's epoch");
    cluster_rig_close(&rig);
}

Test(stale_tail, a_compacted_log_is_only_truncated_although_the_tail_is_in_a_closed_segment)
{
    open_cluster();
    rig.acks = -1;
    cluster_rig_write(&rig, 0);
    for (int32_t id = 2; id <= 3; id++) sim_link_delay(broker(1)->node, broker(id)->node, 1000000);
    rig.acks = 1;
    cluster_rig_write(&rig, 0);
    journal_roll(replica(1)->journal);
    cluster_rig_write(&rig, 0);
    cr_assert_eq(journal_active_base(replica(1)->journal), 2);
    replace_first_leader();
    upload_rig_set(&rig, "cleanup.policy=compact"); /* The rig's records have no keys. */

    sim_heal_all(rig.cluster.sim);
    cluster_start(broker(1));
    WAIT(id_set_has(&state()->isr, 1));
    cr_expect_eq(replica(1)->steps.truncation_count, 1);
    cr_expect(journal_may_have_gaps(replica(1)->journal), "it has started again");
    cluster_rig_close(&rig);
}
