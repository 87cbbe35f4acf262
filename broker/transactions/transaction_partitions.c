#include "broker/transactions/transaction_partitions.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/meta/meta.h"

_Static_assert(offsetof(struct txn_partition, topic) ==
                   offsetof(struct txn_partition, number) + sizeof(int32_t),
               "the key has no padding");

static bool is_name(struct slice topic)
{
    return topic.size > 0 && topic.size <= META_NAME_MAX;
}

static struct txn_partition *find(const struct txn_partitions *set, struct slice topic,
                                  int32_t number)
{
    if (!is_name(topic)) return NULL;

    uint8_t key[sizeof number + META_NAME_MAX];
    memcpy(key, &number, sizeof number);
    memcpy(key + sizeof number, topic.data, topic.size);
    struct txn_partition *found = NULL;
    HASH_FIND(hh, set->all, key, (unsigned)(sizeof number + topic.size), found);
    return found;
}

static void add(struct txn_partitions *set, struct slice topic, int32_t number)
{
    if (!is_name(topic) || find(set, topic, number) != NULL) return;

    struct txn_partition *p = zeroed(sizeof *p + topic.size);
    p->is_new = true;
    p->number = number;
    p->topic_size = (uint32_t)topic.size;
    memcpy(p->topic, topic.data, topic.size);
    const uint8_t *key = (const uint8_t *)p + offsetof(struct txn_partition, number);
    HASH_ADD_KEYPTR(hh, set->all, key, (unsigned)(sizeof number + topic.size), p);
}

void txn_partitions_add(struct txn_partitions *set, struct txn_topic_array topics)
{
    const struct txn_topic *t = topics.items;
    for (int32_t i = 0; i < topics.count; i++) {
        const int32_t *numbers = t[i].partitions.items;
        for (int32_t j = 0; j < t[i].partitions.count; j++) add(set, t[i].name, numbers[j]);
    }
}

bool txn_partitions_has(const struct txn_partitions *set, struct slice topic, int32_t number)
{
    const struct txn_partition *p = find(set, topic, number);
    return p != NULL && !p->is_new;
}

bool txn_partitions_has_topic(const struct txn_partitions *set, struct slice topic)
{
    for (const struct txn_partition *p = set->all; p != NULL; p = p->hh.next) {
        if (!p->is_new && slice_equal(txn_partition_topic(p), topic)) return true;
    }
    return false;
}

bool txn_partitions_has_all(const struct txn_partitions *set, struct txn_topic_array topics)
{
    const struct txn_topic *t = topics.items;
    for (int32_t i = 0; i < topics.count; i++) {
        const int32_t *numbers = t[i].partitions.items;
        for (int32_t j = 0; j < t[i].partitions.count; j++) {
            if (!txn_partitions_has(set, t[i].name, numbers[j])) return false;
        }
    }
    return true;
}

void txn_partitions_remove(struct txn_partitions *set, struct txn_partition *p)
{
    HASH_DEL(set->all, p);
    free(p);
}

void txn_partitions_resolve(struct txn_partitions *set, bool is_committed)
{
    struct txn_partition *p, *next;
    HASH_ITER(hh, set->all, p, next)
    {
        if (is_committed) p->is_new = false;
        if (p->is_new) txn_partitions_remove(set, p);
    }
}

void txn_partitions_close(struct txn_partitions *set)
{
    while (set->all != NULL) txn_partitions_remove(set, set->all);
}

static int compare(const struct txn_partition *a, const struct txn_partition *b)
{
    int order =
        memcmp(a->topic, b->topic, a->topic_size < b->topic_size ? a->topic_size : b->topic_size);
    if (order != 0) return order;
    if (a->topic_size != b->topic_size) return a->topic_size < b->topic_size ? -1 : 1;
    return (a->number > b->number) - (a->number < b->number);
}

bool txn_partitions_list(struct txn_partitions *set, bool with_new, struct arena *arena,
                         struct txn_topic_array *topics)
{
    *topics = (struct txn_topic_array){0};
    if (set->all == NULL) return true;
    struct txn_topic *items = arena_take(arena, HASH_COUNT(set->all), sizeof *items);
    int32_t *numbers = arena_take(arena, HASH_COUNT(set->all), sizeof *numbers);
    if (items == NULL || numbers == NULL) return false;

    HASH_SORT(set->all, compare);
    topics->items = items;
    struct txn_topic *last = NULL;
    for (const struct txn_partition *p = set->all; p != NULL; p = p->hh.next) {
        if (p->is_new && !with_new) continue;
        if (last == NULL || !slice_equal(last->name, txn_partition_topic(p))) {
            last = &items[topics->count++];
            *last = (struct txn_topic){.name = txn_partition_topic(p), .partitions = {numbers, 0}};
        }
        *numbers++ = p->number;
        last->partitions.count++;
    }
    return true;
}
