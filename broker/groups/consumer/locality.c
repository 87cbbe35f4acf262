#include "broker/groups/consumer/locality.h"

#include <stdlib.h>

#include "broker/groups/consumer/flow.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"

#define NOBODY UINT32_MAX

/* Members appear here as positions in the topic's subscribers. */
struct topic {
    const struct assign_topic *spec;
    uint32_t subscriber_count;
    uint32_t *subscribers; /* Indexes into the spec's members, ascending. */
    uint32_t *owners;      /* By partition. */
    uint32_t *homes;       /* By partition: its owner so far, or NOBODY. */
};

/* What is assigned as one: a partition, or for the range assignor one of each topic. */
struct item {
    uint64_t near;
    uint32_t home;
    uint32_t number;
    uint32_t topic; /* Of the pool. */
};

struct pool {
    const struct assign_spec *spec;
    bool is_range;
    bool is_alone; /* The balance of other pools does not depend on it. */
    uint32_t topic_count;
    struct topic **topics;
    uint32_t item_count;
    struct item *items;
};

/* ---- Topics. ---- */

/* Makes `who` the entry of each of the set's partitions in the topic. *at is a position in the set,
 * which is sorted like the topics. */
static void note_holder(const struct part_set *set, uint32_t *at, const struct assign_topic *t,
                        uint32_t *holders, uint32_t who)
{
    while (*at < set->count && part_compare(set->items[*at], (struct part){t->id, 0}) < 0) ++*at;
    for (; *at < set->count && uuid_equal(set->items[*at].topic, t->id); ++*at) {
        uint32_t number = (uint32_t)set->items[*at].number;
        if (number < t->partition_count) holders[number] = who;
    }
}

static struct topic *open_topics(const struct assign_spec *spec)
{
    struct topic *topics = zeroed(spec->topic_count * sizeof *topics);
    for (uint32_t m = 0; m < spec->member_count; m++) {
        for (uint32_t i = 0; i < spec->members[m].topic_count; i++)
            topics[spec->members[m].topics[i]].subscriber_count++;
    }
    for (uint32_t i = 0; i < spec->topic_count; i++) {
        size_t count = spec->topics[i].partition_count,
               size = 2 * count + topics[i].subscriber_count;
        uint32_t *all = zeroed((size + 1) * sizeof *all);
        topics[i] = (struct topic){.spec = &spec->topics[i],
                                   .owners = all,
                                   .homes = all + count,
                                   .subscribers = all + 2 * count};
        for (size_t p = 0; p < 2 * count; p++) all[p] = NOBODY;
    }
    for (uint32_t m = 0; m < spec->member_count; m++) {
        const struct assign_member *member = &spec->members[m];
        for (uint32_t i = 0, before = 0, after = 0; i < member->topic_count; i++) {
            struct topic *t = &topics[member->topics[i]];
            note_holder(member->before, &before, t->spec, t->homes, t->subscriber_count);
            note_holder(&member->after, &after, t->spec, t->owners, t->subscriber_count);
            t->subscribers[t->subscriber_count++] = m;
        }
    }
    return topics;
}

static int order_of(uint64_t a, uint64_t b)
{
    return (a > b) - (a < b);
}

/* 0: they are of one pool. */
static int compare_pools(const struct topic *a, const struct topic *b, bool is_range)
{
    int order = order_of(a->subscriber_count, b->subscriber_count);
    if (order == 0 && is_range)
        order = order_of(a->spec->partition_count, b->spec->partition_count);
    for (uint32_t i = 0; i < a->subscriber_count && order == 0; i++)
        order = order_of(a->subscribers[i], b->subscribers[i]);
    return order;
}

static int by_pool(const void *a, const void *b, void *is_range)
{
    const struct topic *x = *(struct topic *const *)a, *y = *(struct topic *const *)b;
    int order = compare_pools(x, y, *(const bool *)is_range);
    return order != 0 ? order : (x > y) - (x < y);
}

/* ---- Items. ---- */

