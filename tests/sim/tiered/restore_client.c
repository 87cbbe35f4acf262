#include "tests/sim/tiered/restore_client.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/meta/saved_tier.h"
#include "proto/msg/admin/restore_backup.h"
#include "proto/records/txn_marker.h"
#include "tests/sim/clients/txn_filter.h"
#include "tests/sim/tiered/bucket_check.h"

#define TOPIC "r0"
#define PAUSE_MAX_MS 200
#define LAST_PAUSE_MAX_MS 20

struct restored {
    uint32_t source; /* Its part. */
    struct meta_tier tier;
    struct saved_tier saved;
    int64_t position;
    int64_t added_end;          /* Of the markers that this pass has read past the source. */
    int64_t last[HISTORY_KEYS]; /* By key: the last offset that this pass has read. */
    bool is_last_pass;          /* It has begun without the source. */
    bool is_done;
    uint32_t unended_count;
    int64_t unended[CLUSTER_TXN_IDS_MAX]; /* Producers whose abort marker the source lacks. */
};

struct restore_client {
    struct client c; /* First. */
    struct tier_history *tiers;
    uint32_t source_index; /* The number in the name of the source. */
    uint64_t next_ms;
    uint64_t waits_until_ms; /* For a source that ends within an aborted transaction. */
    bool is_waiting;
    bool is_source_removed;
    uint32_t count;  /* 0: there is no snapshot yet. */
    uint32_t number; /* Of the partition that is read. */
    struct restored parts[CLUSTER_PARTITIONS_MAX];
};

static struct restore_client *restore_client_of(struct client *c)
{
    return (struct restore_client *)c;
}

static const struct meta_topic *find_topic(const struct restore_client *r, const char *name)
{
    return meta_topic_by_name(r->tiers->image, slice_of_text(name));
}

/* ---- The source ---- */

static struct slice get_object(const struct sim_bucket *b, const struct remote_dir *dir,
                               enum object_kind kind, struct object_id id)
{
    return buf_slice(sim_bucket_find(b, layout_object(dir->text, kind, id).text)->bytes);
}

static void put_object(struct sim_bucket *b, const struct remote_dir *dir, enum object_kind kind,
                       struct object_id id, struct slice bytes)
{
    bool was_different;
    (void)sim_bucket_put(b, layout_object(dir->text, kind, id).text, bytes, &was_different);
}

static void copy_objects(struct sim_bucket *b, const struct remote_dir *from,
                         const struct remote_dir *to, enum object_kind kind,
                         const struct object_entries *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        put_object(b, to, kind, list->items[i].id, get_object(b, from, kind, list->items[i].id));
}

static void copy_partition(struct restore_client *r, const struct remote_dir *to,
                           struct restored *out)
{
    struct sim_bucket *b = &r->c.cluster->s3.bucket;
    const struct tier_part *from = tier_history_part(r->tiers, out->source);
    const struct listing *l = &from->of_newest;
    if (l->objects.count == 0) return;

    copy_objects(b, &from->dir, to, OBJECT_PAGE, &l->pages);
    copy_objects(b, &from->dir, to, OBJECT_DATA, &l->objects);
    struct manifest manifest;
    struct writer bytes = writer_with(MANIFEST_MAX_BYTES);
    CHECK(manifest_decode(get_object(b, &from->dir, OBJECT_MANIFEST, l->id), from->dir.text, NULL,
                          &manifest) == 0);
    manifest.dir = *to;
    manifest_encode(&manifest, &bytes);
    put_object(b, to, OBJECT_MANIFEST, l->id, writer_slice(&bytes));
    out->tier = manifest_summary(&manifest, l->id, writer_slice(&bytes), &l->objects.items[0]);
    writer_close(&bytes);
    memcpy(out->tier.origin, to->text, sizeof out->tier.origin);
    out->saved = saved_tier_of(&out->tier);
    manifest_close(&manifest);
}

static void begin_pass(const struct restore_client *r, struct restored *p)
{
    p->position = p->tier.start;
    p->added_end = p->tier.end;
    p->is_last_pass = r->is_source_removed;
    for (uint32_t i = 0; i < HISTORY_KEYS; i++) p->last[i] = -1;
}

