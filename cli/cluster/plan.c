#include "cli/cluster/plan.h"

#include <string.h>

#include "cli/base/text.h"
#include "common/base/check.h"
#include "proto/balance/placement.h"

static json_int_t bytes_of(const json_t *sizes, json_int_t id, const struct view *v)
{
    json_int_t sum = 0;
    size_t i = 0;
    const json_t *row = NULL;
    json_array_foreach(v->partitions, i, row) sum += size_of(sizes, id, row);
    return sum;
}

/* The caller frees the brokers of the result. */
static struct placement placement_of(const struct view *v, const json_t *brokers,
                                     const json_t *sizes, json_int_t leaving)
{
    struct placement p = {.brokers =
                              get_memory((json_array_size(brokers) + 1) * sizeof *p.brokers)};
    size_t i = 0;
    const json_t *b = NULL;
    json_array_foreach(brokers, i, b)
    {
        json_int_t id = number_in(b, "id");
        bool is_usable = !flag_in(b, "fenced") && !flag_in(b, "stopping") && id != leaving;
        enum placement_state state = !is_usable              ? PLACEMENT_UNAVAILABLE
                                     : flag_in(b, "drained") ? PLACEMENT_DRAINED
                                                             : PLACEMENT_ACTIVE;
        struct placement_broker broker = {.id = (int32_t)id,
                                          .state = state,
                                          .rack = text_in(b, "rack"),
                                          .size_bytes = sizes != NULL ? bytes_of(sizes, id, v) : 0,
                                          .leads = (uint32_t)number_in(b, "leaders"),
                                          .holds = (uint32_t)number_in(b, "replicas")};
        placement_add(&p, &broker);
    }
    return p;
}

/* Returns the replicas after the running reassignment. */
static struct id_set target_of(const json_t *partition)
{
    struct id_set target = {0};
    size_t i = 0;
    const json_t *id = NULL;
    json_array_foreach(json_object_get(partition, "replicas"), i, id)
    {
        if (ids_have(json_object_get(partition, "removing"), json_integer_value(id))) continue;
        (void)id_set_add(&target, (int32_t)json_integer_value(id));
    }
    return target;
}

/* False: `leaving` is in the target, and no broker can replace it. */
static bool replace(struct placement *p, const json_t *sizes, const json_t *partition,
                    json_int_t leaving, struct id_set *target)
{
    if (!id_set_has(target, (int32_t)leaving)) return true;

    json_int_t size_bytes = size_of(sizes, number_in(partition, "leader"), partition);
    return placement_replace(p, target, (int32_t)leaving, size_bytes);
}

/* Replicas that are moving to a broker that is now down go to another one, or wait for it. Without
 * a leader there is nothing to copy. */
static void replace_down(struct placement *p, const json_t *brokers, const json_t *sizes,
                         const json_t *partition, struct id_set *target)
{
    size_t i = 0;
    const json_t *id = NULL;
    if (number_in(partition, "leader") < 0) return;
    json_array_foreach(json_object_get(partition, "adding"), i, id)
    {
        if (!is_down(brokers, json_integer_value(id))) continue;
        (void)replace(p, sizes, partition, json_integer_value(id), target);
    }
}

static json_t *array_of(const struct id_set *set)
{
    json_t *ids = json_array();
    for (uint32_t i = 0; i < set->count; i++) json_array_append_new(ids, json_integer(set->ids[i]));
    return ids;
}

json_t *plan_removal(const struct view *v, const json_t *brokers, const json_t *sizes,
                     json_int_t broker, json_t *unplaced)
{
    CHECK(json_array_size(unplaced) == 0);

    struct placement p = placement_of(v, brokers, sizes, broker);
    json_t *plan = json_array(), *row = NULL;
    size_t i = 0;
    json_array_foreach(v->partitions, i, row)
    {
        if (!ids_have(json_object_get(row, "replicas"), broker)) continue;
        struct id_set target = target_of(row);
        replace_down(&p, brokers, sizes, row, &target);
        if (replace(&p, sizes, row, broker, &target)) {
            json_array_append_new(plan, move_row(row, array_of(&target)));
        } else {
            json_array_append(unplaced, row);
        }
    }
    free(p.brokers);
    if (json_array_size(unplaced) == 0) return plan;
    json_decref(plan);
    return NULL;
}

/* ---- Balancing. Each step lowers a sum of squares, of the topic's counts or else of all. ---- */

/* The last entry, after `count`, stands for the brokers that are no longer registered. */
static struct placement_broker *broker_of(const struct placement *p, int32_t id)
{
    uint32_t i = 0;
    while (i < p->count && p->brokers[i].id != id) i++;
    return &p->brokers[i];
}

static bool is_more_even(uint32_t topic_from, uint32_t topic_to, uint32_t from, uint32_t to)
{
    return topic_from > topic_to + 1 || (topic_from > topic_to && from > to + 1);
}

/* Returns the replicas in the rack of `b`, apart from that at `position`. */
static uint32_t rack_use(const struct placement *p, const struct id_set *set, uint32_t position,
                         const struct placement_broker *b)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < set->count && b->rack[0] != 0; i++)
        count += i != position && strcmp(broker_of(p, set->ids[i])->rack, b->rack) == 0;
    return count;
}

