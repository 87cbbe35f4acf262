#include "cli/restore/plan.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#include "cli/base/clock.h"
#include "cli/restore/source.h"
#include "common/text/text.h"
#include "journal/remote/load.h"
#include "proto/config/key_names.h"
#include "proto/meta/saved_tier.h"
#include "proto/meta/topic_names.h"

#define RETENTION "retention.ms"
#define LOCAL_RETENTION "local.retention.ms"
#define ADDED_KEYS_MAX 3 /* These two, and TOPIC_TIERED. */

/* ---- A partition ---- */

/* A partition that was restored itself has no manifest of its own at first. */
static int load_newest(struct store_call *call, const char *dir, const struct meta_tier *saved,
                       struct manifest *m, struct meta_tier *out)
{
    int rc;
    uint32_t failures = 0;
    do {
        rc = remote_load_newest(call, dir, m, out);
        if (rc == 0) (void)snprintf(out->origin, sizeof out->origin, "%s", dir);
        if (rc != -ERR_ABSENT || saved->origin[0] == '\0' || saved->manifest_size == 0) continue;
        rc = remote_load_manifest(call, dir, saved, m);
        *out = *saved;
    } while (restore_retries(rc, &failures));
    return rc;
}

/* The records below `start` were deleted, perhaps after the manifest was written. */
static void raise_start(struct meta_tier *t, const struct manifest *m, int64_t start)
{
    if (start > t->start) meta_tier_raise_start(t, start, epochs_of(&m->epochs, start));
    if (t->start == t->end) *t = meta_tier_empty(t->is_copy ? 0 : t->start, -1, false);
}

int plan_partition(struct store_call *call, const struct remote_dir *topic_dir,
                   const struct saved_topic *topic, int32_t number, struct partition_plan *out,
                   struct manifest *manifest)
{
    const struct saved_partition *p = topic->partitions.items;
    struct meta_tier saved = {0};
    *manifest = (struct manifest){0};
    if (p[number].tier != NULL &&
        (!saved_tier_read(p[number].tier, &saved) ||
         (saved.origin[0] != '\0' && !layout_is_partition(slice_of_text(saved.origin))))) {
        (void)snprintf(call->cause, sizeof call->cause, "the backup has an invalid partition");
        return -ERR_CORRUPT;
    }
    struct remote_dir dir = layout_partition(topic_dir, number);
    int rc = load_newest(call, dir.text, &saved, manifest, &out->tier);
    if (rc != 0 && rc != -ERR_ABSENT && rc != -ERR_CORRUPT) return rc;

    bool had_records = saved.start < saved.end;
    if (rc == 0 && had_records && object_id_compare(out->tier.manifest, saved.manifest) < 0) {
        out->damage = format_text("%s lacks its newest manifest", dir.text);
    } else if (rc != 0) {
        if (had_records || rc == -ERR_CORRUPT) out->damage = copy_text(call->cause);
        out->tier = meta_tier_empty(saved.end, -1, saved.is_copy);
    }
    out->manifest_ms = manifest->written_ms;
    out->manifest_high_watermark = manifest->high_watermark;
    out->known_end = manifest->high_watermark > saved.end ? manifest->high_watermark : saved.end;
    out->tier.is_copy |= saved.is_copy && !had_records && out->tier.end <= saved.start;
    raise_start(&out->tier, manifest, saved.start);
    if (out->tier.manifest_size == 0) manifest_close(manifest);
    out->saved = saved_tier_of(&out->tier);
    return 0;
}

/* ---- All partitions ---- */

struct task {
    struct topic_plan *topic;
    int32_t number;
    char *error;
};

struct tasks {
    const struct restore *restore;
    struct task *items;
    size_t count;
    struct count has_failed;
};

static void run_task(void *tasks, size_t index)
{
    struct tasks *all = tasks;
    struct task *task = &all->items[index];
    struct topic_plan *t = task->topic;
    if (count_get(&all->has_failed) != 0) return;

    struct manifest manifest;
    struct store_call call = restore_call(all->restore);
    if (plan_partition(&call, &t->dir, t->saved, task->number, &t->partitions[task->number],
                       &manifest) != 0) {
        task->error = copy_text(call.cause);
        count_set(&all->has_failed, 1);
    }
    manifest_close(&manifest);
}

