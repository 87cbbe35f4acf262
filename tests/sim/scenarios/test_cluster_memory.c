/* Brokers without free memory: replication goes on, and what would need more is refused. */
#include <criterion/criterion.h>

#include "common/base/canary.h"
#include "proto/kafka/kafka_errors.h"
#include "tests/sim/scenarios/cluster_rig.h"

static bool is_acknowledged_with_full_responses(enum canary canary)
{
    canary_active = canary;
    struct cluster_options options = cluster_rig_options(2, 1);
    options.broker.memory.limits[MEMORY_RESPONSES] = 1000000;
    struct cluster_rig r;
    cluster_rig_open(&r, &options);
    cluster_rig_create_topic(&r, 1);
    struct shard *leader = cluster_rig_owner(&r, 0);
    leader->response_bytes += 2000000;
    cluster_rig_produce(&r, 0);
    cluster_rig_run_ms(&r, 300);
    bool is_acknowledged = r.pending == 0 && r.error == KAFKA_NONE;
    leader->response_bytes -= 2000000;
    (void)cluster_rig_await(&r);
    cluster_rig_close(&r);
    return is_acknowledged;
}

Test(cluster_memory, followers_fetch_while_responses_have_no_memory)
{
    cr_expect(is_acknowledged_with_full_responses(CANARY_NONE));
    cr_expect_not(is_acknowledged_with_full_responses(CANARY_followers_wait_for_memory));
}

Test(cluster_memory, the_waiting_fetches_of_followers_pause_no_client)
{
    struct cluster_options options = cluster_rig_options(3, 1);
    options.broker.queued_request_max_bytes = 100;
    struct cluster_rig r;
    cluster_rig_open(&r, &options);
    cluster_rig_create_topic(&r, 1);
    cluster_rig_write(&r, 0);
    cluster_rig_run_ms(&r, 100);
    const struct shard *leader = cluster_rig_owner(&r, 0);
    cr_assert_not(TAILQ_EMPTY(&leader->requests));
    cr_expect_eq(leader->frame_bytes, 0);
    cr_expect(TAILQ_EMPTY(&leader->starved));
    cluster_rig_close(&r);
}

#define PARTITIONS 32
#define VALUE_BYTES 30000
#define REPLICATION_MAX_BYTES (256u * 1024)

Test(cluster_memory, a_follower_with_a_stalled_disk_stops_fetching)
{
    static uint8_t value[VALUE_BYTES];
    struct cluster_options options = cluster_rig_options(2, 1);
    options.broker.memory.limits[MEMORY_REPLICATION] = REPLICATION_MAX_BYTES;
    struct cluster_rig r;
    cluster_rig_open(&r, &options);
    cluster_rig_create_topic(&r, PARTITIONS);
    r.value = slice_of(value, sizeof value);
    r.acks = 1;
    const struct shard *leader = cluster_rig_owner(&r, 0);
    uint64_t before = leader->numbers.bytes_out;
    sim_disk_stall(cluster_rig_follower(&r), 800 * 1000);
    for (int32_t i = 0; i < PARTITIONS; i++) cluster_rig_write(&r, i);
    cluster_rig_run_ms(&r, 200);
    cr_expect_gt(leader->numbers.bytes_out - before, VALUE_BYTES);
    cr_expect_lt(leader->numbers.bytes_out - before, REPLICATION_MAX_BYTES + 2 * VALUE_BYTES);

    cluster_rig_run_ms(&r, 3000);
    cr_expect_gt(leader->numbers.bytes_out - before, PARTITIONS * VALUE_BYTES);
    cluster_rig_close(&r);
}
