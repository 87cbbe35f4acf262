#include "tests/sim/tiered/bucket_check.h"

#include <inttypes.h>
#include <string.h>

#include "broker/tier/times.h"
#include "common/base/check.h"
#include "journal/remote/kept.h"
#include "proto/meta/meta_history.h"
#include "tests/sim/cluster/compressed.h"

#define NO_PART UINT32_MAX

/* One manifest is being checked. */
struct checking {
    struct tier_history *t;
    struct sim *sim;
    uint32_t part;
    struct remote_key key;
    const char *role; /* "committed" or "newest" */
    struct manifest manifest;
    struct listing listing;
};

static struct sim_bucket *bucket_of(const struct tier_history *t)
{
    return &t->history->cluster->s3.bucket;
}

static bool has_prefix(const char *key, const char *prefix)
{
    return prefix[0] != '\0' && strncmp(key, prefix, strlen(prefix)) == 0;
}

bool bucket_check_is_foreign(const char *key)
{
    return has_prefix(key, BUCKET_OTHER_CLUSTER);
}

static uint32_t any_part_of(const struct tier_history *t, const char *key)
{
    for (uint32_t part = 0; part < t->part_count; part++) {
        if (has_prefix(key, t->parts[part].dir.text)) return part;
    }
    return NO_PART;
}

/* Returns NO_PART also if the deletion of the topic is final. */
static uint32_t part_of(const struct tier_history *t, const char *key)
{
    uint32_t part = any_part_of(t, key);
    return part != NO_PART && t->parts[part].gone_index == 0 ? part : NO_PART;
}

static bool is_listed(const struct listing *l, enum object_kind kind, struct object_id id)
{
    if (kind == OBJECT_MANIFEST) return object_id_compare(l->id, id) == 0;

    const struct object_entries *list = kind == OBJECT_PAGE ? &l->pages : &l->objects;
    for (uint32_t i = 0; i < list->count; i++) {
        if (list->items[i].origin == 0 && object_id_compare(list->items[i].id, id) == 0)
            return true;
    }
    return false;
}

/* ---- Data objects ---- */

static struct sim_object *find_listed(const struct checking *c, enum object_kind kind,
                                      const struct object_entry *entry)
{
    struct remote_key key = manifest_key_of(&c->manifest, kind, entry);
    struct sim_object *object = sim_bucket_find(bucket_of(c->t), key.text);
    if (object == NULL) {
        sim_violation(c->sim, "[missing] the %s manifest of %s, %s, lists %s, which does not exist",
                      c->role, history_part_name(c->t->history, c->part), c->key.text, key.text);
    }
    return object;
}

static bool is_listed_as_aborted(const struct object_index *index, const struct committed_batch *b)
{
    for (uint32_t i = 0; i < index->aborted_count; i++) {
        const struct aborted_txn *a = &index->aborted[i];
        bool is_within = a->first_offset <= b->base_offset && b->base_offset < a->last_offset;
        if (a->producer_id == b->producer_id && is_within) return true;
    }
    return false;
}

/* Returns what is wrong with the batch, or NULL. */
static const char *check_batch(struct checking *c, const struct object_index *index,
                               struct slice batch, const struct record_batch_header *header)
{
    struct history *h = c->t->history;
    const struct committed_batch *b = history_find(h, c->part, header->base_offset);
    if (kafka_batch_check_crc(batch) != BATCH_OK) return "is corrupt";
    if (batch_last_offset(header) < h->parts[c->part].delete_before) return NULL;
    if (b == NULL) return "is not committed";

    history_committed(h, c->part, batch, header, "the bucket");
    if (b->is_marker || header->record_count == 0) return NULL;
    enum txn_outcome outcome = txn_history_outcome(c->t->txns, c->part, b);
    if (outcome == OUTCOME_OPEN) return "is in an open transaction";
    if (is_listed_as_aborted(index, b) == (outcome == OUTCOME_ABORTED)) return NULL;
    if (outcome != OUTCOME_ABORTED && txn_history_excuses(c->t->txns, c->part, b)) return NULL;
    return outcome == OUTCOME_ABORTED ? "is aborted, but not by the index"
                                      : "is committed, but aborted by the index";
}

/* After a reversal, a log keeps its own records before a gap. */
static bool may_skip_to(const struct part_info *log, int64_t offset)
{
    return offset <= log->copy.kept_gap_end;
}