/* Without a marker, the next commit of such a producer would end the aborted transaction. */
static void find_unended(struct restore_client *r, struct restored *p)
{
    const struct part_info *log = &r->c.history->parts[p->source];
    /* A leader that cannot read the last object writes no markers, and reads do without them. */
    if (p->tier.is_copy || r->c.cluster->options.tier.damages_objects) return;

    const struct txn_part *txns = txn_history_update(r->tiers->txns, p->source);
    for (uint32_t i = 0; i < txns->span_count && p->unended_count < CLUSTER_TXN_IDS_MAX; i++) {
        const struct txn_span *span = &txns->spans[i];
        if (span->outcome != OUTCOME_ABORTED || span->first_offset >= p->tier.end) continue;
        if (span->first_offset < p->tier.start || span->first_offset < log->delete_before) continue;

        const struct committed_batch *b = history_find(r->c.history, p->source, span->first_offset);
        while (!b->is_marker || b->producer_id != span->producer_id) b++;
        if (b->base_offset >= p->tier.end) p->unended[p->unended_count++] = span->producer_id;
    }
}

/* True if the newest manifest of a partition ends within an aborted transaction. */
static bool has_unended(struct restore_client *r, const struct meta_topic *source)
{
    for (uint32_t i = 0; i < source->partition_count; i++) {
        struct restored p = {.source =
                                 history_part(r->c.history, source->id, source->name, (int32_t)i)};
        const struct object_entries *l = &tier_history_part(r->tiers, p.source)->of_newest.objects;
        if (l->count == 0) continue;
        p.tier = (struct meta_tier){.start = l->items[0].base_offset,
                                    .end = l->items[l->count - 1].end_offset,
                                    .is_copy = r->c.history->parts[p.source].is_compacted};
        find_unended(r, &p);
        if (p.unended_count > 0) return true;
    }
    return false;
}

static void take_snapshot(struct restore_client *r, const struct meta_topic *source)
{
    struct remote_dir dir = layout_cluster(BUCKET_OTHER_CLUSTER, 1);
    dir = layout_topic(&dir, source->id, source->created_index);
    r->count = source->partition_count;
    for (uint32_t i = 0; i < r->count; i++) {
        struct remote_dir to = layout_partition(&dir, (int32_t)i);
        r->parts[i].source = history_part(r->c.history, source->id, source->name, (int32_t)i);
        copy_partition(r, &to, &r->parts[i]);
        find_unended(r, &r->parts[i]);
        begin_pass(r, &r->parts[i]);
    }
}

static void maybe_remove_source(struct restore_client *r, const struct meta_topic *topic)
{
    for (uint32_t i = 0; i < r->count; i++) {
        const struct meta_tier *t = topic->partitions[i].tier;
        if (t != NULL && (t->origin[0] != '\0' || t->inherited_bytes > 0 || t->needs_download))
            return;
    }
    struct sim_bucket *b = &r->c.cluster->s3.bucket;
    for (uint32_t i = 0; i < b->count; i++) {
        if (bucket_check_is_foreign(b->objects[i]->key)) sim_object_delete(b->objects[i]);
    }
    r->is_source_removed = true;
}

static bool send_restore(struct restore_client *r)
{
    const struct cluster_options *o = &r->c.cluster->options;
    const struct meta_topic *source =
        find_topic(r, (char[]){'t', (char)('0' + r->source_index), 0});
    if (r->count == 0 && env_now_ms(r->c.env) < r->waits_until_ms && !has_unended(r, source))
        return false;
    if (r->count == 0) take_snapshot(r, source);

    struct saved_partition partitions[CLUSTER_PARTITIONS_MAX] = {{0}};
    for (uint32_t i = 0; i < r->count; i++) {
        if (r->parts[i].tier.manifest_size > 0) partitions[i].tier = &r->parts[i].saved;
    }
    const char *policy = o->topic_compacts[r->source_index] ? "compact" : "delete";
    struct create_topics_request_config configs[] = {
        {.name = slice_of_text("cleanup.policy"), .value = slice_of_text(policy)},
        {.name = slice_of_text("remote.storage.enable"), .value = slice_of_text("true")},
        {.name = slice_of_text("flush.messages"), .value = slice_of_text("1")},
    };
    struct saved_topic topic = {.name = slice_of_text(TOPIC),
                                .topic_id = source->id,
                                .replication_factor =
                                    (int16_t)o->replication_factor[r->source_index],
                                .configs = {configs, 2 + (o->power == POWER_ANY)},
                                .partitions = {partitions, (int32_t)r->count}};
    struct restore_backup_request q = {.timeout_ms = 3000, .topics = {&topic, 1}};
    return client_send(&r->c, client_any_broker(&r->c), KAFKA_API_RESTORE_BACKUP, &q, NULL, true);
}