/* The partitions of one number are near in the racks that have most of them. */
static struct item range_item(const struct pool *p, uint32_t number)
{
    struct item item = {.home = NOBODY, .number = number};
    uint32_t counts[ASSIGN_RACKS_MAX] = {0}, most = 0;
    for (uint32_t t = 0; t < p->topic_count; t++) {
        if (item.home == NOBODY) item.home = p->topics[t]->homes[number];
        for (uint64_t rest = p->topics[t]->spec->near[number]; rest != 0; rest &= rest - 1) {
            int rack = __builtin_ctzll(rest);
            if (++counts[rack] > most) item.near = 0;
            if (counts[rack] < most) continue;
            most = counts[rack];
            item.near |= 1ull << rack;
        }
    }
    if (item.home == NOBODY) item.home = p->topics[0]->owners[number];
    return item;
}

static bool are_alike(const struct item *a, const struct item *b)
{
    return a->home == b->home && a->near == b->near;
}

/* A member gets adjacent items. Their numbers come before their topics, so that it gets a part of
 * each topic. */
static int by_kind(const void *a, const void *b)
{
    const struct item *x = a, *y = b;
    if (x->home != y->home) return order_of(x->home, y->home);
    if (x->near != y->near) return order_of(x->near, y->near);
    return x->number != y->number ? order_of(x->number, y->number) : order_of(x->topic, y->topic);
}

/* False: no rack is nearer than another to any item. */
static bool open_items(struct pool *p)
{
    uint32_t topic_count = p->is_range ? 1 : p->topic_count;
    size_t count = 0;
    for (uint32_t t = 0; t < topic_count; t++) count += p->topics[t]->spec->partition_count;
    p->items = zeroed((count + 1) * sizeof *p->items);
    uint64_t of_any = 0, of_all = p->spec->racks;
    for (uint32_t t = 0; t < topic_count; t++) {
        const struct topic *topic = p->topics[t];
        for (uint32_t n = 0; n < topic->spec->partition_count; n++) {
            struct item item = p->is_range
                                   ? range_item(p, n)
                                   : (struct item){topic->spec->near[n], topic->homes[n], n, t};
            of_any |= item.near;
            of_all &= item.near;
            p->items[p->item_count++] = item;
        }
    }
    return of_any != 0 && of_all != p->spec->racks;
}

/* ---- The network. ----
 *
 * A unit of flow is an item. From the source it goes to the node of its kind, and on to a member:
 * directly to its home, through a rack in which it is near, or through FAR. Each member passes its
 * share to the sink. If the shares are not all equal, EXTRA lets any members have the larger. */

enum {
    NODE_FAR = FLOW_SINK + 1,
    NODE_EXTRA,
    NODE_RACKS,
    NODE_MEMBERS = NODE_RACKS + ASSIGN_RACKS_MAX
};

static uint64_t rack_of(const struct pool *p, uint32_t position)
{
    return p->spec->members[p->topics[0]->subscribers[position]].rack;
}

static void add_members(struct flow *f, const struct pool *p)
{
    uint32_t count = p->topics[0]->subscriber_count, all = p->item_count;
    uint32_t *shares = zeroed(count * sizeof *shares);
    for (uint32_t i = 0; i < all; i++)
        shares[p->topics[p->items[i].topic]->owners[p->items[i].number]]++;
    for (uint32_t m = 0; m < count; m++) {
        uint64_t rack = rack_of(p, m);
        uint32_t node = NODE_MEMBERS + m;
        flow_add(f, NODE_FAR, node, all, 0);
        if (rack != 0) flow_add(f, NODE_RACKS + (uint32_t)__builtin_ctzll(rack), node, all, 0);
        flow_add(f, node, FLOW_SINK, p->is_alone ? all / count : shares[m], 0);
        if (p->is_alone) flow_add(f, node, NODE_EXTRA, 1, 0);
    }
    flow_add(f, NODE_EXTRA, FLOW_SINK, all % count, 0);
    free(shares);
}