static void check_object(struct checking *c, const struct object_entry *entry,
                         const struct sim_object *object)
{
    const struct history *h = c->t->history;
    struct slice all = buf_slice(object->bytes), batch;
    struct object_index index = {0};
    if (all.size != entry->bytes + entry->size ||
        object_index_decode(entry, slice_of(all.data + entry->bytes, entry->size), &index) != 0) {
        sim_violation(c->sim, "[bucket] %s does not match its entry", object->key);
        return;
    }
    const struct part_info *log = &h->parts[c->part];
    bool is_internal = topic_is_internal(&h->topics[log->topic]);
    struct slice rest = slice_of(all.data, entry->bytes);
    struct record_batch_header header;
    int64_t next = entry->base_offset;
    const char *wrong = NULL;
    while (!is_internal && wrong == NULL && kafka_batch_next(&rest, &batch, &header)) {
        wrong = check_batch(c, &index, batch, &header);
        if (header.base_offset > next && !log->is_compacted &&
            !may_skip_to(log, header.base_offset))
            wrong = "is missing";
        if (wrong == NULL) next = batch_last_offset(&header) + 1;
    }
    if (wrong == NULL && !is_internal && !log->is_compacted && next != entry->end_offset)
        wrong = "is not at the end of the object's range";
    if (wrong != NULL) {
        sim_violation(c->sim, "[bucket] offset %" PRId64 " of %s %s, in %s", next,
                      history_part_name(h, c->part), wrong, object->key);
    }
    object_index_close(&index);
}

/* ---- The copy of a compacted partition ---- */

/* Sets the offset of each key's last committed record in the object. */
static void note_copied(struct checking *c, const struct object_entry *entry, int64_t last[])
{
    struct slice rest =
        slice_of(buf_slice(find_listed(c, OBJECT_DATA, entry)->bytes).data, entry->bytes);
    struct slice batch;
    struct record_batch_header header;
    while (kafka_batch_next(&rest, &batch, &header)) {
        const struct committed_batch *b = history_find(c->t->history, c->part, header.base_offset);
        if (b == NULL || b->is_marker) continue;
        if (txn_history_outcome(c->t->txns, c->part, b) != OUTCOME_COMMITTED) continue;

        struct record_cursor cursor = compressed_records(batch);
        struct record record;
        while (kafka_record_next(&cursor, &record)) last[record.key.data[0]] = record.offset;
    }
}

void bucket_check_values(struct tier_history *t, uint32_t part, const int64_t last[HISTORY_KEYS],
                         int64_t expired_end, int64_t end, const char *who)
{
    const struct history *h = t->history;
    int64_t start = h->parts[part].delete_before;
    if (expired_end > start) start = expired_end;
    bool is_checked[HISTORY_KEYS] = {false};
    for (int64_t offset = end - 1; offset >= start; offset--) {
        const struct committed_batch *b = history_find(h, part, offset);
        if (b == NULL || b->is_marker) continue;
        uint64_t id = b->first_id + (uint64_t)(offset - b->base_offset);
        uint8_t key = history_key(id);
        if (is_checked[key] || txn_history_outcome(t->txns, part, b) != OUTCOME_COMMITTED) continue;

        is_checked[key] = true;
        if (h->records[id].was_compacted) continue; /* By the source of a mirror. */
        bool is_tombstone = history_is_tombstone(h, id);
        if (last[key] == offset || (is_tombstone && last[key] < start)) continue;
        sim_violation(h->sim,
                      "[copy] a copy of %s ends at %" PRId64 " and has key %u at %" PRId64
                      ", but its last %s is at %" PRId64 "; see %s",
                      history_part_name(h, part), end, key, last[key],
                      is_tombstone ? "tombstone" : "value", offset, who);
    }
}

static void check_copy(struct checking *c)
{
    int64_t last[HISTORY_KEYS];
    for (uint32_t i = 0; i < HISTORY_KEYS; i++) last[i] = -1;
    for (uint32_t i = 0; i < c->listing.objects.count; i++)
        note_copied(c, &c->listing.objects.items[i], last);
    bucket_check_values(c->t, c->part, last, 0, c->manifest.end, c->key.text);
}

/* ---- Manifests ---- */

