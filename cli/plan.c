#include "cli/plan.h"

#include <string.h>

#include "cli/text.h"
#include "common/check.h"

/* A broker that can receive replicas. */
struct candidate {
    json_int_t id;
    const char *rack;
    json_int_t bytes;
    json_int_t replicas;
    json_int_t leads;
};

struct candidates {
    struct candidate *items;
    size_t count;
};

static json_int_t bytes_of(const json_t *sizes, json_int_t id, const struct view *v)
{
    json_int_t sum = 0;
    size_t i = 0;
    const json_t *row = NULL;
    json_array_foreach(v->partitions, i, row) sum += size_of(sizes, id, row);
    return sum;
}

static struct candidates candidates_open(const struct view *v, const json_t *brokers,
                                         const json_t *sizes, json_int_t leaving)
{
    struct candidates t = {.items = get_memory((json_array_size(brokers) + 1) * sizeof *t.items)};
    size_t i = 0;
    const json_t *b = NULL;
    json_array_foreach(brokers, i, b)
    {
        bool serves = !flag_in(b, "fenced") && !flag_in(b, "stopping") && !flag_in(b, "drained");
        json_int_t id = number_in(b, "id");
        if (!serves || id == leaving) continue;
        t.items[t.count++] = (struct candidate){.id = id,
                                                .rack = text_in(b, "rack"),
                                                .bytes = bytes_of(sizes, id, v),
                                                .replicas = number_in(b, "replicas"),
                                                .leads = number_in(b, "leaders")};
    }
    return t;
}

/* Counts the replicas on the broker's rack. A broker without a rack has one of its own. */
static size_t count_on_rack(const json_t *replicas, const json_t *brokers,
                            const struct candidate *t)
{
    size_t count = 0, i = 0;
    const json_t *id = NULL;
    json_array_foreach(replicas, i, id)
    {
        const json_t *row = node_row(brokers, json_integer_value(id));
        const char *rack = row == NULL ? "" : text_in(row, "rack");
        count += *rack != 0 && strcmp(rack, t->rack) == 0;
    }
    return count;
}

static bool is_better(const struct candidate *a, size_t a_on_rack, const struct candidate *b,
                      size_t b_on_rack, bool leads)
{
    if (a_on_rack != b_on_rack) return a_on_rack < b_on_rack;
    if (leads && a->leads != b->leads) return a->leads < b->leads;
    if (a->bytes != b->bytes) return a->bytes < b->bytes;
    if (a->replicas != b->replicas) return a->replicas < b->replicas;
    return a->id < b->id;
}

static struct candidate *choose(const struct candidates *t, const json_t *brokers,
                                const json_t *others, bool leads)
{
    struct candidate *best = NULL;
    size_t best_on_rack = 0;
    for (size_t i = 0; i < t->count; i++) {
        if (ids_have(others, t->items[i].id)) continue;
        size_t on_rack = count_on_rack(others, brokers, &t->items[i]);
        if (best != NULL && !is_better(&t->items[i], on_rack, best, best_on_rack, leads)) continue;
        best = &t->items[i];
        best_on_rack = on_rack;
    }
    return best;
}

/* Returns the replicas after the running reassignment. */
static json_t *target_of(const json_t *partition)
{
    json_t *ids = json_array(), *id = NULL;
    size_t i = 0;
    json_array_foreach(json_object_get(partition, "replicas"), i, id)
    {
        if (ids_have(json_object_get(partition, "removing"), json_integer_value(id))) continue;
        json_array_append(ids, id);
    }
    return ids;
}

/* Replaces `leaving` by the best broker. False: there is none. */
static bool replace(struct candidates *t, const json_t *brokers, const json_t *sizes,
                    const json_t *partition, json_int_t leaving, json_t *target)
{
    json_t *others = json_array(), *id = NULL;
    size_t place = 0, i = 0;
    json_array_foreach(target, i, id)
    {
        if (json_integer_value(id) == leaving)
            place = i;
        else
            json_array_append(others, id);
    }
    struct candidate *candidate = choose(t, brokers, others, place == 0);
    json_decref(others);
    if (candidate == NULL) return false;

    json_array_set_new(target, place, json_integer(candidate->id));
    candidate->bytes += size_of(sizes, number_in(partition, "leader"), partition);
    candidate->replicas++;
    candidate->leads += place == 0;
    return true;
}

/* Replicas that are moving to a broker that is now down go to another one, or wait for it. Without
 * a leader there is nothing to copy. */
static void replace_down(struct candidates *t, const json_t *brokers, const json_t *sizes,
                         const json_t *partition, json_t *target)
{
    size_t i = 0;
    const json_t *id = NULL;
    if (number_in(partition, "leader") < 0) return;
    json_array_foreach(json_object_get(partition, "adding"), i, id)
    {
        if (!is_down(brokers, json_integer_value(id))) continue;
        (void)replace(t, brokers, sizes, partition, json_integer_value(id), target);
    }
}

json_t *plan_removal(const struct view *v, const json_t *brokers, const json_t *sizes,
                     json_int_t broker, json_t *unplaced)
{
    CHECK(json_array_size(unplaced) == 0);

    struct candidates t = candidates_open(v, brokers, sizes, broker);
    json_t *plan = json_array(), *row = NULL;
    size_t i = 0;
    json_array_foreach(v->partitions, i, row)
    {
        if (!ids_have(json_object_get(row, "replicas"), broker)) continue;
        json_t *target = target_of(row);
        replace_down(&t, brokers, sizes, row, target);
        if (!ids_have(target, broker) || replace(&t, brokers, sizes, row, broker, target)) {
            json_array_append_new(plan, move_row(row, target));
        } else {
            json_array_append(unplaced, row);
            json_decref(target);
        }
    }
    free(t.items);
    if (json_array_size(unplaced) == 0) return plan;
    json_decref(plan);
    return NULL;
}
