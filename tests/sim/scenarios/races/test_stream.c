/* The controller's kernel gives up the metadata stream during a cut, and cannot tell the broker.
 * The session has no data in flight then, and survives. */
#include "tests/sim/scenarios/races/race_rig.h"

#define TCP_TIMEOUT_US 20000

TestSuite(stream, .fini = race_close);

static const struct shard *shard_of(int32_t id)
{
    return rig.cluster.brokers[id - 1].broker.shards[0];
}

static bool is_fenced(int32_t id)
{
    return meta_broker_find(race_image(), id)->fenced;
}

/* Returns right after the reply to a heartbeat of broker 2. */
static void open_and_cut(void)
{
    struct cluster_options o = race_options(3);
    o.world.tcp_timeout = (struct sim_range){TCP_TIMEOUT_US, TCP_TIMEOUT_US};
    cluster_rig_open(&rig, &o);
    cluster_rig_run_ms(&rig, 5000);
    uint64_t answered_ms = shard_of(2)->host.session_ms;
    AWAIT(shard_of(2)->host.session_ms != answered_ms);
    sim_block_both(rig.cluster.controllers[0].node, race_node(2), true);
}

static void heal_after_timeout(void)
{
    AWAIT(sim_counts(rig.cluster.sim)->tcp_timeouts > 0);
    sim_heal_all(rig.cluster.sim);
    cr_assert_lt(shard_of(2)->image.index, race_image()->index);
}

Test(stream, a_fenced_broker_replaces_a_stream_that_ended_silently)
{
    open_and_cut();
    sim_node_pause(race_node(2));
    AWAIT(is_fenced(2));
    heal_after_timeout();
    sim_node_resume(race_node(2));
    AWAIT(!is_fenced(2));
}

Test(stream, a_serving_broker_replaces_a_stream_that_ended_silently)
{
    open_and_cut();
    sim_node_kill(race_node(3));
    heal_after_timeout();
    HOLDS_FOR_MS(10000, !is_fenced(2));
    cr_expect_eq(shard_of(2)->image.index, race_image()->index);
}
