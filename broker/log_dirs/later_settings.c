#include "broker/log_dirs/later_settings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/text/text.h"
#include "proto/config/topic_configs.h"
#include "proto/msg/admin/backup_contents.h"

#define SAME_AS_TOTAL (-2)

static const char *const KEYS[LIMIT_COUNT] = {
    [LIMIT_MS] = "retention.ms",
    [LIMIT_BYTES] = "retention.bytes",
    [LIMIT_LOCAL_MS] = TOPIC_LOCAL_MS,
    [LIMIT_LOCAL_BYTES] = TOPIC_LOCAL_BYTES,
    [LIMIT_COMPACTION_LAG] = CONFIG_MIN_LAG,
    [LIMIT_TOMBSTONES] = "delete.retention.ms",
};

/* The values of a topic's keys, with INT64_MAX in place of -1. */
struct values {
    int64_t of[LIMIT_COUNT];
    bool deletes;
    bool compacts;
    bool is_tiered;
};

/* ---- Reading ---- */

/* A topic of an image, or of a backup. */
struct source {
    const struct meta_image *image;
    const char *name;
    const struct saved_cluster *backup;
    const struct saved_topic *saved;
};

static struct slice find_saved(struct create_topics_request_config_array configs, const char *key)
{
    const struct create_topics_request_config *all = configs.items;
    for (int32_t i = 0; i < configs.count; i++) {
        if (slice_equal(all[i].name, slice_of_text(key))) return all[i].value;
    }
    return (struct slice){0};
}

/* The result may point into `room`. */
static struct slice text_of(const struct source *from, const char *name, struct config_value *room)
{
    const struct config_key *key = topic_config_find(slice_of_text(name));
    if (from->image != NULL) {
        topic_config_value(from->image, from->name, key, room);
        return slice_of_text(room->text);
    }
    struct slice text = find_saved(from->saved->configs, name);
    if (text.data == NULL) text = find_saved(from->backup->topic_defaults, name);
    return text.data != NULL ? text : slice_of_text(key->default_value);
}

static struct values values_of(const struct source *from)
{
    struct config_value room;
    struct values v = {0};
    struct slice policy = text_of(from, "cleanup.policy", &room);
    v.deletes = memmem(policy.data, policy.size, "delete", strlen("delete")) != NULL;
    v.compacts = memmem(policy.data, policy.size, "compact", strlen("compact")) != NULL;
    v.is_tiered =
        !v.compacts && slice_equal(text_of(from, TOPIC_TIERED, &room), slice_of_text("true"));
    for (int i = 0; i < LIMIT_COUNT; i++) {
        bool is_number = text_to_i64(text_of(from, KEYS[i], &room), &v.of[i]);
        bool is_local = i == LIMIT_LOCAL_MS || i == LIMIT_LOCAL_BYTES;
        if (!is_number || (v.of[i] < 0 && !(is_local && v.of[i] == SAME_AS_TOTAL)))
            v.of[i] = INT64_MAX;
    }
    return v;
}

static int64_t local_of(const struct values *v, enum topic_limit local, int64_t total)
{
    return v->of[local] == SAME_AS_TOTAL ? total : v->of[local];
}

static struct later_topic topic_of(struct uuid id, const struct source *from)
{
    struct values v = values_of(from);
    struct later_topic t = {.id = id, .is_tiered = v.is_tiered};
    for (int i = 0; i < LIMIT_COUNT; i++) t.limits[i] = INT64_MAX;
    if (v.deletes) {
        t.limits[LIMIT_MS] = v.of[LIMIT_MS];
        t.limits[LIMIT_BYTES] = v.of[LIMIT_BYTES];
    }
    if (v.is_tiered) {
        t.limits[LIMIT_LOCAL_MS] = local_of(&v, LIMIT_LOCAL_MS, v.of[LIMIT_MS]);
        t.limits[LIMIT_LOCAL_BYTES] = local_of(&v, LIMIT_LOCAL_BYTES, v.of[LIMIT_BYTES]);
    }
    if (v.compacts) t.limits[LIMIT_COMPACTION_LAG] = v.of[LIMIT_COMPACTION_LAG];
    /* Without compaction, the lag keeps the tombstones, too. */
    t.limits[LIMIT_TOMBSTONES] = v.compacts ? v.of[LIMIT_TOMBSTONES] : 0;
    return t;
}

static int compare_ids(const void *a, const void *b)
{
    const struct later_topic *x = a, *y = b;
    return memcmp(x->id.bytes, y->id.bytes, sizeof x->id.bytes);
}

void later_settings_close(struct later_settings *s)
{
    free(s->topics);
    *s = (struct later_settings){0};
}

static void begin(struct later_settings *s, size_t count)
{
    later_settings_close(s);
    s->topics = zeroed((count + 1) * sizeof *s->topics);
    count_init(&s->done_index, UINT64_MAX);
}