static void move_lead(struct placement_broker *from, struct placement_broker *to)
{
    from->leads--, from->topic_leads--;
    to->leads++, to->topic_leads++;
}

static bool maybe_move_replica(struct placement *p, struct id_set *set, uint32_t position)
{
    struct placement_broker *from = broker_of(p, set->ids[position]), *best = NULL;
    uint64_t best_rank = UINT64_MAX;
    for (struct placement_broker *b = p->brokers; b < p->brokers + p->count; b++) {
        if (b->state != PLACEMENT_ACTIVE || id_set_has(set, b->id)) continue;
        uint64_t racks = rack_use(p, set, position, b);
        bool helps = is_more_even(from->topic_holds, b->topic_holds, from->holds, b->holds) &&
                     racks <= rack_use(p, set, position, from);
        uint64_t rank = racks << 56 | (uint64_t)b->topic_holds << 28 | b->holds;
        if ((from->state == PLACEMENT_ACTIVE && !helps) || rank >= best_rank) continue;
        best = b;
        best_rank = rank;
    }
    if (best == NULL) return false;

    from->holds--, from->topic_holds--;
    best->holds++, best->topic_holds++;
    if (position == 0) move_lead(from, best);
    set->ids[position] = best->id;
    return true;
}

static bool maybe_move_lead(struct placement *p, struct id_set *set, uint32_t position)
{
    struct placement_broker *from = broker_of(p, set->ids[0]);
    struct placement_broker *to = broker_of(p, set->ids[position]);
    if (from->state != PLACEMENT_ACTIVE || to->state != PLACEMENT_ACTIVE ||
        !is_more_even(from->topic_leads, to->topic_leads, from->leads, to->leads))
        return false;

    move_lead(from, to);
    set->ids[0] = to->id;
    set->ids[position] = from->id;
    return true;
}

static void balance_topic(struct placement *p, struct id_set *sets, size_t count)
{
    for (uint32_t i = 0; i < p->count; i++)
        p->brokers[i].topic_holds = p->brokers[i].topic_leads = 0;
    for (size_t i = 0; i < count; i++) {
        for (uint32_t k = 0; k < sets[i].count; k++) {
            broker_of(p, sets[i].ids[k])->topic_holds++;
            broker_of(p, sets[i].ids[k])->topic_leads += k == 0;
        }
    }
    for (int step = 0; step < 2; step++) {
        for (bool has_changed = true; has_changed;) {
            has_changed = false;
            for (size_t i = 0; i < count; i++) {
                for (uint32_t k = sets[i].count; k-- > 0;)
                    has_changed |=
                        (step == 0 ? maybe_move_replica : maybe_move_lead)(p, &sets[i], k);
            }
        }
    }
}

/* Adds a row to the plan if the partition changes. False: an error has been printed. */
static bool add_move(const struct placement *p, const json_t *row, const struct id_set *set,
                     json_t *plan)
{
    for (uint32_t k = 0; k < set->count; k++) {
        if (broker_of(p, set->ids[k])->state == PLACEMENT_ACTIVE) continue;
        fail("%s-%lld has %u replicas, but there are fewer brokers; name more in --to",
             text_in(row, "topic"), number_in(row, "partition"), set->count);
        return false;
    }
    json_t *to = array_of(set);
    if (!json_equal(to, json_object_get(row, "replicas")))
        json_array_append_new(plan, move_row(row, json_incref(to)));
    json_decref(to);
    return true;
}

json_t *plan_balance(const struct view *v, const json_t *brokers, const struct strings *topics,
                     const json_t *ids)
{
    size_t count = json_array_size(v->partitions);
    struct placement p = placement_of(v, brokers, NULL, -1);
    p.brokers[p.count] = (struct placement_broker){.state = PLACEMENT_UNAVAILABLE, .rack = ""};
    for (struct placement_broker *b = p.brokers; b < p.brokers + p.count; b++) {
        if (ids != NULL) b->state = ids_have(ids, b->id) ? PLACEMENT_ACTIVE : PLACEMENT_UNAVAILABLE;
        b->leads = b->holds = 0;
    }
    struct id_set *sets = get_memory((count + 1) * sizeof *sets);
    for (size_t i = 0; i < count; i++) {
        sets[i] = target_of(json_array_get(v->partitions, i));
        for (uint32_t k = 0; k < sets[i].count; k++) {
            broker_of(&p, sets[i].ids[k])->holds++;
            broker_of(&p, sets[i].ids[k])->leads += k == 0;
        }
    }
    json_t *plan = json_array();
    bool is_good = true;
    for (size_t first = 0, end = 0; first < count && is_good; first = end) {
        const char *topic = text_in(json_array_get(v->partitions, first), "topic");
        while (strcmp(text_in(json_array_get(v->partitions, end), "topic"), topic) == 0 &&
               end < count)
            end++;
        if (topics->count > 0 && !strings_have(topics, topic)) continue;
        balance_topic(&p, sets + first, end - first);
        for (size_t i = first; i < end && is_good; i++)
            is_good = add_move(&p, json_array_get(v->partitions, i), &sets[i], plan);
    }
    free(sets);
    free(p.brokers);
    if (!is_good) json_decref(plan);
    return is_good ? plan : NULL;
}
