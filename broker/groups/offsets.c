#include "broker/groups/offsets.h"

#include "broker/coordinator/owned_slice.h"

struct offset_topic *offsets_find_topic(const struct offsets *o, struct slice topic)
{
    struct offset_topic *found = NULL;
    HASH_FIND(hh, o->topics, topic.data, topic.size, found);
    return found;
}

static struct offset_entry *find_in(const struct offset_topic *t, int32_t partition)
{
    struct offset_entry *found = NULL;
    HASH_FIND(hh, t->partitions, &partition, sizeof partition, found);
    return found;
}

struct offset_entry *offsets_find(const struct offsets *o, struct slice topic, int32_t partition)
{
    const struct offset_topic *t = offsets_find_topic(o, topic);
    return t == NULL ? NULL : find_in(t, partition);
}

static struct offset_entry *find_or_add(struct offsets *o, struct slice topic, int32_t partition)
{
    struct offset_topic *t = offsets_find_topic(o, topic);
    if (t == NULL) {
        t = calloc(1, sizeof *t);
        CHECK(t != NULL);
        t->name = owned_copy(topic);
        HASH_ADD_KEYPTR(hh, o->topics, t->name.data, t->name.size, t);
    }
    struct offset_entry *e = find_in(t, partition);
    if (e == NULL) {
        e = calloc(1, sizeof *e);
        CHECK(e != NULL);
        e->partition = partition;
        HASH_ADD(hh, t->partitions, partition, sizeof e->partition, e);
    }
    return e;
}

static void drop_if_empty(struct offsets *o, struct slice topic, int32_t partition)
{
    struct offset_topic *t = offsets_find_topic(o, topic);
    struct offset_entry *e = t == NULL ? NULL : find_in(t, partition);
    if (e == NULL || e->has_value || e->pending > 0) return;

    HASH_DEL(t->partitions, e);
    owned_free(&e->value.metadata);
    free(e);
    if (t->partitions != NULL) return;
    HASH_DEL(o->topics, t);
    owned_free(&t->name);
    free(t);
}

void offsets_begin(struct offsets *o, struct slice topic, int32_t partition)
{
    find_or_add(o, topic, partition)->pending++;
    o->pending++;
}

void offsets_apply(struct offsets *o, struct slice topic, int32_t partition,
                   const struct offset_value *value, bool is_begun)
{
    struct offset_entry *e = find_or_add(o, topic, partition);
    if (is_begun) {
        CHECK(e->pending > 0);
        CHECK(o->pending > 0);
        e->pending--;
        o->pending--;
    }
    if (value != NULL && !e->has_value) o->count++;
    if (value == NULL && e->has_value) o->count--;
    e->has_value = value != NULL;
    owned_free(&e->value.metadata);
    if (value != NULL) {
        e->value = *value;
        struct slice metadata = slice_or_empty(value->metadata);
        e->value.metadata = owned_copy(metadata);
    }
    drop_if_empty(o, topic, partition);
}

void offsets_cancel(struct offsets *o, struct slice topic, int32_t partition)
{
    struct offset_entry *e = offsets_find(o, topic, partition);
    CHECK(e != NULL && e->pending > 0);

    e->pending--;
    o->pending--;
    drop_if_empty(o, topic, partition);
}

void offsets_close(struct offsets *o)
{
    struct offset_topic *t, *next_topic;
    HASH_ITER(hh, o->topics, t, next_topic)
    {
        struct offset_entry *e, *next;
        HASH_ITER(hh, t->partitions, e, next)
        {
            HASH_DEL(t->partitions, e);
            owned_free(&e->value.metadata);
            free(e);
        }
        HASH_DEL(o->topics, t);
        owned_free(&t->name);
        free(t);
    }
    *o = (struct offsets){0};
}