static void read_pages(struct checking *c)
{
    for (uint32_t i = 0; i < c->manifest.pages.count; i++) {
        const struct object_entry *entry = &c->manifest.pages.items[i];
        const struct sim_object *page = find_listed(c, OBJECT_PAGE, entry);
        struct object_entries list = {0};
        if (page != NULL &&
            manifest_page_decode(&c->manifest, entry, buf_slice(page->bytes), &list) != 0)
            sim_violation(c->sim, "[bucket] %s does not match its entry", page->key);
        object_entries_add(&c->listing.pages, entry);
        for (uint32_t k = 0; k < list.count; k++) {
            if (list.items[k].end_offset > c->manifest.start)
                object_entries_add(&c->listing.objects, &list.items[k]);
        }
        object_entries_close(&list);
    }
}

static void check_objects(struct checking *c, int64_t start, int64_t end)
{
    int64_t next = start;
    for (uint32_t i = 0; i < c->listing.objects.count; i++) {
        const struct object_entry *entry = &c->listing.objects.items[i];
        struct sim_object *object = find_listed(c, OBJECT_DATA, entry);
        if (object == NULL) return;
        if (object->mark++ == 0) check_object(c, entry, object);
        bool follows = entry->base_offset <= next ||
                       may_skip_to(&c->t->history->parts[c->part], entry->base_offset);
        if (follows && entry->end_offset > next) next = entry->end_offset;
    }
    if (next == end) return;
    sim_violation(c->sim,
                  "[bucket] the %s manifest of %s should have %" PRId64 "-%" PRId64
                  ", but its objects reach %" PRId64 "; see %s",
                  c->role, history_part_name(c->t->history, c->part), start, end, next,
                  c->key.text);
}

/* `committed` is NULL for the newest manifest. Replaces *out. */
static void check_manifest(struct tier_history *t, uint32_t part, struct object_id id,
                           const struct meta_tier *committed, struct listing *out)
{
    bool has_origin = committed != NULL && committed->origin[0] != '\0';
    const char *dir = has_origin ? committed->origin : t->parts[part].dir.text;
    struct checking c = {.t = t,
                         .sim = t->history->sim,
                         .part = part,
                         .key = layout_object(dir, OBJECT_MANIFEST, id),
                         .role = committed != NULL ? "committed" : "newest",
                         .listing.id = id};
    struct sim_object *object = sim_bucket_find(bucket_of(t), c.key.text);
    if (object == NULL ||
        manifest_decode(buf_slice(object->bytes), dir, committed, &c.manifest) != 0) {
        sim_violation(c.sim, "[missing] the %s manifest of %s, %s, %s", c.role,
                      history_part_name(t->history, part), c.key.text,
                      object == NULL ? "does not exist" : "cannot be decoded");
        return;
    }
    read_pages(&c);
    for (uint32_t i = 0; i < c.manifest.objects.count; i++)
        object_entries_add(&c.listing.objects, &c.manifest.objects.items[i]);
    check_objects(&c, committed != NULL ? committed->start : c.manifest.start,
                  committed != NULL ? committed->end : c.manifest.end);
    bool is_new = object->mark++ == 0 && sim_violated(c.sim) == NULL;
    if (is_new && t->history->parts[part].is_compacted && c.listing.objects.count > 0)
        check_copy(&c);
    manifest_close(&c.manifest);
    listing_close(out);
    *out = c.listing;
}

/* Within the guarantees, only a later history can contradict a manifest: that of an unclean
 * election, or of a mirror. */
static void check_entry(const struct tier_history *t, const struct sim_object *object)
{
    struct kept_name name;
    struct kept_entry entry = {0};
    if (!kept_parse_key(object->key, &name) || name.is_dropped) return;

    bool is_of_other =
        kept_decode(buf_slice(object->bytes), &entry) == 0 && entry.reason == KEPT_OTHER_CLUSTER;
    kept_entry_close(&entry);
    const struct meta_partition *p = meta_partition_find(t->image, name.topic_id, name.partition);
    if (!is_of_other || p == NULL || meta_unclean_epoch(p) > name.id.leader_epoch) return;
    if (meta_topic_by_id(t->image, name.topic_id)->mirror != NULL) return;

    sim_violation(t->history->sim,
                  "[alarm] %s sets a manifest of leader epoch %d aside, but no unclean election "
                  "has followed it",
                  object->key, name.id.leader_epoch);
}