static int plan_partitions(struct restore *r)
{
    size_t count = 1;
    for (size_t i = 0; i < r->topic_count; i++)
        count += (size_t)r->topics[i].saved->partitions.count;
    struct tasks all = {.restore = r, .items = get_memory(count * sizeof *all.items)};
    for (struct topic_plan *t = r->topics; t < r->topics + r->topic_count; t++) {
        const struct saved_partition *p = t->saved->partitions.items;
        for (int32_t i = 0; i < t->saved->partitions.count; i++) {
            if (t->has_objects || p[i].tier != NULL)
                all.items[all.count++] = (struct task){.topic = t, .number = i};
        }
    }
    restore_in_parallel(all.count, run_task, &all);

    int status = EXIT_OK;
    for (size_t i = 0; i < all.count; i++) {
        if (all.items[i].error != NULL && status == EXIT_OK)
            status = fail("restore: %s", all.items[i].error);
        free(all.items[i].error);
    }
    free(all.items);
    return status;
}

/* ---- Topics ---- */

static int add_topic(struct restore *r, const struct saved_topic *saved, struct slice name)
{
    struct topic_plan *t;
    if (topic_name_fault(saved->name) != NULL || saved->partitions.count <= 0)
        return fail("restore: the backup has an invalid topic");
    HASH_FIND(by_name, r->topics_by_name, saved->name.data, saved->name.size, t);
    if (t != NULL)
        return usage_error("restore: topic %.*s is named twice", SLICE_TEXT(saved->name));

    t = &r->topics[r->topic_count++];
    t->saved = saved;
    t->name = copy_slice(name);
    t->dir = layout_topic(&r->source, saved->topic_id, (uint64_t)saved->created_index);
    t->partitions = get_memory((size_t)saved->partitions.count * sizeof *t->partitions);
    t->replication_factor = saved->replication_factor;

    size_t size = (size_t)saved->configs.count * sizeof(struct create_topics_request_config);
    t->configs.items =
        get_memory(size + ADDED_KEYS_MAX * sizeof(struct create_topics_request_config));
    t->configs.count = saved->configs.count;
    if (size > 0) memcpy(t->configs.items, saved->configs.items, size);
    HASH_ADD_KEYPTR(by_name, r->topics_by_name, saved->name.data, saved->name.size, t);
    HASH_ADD_KEYPTR(by_id, r->topics_by_id, &saved->topic_id, sizeof saved->topic_id, t);
    return EXIT_OK;
}

static int add_named_topic(struct restore *r, const char *operand)
{
    struct slice old = slice_of(operand, strcspn(operand, "="));
    struct slice name = operand[old.size] == '=' ? slice_of_text(operand + old.size + 1) : old;
    if (topic_name_is_internal(old))
        return usage_error("restore: %.*s is an internal topic; the offsets of groups are restored "
                           "with the topics that they read",
                           SLICE_TEXT(old));

    const struct saved_topic *saved = r->backup.cluster.topics.items;
    for (int32_t i = 0; i < r->backup.cluster.topics.count; i++) {
        if (slice_equal(saved[i].name, old)) return add_topic(r, &saved[i], name);
    }
    return fail("restore: the backup has no topic %.*s; " RESTORE_OLDER_BACKUPS, SLICE_TEXT(old));
}

static int select_topics(struct restore *r)
{
    int status = EXIT_OK;
    const struct strings *named = &r->options.topics;
    const struct saved_topic *saved = r->backup.cluster.topics.items;
    r->topics = get_memory(((size_t)r->backup.cluster.topics.count + 1) * sizeof *r->topics);
    for (size_t i = 0; i < named->count && status == EXIT_OK; i++)
        status = add_named_topic(r, named->items[i]);
    for (int32_t i = 0; named->count == 0 && i < r->backup.cluster.topics.count; i++) {
        if (status == EXIT_OK && !topic_name_is_internal(saved[i].name))
            status = add_topic(r, &saved[i], saved[i].name);
    }
    return status;
}

/* One listing saves the requests for the topics that have no objects. */
static int find_directories(struct restore *r)
{
    struct strings dirs = {0};
    char *prefix = format_text("%stopics/", r->source.text);
    int status = source_directories(r, prefix, &dirs);
    for (size_t i = 0; i < dirs.count; i++) {
        struct uuid id;
        uint64_t created_index;
        struct topic_plan *t;
        if (!layout_parse_topic(dirs.items[i], &id, &created_index)) continue;
        HASH_FIND(by_id, r->topics_by_id, &id, sizeof id, t);
        if (t != NULL) t->has_objects = true;
        if (created_index > r->backup_name.index && r->options.topics.count == 0)
            restore_warn(r, "the topic in %s is newer than the backup, and is not restored",
                         dirs.items[i]);
    }
    strings_close(&dirs);
    free(prefix);
    return status;
}

