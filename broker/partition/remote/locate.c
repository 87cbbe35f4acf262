#include "broker/partition/remote/locate.h"

#include <stdio.h>
#include <string.h>

#include "broker/partition/steps/tier.h"
#include "common/base/check.h"
#include "common/log_bursts.h"
#include "proto/config/topic_configs.h"

#define REFUSED_RETRY_MS 100
#define GAP_LOGGED_MS 60000

uint64_t remote_fetch_wait_ms(const struct partition_host *host)
{
    const struct broker_options *o = host->options;
    return (uint64_t)broker_config_or(host->image, o->id, "remote.fetch.max.wait.ms",
                                      o->tier.fetch_wait_ms);
}

static struct item_name name_of(const struct locator *l, enum item_kind kind,
                                const struct object_entry *entry)
{
    const struct partition_key *key = &l->partition->key;
    struct item_name name = {.topic_id = key->topic_id, .partition = key->partition, .kind = kind};
    if (entry == NULL) return name;

    name.sequence = entry->id.sequence;
    name.nonce = entry->id.nonce;
    name.leader_epoch = entry->id.leader_epoch;
    name.crc = entry->crc;
    return name;
}

static struct item *find(const struct locator *l, const struct item_name *name)
{
    return remote_cache_find(l->partition->host->tier.cache, name);
}

static struct item *add(const struct locator *l, struct item *item)
{
    struct partition *p = l->partition;
    CHECK(l->mode != LOCATE_CACHED);

    item = remote_cache_add(p->host->tier.cache, item, l->mode == LOCATE_NEEDED);
    if (item == NULL && l->mode == LOCATE_NEEDED)
        remote_reads_wake_at(p, env_now_ms(p->host->env) + REFUSED_RETRY_MS);
    return item;
}

/* ---- Manifests ---- */

static bool is_committed(const struct partition *p, const struct item *manifest)
{
    const struct meta_tier *t = p->tier.committed;
    return object_id_compare(manifest->tier.manifest, t->manifest) == 0 &&
           manifest->tier.manifest_crc == t->manifest_crc;
}

static bool is_usable(const struct partition *p, const struct item *manifest, int64_t offset)
{
    if (is_committed(p, manifest)) return true;
    return manifest->leader_epoch == p->replica.leader_epoch && offset < manifest->tier.end;
}

static struct item *add_manifest(const struct locator *l)
{
    const struct partition *p = l->partition;
    const struct meta_image *image = p->host->image;
    const struct meta_topic *topic = meta_topic_by_id(image, p->key.topic_id);
    if (topic == NULL) return NULL; /* Its readers are about to be refused. */

    struct remote_dir dir = layout_cluster(image->cluster_id, image->bucket_id);
    dir = layout_topic(&dir, topic->id, topic->created_index);
    dir = layout_partition(&dir, p->key.partition);
    struct item_name name = name_of(l, ITEM_MANIFEST, NULL);
    struct item *item = item_new(&name, NULL, 1);
    (void)snprintf(item->key.text, sizeof item->key.text, "%s", dir.text);
    item->tier = *p->tier.committed;
    item->leader_epoch = p->replica.leader_epoch;
    return add(l, item);
}

/* ---- Errors ---- */

/* Returns false if the manifest is the committed one, so that an error is real. */
static bool replace_outdated(struct locator *l)
{
    if (l->manifest == NULL || is_committed(l->partition, l->manifest)) return false;

    remote_cache_forget(l->manifest);
    *l = (struct locator){.partition = l->partition, .mode = l->mode};
    (void)add_manifest(l);
    return true;
}

static bool is_log_due(const struct partition *p, uint64_t *logged_ms)
{
    uint64_t now_ms = env_now_ms(p->host->env);
    if (*logged_ms != 0 && now_ms - *logged_ms < GAP_LOGGED_MS) return false;

    *logged_ms = now_ms;
    return true;
}

/* The bucket may have a later manifest than the metadata, whose writer has deleted what it
 * replaces. What is missing then proves no loss. */
