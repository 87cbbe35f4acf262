/* Partition reassignments by the admin client. */
#include "tests/sim/clients/admin_moves.h"
#include "proto/msg/cluster/alter_partition_reassignments.h"

#define CANCEL_ONE_IN 5

/* Any brokers in any order, even stopped ones. */
static void draw_replicas(struct client *c, uint32_t count, int32_t *out)
{
    uint32_t brokers = c->cluster->options.broker_count;
    int32_t all[CLUSTER_BROKERS_MAX];
    for (uint32_t i = 0; i < brokers; i++) all[i] = (int32_t)i + 1;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t at = (uint32_t)prng_range(&c->prng, i, brokers - 1);
        out[i] = all[at];
        all[at] = all[i];
    }
}

static uint32_t factor_of(const struct client *c, const struct client_topic *t)
{
    const struct cluster_options *o = &c->cluster->options;
    uint32_t n = (uint32_t)(t->name[1] - '0');
    if (t->name[0] == 't' && n < o->topic_count) return o->replication_factor[n];
    return o->broker_count < 3 ? o->broker_count : 3;
}

bool admin_move_to(struct client *c, uint32_t broker, const char *name, int32_t number,
                   struct id_set replicas, void *context)
{
    struct alter_reassignments_request_partition partition = {
        .partition_index = number,
        .replicas = {replicas.ids, replicas.count == 0 ? -1 : (int32_t)replicas.count},
    };
    struct alter_reassignments_request_topic topic = {.name = slice_of_text(name),
                                                      .partitions = {&partition, 1}};
    struct alter_reassignments_request q;
    kafka_defaults(&schema_alter_reassignments_request, &q);
    q.timeout_ms = 3000;
    q.topics = (struct alter_reassignments_request_topic_array){&topic, 1};
    return client_send(c, broker, KAFKA_API_ALTER_PARTITION_REASSIGNMENTS, &q, context, true);
}

bool admin_move(struct client *c, const struct client_topic *t)
{
    if (t == NULL || t->partition_count == 0) return false;

    struct id_set replicas = {.count = factor_of(c, t)};
    draw_replicas(c, replicas.count, replicas.ids);
    if (prng_chance(&c->prng, 1, CANCEL_ONE_IN)) replicas.count = 0;
    int32_t number = (int32_t)prng_range(&c->prng, 0, t->partition_count - 1);
    return admin_move_to(c, client_any_broker(c), t->name, number, replicas, NULL);
}
