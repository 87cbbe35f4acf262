/* What pacing means for followers (broker/partition/pacing.h, common/read_pace.h). */
#include <criterion/criterion.h>

#include "tests/sim/cluster_rig.h"

#define LARGE_COUNT 20

static void open_cluster(struct cluster_rig *r)
{
    struct cluster_options o = cluster_rig_options(3, 1);
    cluster_rig_open(r, &o);
    cluster_rig_create_topic(r, 2);
}

static void write_batches(struct cluster_rig *r, int32_t partition, uint32_t count)
{
    static const uint8_t value[320 * 1024];
    r->value = slice_of(value, partition == 0 ? sizeof value : 10);
    for (uint32_t i = 0; i < count; i++) {
        cluster_rig_write(r, partition);
        cluster_rig_run_ms(r, 2);
    }
}

Test(cluster_pacing, a_follower_paces_oversized_responses_only_for_bulk_partitions)
{
    struct cluster_rig r;
    open_cluster(&r);
    write_batches(&r, 1, 10);
    cr_expect_eq(sim_count_paced(cluster_rig_follower(&r), 4u << 20), 0);
    write_batches(&r, 0, LARGE_COUNT);
    cr_expect_eq(sim_count_paced(cluster_rig_follower(&r), 4u << 20), 1);
    cluster_rig_close(&r);
}

Test(cluster_pacing, the_backlog_of_a_follower_is_not_paced)
{
    struct cluster_rig r;
    open_cluster(&r);
    struct shard *s = cluster_rig_owner(&r, 0);
    const struct replica *leader = &cluster_rig_partition(&r, 0)->replica;
    sim_node_cpu_wait(r.cluster.brokers[r.leader].node, 10 * PACING_WAIT_MAX_PPM);
    sim_node_pause(cluster_rig_follower(&r));
    write_batches(&r, 0, LARGE_COUNT);
    write_batches(&r, 1, 2000);
    cr_assert_eq(leader->isr.count, 2);
    cr_assert_eq(host_pace(&s->host).level, PACE_LEVEL_MAX);

    sim_node_resume(cluster_rig_follower(&r));
    write_batches(&r, 1, 1000);
    cr_expect_eq(leader->isr.count, 3);
    cr_expect_eq(s->numbers.paced_fetches, 0);
    cluster_rig_close(&r);
}

Test(cluster_pacing, the_small_batches_of_a_follower_count)
{
    struct cluster_rig r;
    open_cluster(&r);
    struct cluster_node *follower = &r.cluster.brokers[(r.leader + 1) % 3];
    struct partition_host *host = &follower->broker.shards[0]->host;
    sim_node_cpu_wait(follower->node, 10 * PACING_WAIT_MAX_PPM);
    cluster_rig_run_ms(&r, 1000);
    cr_expect_eq(host_pace(host).level, 0);
    write_batches(&r, 1, 500);
    cr_expect_eq(host_pace(host).level, PACE_LEVEL_MAX);
    cluster_rig_close(&r);
}