/* ---- Reading ---- */

static bool send_fetch(struct restore_client *r, const struct meta_topic *topic)
{
    r->number = (uint32_t)prng_range(&r->c.prng, 0, r->count - 1);
    struct restored *p = &r->parts[r->number];
    int32_t leader = topic->partitions[r->number].leader;
    p->is_done |= p->tier.end == p->tier.start;
    if (p->is_done || leader == META_NOBODY) return false;

    struct fetch_request_partition partition;
    kafka_defaults(&schema_fetch_request_partition, &partition);
    partition.partition = (int32_t)r->number;
    partition.fetch_offset = p->position < p->tier.end ? p->position : p->added_end;
    partition.partition_max_bytes = 1 << 20;
    struct fetch_request_topic entry = {.topic_id = topic->id, .partitions = {&partition, 1}};
    struct fetch_request q;
    kafka_defaults(&schema_fetch_request, &q);
    q.max_wait_ms = 500;
    q.min_bytes = 1;
    q.isolation_level = FETCH_READ_COMMITTED;
    q.topics = (struct array){&entry, 1};
    return client_send(&r->c, (uint32_t)leader - 1, KAFKA_API_FETCH, &q, NULL, true);
}

static void report(const struct restore_client *r, int64_t offset, const char *what)
{
    const struct restored *p = &r->parts[r->number];
    sim_violation(r->c.cluster->sim,
                  "[restored] offset %" PRId64 " of " TOPIC "-%u %s; it has %" PRId64 "-%" PRId64
                  " of %s",
                  offset, r->number, what, p->tier.start, p->tier.end,
                  history_part_name(r->c.history, p->source));
}

/* Returns the id of the source's record, or HISTORY_NO_ID if consumers get none. */
static uint64_t id_at(const struct restore_client *r, const struct restored *p, int64_t offset)
{
    const struct committed_batch *b = history_find(r->c.history, p->source, offset);
    if (b == NULL || b->is_marker ||
        txn_history_outcome(r->tiers->txns, p->source, b) != OUTCOME_COMMITTED)
        return HISTORY_NO_ID;
    return b->first_id + (uint64_t)(offset - b->base_offset);
}

static void skip_to(struct restore_client *r, struct restored *p, int64_t offset)
{
    for (; p->position < offset; p->position++) {
        if (!p->tier.is_copy && id_at(r, p, p->position) != HISTORY_NO_ID)
            report(r, p->position, "is missing");
    }
}

static void take_records(struct restore_client *r, struct restored *p, struct slice batch)
{
    const char *why;
    uint64_t first = history_ids_of(batch, &why);
    struct record_cursor cursor = kafka_batch_records(batch);
    struct record record;
    while (kafka_record_next(&cursor, &record)) {
        if (record.offset < p->position) continue;
        skip_to(r, p, record.offset);
        uint64_t id = first + (uint64_t)record.offset_delta;
        /* A replica may never have seen that a deleted record was aborted. */
        bool is_deleted = record.offset < r->c.history->parts[p->source].delete_before;
        if (first == HISTORY_NO_ID || (id != id_at(r, p, record.offset) && !is_deleted))
            report(r, record.offset, "is not a committed record of the source");
        p->last[history_key(id)] = p->position++;
    }
}

/* The leader ends the transactions whose markers the source had not uploaded. */
static void check_added(const struct restore_client *r, struct restored *p, struct slice batch,
                        const struct record_batch_header *header)
{
    struct txn_marker marker;
    if (!batch_is_control(header) || !txn_marker_read(batch, &marker)) {
        report(r, header->base_offset, "is past the end of the source");
        return;
    }
    for (uint32_t i = 0; i < p->unended_count && !marker.is_commit; i++) {
        if (p->unended[i] == marker.producer_id) p->unended[i] = p->unended[--p->unended_count];
    }
    p->added_end = header->base_offset + 1;
    int64_t start = r->c.history->parts[p->source].delete_before;
    for (int64_t offset = p->tier.end - 1; offset >= start; offset--) {
        const struct committed_batch *b = history_find(r->c.history, p->source, offset);
        if (b == NULL || b->producer_id != marker.producer_id) continue;
        if (b->is_marker || marker.is_commit != (id_at(r, p, offset) != HISTORY_NO_ID))
            report(r, header->base_offset, "is a marker that the source would not have");
        return;
    }
}