/* One unit of the first aim outweighs all of the second. */
static void add_kind(struct flow *f, const struct pool *p, uint32_t node, const struct item *item,
                     uint32_t count)
{
    bool trades = p->is_range || p->spec->may_trade;
    int64_t first = (int64_t)p->item_count + 1, far = trades ? first : 1, move = trades ? 1 : first;
    if (item->home == NOBODY) move = 0;
    flow_add(f, FLOW_SOURCE, node, count, 0);
    flow_add(f, node, NODE_FAR, count, move + far);
    for (uint64_t rest = item->near; rest != 0; rest &= rest - 1)
        flow_add(f, node, NODE_RACKS + (uint32_t)__builtin_ctzll(rest), count, move);
    if (item->home == NOBODY) return;
    bool is_near = (item->near & rack_of(p, item->home)) != 0;
    flow_add(f, node, NODE_MEMBERS + item->home, count, is_near ? 0 : far);
}

static void give(struct pool *p, const struct item *item, uint32_t owner)
{
    p->topics[item->topic]->owners[item->number] = owner;
    for (uint32_t t = 1; p->is_range && t < p->topic_count; t++)
        p->topics[t]->owners[item->number] = owner;
}

static void rearrange(struct pool *p)
{
    struct item *items = p->items;
    qsort(items, p->item_count, sizeof *items, by_kind);
    uint32_t kinds = NODE_MEMBERS + p->topics[0]->subscriber_count, end = kinds + 1;
    for (uint32_t i = 1; i < p->item_count; i++) end += !are_alike(&items[i - 1], &items[i]);

    struct flow f;
    flow_init(&f, end);
    add_members(&f, p);
    for (uint32_t i = 0, first = 0, node = kinds; i < p->item_count; i++) {
        if (i + 1 < p->item_count && are_alike(&items[i], &items[i + 1])) continue;
        add_kind(&f, p, node++, &items[i], i + 1 - first);
        first = i + 1;
    }
    uint32_t placed = flow_solve(&f);
    CHECK(placed == p->item_count);
    for (uint32_t i = 0, node = kinds; i < p->item_count; i++) {
        node += i > 0 && !are_alike(&items[i - 1], &items[i]);
        uint32_t to = flow_follow(&f, node);
        if (to < NODE_MEMBERS) to = flow_follow(&f, to);
        CHECK(to >= NODE_MEMBERS && to < kinds);
        give(p, &items[i], to - NODE_MEMBERS);
    }
    flow_close(&f);
}

/* ---- The assignment. ---- */

static void write_results(struct assign_spec *spec, const struct topic *topics)
{
    for (uint32_t m = 0; m < spec->member_count; m++) part_set_clear(&spec->members[m].after);
    for (const struct topic *t = topics; t < topics + spec->topic_count; t++) {
        for (uint32_t p = 0; p < t->spec->partition_count && t->subscriber_count > 0; p++) {
            struct part part = {.topic = t->spec->id, .number = (int32_t)p};
            (void)part_set_add(&spec->members[t->subscribers[t->owners[p]]].after, part);
        }
    }
}

void locality_improve(struct assign_spec *spec, bool is_range)
{
    if (spec->racks == 0 || spec->topic_count == 0) return;

    struct topic *topics = open_topics(spec);
    struct topic **order = zeroed(spec->topic_count * sizeof(struct topic *));
    uint32_t count = 0;
    for (struct topic *t = topics; t < topics + spec->topic_count; t++) {
        if (t->subscriber_count > 0) order[count++] = t;
    }
    qsort_r(order, count, sizeof(struct topic *), by_pool, &is_range);
    for (uint32_t first = 0, end = 0; first < count; first = end) {
        while (end < count && compare_pools(order[first], order[end], is_range) == 0) end++;
        struct pool p = {.spec = spec,
                         .is_range = is_range,
                         .is_alone = is_range || end - first == count,
                         .topic_count = end - first,
                         .topics = &order[first]};
        if (open_items(&p)) rearrange(&p);
        free(p.items);
    }
    write_results(spec, topics);
    for (uint32_t t = 0; t < spec->topic_count; t++) free(topics[t].owners);
    free(order);
    free(topics);
}