static bool may_be_superseded(const struct partition *p)
{
    return partition_needs_reconciling(p) || remote_cache_is_behind(p->host->tier.cache);
}

static enum remote_result fail_for_now(struct partition *p)
{
    if (is_log_due(p, &remote_reads_of(p)->wait_logged_ms))
        log_burst(p->host->env, LOG_WARN,
                  "%s-%d: reads from the bucket fail until the leader has compared it with the "
                  "metadata, which may be older; delete no records",
                  p->topic, p->key.partition);
    return REMOTE_FAILED;
}

static void note_damage(struct partition *p, enum item_kind kind, int64_t end)
{
    struct remote_reads *reads = remote_reads_of(p);
    if (end < reads->damaged_end) return; /* A trim past the last damage removes all. */

    reads->damaged_kind = kind;
    reads->damaged_end = end;
}

static void note_intact(struct partition *p, const struct item *item, int64_t end)
{
    struct remote_reads *reads = p->tier.reads;
    if (reads == NULL || reads->damaged_end == 0 || reads->damaged_kind != item->kind) return;
    if (item->kind == ITEM_MANIFEST ? is_committed(p, item) : end == reads->damaged_end)
        reads->damaged_end = 0;
}

bool remote_has_damage(const struct partition *p)
{
    if (p->tier.reads == NULL || p->state != PARTITION_READY) return false;
    return p->tier.reads->damaged_end > partition_log_start(p);
}

static enum remote_result fail(struct partition *p, int64_t offset, const char *why)
{
    note_damage(p, ITEM_CHUNK, offset + 1);
    if (!is_log_due(p, &remote_reads_of(p)->gap_logged_ms)) return REMOTE_FAILED;

    p->host->tier.counters.corrupt_reads++;
    log_burst(p->host->env, LOG_ERROR, "%s-%d: offset %lld is not on this broker's disk, and %s",
              p->topic, p->key.partition, (long long)offset, why);
    return REMOTE_FAILED;
}

static enum remote_result on_gap(struct locator *l, int64_t offset)
{
    if (l->mode != LOCATE_NEEDED || replace_outdated(l)) return REMOTE_WAIT;
    if (may_be_superseded(l->partition)) return fail_for_now(l->partition);
    l->is_lost = true;
    return fail(l->partition, offset, "the bucket has no object with it");
}

/* A partition without objects starts at its leader's local start, which can be above the tier end
 * after a loss of metadata. A follower does not know that offset. */
static int64_t start_after_trim(const struct partition *p, int64_t offset)
{
    int64_t local = journal_start(p->journal);
    bool keeps_objects = p->tier.committed != NULL && offset < p->tier.committed->end;
    return keeps_objects || !partition_leads(p) || offset > local ? offset : local;
}

/* `item` is NULL if it was not requested. The records below `end` need it. */
static enum remote_result use(struct locator *l, struct item *item, int64_t end)
{
    struct partition *p = l->partition;
    if (item == NULL) return REMOTE_WAIT;

    remote_cache_use(item, l->mode == LOCATE_NEEDED);
    if (item->state == ITEM_READY) {
        note_intact(p, item, end);
        return REMOTE_OK;
    }
    if (item->state == ITEM_QUEUED && l->mode == LOCATE_NEEDED) /* Rule 2 of cache.h. */
        remote_reads_wake_at(p, env_now_ms(p->host->env) + REMOTE_UNREAD_MS);
    if (item->error == 0 || l->mode != LOCATE_NEEDED || replace_outdated(l)) return REMOTE_WAIT;

    bool is_lost = item->error == -ERR_ABSENT || item->error == -ERR_CORRUPT;
    if (is_lost && may_be_superseded(p)) return fail_for_now(p);
    l->is_lost = is_lost;
    if (item->error != -ERR_DENIED) note_damage(p, item->kind, end);
    if (item->is_reported || item->state == ITEM_LOADING) return REMOTE_FAILED;

