/* Reads an image: lookups, sets of broker ids, and copies of texts. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "proto/meta/meta.h"
#include "proto/meta/meta_internal.h"

/* ---- Sets of broker ids. ---- */

bool id_set_add(struct id_set *s, int32_t id)
{
    CHECK(s->count <= META_REPLICAS_MAX);

    if (s->count == META_REPLICAS_MAX || id_set_has(s, id)) return false;
    s->ids[s->count++] = id;
    return true;
}

bool id_set_remove(struct id_set *s, int32_t id)
{
    CHECK(s->count <= META_REPLICAS_MAX);

    for (uint32_t i = 0; i < s->count; i++) {
        if (s->ids[i] != id) continue;
        s->count--;
        memmove(&s->ids[i], &s->ids[i + 1], (s->count - i) * sizeof s->ids[0]);
        s->ids[s->count] = 0;
        return true;
    }
    return false;
}

bool id_set_within(const struct id_set *part, const struct id_set *whole)
{
    for (uint32_t i = 0; i < part->count; i++) {
        if (!id_set_has(whole, part->ids[i])) return false;
    }
    return true;
}

uint32_t id_set_mask(const struct id_set *s)
{
    uint32_t mask = 0;
    for (uint32_t i = 0; i < s->count; i++) mask |= 1u << (uint32_t)s->ids[i] % 32;
    return mask;
}

struct id_set id_set_without(const struct id_set *s, const struct id_set *others)
{
    struct id_set rest = {0};
    for (uint32_t i = 0; i < s->count; i++) {
        if (!id_set_has(others, s->ids[i])) rest.ids[rest.count++] = s->ids[i];
    }
    return rest;
}

bool id_set_equal(const struct id_set *a, const struct id_set *b)
{
    return a->count == b->count && id_set_within(a, b);
}

/* ---- Lookups. ---- */

struct meta_broker *meta_broker_find(const struct meta_image *image, int32_t id)
{
    struct meta_broker *broker = NULL;
    HASH_FIND(hh, image->brokers, &id, sizeof id, broker);
    return broker;
}

struct meta_topic *meta_topic_by_name(const struct meta_image *image, struct slice name)
{
    if (name.size == 0 || name.size > META_NAME_MAX) return NULL;

    struct meta_topic *topic = NULL;
    HASH_FIND(by_name, image->topics_by_name, name.data, name.size, topic);
    return topic;
}

struct meta_deleted *meta_deleted_find(const struct meta_image *image, struct uuid topic_id)
{
    struct meta_deleted *deleted = NULL;
    HASH_FIND(hh, image->deleted, &topic_id, sizeof topic_id, deleted);
    return deleted;
}

struct meta_kept meta_kept_find(const struct meta_image *image, struct uuid topic_id)
{
    const struct meta_deleted *x = meta_deleted_find(image, topic_id);
    return (struct meta_kept){x != NULL ? x->topic : meta_topic_by_id(image, topic_id), x != NULL};
}

int64_t meta_kept_deleted_epochs(struct meta_kept kept, uint32_t partition)
{
    if (kept.topic == NULL || partition >= kept.topic->partition_count) return 0;

    const struct meta_partition *p = &kept.topic->partitions[partition];
    return kept.is_deleted ? (int64_t)p->leader_epoch + 1 : p->restored_epoch;
}

const struct meta_known_feature META_FEATURES[META_FEATURE_COUNT] = {
    {META_FEATURE_METADATA, META_LEVEL, 0},
    {META_FEATURE_GROUPS, META_GROUPS_LEVEL, 0},
    {META_FEATURE_TRANSACTIONS, META_TRANSACTIONS_LEVEL, META_LEVEL_TRANSACTIONS},
    {META_FEATURE_SHARE, META_SHARE_LEVEL, META_LEVEL_SHARE},
    {META_FEATURE_STREAMS, META_STREAMS_LEVEL, META_LEVEL_SHARE},
};

bool meta_has_transactions(const struct meta_image *image)
{
    return meta_feature_level(image, META_FEATURE_METADATA) >= META_LEVEL_TRANSACTIONS;
}

bool meta_has_security(const struct meta_image *image)
{
    return meta_feature_level(image, META_FEATURE_METADATA) >= META_LEVEL_SECURITY;
}

int32_t meta_feature_level(const struct meta_image *image, const char *name)
{
    struct meta_feature *feature = NULL;
    HASH_FIND_STR(image->features, name, feature);
    return feature == NULL ? 0 : feature->level;
}

struct meta_topic *meta_topic_by_id(const struct meta_image *image, struct uuid id)
{
    struct meta_topic *topic = NULL;
    HASH_FIND(by_id, image->topics_by_id, &id, sizeof id, topic);
    return topic;
}

struct meta_partition *meta_partition_find(const struct meta_image *image, struct uuid topic_id,
                                           int32_t partition)
{
    struct meta_topic *topic = meta_topic_by_id(image, topic_id);
    if (topic == NULL || partition < 0) return NULL;
    return (uint32_t)partition < topic->partition_count ? &topic->partitions[partition] : NULL;
}