static void on_put(void *history, struct sim_object *object, bool was_different)
{
    struct tier_history *t = history;
    if (t->history->cluster->is_past_guarantees) return;
    if (bucket_check_is_foreign(object->key))
        sim_violation(t->history->sim, "[foreign] %s is written", object->key);
    /* Two brokers may write an entry of the quarantine, each with its own time. */
    if (was_different && strstr(object->key, "/quarantine/") == NULL)
        sim_violation(t->history->sim, "[rewritten] %s gets a second content", object->key);
    check_entry(t, object);

    enum object_kind kind;
    struct object_id id;
    uint32_t part = part_of(t, object->key);
    if (part == NO_PART || !layout_parse_object(object->key, &kind, &id)) return;
    t->counts.pages += kind == OBJECT_PAGE;
    struct listing *newest = &t->parts[part].of_newest;
    if (kind == OBJECT_MANIFEST && object_id_compare(id, newest->id) > 0)
        check_manifest(t, part, id, NULL, newest);
}

static void on_delete(void *history, struct sim_object *object)
{
    struct tier_history *t = history;
    if (t->history->cluster->is_past_guarantees) return;
    if (bucket_check_is_foreign(object->key))
        sim_violation(t->history->sim, "[foreign] %s is deleted", object->key);

    enum object_kind kind;
    struct object_id id;
    uint32_t part = part_of(t, object->key);
    if (part == NO_PART || !layout_parse_object(object->key, &kind, &id)) return;

    bool is_committed = is_listed(&t->parts[part].of_committed, kind, id);
    if (!is_committed && !is_listed(&t->parts[part].of_newest, kind, id)) return;
    sim_violation(t->history->sim, "[missing] %s is deleted, but the %s manifest of %s needs it",
                  object->key, is_committed ? "committed" : "newest",
                  history_part_name(t->history, part));
}

void bucket_check_open(struct tier_history *t)
{
    struct sim_s3 *s3 = &t->history->cluster->s3;
    s3->arg = t;
    s3->on_put = on_put;
    s3->on_delete = on_delete;
}

/* ---- Decisions ---- */

static void check_commit(struct tier_history *t, uint32_t part, const struct meta_partition *state)
{
    const struct meta_tier *now = state->tier;
    const struct history *h = t->history;
    struct tier_part *seen = &t->parts[part];
    t->counts.commits++;
    t->counts.copies += now->is_copy && now->object_count > 0;
    t->counts.copies_compacted += h->parts[part].is_compacted && now->bytes < seen->committed.bytes;
    if (now->start < seen->committed.start) {
        sim_violation(h->sim, "[start] the metadata lower the start of %s to %" PRId64,
                      history_part_name(h, part), now->start);
    }
    if (now->origin[0] == '\0' && now->manifest.leader_epoch != state->leader_epoch &&
        object_id_compare(now->manifest, seen->committed.manifest) != 0) {
        sim_violation(h->sim, "[fenced] %s commits a manifest of epoch %d in epoch %d",
                      history_part_name(h, part), now->manifest.leader_epoch, state->leader_epoch);
    }
    if (!topic_is_internal(&h->topics[h->parts[part].topic]))
        tier_history_deleted(t, part, now->start, "the controller");
    seen->committed = *now;
    if (!now->is_copy && now->end > h->parts[part].tier_end) h->parts[part].tier_end = now->end;
    if (now->manifest_size > 0) {
        check_manifest(t, part, now->manifest, now, &seen->of_committed);
        return;
    }
    listing_close(&seen->of_committed);
    if (now->end > now->start) {
        sim_violation(h->sim, "[bucket] %s has the tier end %" PRId64 ", but no manifest",
                      history_part_name(h, part), now->end);
    }
}

static void check_topic(struct tier_history *t, const struct meta_topic *topic)
{
    for (uint32_t i = 0; i < topic->partition_count; i++) {
        uint32_t part = history_part(t->history, topic->id, topic->name, (int32_t)i);
        struct tier_part *seen = tier_history_part(t, part);
        if (seen->dir.text[0] == '\0' && t->image->bucket_id != 0) {
            struct remote_dir dir = layout_cluster(t->image->cluster_id, t->image->bucket_id);
            dir = layout_topic(&dir, topic->id, topic->created_index);
            seen->dir = layout_partition(&dir, (int32_t)i);
        }
        const struct meta_tier *now = topic->partitions[i].tier;
        if (now == NULL) continue;
        if (now->version != seen->committed.version || now->start != seen->committed.start)
            check_commit(t, part, &topic->partitions[i]);
    }
}

void bucket_check_decision(struct tier_history *t)
{
    for (const struct meta_topic *x = t->image->topics_by_name; x != NULL; x = x->by_name.next)
        check_topic(t, x);
    for (uint32_t i = 0; i < t->part_count; i++) {
        struct uuid id = t->history->topics[t->history->parts[i].topic].id;
        bool is_gone =
            meta_topic_by_id(t->image, id) == NULL && meta_deleted_find(t->image, id) == NULL;
        if (is_gone && t->parts[i].gone_index == 0) t->parts[i].gone_index = t->image->index;
    }
}