    item->is_reported = true;
    char advice[128] = "";
    if (item->error != -ERR_DENIED) p->host->tier.counters.corrupt_reads++;
    if (is_lost)
        (void)snprintf(advice, sizeof advice,
                       ". Put the object back, or save the intact ones and then "
                       "delete the records below offset %lld",
                       (long long)start_after_trim(p, end));
    log_burst(p->host->env, LOG_ERROR, "%s-%d: records cannot be read from the bucket: %s%s",
              p->topic, p->key.partition, item->call.cause, advice);
    return REMOTE_FAILED;
}

/* ---- From the manifest to the block ---- */

enum remote_result locate_manifest(struct locator *l, int64_t offset)
{
    struct partition *p = l->partition;
    CHECK(p->tier.committed != NULL);
    if (p->host->tier.cache == NULL) return fail(p, offset, "this broker has no object store");
    if (l->manifest != NULL && is_usable(p, l->manifest, offset)) return REMOTE_OK;

    *l = (struct locator){.partition = p, .mode = l->mode};
    if (p->tier.committed->manifest_size == 0) return on_gap(l, offset);
    struct item_name name = name_of(l, ITEM_MANIFEST, NULL);
    struct item *item = find(l, &name);
    if (item == NULL || !is_usable(p, item, offset)) {
        if (l->mode != LOCATE_NEEDED) return REMOTE_WAIT;
        if (item != NULL) remote_cache_forget(item);
        item = add_manifest(l);
    }
    l->manifest = item;
    enum remote_result result = use(l, item, p->tier.committed->end);
    if (result != REMOTE_OK) l->manifest = NULL;
    return result;
}

bool remote_manifest_is_late(struct partition *p)
{
    struct locator l = {.partition = p};
    struct item_name name = name_of(&l, ITEM_MANIFEST, NULL);
    const struct item *item = find(&l, &name);
    if (item == NULL) return true; /* Too many requests wait. */

    uint64_t due_ms = item->added_ms + remote_fetch_wait_ms(p->host);
    if (due_ms <= env_now_ms(p->host->env)) return true;
    remote_reads_wake_at(p, due_ms);
    return false;
}

static enum remote_result locate_page(struct locator *l, const struct object_entry *entry)
{
    struct item_name name = name_of(l, ITEM_PAGE, entry);
    struct item *item = find(l, &name);
    if (item == NULL && l->mode != LOCATE_CACHED) {
        item = item_new(&name, NULL, 1);
        item_set_page(item, l->list, entry);
        item = add(l, item);
    }
    enum remote_result result = use(l, item, entry->end_offset);
    if (result == REMOTE_OK) l->list = &item->manifest;
    return result;
}

static const struct object_entry *entry_after(const struct object_entries *list, int64_t offset)
{
    uint32_t i = object_entries_find(list, offset);
    return i < list->count ? &list->items[i] : NULL;
}

/* Finds the object with the offset; or its page, if all records of that are older. */
static enum remote_result locate_entry(struct locator *l, int64_t offset, int64_t timestamp_ms)
{
    l->entry = NULL;
    l->index = NULL;
    enum remote_result result = locate_manifest(l, offset);
    if (result != REMOTE_OK) return result;

    l->list = &l->manifest->manifest;
    const struct object_entry *entry = entry_after(&l->list->pages, offset);
    if (entry != NULL && entry->base_offset <= offset && entry->max_timestamp_ms >= timestamp_ms) {
        result = locate_page(l, entry);
        if (result != REMOTE_OK) return result;
        entry = NULL;
    }
    if (entry == NULL) entry = entry_after(&l->list->objects, offset);
    bool is_skipped = CANARY(tier_skips_missing) && entry != NULL && l->list->pages.count == 0;
    if (entry == NULL || (entry->base_offset > offset && !is_skipped)) return on_gap(l, offset);

    l->entry = entry;
    return REMOTE_OK;
}

