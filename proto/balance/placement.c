#include "proto/balance/placement.h"

#include <string.h>

#include "common/base/check.h"
#include "proto/balance/rank.h"

/* With fewer replicas on a broker, a difference of 2 or 3 can exceed the planner's tolerance. */
#define FEW_REPLICAS 40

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
    uint32_t rack_index = p->count;
    for (uint32_t i = 0; i < p->count && broker->rack[0] != 0 && rack_index == p->count; i++) {
        if (strcmp(p->brokers[i].rack, broker->rack) == 0) rack_index = p->brokers[i].rack_index;
    }
    uint32_t at = p->count++;
    for (; at > 0 && p->brokers[at - 1].id > broker->id; at--) p->brokers[at] = p->brokers[at - 1];
    p->brokers[at] = *broker;
    p->brokers[at].rack_index = rack_index;
    p->brokers[at].choice = RANK_UNLISTED;
    p->usable_count += broker->state != PLACEMENT_UNAVAILABLE;
}

void placement_topic(struct placement *p, const struct meta_topic *topic, struct slice leader_racks)
{
    uint64_t replica_count = 0;
    for (struct placement_broker *b = p->brokers; b < p->brokers + p->count; b++) {
        b->topic_leads = b->topic_holds = b->topic_ignored = 0;
        b->choice = rank_leader_rack(leader_racks, b->rack);
        replica_count += b->holds;
    }
    if (topic == NULL) return;

    bool has_few = replica_count < (uint64_t)FEW_REPLICAS * p->count;
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        const struct id_set *replicas = &topic->partitions[i].replicas;
        for (uint32_t j = 0; j < replicas->count; j++) {
            struct placement_broker *broker = find(p, replicas->ids[j]);
            if (broker == NULL) continue;
            broker->topic_holds++;
            broker->topic_ignored += has_few;
            if (j == 0) broker->topic_leads++;
        }
    }
}

/* ---- The replicas of one partition. ---- */

struct choosing {
    struct placement *p;
    uint8_t choice; /* The best one of the replicas so far. */
    uint32_t count;
    struct placement_broker *replicas[META_REPLICAS_MAX];
};

static struct placement_rack *rack_of(const struct placement *p, const struct placement_broker *b)
{
    return &p->brokers[b->rack_index].rack_counts;
}

static struct choosing begin(struct placement *p)
{
    for (uint32_t i = 0; i < p->count; i++) {
        p->brokers[i].rack_counts = (struct placement_rack){0};
        p->brokers[i].is_taken = false;
    }
    for (const struct placement_broker *b = p->brokers; b < p->brokers + p->count; b++) {
        if (b->state != PLACEMENT_ACTIVE) continue;
        rack_of(p, b)->size++;
        rack_of(p, b)->holds += b->holds;
    }
    return (struct choosing){.p = p, .choice = RANK_UNLISTED};
}

static void take(struct choosing *c, struct placement_broker *b)
{
    b->is_taken = true;
    rack_of(c->p, b)->used++;
    if (b->choice < c->choice) c->choice = b->choice;
    c->replicas[c->count++] = b;
}

static struct rank rank_of(const struct placement *p, const struct placement_broker *b)
{
    const struct placement_rack *rack = rack_of(p, b);
    bool is_active = b->state == PLACEMENT_ACTIVE;
    return (struct rank){.is_disk_full = b->is_disk_full,
                         .topic_holds = b->topic_holds - b->topic_ignored,
                         .rack_holds = is_active ? rack->holds : b->holds,
                         .rack_size = is_active ? rack->size : 1,
                         .holds = b->holds};
}

/* Of equal followers, those that lead already win: the others keep their turn for a partition that
 * they can lead. */
