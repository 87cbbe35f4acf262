#include "broker/transactions/last_markers.h"

#include "common/base/zeroed.h"

#define STORED_ALL_MAX 64
#define ENCODED_BYTES 33
#define KEY_SIZE (sizeof(struct uuid) + sizeof(int32_t))

_Static_assert(offsetof(struct txn_last_marker, leader_epoch) == KEY_SIZE,
               "a marker begins with its key, which has no padding");

struct last_marker {
    struct txn_last_marker position;
    UT_hash_handle hh;
};

static struct last_marker *find(const struct last_markers *set, const struct txn_last_marker *key)
{
    struct last_marker *found = NULL;
    HASH_FIND(hh, set->all, key, KEY_SIZE, found);
    return found;
}

const struct txn_last_marker *last_markers_find(const struct last_markers *set,
                                                struct uuid topic_id, int32_t partition)
{
    static const struct txn_last_marker NONE;
    const struct last_marker *found =
        find(set, &(struct txn_last_marker){.topic_id = topic_id, .partition = partition});
    if (found != NULL) return &found->position;
    return set->is_partial ? NULL : &NONE;
}

void last_markers_note(struct last_markers *set, const struct txn_last_marker *marker)
{
    struct last_marker *x = find(set, marker);
    if (x != NULL) {
        x->position = *marker;
        return;
    }
    x = zeroed(sizeof *x);
    x->position = *marker;
    HASH_ADD(hh, set->all, position, KEY_SIZE, x);
}

static void forget(struct last_markers *set, struct last_marker *x)
{
    HASH_DEL(set->all, x);
    free(x);
}

void last_markers_close(struct last_markers *set)
{
    while (set->all != NULL) forget(set, set->all);
    *set = (struct last_markers){0};
}

static bool is_of_epoch(const struct last_markers *set, const struct txn_metadata *m)
{
    return set->producer_id == m->producer_id && set->epoch == txn_batch_epoch(m);
}

void last_markers_on_state(struct last_markers *set, const struct txn_metadata *m)
{
    if (is_of_epoch(set, m)) return;

    last_markers_close(set);
    set->producer_id = m->producer_id;
    set->epoch = txn_batch_epoch(m);
}

void last_markers_on_topic_deleted(struct last_markers *set, struct uuid topic_id)
{
    struct last_marker *x, *next;
    HASH_ITER(hh, set->all, x, next)
    {
        if (uuid_equal(x->position.topic_id, topic_id)) forget(set, x);
    }
}

/* ---- Records ---- */

void last_markers_restore(struct last_markers *set, const struct txn_metadata *m,
                          const struct txn_log_value *value)
{
    last_markers_close(set);
    last_markers_on_state(set, m);
    set->is_partial = value->omits_last_markers;
    for (int32_t i = 0; i < value->last_markers.count; i++)
        last_markers_note(set, &value->last_markers.items[i]);
}

static void list_own(const struct last_markers *set, const struct meta_image *image,
                     size_t count_max, struct txn_log_value *value)
{
    struct txn_last_marker_array *out = &value->last_markers;
    for (int32_t i = 0; i < value->topics.count; i++) {
        const struct txn_topic *named = &value->topics.items[i];
        const struct meta_topic *topic = meta_topic_by_name(image, named->name);
        for (int32_t j = 0; topic != NULL && j < named->partitions.count; j++) {
            int32_t number = named->partitions.items[j];
            const struct txn_last_marker *x = last_markers_find(set, topic->id, number);
            if (x == NULL || (size_t)out->count == count_max) continue;
            out->items[out->count++] =
                (struct txn_last_marker){topic->id, number, x->leader_epoch, x->end_offset};
        }
    }
}

void last_markers_store(const struct last_markers *set, const struct txn_metadata *m,
                        const struct meta_image *image, size_t max_bytes, struct arena *arena,
                        struct txn_log_value *value)
{
    if (!is_of_epoch(set, m) || (set->all == NULL && !set->is_partial)) return;

    size_t count = HASH_COUNT(set->all), count_max = max_bytes / 2 / ENCODED_BYTES;
    bool takes_all = count <= STORED_ALL_MAX && count <= count_max;
    if (!takes_all) {
        count = 0;
        for (int32_t i = 0; i < value->topics.count; i++)
            count += (size_t)value->topics.items[i].partitions.count;
        if (count > count_max) count = count_max;
    }
    struct txn_last_marker_array *out = &value->last_markers;
    out->items = arena_take(arena, count, sizeof *out->items);
    value->omits_last_markers = set->is_partial || !takes_all || out->items == NULL;
    if (out->items == NULL) return;

    if (!takes_all) {
        list_own(set, image, count, value);
        return;
    }
    for (const struct last_marker *x = set->all; x != NULL; x = x->hh.next)
        out->items[out->count++] = x->position;
}