static struct item *new_of_object(const struct locator *l, const struct item_name *name,
                                  uint32_t block_count)
{
    struct item *item = item_new(name, name->kind == ITEM_INDEX ? NULL : l->block, block_count);
    item->key = manifest_key_of(l->list, OBJECT_DATA, l->entry);
    item->entry = *l->entry;
    return item;
}

static enum remote_result locate_index(struct locator *l)
{
    struct item_name name = name_of(l, ITEM_INDEX, l->entry);
    struct item *item = find(l, &name);
    if (item == NULL && l->mode != LOCATE_CACHED) item = add(l, new_of_object(l, &name, 1));
    enum remote_result result = use(l, item, l->entry->end_offset);
    if (result == REMOTE_OK) l->index = &item->index;
    return result;
}

static bool find_block(struct locator *l, int64_t *offset, int64_t timestamp_ms)
{
    for (uint32_t i = object_index_find(l->index, *offset); i < l->index->block_count; i++) {
        l->block = &l->index->blocks[i];
        if (l->block->max_timestamp_ms >= timestamp_ms) return true;
        *offset = l->block->end_offset;
    }
    return false;
}

enum remote_result locate_block(struct locator *l, int64_t *offset, int64_t timestamp_ms)
{
    int64_t end = journal_start(l->partition->journal);
    while (*offset < end) {
        enum remote_result result = REMOTE_OK;
        bool is_known =
            l->index != NULL && *offset >= l->entry->base_offset && *offset < l->entry->end_offset;
        if (!is_known) result = locate_entry(l, *offset, timestamp_ms);
        if (result != REMOTE_OK) return result;

        if (l->entry->max_timestamp_ms >= timestamp_ms) {
            if (l->index == NULL) result = locate_index(l);
            bool is_skipped = result == REMOTE_FAILED && CANARY(tier_skips_missing);
            if (result != REMOTE_OK && !is_skipped) return result;
            if (!is_skipped && find_block(l, offset, timestamp_ms)) break;
        }
        CHECK(l->entry->end_offset >= *offset);
        *offset = l->entry->end_offset;
    }
    return *offset < end ? REMOTE_OK : REMOTE_END;
}

/* ---- Records ---- */

/* A chunk ends before a block that is requested already, or that the local log has. */
static uint32_t count_blocks(const struct locator *l, struct item_name name, uint64_t size)
{
    const struct object_block *first = l->block, *end = l->index->blocks + l->index->block_count;
    const struct object_block *next = first + 1;
    int64_t local_start = journal_start(l->partition->journal);
    for (; next < end && next[-1].end_offset < local_start; next++) {
        name.at = (int64_t)next->at;
        if (next->at + next->size - first->at > size || find(l, &name) != NULL) break;
    }
    return (uint32_t)(next - first);
}

enum remote_result locate_chunk(struct locator *l, uint64_t size, struct item **out)
{
    CHECK(l->block != NULL);

    struct item_name name = name_of(l, ITEM_CHUNK, l->entry);
    name.at = (int64_t)l->block->at;
    *out = find(l, &name);
    if (*out == NULL && l->mode != LOCATE_CACHED)
        *out = add(l, new_of_object(l, &name, count_blocks(l, name, size)));
    return use(l, *out, l->block->end_offset);
}

enum remote_result locate_search(struct locator *l, int64_t offset, int64_t timestamp_ms,
                                 struct time_search *out)
{
    CHECK(l->block != NULL);
    CHECK(offset < l->block->end_offset);

    struct item_name name = name_of(l, ITEM_SEARCH, l->entry);
    name.at = offset;
    name.timestamp_ms = timestamp_ms;
    struct item *item = find(l, &name);
    if (item == NULL) {
        item = new_of_object(l, &name, 1);
        item->search =
            time_search_of(offset, INT64_MAX, l->partition->host->options->memory.stored_max_bytes);
        item = add(l, item);
    }
    enum remote_result result = use(l, item, l->block->end_offset);
    if (result == REMOTE_OK) *out = item->search;
    return result;
}