static bool is_better(const struct choosing *c, const struct placement_broker *a,
                      const struct placement_broker *b)
{
    if (a->state != b->state) return a->state < b->state;

    struct rank x = rank_of(c->p, a), y = rank_of(c->p, b);
    x.rack_used = rack_of(c->p, a)->used;
    y.rack_used = rack_of(c->p, b)->used;
    x.leader_rack = a->choice < c->choice ? a->choice : c->choice;
    y.leader_rack = b->choice < c->choice ? b->choice : c->choice;
    int order = rank_compare(&x, &y);
    if (order != 0) return order < 0;
    if (a->topic_holds != b->topic_holds) return a->topic_holds < b->topic_holds;
    if (a->topic_leads != b->topic_leads) return a->topic_leads > b->topic_leads;
    return a->leads > b->leads;
}

/* Of equal brokers, it takes the first from the index `start` on. */
static void fill(struct choosing *c, uint32_t replica_count, uint32_t start)
{
    while (c->count < replica_count) {
        struct placement_broker *best = NULL;
        for (uint32_t i = 0; i < c->p->count; i++) {
            struct placement_broker *b = &c->p->brokers[(start + i) % c->p->count];
            if (!b->is_taken && (best == NULL || is_better(c, b, best))) best = b;
        }
        CHECK(best != NULL);
        take(c, best);
    }
}

/* Whether `b` is one of the replicas, or as good as one that it can stand in for. */
static bool can_serve(const struct choosing *c, const struct placement_broker *b)
{
    if (b->is_taken) return true;

    struct rank rank = rank_of(c->p, b);
    for (uint32_t i = 0; i < c->count; i++) {
        const struct placement_broker *r = c->replicas[i];
        if (r->state != b->state) continue;
        if (r->rack_index != b->rack_index && rack_of(c->p, b)->used >= rack_of(c->p, r)->used)
            continue;
        struct rank other = rank_of(c->p, r);
        if (rank_compare(&rank, &other) <= 0 && b->topic_holds <= r->topic_holds) return true;
    }
    return false;
}

static bool leads_better(const struct placement_broker *a, const struct placement_broker *b)
{
    if (a->state != b->state) return a->state < b->state;
    if (a->choice != b->choice) return a->choice < b->choice;
    if (a->topic_leads != b->topic_leads) return a->topic_leads < b->topic_leads;
    if (a->leads != b->leads) return a->leads < b->leads;
    return a->holds < b->holds;
}

static struct placement_broker *choose_leader(struct placement *p, uint32_t replica_count)
{
    struct choosing c = begin(p);
    fill(&c, replica_count, 0);
    struct placement_broker *best = NULL;
    for (struct placement_broker *b = p->brokers; b < p->brokers + p->count; b++) {
        if ((best == NULL || leads_better(b, best)) && can_serve(&c, b)) best = b;
    }
    CHECK(best != NULL);
    return best;
}

/* The order in which the followers succeed the leader. */
static uint64_t follower_key(const struct placement *p, const struct placement_broker *b,
                             uint32_t start)
{
    uint32_t distance = ((uint32_t)(b - p->brokers) + p->count - start) % p->count;
    return (uint64_t)b->state << 40 | (uint64_t)b->choice << 32 | distance;
}

struct id_set placement_next(struct placement *p, uint32_t replica_count, uint32_t number)
{
    CHECK(replica_count > 0 && replica_count <= p->count);
    CHECK(p->usable_count > 0);
    CHECK(replica_count <= META_REPLICAS_MAX);

    struct placement_broker *leader = choose_leader(p, replica_count);
    struct choosing c = begin(p);
    take(&c, leader);
    /* Of equal followers, those after the leader win. The start moves by one with each round of
     * partitions, so that the followers of a leader are not always the same brokers. */
    uint32_t start = ((uint32_t)(leader - p->brokers) + 1 + number / p->count) % p->count;
    fill(&c, replica_count, start);

    struct id_set replicas = {.count = c.count, .ids = {leader->id}};
    for (uint32_t i = 1; i < c.count; i++) {
        uint32_t at = 1;
        for (uint32_t j = 1; j < c.count; j++)
            at += follower_key(p, c.replicas[j], start) < follower_key(p, c.replicas[i], start);
        replicas.ids[at] = c.replicas[i]->id;
    }
    placement_count(p, &replicas);
    return replicas;
}