struct meta_config *meta_config_entry(const struct meta_image *image, int8_t type,
                                      struct slice name, struct slice key)
{
    if (name.size > META_NAME_MAX || key.size > META_KEY_MAX) return NULL;

    char id[META_CONFIG_ID_MAX + 1];
    int size = snprintf(id, sizeof id, "%d/%.*s/%.*s", type, (int)name.size,
                        (const char *)name.data, (int)key.size, (const char *)key.data);
    CHECK(size > 0);
    CHECK((size_t)size < sizeof id);

    struct meta_config *config = NULL;
    HASH_FIND(hh, image->configs, id, (size_t)size, config);
    return config;
}

const char *meta_config_find(const struct meta_image *image, int8_t type, const char *name,
                             const char *key)
{
    const struct meta_config *config =
        meta_config_entry(image, type, slice_of_text(name), slice_of_text(key));
    return config == NULL ? NULL : config->value;
}

const struct meta_image_listener *meta_listener_find(const struct meta_broker *broker,
                                                     const char *name)
{
    for (uint32_t i = 0; i < broker->listener_count; i++) {
        if (strcmp(broker->listeners[i].name, name) == 0) return &broker->listeners[i];
    }
    return NULL;
}

struct meta_partition meta_partition_of(const struct meta_record *r, uint64_t index)
{
    CHECK(r->kind == META_PARTITION);

    struct meta_partition p = {
        .leader = r->partition.leader,
        .leader_epoch = r->partition.leader_epoch,
        .partition_epoch = r->partition.partition_epoch,
        .replicas = r->partition.replicas,
        .isr = r->partition.isr,
        .elr = r->partition.elr,
        .last_known_elr = r->partition.last_known_elr,
        .adding = r->partition.adding,
        .removing = r->partition.removing,
        .successor = r->partition.successor,
        .offline = r->partition.offline,
        .move_reason = r->partition.move_reason,
        .assigned_ms = r->partition.assigned_ms,
        .removed_mask = r->partition.removed_mask,
        .isr_exit_count = r->partition.isr_exit_count,
        .copy_epoch = r->partition.copy_epoch,
        .copy_entry = r->partition.copy_entry,
        .copy_end = r->partition.copy_end,
        .replaced_exits = r->partition.replaced_exits,
        .eligible_exits = r->partition.eligible_exits,
        .created_index = r->partition.created_index,
        .break_index = r->partition.break_index,
        .is_restored = r->partition.is_restored,
        .changed_index = index,
    };
    if (p.partition_epoch == 0 && p.created_index == 0) p.created_index = index;
    memcpy(p.isr_exits, r->partition.isr_exits, sizeof p.isr_exits);
    return p;
}

static const struct {
    const char *name;
    const char *text;
} MOVE_REASONS[META_MOVE_REASON_COUNT] = {
    [META_MOVE_NONE] = {"unknown", "the reason is not known"},
    [META_MOVE_HEAL] = {"heal", "a broker or log directory stays away"},
    [META_MOVE_RACK] = {"racks", "replicas share a rack"},
    [META_MOVE_DISK] = {"disk", "a disk is above its limit"},
    [META_MOVE_REPLICAS] = {"replicas", "the numbers of replicas are uneven"},
    [META_MOVE_LEADER_RACK] = {"leader-rack", "the preferred leader is not in leader.racks"},
    [META_MOVE_LEADERS] = {"leaders", "the numbers of leaders are uneven"},
    [META_MOVE_BYTES] = {"bytes", "the bytes on disk are uneven"},
    [META_MOVE_TRAFFIC] = {"traffic", "the traffic is uneven"},
    [META_MOVE_REQUESTED] = {"requested", "a user requests it"},
};

const char *meta_move_reason_name(int32_t reason)
{
    return MOVE_REASONS[reason > 0 && reason < META_MOVE_REASON_COUNT ? reason : 0].name;
}

const char *meta_move_reason_text(int32_t reason)
{
    return MOVE_REASONS[reason > 0 && reason < META_MOVE_REASON_COUNT ? reason : 0].text;
}

struct meta_mirror *meta_mirror_by_name(const struct meta_image *image, struct slice name)
{
    struct meta_mirror *found = NULL;
    if (name.size > 0) HASH_FIND(hh, image->mirrors, name.data, name.size, found);
    return found;
}

struct meta_mirror *meta_mirror_by_id(const struct meta_image *image, struct uuid id)
{
    struct meta_mirror *m = image->mirrors;
    while (m != NULL && !uuid_equal(m->id, id)) m = m->hh.next;
    return m;
}

void *meta_allocate(size_t size)
{
    void *at = calloc(1, size);
    CHECK(at != NULL); /* The image grows with the cluster; out of memory is fatal. */
    return at;
}

void meta_copy_text(char *to, size_t capacity, struct slice from)
{
    CHECK(from.size < capacity);

    if (from.size > 0) memmove(to, from.data, from.size); /* A record may repeat the text. */
    memset(to + from.size, 0, capacity - from.size);
}

char *meta_duplicate_text(struct slice from)
{
    char *to = meta_allocate(from.size + 1);
    if (from.size > 0) memcpy(to, from.data, from.size);
    return to;
}
