#include "tests/sim/scenarios/races/race_rig.h"

#include <stdlib.h>

#include "journal/format/files.h"
#include "proto/msg/admin/create_topics.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define BATCH_BYTES 470

struct cluster_rig rig;

struct cluster_options race_options(uint32_t broker_count)
{
    struct cluster_options o = upload_rig_options(broker_count);
    o.tier.is_on = false;
    o.world.verbose = getenv("VERBOSE") != NULL;
    return o;
}

void race_step(void)
{
    if (sim_step(rig.cluster.sim)) return;

    const char *violation = sim_violated(rig.cluster.sim);
    cr_assert_fail("%s", violation != NULL ? violation : "no event is left");
}

void race_close(void)
{
    cluster_rig_close(&rig);
}

struct sim_node *race_node(int32_t id)
{
    return rig.cluster.brokers[id - 1].node;
}

const struct meta_image *race_image(void)
{
    return controller_image(cluster_active(&rig.cluster));
}

const struct meta_partition *race_state(void)
{
    return meta_partition_find(race_image(), rig.topic_id, 0);
}

void race_kill(int32_t id)
{
    sim_node_kill(race_node(id));
    AWAIT(meta_broker_find(race_image(), id)->fenced);
    cluster_rig_run_ms(&rig, 100);
}

void race_start(int32_t id)
{
    struct cluster_node *n = &rig.cluster.brokers[id - 1];
    cluster_start(n);
    AWAIT(n->broker.shards[0] != NULL && n->broker.shards[0]->has_served);
    cluster_rig_run_ms(&rig, 100);
}

void race_cut_off(int32_t id)
{
    sim_isolate(race_node(id), true);
    sim_block_both(race_node(id), rig.client.node, false);
}

void race_use(int32_t id)
{
    rig.leader = (uint32_t)id - 1;
    rig.client.conns[id - 1].retry_ms = 0; /* The client has no turns, so its clock stands still. */
}

void race_create(int32_t factor)
{
    int32_t ids[] = {1, 2, 3};
    struct create_topics_request_assignment assignment = {0, {ids, factor}};
    struct create_topics_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                                .num_partitions = -1,
                                                .replication_factor = -1,
                                                .assignments = {&assignment, 1}};
    cluster_rig_send(&rig, KAFKA_API_CREATE_TOPICS,
                     &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = 10000});
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    cluster_rig_run_ms(&rig, 100);
}

const struct partition *race_replica(int32_t id)
{
    const struct broker_process *b = &rig.cluster.brokers[id - 1].broker;
    if (b->shards[0] == NULL) return NULL;

    uint32_t number = shard_of_partition(&b->options, CLUSTER_RIG_TOPIC, 0);
    return shard_partition(b->shards[number - 1], rig.topic_id, 0);
}

bool race_is_ready(int32_t id)
{
    return race_replica(id) != NULL && race_replica(id)->state == PARTITION_READY;
}

void race_expect_in_sync(int32_t id, int64_t start, int64_t end)
{
    AWAIT(id_set_has(&race_state()->isr, id) && race_is_ready(id));
    cluster_rig_run_ms(&rig, 1000);
    cr_assert(id_set_has(&race_state()->isr, id) && race_is_ready(id));
    const struct journal *j = race_replica(id)->journal;
    cr_expect(journal_start(j) == start && journal_written(j) == end, "%lld to %lld",
              (long long)journal_start(j), (long long)journal_written(j));
}

void race_flip(int32_t id, int64_t offset, uint64_t at)
{
    struct path path = files_segment(REPLICA_DIR, offset / 10 * 10, ".log");
    at += (uint64_t)(offset % 10) * BATCH_BYTES;
    cr_assert_eq(sim_disk_flip(race_node(id), path.text, at, 0), 0);
}

void race_diverge(void)
{
    race_create(2);
    upload_rig_fill(&rig, 0, 5);
    race_cut_off(1);
    rig.acks = 1;
    for (int i = 0; i < 3; i++) cluster_rig_write(&rig, 0);
    AWAIT(partition_leads(race_replica(2)));
    race_use(2);
    upload_rig_fill(&rig, 0, 10);
}