static void report_damage(struct restore *r, struct topic_plan *t)
{
    for (int32_t i = 0; i < t->saved->partitions.count; i++) {
        const char *damage = t->partitions[i].damage;
        if (damage != NULL && r->options.accept_loss) {
            restore_warn(r, "%s-%d loses records: %s", t->name, i, damage);
        } else if (damage != NULL) {
            restore_error(r, "%s-%d: %s; with --accept-loss, %s is restored without these records",
                          t->name, i, damage, t->name);
            t->outcome = OUTCOME_FAILED;
        }
    }
}

/* ---- Settings ---- */

static struct create_topics_request_config *find_config(struct array configs, const char *key)
{
    struct create_topics_request_config *c = configs.items;
    for (int32_t i = 0; i < configs.count; i++) {
        if (slice_equal(c[i].name, slice_of_text(key))) return &c[i];
    }
    return NULL;
}

/* Returns the value that was in effect in the source. */
static struct slice value_of(const struct restore *r, const struct topic_plan *t, const char *key)
{
    const struct create_topics_request_config *c = find_config(t->configs, key);
    if (c == NULL) c = find_config(r->backup.cluster.topic_defaults, key);
    return slice_or_empty(c != NULL ? c->value : (struct slice){0});
}

static bool is_true(struct slice value)
{
    value = config_trim(value);
    return value.size == 4 && strncasecmp((const char *)value.data, "true", 4) == 0;
}

static void set_config(struct topic_plan *t, const char *key, const char *value)
{
    struct create_topics_request_config *c = find_config(t->configs, key);
    if (c == NULL) c = (struct create_topics_request_config *)t->configs.items + t->configs.count++;
    *c = (struct create_topics_request_config){slice_of_text(key), slice_of_text(value)};
}

/* Takes from the backup what tells which records are missing, and why. */
static void note_ends(struct restore *r, struct topic_plan *t)
{
    const struct saved_partition *saved = t->saved->partitions.items;
    t->was_tiered = t->has_objects || is_true(value_of(r, t, TOPIC_TIERED));
    for (int32_t i = 0; i < t->saved->partitions.count; i++) {
        struct partition_plan *p = &t->partitions[i];
        if (saved[i].end_offset > p->known_end) p->known_end = saved[i].end_offset;
        t->was_tiered |= saved[i].tier != NULL;
    }
    t->is_copy_disabled = is_true(value_of(r, t, TOPIC_COPY_DISABLE));
}

/* The backup may be from before tiering was enabled. Without the key, the leaders would drop the
 * records in the bucket. */
static void keep_tiered(struct topic_plan *t)
{
    for (int32_t i = 0; i < t->saved->partitions.count; i++) {
        const struct meta_tier *tier = &t->partitions[i].tier;
        if (tier->bytes > 0 && !tier->is_copy) set_config(t, TOPIC_TIERED, "true");
    }
}

/* The records get the time that they had left when the source stopped. */
static void extend_retention(struct restore *r, struct topic_plan *t, int64_t now_ms)
{
    int64_t retention_ms, age_ms = now_ms - r->backup.cluster.written_ms;
    struct slice old = value_of(r, t, RETENTION), policy = value_of(r, t, "cleanup.policy");
    if (memmem(policy.data, policy.size, "delete", strlen("delete")) == NULL) return;
    if (!text_to_i64(old, &retention_ms) || retention_ms < 0 || age_ms <= retention_ms / 10) return;

    bool has_records = false;
    for (int32_t i = 0; i < t->saved->partitions.count; i++)
        has_records |= t->partitions[i].tier.bytes > 0;
    if (!has_records) return;

    (void)snprintf(t->retention_ms, sizeof t->retention_ms, "%" PRId64, retention_ms + age_ms);
    if (slice_equal(value_of(r, t, LOCAL_RETENTION), old))
        set_config(t, LOCAL_RETENTION, t->retention_ms);
    set_config(t, RETENTION, t->retention_ms);
    restore_warn(r,
                 "%s gets " RETENTION "=%s in place of %" PRId64 ", so that its records do not "
                 "expire because the backup is old; change it with `jackdaw configs`",
                 t->name, t->retention_ms, retention_ms);
}

int plan_restore(struct restore *r)
{
    if (r->skips[PART_TOPICS]) return EXIT_OK;

    int status = select_topics(r);
    if (status == EXIT_OK) status = find_directories(r);
    if (status == EXIT_OK) status = plan_partitions(r);
    int64_t now_ms = clock_wall_ms();
    for (size_t i = 0; i < r->topic_count && status == EXIT_OK; i++) {
        report_damage(r, &r->topics[i]);
        note_ends(r, &r->topics[i]);
        keep_tiered(&r->topics[i]);
        if (!r->options.keep_retention) extend_retention(r, &r->topics[i], now_ms);
    }
    return status;
}
