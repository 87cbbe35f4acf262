/* Log directories that a broker's file cordons (KIP-1066). The controller knows them only from
 * heartbeats. tests/e2e/storage/cordon has the dynamic setting. */
#include <criterion/criterion.h>

#include "controller/state/internal.h"
#include "proto/msg/admin/create_topics.h"
#include "proto/msg/cluster/find_coordinator.h"
#include "tests/sim/scenarios/cluster_rig.h"

#define BROKERS 3
#define PARTITIONS 12
#define SETTLE_MS 5000

static void restart(struct cluster_rig *r, struct cluster_node *n)
{
    sim_node_kill(n->node);
    cluster_rig_run_ms(r, SETTLE_MS);
    cluster_start(n);
    cluster_rig_run_ms(r, SETTLE_MS);
}

/* Each broker has two directories. The last broker has those of `dirs` cordoned. */
static void open_cordoned(struct cluster_rig *r, uint32_t dirs)
{
    struct cluster_options o = cluster_rig_options(BROKERS, 2);
    o.log_dir_count = 2;
    cluster_rig_open(r, &o);
    r->cluster.options.broker.cordoned_dirs = dirs;
    restart(r, &r->cluster.brokers[BROKERS - 1]);
}

static int16_t create(struct cluster_rig *r, const char *name, int16_t factor)
{
    struct create_topics_request_topic topic = {
        .name = slice_of_text(name), .num_partitions = PARTITIONS, .replication_factor = factor};
    cluster_rig_send(r, KAFKA_API_CREATE_TOPICS,
                     &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = 60000});
    return cluster_rig_await(r);
}

static uint32_t replicas_of_last(const struct cluster_rig *r)
{
    return meta_broker_find(&cluster_active(&r->cluster)->committed, BROKERS)->replica_count;
}

/* Returns the replicas that the cordoned broker gets, from this controller and from the next. */
static uint32_t place_around_cordon(void)
{
    struct cluster_rig r;
    open_cordoned(&r, 3);
    cr_assert_eq(create(&r, "first", 2), KAFKA_NONE);
    restart(&r, &r.cluster.controllers[0]);
    cr_assert_eq(create(&r, "second", 2), KAFKA_NONE);
    uint32_t count = replicas_of_last(&r);
    cluster_rig_close(&r);
    return count;
}

Test(cluster_cordon, a_cordoned_broker_gets_no_replica)
{
    cr_expect_eq(place_around_cordon(), 0);
}

Test(cluster_cordon, a_cordon_that_is_not_reported_is_noticed)
{
    canary_active = CANARY_cordon_unreported;
    cr_expect_gt(place_around_cordon(), 0);
}

Test(cluster_cordon, only_an_internal_topic_uses_a_cordoned_broker_that_it_needs)
{
    struct cluster_rig r;
    open_cordoned(&r, 3);
    cr_expect_eq(create(&r, "wide", BROKERS), KAFKA_INVALID_REPLICATION_FACTOR);
    cluster_rig_send_create(&r, 1);
    cr_expect_eq(cluster_rig_await(&r), KAFKA_INVALID_REPLICA_ASSIGNMENT);
    cr_expect_eq(create(&r, "__transaction_state", BROKERS - 1), KAFKA_NONE);
    cr_expect_eq(replicas_of_last(&r), 0);

    struct slice group = slice_of_text("group");
    for (int i = 0; i < 2; i++) {
        cluster_rig_run_ms(&r, SETTLE_MS);
        cluster_rig_send(&r, KAFKA_API_FIND_COORDINATOR,
                         &(struct find_coordinator_request){.coordinator_keys = {&group, 1}});
        cr_expect(cluster_rig_await(&r) == KAFKA_NONE || i == 0);
    }
    cr_expect_eq(replicas_of_last(&r), 1);
    cluster_rig_close(&r);
}

Test(cluster_cordon, new_replicas_go_to_the_other_directory)
{
    for (uint32_t cordoned = 0; cordoned < 2; cordoned++) {
        struct cluster_rig r;
        open_cordoned(&r, 1u << cordoned);
        r.leader = BROKERS - 1;
        cluster_rig_create_topic(&r, PARTITIONS);
        for (int32_t p = 0; p < PARTITIONS; p++)
            cr_expect_eq(cluster_rig_partition(&r, p)->dir, 1 - cordoned);
        cluster_rig_close(&r);
    }
}