/* ---- Orphans ---- */

/* A deleted topic keeps its directory as it is, while it can be undeleted. */
static bool has_leader(const struct tier_history *t, uint32_t part)
{
    const struct part_info *log = &t->history->parts[part];
    return meta_partition_find(t->image, t->history->topics[log->topic].id, log->number) != NULL;
}

/* An entry for a topic that the metadata lack keeps its whole directory. */
static bool has_topic_entry(const struct tier_history *t, const char *cluster_dir, const char *key)
{
    char prefix[SIM_KEY_SIZE];
    const struct sim_bucket *b = bucket_of(t);
    const char *topic = key + strlen(cluster_dir) + strlen("topics/");
    (void)snprintf(prefix, sizeof prefix, "%.128squarantine/%.*s-", cluster_dir,
                   (int)strcspn(topic, "/"), topic);
    for (uint32_t i = sim_bucket_seek(b, prefix); i < b->count; i++) {
        if (!has_prefix(b->objects[i]->key, prefix)) break;
        if (b->objects[i]->bytes != NULL) return true;
    }
    return false;
}

/* The delay begins at the latest of the times that the leader knows, and ends by the earliest. */
static bool has_long_delay(const struct tier_history *t, uint32_t part)
{
    if (t->history->cluster->options.tier.delete_delay_ms == TIER_LONG_DELAY_MS) return true;

    const struct part_info *log = &t->history->parts[part];
    const struct meta_partition *state =
        meta_partition_find(t->image, t->history->topics[log->topic].id, log->number);
    const struct partition *p = tier_history_replica(t, part, state->leader);
    return p != NULL && tier_latest_ms(p->host) - tier_earliest_ms(p->host) > WALL_TOLERANCE_MS;
}

/* The sentinel of a bucket ID that has lost may stay: its broker can die, the deletion can fail, or
 * the write can arrive after it. No sweep may look outside the cluster's directory. */
static bool is_sentinel(const struct tier_history *t, const char *key)
{
    const char *name = strchr(key, '/');
    return has_prefix(key, t->image->cluster_id) && name != NULL && strcmp(name, "/marker") == 0;
}

/* Returns whether it is in no manifest and no entry, and its delay is short enough to end. */
static bool is_orphan(const struct tier_history *t, const char *cluster_dir, const char *key)
{
    if (!has_prefix(key, cluster_dir)) return !is_sentinel(t, key);
    if (!has_prefix(key + strlen(cluster_dir), "topics/")) return false;

    enum object_kind kind;
    struct object_id id;
    uint32_t part = any_part_of(t, key);
    if (part == NO_PART || !layout_parse_object(key, &kind, &id)) return true;
    if (t->parts[part].gone_index > 0) return !has_topic_entry(t, cluster_dir, key);

    const struct sim_object *object = sim_bucket_find(bucket_of(t), key);
    if (object != NULL && object->label != NULL && object->label->bytes != NULL) return false;
    if (!has_leader(t, part) || has_long_delay(t, part)) return false;
    return !is_listed(&t->parts[part].of_committed, kind, id);
}

const char *bucket_check_find_orphan(struct tier_history *t, uint64_t since_us)
{
    const struct sim_s3 *s3 = &t->history->cluster->s3;
    if (t->image->bucket_id == 0) return NULL;

    struct remote_dir dir = layout_cluster(t->image->cluster_id, t->image->bucket_id);
    for (uint32_t i = 0; i < s3->bucket.count; i++) {
        const struct sim_object *o = s3->bucket.objects[i];
        if (o->bytes != NULL && o->written_us < since_us && is_orphan(t, dir.text, o->key))
            return o->key;
    }
    const struct sim_upload *u;
    TAILQ_FOREACH(u, &s3->uploads, link)
    {
        /* A request to begin was repeated, and another upload has stored the object. */
        uint32_t part = part_of(t, u->key);
        bool is_done = sim_bucket_find(&s3->bucket, u->key) != NULL && part != NO_PART &&
                       has_leader(t, part) &&
                       t->history->cluster->options.tier.delete_delay_ms != TIER_LONG_DELAY_MS;
        if (u->begun_us < since_us && (is_done || is_orphan(t, dir.text, u->key))) return u->key;
    }
    return NULL;
}
