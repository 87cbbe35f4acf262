#include "proto/balance/placement.h"

#include <string.h>

#include "common/base/check.h"

static struct placement_broker *find(struct placement *p, int32_t id)
{
    uint32_t low = 0;
    uint32_t high = p->count;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (p->brokers[middle].id == id) return &p->brokers[middle];
        if (p->brokers[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

void placement_count(struct placement *p, const struct id_set *replicas)
{
    for (uint32_t i = 0; i < replicas->count; i++) {
        struct placement_broker *broker = find(p, replicas->ids[i]);
        if (broker == NULL) continue;
        broker->holds++;
        broker->topic_holds++;
        if (i == 0) broker->leads++;
        if (i == 0) broker->topic_leads++;
    }
}

void placement_add(struct placement *p, const struct placement_broker *broker)
{
    uint32_t at = p->count++;
    for (; at > 0 && p->brokers[at - 1].id > broker->id; at--) p->brokers[at] = p->brokers[at - 1];
    p->brokers[at] = *broker;
    p->usable_count += broker->state != PLACEMENT_UNAVAILABLE;
}

void placement_topic(struct placement *p, const struct meta_topic *topic)
{
    for (uint32_t i = 0; i < p->count; i++) {
        p->brokers[i].topic_leads = 0;
        p->brokers[i].topic_holds = 0;
    }
    if (topic == NULL) return;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        const struct id_set *replicas = &topic->partitions[i].replicas;
        for (uint32_t j = 0; j < replicas->count; j++) {
            struct placement_broker *broker = find(p, replicas->ids[j]);
            if (broker == NULL) continue;
            broker->topic_holds++;
            if (j == 0) broker->topic_leads++;
        }
    }
}

static bool is_better(const struct placement_broker *a, const struct placement_broker *b,
                      bool leads)
{
    if (a->state != b->state) return a->state < b->state;
    if (a->rack_used != b->rack_used) return a->rack_used < b->rack_used;
    if (leads && a->topic_leads != b->topic_leads) return a->topic_leads < b->topic_leads;
    if (leads && a->leads != b->leads) return a->leads < b->leads;
    if (!leads && a->topic_holds != b->topic_holds) return a->topic_holds < b->topic_holds;
    if (a->size_bytes != b->size_bytes) return a->size_bytes < b->size_bytes;
    return a->holds < b->holds;
}

/* Returns the best broker that is not in `taken`, or NULL. Of equal ones, it is the first from the
 * index `start` on. */
static struct placement_broker *choose(struct placement *p, const struct id_set *taken, bool leads,
                                       uint32_t start)
{
    struct placement_broker *best = NULL;
    for (uint32_t i = 0; i < p->count; i++) {
        struct placement_broker *broker = &p->brokers[(start + i) % p->count];
        if (id_set_has(taken, broker->id)) continue;
        if (best == NULL || is_better(broker, best, leads)) best = broker;
    }
    return best;
}

static void clear_racks(struct placement *p)
{
    for (uint32_t i = 0; i < p->count; i++) p->brokers[i].rack_used = 0;
}

static void use_rack(struct placement *p, const char *rack)
{
    if (rack[0] == 0) return;

    for (uint32_t i = 0; i < p->count; i++)
        p->brokers[i].rack_used += strcmp(rack, p->brokers[i].rack) == 0;
}

bool placement_replace(struct placement *p, struct id_set *replicas, int32_t leaving,
                       int64_t size_bytes)
{
    CHECK(id_set_has(replicas, leaving));

    uint32_t position = 0;
    clear_racks(p);
    for (uint32_t i = 0; i < replicas->count; i++) {
        const struct placement_broker *holder = find(p, replicas->ids[i]);
        if (replicas->ids[i] == leaving)
            position = i;
        else if (holder != NULL)
            use_rack(p, holder->rack);
    }
    struct placement_broker *broker = choose(p, replicas, position == 0, 0);
    if (broker == NULL || broker->state != PLACEMENT_ACTIVE) return false;

    replicas->ids[position] = broker->id;
    broker->size_bytes += size_bytes;
    broker->holds++;
    broker->leads += position == 0;
    return true;
}

struct id_set placement_next(struct placement *p, uint32_t replica_count, uint32_t number)
{
    CHECK(replica_count > 0 && replica_count <= p->count);
    CHECK(p->usable_count > 0);
    CHECK(replica_count <= META_REPLICAS_MAX);

    struct id_set replicas = {0};
    uint32_t start = 0;
    clear_racks(p);
    while (replicas.count < replica_count) {
        bool leads = replicas.count == 0;
        const struct placement_broker *broker = choose(p, &replicas, leads, start);
        CHECK(broker != NULL);
        (void)id_set_add(&replicas, broker->id);
        use_rack(p, broker->rack);
        /* Of equal followers, those after the leader win. The start moves by one with each round of
         * partitions, so that the followers of a leader are not always the same brokers. */
        if (leads) start = (uint32_t)(broker - p->brokers) + 1 + number / p->count;
    }
    placement_count(p, &replicas);
    return replicas;
}