void later_settings_read_image(struct later_settings *s, const struct meta_image *image)
{
    begin(s, HASH_CNT(by_id, image->topics_by_id));
    for (const struct meta_topic *t = image->topics_by_id; t != NULL; t = t->by_id.next)
        s->topics[s->count++] = topic_of(t->id, &(struct source){.image = image, .name = t->name});
    qsort(s->topics, s->count, sizeof *s->topics, compare_ids);
}

void later_settings_read_backup(struct later_settings *s, const struct saved_cluster *backup)
{
    const struct saved_topic *all = backup->topics.items;
    begin(s, backup->topics.count > 0 ? (size_t)backup->topics.count : 0);
    for (int32_t i = 0; i < backup->topics.count; i++)
        s->topics[s->count++] =
            topic_of(all[i].topic_id, &(struct source){.backup = backup, .saved = &all[i]});
    qsort(s->topics, s->count, sizeof *s->topics, compare_ids);
}

/* ---- Comparing ---- */

struct changes {
    struct limit_change *items;
    uint32_t count;
};

static void add(struct changes *c, const char *key, int64_t value)
{
    CHECK(c->count < LIMIT_CHANGES_MAX);
    struct limit_change *change = &c->items[c->count++];
    const struct config_key *known = topic_config_find(slice_of_text(key));
    change->key = key;
    if (value == INT64_MAX && known->min < 0) value = -1;
    (void)snprintf(change->value, sizeof change->value, "%lld", (long long)value);
}

/* The local limit must not exceed the total one, and must equal it while uploads are disabled. */
static void compare_retention(struct changes *c, const struct values *now, const int64_t *later,
                              enum topic_limit limit, bool is_copy_disabled)
{
    enum topic_limit local = limit == LIMIT_MS ? LIMIT_LOCAL_MS : LIMIT_LOCAL_BYTES;
    int64_t total = now->of[limit], wanted = local_of(now, local, total);
    bool is_raised = now->deletes && later[limit] > total;
    if (is_raised) add(c, KEYS[limit], total = later[limit]);
    if (!now->is_tiered) return;

    if (later[local] > wanted) wanted = later[local] < total ? later[local] : total;
    if (is_copy_disabled) wanted = total;
    bool is_changed =
        now->of[local] == SAME_AS_TOTAL ? is_raised && wanted < total : wanted > now->of[local];
    if (is_changed) add(c, KEYS[local], wanted);
}

uint32_t later_settings_changes(const struct meta_image *image, const char *topic,
                                const struct later_topic *later,
                                struct limit_change out[LIMIT_CHANGES_MAX])
{
    struct changes c = {.items = out};
    struct values now = values_of(&(struct source){.image = image, .name = topic});
    bool is_copy_disabled = topic_config_number(image, topic, TOPIC_COPY_DISABLE) != 0;
    compare_retention(&c, &now, later->limits, LIMIT_MS, is_copy_disabled);
    compare_retention(&c, &now, later->limits, LIMIT_BYTES, is_copy_disabled);
    if (!now.compacts) return c.count;

    int64_t lag_ms = later->limits[LIMIT_COMPACTION_LAG];
    if (lag_ms > now.of[LIMIT_COMPACTION_LAG]) {
        add(&c, CONFIG_MIN_LAG, lag_ms);
        if (lag_ms > topic_config_number(image, topic, CONFIG_MAX_LAG))
            add(&c, CONFIG_MAX_LAG, lag_ms);
    }
    if (later->limits[LIMIT_TOMBSTONES] > now.of[LIMIT_TOMBSTONES])
        add(&c, KEYS[LIMIT_TOMBSTONES], later->limits[LIMIT_TOMBSTONES]);
    return c.count;
}

static const struct later_topic *find(const struct later_settings *s, struct uuid id)
{
    if (s->count == 0) return NULL;
    return bsearch(&(struct later_topic){.id = id}, s->topics, s->count, sizeof *s->topics,
                   compare_ids);
}

const struct later_topic *later_settings_find(const struct later_settings *s,
                                              const struct meta_image *image, struct uuid id)
{
    return image->index < count_get(&s->done_index) ? find(s, id) : NULL;
}

bool later_settings_have_tiered(const struct later_settings *s, struct uuid id)
{
    const struct later_topic *t = find(s, id);
    return t != NULL && t->is_tiered;
}

bool later_settings_check(struct later_settings *s, const struct meta_image *image)
{
    if (!later_settings_are_pending(s)) return true;
    if (s->checked_index == image->index) return false;

    s->checked_index = image->index;
    for (uint32_t i = 0; i < s->count; i++) {
        struct limit_change changes[LIMIT_CHANGES_MAX];
        const struct meta_topic *t = meta_topic_by_id(image, s->topics[i].id);
        if (t != NULL && later_settings_changes(image, t->name, &s->topics[i], changes) > 0)
            return false;
    }
    count_set(&s->done_index, image->index);
    return true;
}