static void on_fetched(struct restore_client *r, const struct fetch_response *m)
{
    if (m->responses.count == 0) return;

    struct restored *p = &r->parts[r->number];
    const struct fetch_response_topic *topic = m->responses.items;
    const struct fetch_response_partition *response = topic->partitions.items;
    if (response->error_code == KAFKA_OFFSET_OUT_OF_RANGE)
        report(r, p->position, "is out of range");
    if (response->error_code != KAFKA_NONE) return;

    struct slice bytes = slice_of(response->records.data, response->records.size_bytes), batch;
    struct record_batch_header header;
    struct txn_filter filter;
    txn_filter_init(&filter, response);
    while (bytes.data != NULL && kafka_batch_next(&bytes, &batch, &header)) {
        if (header.base_offset >= p->tier.end) {
            check_added(r, p, batch, &header);
            continue;
        }
        if (txn_filter_delivers(&filter, batch, &header)) take_records(r, p, batch);
        skip_to(r, p, batch_last_offset(&header) + 1);
    }
    if (p->position < p->tier.end || (p->is_last_pass && p->unended_count > 0)) return;

    if (p->position > p->tier.end) report(r, p->position - 1, "is past the end of the source");
    if (p->tier.is_copy) bucket_check_values(r->tiers, p->source, p->last, p->tier.end, TOPIC);
    r->tiers->counts.restored_copies += p->is_last_pass && p->tier.is_copy;
    r->tiers->counts.restored_tiers += p->is_last_pass && !p->tier.is_copy;
    p->is_done = p->is_last_pass;
    begin_pass(r, p);
}

/* ---- The turn ---- */

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    (void)broker;
    (void)context;
    restore_client_of(c)->is_waiting = false;
    if (api == KAFKA_API_FETCH && message != NULL) on_fetched(restore_client_of(c), message);
}

static uint64_t turn(struct client *c)
{
    struct restore_client *r = restore_client_of(c);
    uint64_t now = env_now_ms(c->env);
    if (r->is_waiting || now < r->next_ms) return r->is_waiting ? ENV_NEVER : r->next_ms;

    const struct meta_topic *topic = find_topic(r, TOPIC);
    if (topic != NULL && !r->is_source_removed) maybe_remove_source(r, topic);
    r->is_waiting = topic == NULL ? send_restore(r) : send_fetch(r, topic);
    r->next_ms =
        now + prng_range(&c->prng, 1, r->is_source_removed ? LAST_PAUSE_MAX_MS : PAUSE_MAX_MS);
    return restore_client_what_is_left(c) != NULL ? r->next_ms : ENV_NEVER;
}

const char *restore_client_what_is_left(const struct client *c)
{
    const struct restore_client *r = (const struct restore_client *)(const void *)c;
    if (find_topic(r, TOPIC) == NULL) return TOPIC " does not exist";
    if (!r->is_source_removed) return TOPIC " still needs its source";

    for (uint32_t i = 0; i < r->count; i++) {
        if (r->parts[i].unended_count > 0)
            return TOPIC " has an aborted transaction without a marker";
        if (!r->parts[i].is_done) return TOPIC " cannot be read to its end";
    }
    return NULL;
}

static void close_restore_client(struct client *c)
{
    free(restore_client_of(c));
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_restore_client};

struct client *restore_client_open(struct tier_history *tiers)
{
    struct cluster *cluster = tiers->history->cluster;
    struct restore_client *r = zeroed(sizeof *r);
    r->c.kind = &kind;
    r->tiers = tiers;
    r->source_index = cluster->options.topic_count - 1;
    client_open(&r->c, cluster, tiers->history, "restore-client", 12300);
    client_require_version(&r->c, KAFKA_API_FETCH, 13);
    if (cluster->options.absence.length_ms > 0 && prng_chance(&r->c.prng, 2, 3))
        r->source_index = 0; /* The last topic is mostly compacted. */
    r->c.wants_metadata = false;
    uint64_t duration_ms = cluster->options.duration_ms;
    r->next_ms =
        env_now_ms(r->c.env) + prng_range(&r->c.prng, duration_ms / 4, duration_ms * 3 / 4);
    if (cluster->options.absence.length_ms > 0 && cluster->options.txn_id_count > 0) {
        r->next_ms = env_now_ms(r->c.env);
        r->waits_until_ms = r->next_ms + duration_ms;
    }
    return &r->c;
}
