/* The logs and entries of the ledger. */
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "tests/sim/ledger/ledger_state.h"
#include "tests/sim/world/grown.h"

/* ---- Logs and entries. ---- */

struct ledger_cluster *ledger_cluster(const struct cluster *c)
{
    struct ledger *l = c->ledger;
    uint32_t i = 0;
    while (i < l->cluster_count && l->clusters[i].cluster != c) i++;
    CHECK(i < l->cluster_count);
    return &l->clusters[i];
}

const struct meta_partition *ledger_partition(const struct ledger_log *log)
{
    return meta_partition_find(ledger_cluster(log->cluster)->committed, log->topic_id, log->number);
}

bool ledger_follows(const char *topic)
{
    return !topic_is_restored(topic) && !topic_is_unclean(topic);
}

static struct ledger_log *add_log(struct ledger *l, const struct ledger_log *initial)
{
    struct ledger_log *log = zeroed(sizeof *log);
    *log = *initial;
    l->logs = grown32(l->logs, l->log_count, &l->log_capacity, sizeof l->logs[0]);
    l->logs[l->log_count++] = log;
    return log;
}

struct ledger_log *ledger_log(struct cluster *c, struct uuid topic_id, const char *topic,
                              int32_t number)
{
    struct ledger *l = c->ledger;
    for (uint32_t i = 0; i < l->log_count; i++) {
        struct ledger_log *log = l->logs[i];
        if (log->number == number && log->cluster == c && uuid_equal(log->topic_id, topic_id))
            return log;
    }
    struct ledger_log *log = add_log(
        l, &(struct ledger_log){.ledger = l, .cluster = c, .topic_id = topic_id, .number = number});
    log->retention = log->older = (struct ledger_retention){-1, -1};
    log->delete_retention_ms = -1;
    log->is_internal = topic[0] == '_' || topic_has_dead_letters(topic);
    (void)snprintf(log->topic, sizeof log->topic, "%s", topic);
    restores_find_source(log);
    return log;
}

struct ledger_entry *ledger_same_id(const struct ledger_entry *e)
{
    return ledger_record(e->log->ledger, e->batch.first_id)->entries;
}

struct ledger_entry *ledger_find(const struct ledger_log *log, uint64_t first_id,
                                 int64_t base_offset)
{
    struct ledger_entry *e = ledger_record(log->ledger, first_id)->entries;
    while (e != NULL && (e->log != log || e->base_offset != base_offset)) e = e->same_id;
    return e;
}

static struct ledger_entry *append(struct ledger_log *log, struct ledger_entry entry, uint64_t size)
{
    struct ledger *l = log->ledger;
    struct ledger_entry *e = zeroed(sizeof *e);
    *e = entry;
    e->log = log;
    e->index = log->count;
    e->bytes_before = log->bytes;
    if (e->size_bytes == 0) e->size_bytes = size;
    e->same_id = ledger_same_id(e);
    ledger_record(l, e->batch.first_id)->entries = e;
    log->entries = grown32(log->entries, log->count, &log->capacity, sizeof log->entries[0]);
    log->entries[log->count++] = e;
    log->bytes += size;
    l->counts.entries++;
    return e;
}

void ledger_append(struct ledger_log *log, struct ledger_entry entry, uint64_t size)
{
    (void)append(log, entry, size);
}

struct ledger_entry *ledger_add(struct ledger_log *log, const struct ledger_batch *batch,
                                const struct record_batch_header *header, int32_t leader_epoch)
{
    struct ledger_entry *e = ledger_find(log, batch->first_id, batch->base_offset);
    if (e != NULL && e->batch_epoch < 0) e->batch_epoch = header->partition_leader_epoch;
    if (e != NULL) return e;

    struct ledger_entry entry = {.batch = *batch,
                                 .base_offset = batch->base_offset,
                                 .timestamp_ms = header->max_timestamp,
                                 .committed_us = sim_now_us(log->ledger->sim),
                                 .leader_epoch = leader_epoch,
                                 .batch_epoch = header->partition_leader_epoch,
                                 .marker_offset = -1,
                                 .reuses_offset = batch->base_offset < log->seen_end};
    entry.outcome = entry.latest = batch_is_transactional(header) ? LEDGER_OPEN : LEDGER_COMMITTED;
    /* The first record of an internal batch has the size of all. */
    return append(log, entry, batch->base_offset == header->base_offset ? batch_size(header) : 0);
}

static void append_marker(struct ledger_log *log, struct ledger_marker marker)
{
    log->markers =
        grown32(log->markers, log->marker_count, &log->marker_capacity, sizeof log->markers[0]);
    log->markers[log->marker_count++] = marker;
}

bool ledger_add_marker(struct ledger_log *log, struct ledger_marker marker)
{
    for (uint32_t i = log->marker_count; i-- > 0;) {
        const struct ledger_marker *m = &log->markers[i];
        if (m->offset == marker.offset && m->batch_epoch == marker.batch_epoch &&
            m->timestamp == marker.timestamp)
            return false;
    }
    append_marker(log, marker);
    return true;
}

void ledger_inherit_markers(struct ledger_log *to, const struct ledger_log *from)
{
    CHECK(to->marker_count == 0);
    for (uint32_t i = 0; i < from->marker_count; i++) append_marker(to, from->markers[i]);
}

/* ---- Exceptions. ---- */

bool ledger_use(enum exception x, const struct ledger_entry *e, uint16_t records)
{
    const struct ledger_log *log = e->log;
    while (records != 0) {
        uint32_t first = mask_first(records);
        uint32_t count = (uint32_t)__builtin_ctz(~((uint32_t)records >> first));
        int64_t from = e->base_offset + first;
        exception_use(x,
                      (struct excused){log->cluster, log->topic, log->number, from, from + count});
        records &= (uint16_t)(UINT32_MAX << (first + count));
    }
    return true;
}

void ledger_except(struct ledger_entry *e, uint16_t records, enum exception x)
{
    if ((records & e->batch.records & ~e->excepted) == 0) return;

    e->excepted |= records & e->batch.records;
    e->exception = x;
}

/* A mirror cannot keep what its source may lose. */
uint16_t ledger_excuse(const struct ledger_entry *e, uint16_t records)
{
    for (const struct ledger_entry *x = ledger_same_id(e); x != NULL; x = x->same_id) {
        bool is_peer = e->log->was_mirrored && x->log->cluster != e->log->cluster &&
                       x->base_offset == e->base_offset;
        if (x != e && !is_peer) continue;
        ledger_use(x->exception, e, records & x->excepted);
        records &= (uint16_t)~x->excepted;
    }
    return records;
}

/* ---- Copies of clusters, and lost metadata. ---- */

/* Unlike a restore, it keeps all entries: the files may still have those that may go. */
void ledger_inherit_files(struct cluster *cluster, struct ledger_log *from)
{
    CHECK(cluster != from->cluster);

    struct ledger_log *to = add_log(from->ledger, from);
    to->cluster = cluster;
    to->parent = from;
    to->is_copy = to->borrows_objects = true;
    to->entries = NULL;
    to->count = to->capacity = 0;
    to->markers = NULL;
    to->marker_count = to->marker_capacity = 0;
    ledger_inherit_markers(to, from);
    to->acked_us = 0;
    to->listed_capacity = from->listed_count + 1;
    to->listed = zeroed(to->listed_capacity * sizeof to->listed[0]);
    for (uint32_t i = 0; i < from->listed_count; i++) to->listed[i] = from->listed[i];
    to->deletions = NULL;
    to->deletion_count = to->deletion_capacity = 0;
    for (uint32_t i = 0; i < from->count; i++) {
        struct ledger_entry copy = *from->entries[i];
        copy.excused = (uint16_t)~reports_omit(&copy, asked_to_keep(&copy, copy.batch.records));
        copy.is_outcome_reported = reports_cover_outcome(&copy);
        copy.skipped = copy.lost = 0;
        copy.leader_epoch = 0;
        append(to, copy, 0)->bytes_before = copy.bytes_before;
    }
    CHECK(ledger_log(cluster, to->topic_id, to->topic, to->number) == to);
}

void ledger_own_objects(struct cluster *c)
{
    for (uint32_t i = 0; i < c->ledger->log_count; i++) {
        struct ledger_log *log = c->ledger->logs[i];
        if (log->cluster != c || !log->borrows_objects) continue;
        log->borrows_objects = false;
        buckets_note_given_up(log);
    }
}

bool ledger_has_owned_bucket(const struct cluster *copy)
{
    for (uint32_t i = 0; i < copy->ledger->log_count; i++) {
        const struct ledger_log *log = copy->ledger->logs[i];
        if (log->cluster == copy && log->has_owned_bucket) return true;
    }
    return false;
}

void ledger_give_up(struct cluster *c)
{
    for (uint32_t i = 0; i < c->ledger->log_count; i++) {
        if (c->ledger->logs[i]->cluster == c) ledger_asked_delete(c->ledger->logs[i]);
    }
}

bool ledger_next_unknown(struct cluster *c, const struct meta_image *image, uint32_t *at,
                         const char **topic, int32_t *number)
{
    while (*at < c->ledger->log_count) {
        const struct ledger_log *log = c->ledger->logs[(*at)++];
        if (log->cluster != c || log->count == 0 || log->is_deleted || log->is_replaced) continue;
        if (meta_partition_find(image, log->topic_id, log->number) != NULL) continue;
        const struct ledger_entry *last = log->entries[log->count - 1];
        if (reports_cover(last, 0) && reports_cover(last, last->base_offset)) continue;
        if (last->excepted != 0 && log->has_vanished) continue;

        *topic = log->topic;
        *number = log->number;
        return true;
    }
    return false;
}

void ledger_vanished(struct cluster *c, const char *topic, int32_t number)
{
    for (uint32_t i = 0; i < c->ledger->log_count; i++) {
        struct ledger_log *log = c->ledger->logs[i];
        if (log->cluster != c || log->number != number || strcmp(log->topic, topic) != 0) continue;
        if (ledger_partition(log) != NULL) continue; /* A new topic has taken the name. */

        log->has_vanished = true;
        for (uint32_t k = 0; k < log->count; k++)
            ledger_except(log->entries[k], UINT16_MAX, EXCEPTION_no_witness);
    }
}

/* ---- Clients. ---- */

uint64_t ledger_next_id(const struct cluster *c)
{
    return c->ledger->record_count;
}

void ledger_produced(struct ledger_log *log, uint64_t first_id, uint32_t count)
{
    struct ledger *l = log->ledger;
    CHECK(first_id == l->record_count);

    for (uint32_t i = 0; i < count; i++) {
        l->records = grown(l->records, l->record_count, &l->record_capacity, sizeof l->records[0]);
        l->records[l->record_count++] = (struct ledger_record){.produced_to = log};
    }
}

void ledger_will_abort(struct ledger_log *log, uint64_t first_id, uint32_t count)
{
    CHECK(first_id + count <= log->ledger->record_count);
    for (uint32_t i = 0; i < count; i++) log->ledger->records[first_id + i].will_abort = true;
}

void ledger_commit_requested(struct cluster *c, uint64_t first_id)
{
    CHECK(first_id < c->ledger->record_count);
    c->ledger->records[first_id].is_commit_requested = true;
}

void ledger_acked(struct ledger_log *log, struct slice batch, int64_t base_offset)
{
    struct ledger_batch parsed;
    struct record_batch_header header;
    CHECK(kafka_batch_peek(batch, &header) == BATCH_OK);
    struct ledger_parser parser = ledger_parser(log->ledger, batch, NULL);
    CHECK(ledger_parse_next(&parser, &parsed));

    parsed.base_offset = header.base_offset = base_offset;
    header.partition_leader_epoch = -1;
    (void)ledger_add(log, &parsed, &header, INT32_MAX);
    log->acked_us = sim_now_us(log->ledger->sim);
}

uint64_t ledger_acked_us(const struct ledger_log *log)
{
    return log->acked_us;
}

/* ---- The run. ---- */

/* Within the guarantees, the metadata show which temporary topics the admin client has deleted or
 * replaced, and which it has restored. */
static void follow_deletions(struct ledger_cluster *c, const struct controller *controller)
{
    const struct ledger *l = c->cluster->ledger;
    if (controller == NULL || c->cluster->is_past_guarantees) return;
    const struct meta_image *image = controller_image(controller);
    bool is_same = image->index == c->image_index && l->log_count == c->log_count;
    if (image->index < c->image_index || is_same) return;

    c->log_count = l->log_count;
    c->image_index = image->index;
    for (uint32_t i = 0; i < l->log_count; i++) {
        struct ledger_log *log = l->logs[i];
        if (log->cluster != c->cluster || log->topic[0] != 'v') continue;
        bool is_deleted = meta_topic_by_id(image, log->topic_id) == NULL;
        if (log->is_deleted && !is_deleted) log->undeleted_us = sim_now_us(l->sim);
        if (is_deleted) ledger_asked_delete(log);
        if (!is_deleted) log->is_deleted = false;
    }
}

void ledger_after_turn(struct cluster *c, struct sim_node *node, uint32_t actor)
{
    const struct cluster_node *n = cluster_node_of(c, node);
    if (n == NULL || c->ledger->sim == NULL) return;
    if (n->is_broker && (n->is_broken || n->is_mistaken || c->corruption_count > 0))
        ledger_cluster(c)->damaged_us = sim_now_us(c->sim);
    /* No client reaches it, and the next leader shows what it has committed. */
    if (n->wrong_quorum != NULL) {
        if (actor > 0) commits_after_misled_turn(n, actor - 1);
        return;
    }

    bool is_active = n->controller != NULL && n->controller == cluster_active(c);
    const struct meta_image *committed = is_active ? cluster_committed(c) : NULL;
    const struct meta_image *decided = is_active ? controller_tentative(n->controller) : NULL;
    if (decided != NULL && decided->term == controller_term(n->controller))
        alarms_follow_metadata(ledger_cluster(c), decided);
    char *id = ledger_cluster(c)->id;
    if (committed != NULL && id[0] == '\0')
        memcpy(id, committed->cluster_id, sizeof committed->cluster_id);
    if (committed != NULL) buckets_follow_metadata(ledger_cluster(c), committed);
    if (!n->is_broker) follow_deletions(ledger_cluster(c), n->controller);
    if (c->is_past_guarantees && committed != NULL) restores_follow_recoveries(c, committed);
    if (n->is_broker && actor > 0) commits_after_turn(ledger_cluster(c), n, actor - 1);
    if (n->is_broker && actor > 0) alarms_after_turn(n, actor - 1);
    if (n->is_broker && actor > 0) failovers_after_turn(ledger_cluster(c), n, actor - 1);
    if (n->is_broker) asked_follow_clock(n);
}

uint64_t ledger_damaged_us(const struct cluster *c)
{
    return ledger_cluster(c)->damaged_us;
}

struct ledger_counts ledger_counts(const struct cluster *c)
{
    const struct ledger *l = c->ledger;
    struct ledger_counts counts = l->counts;
    counts.exceptions = l->exceptions.counts;
    for (uint32_t i = 0; i < l->log_count && l->statement_count > 0; i++) {
        for (uint32_t k = 0; k < l->logs[i]->count; k++) {
            const struct ledger_entry *e = l->logs[i]->entries[k];
            uint16_t covered = e->batch.records & (uint16_t)~reports_omit(e, e->batch.records);
            counts.records_reported += (uint64_t)__builtin_popcount(covered);
            counts.records_lost += (uint64_t)__builtin_popcount(e->lost);
        }
    }
    return counts;
}

void ledger_join(struct cluster *c, const struct meta_image *committed, const struct cluster *other)
{
    struct ledger *l = other != NULL ? other->ledger : zeroed(sizeof *l);
    CHECK(l->cluster_count < LEDGER_CLUSTERS_MAX);

    c->ledger = l;
    c->exceptions = &l->exceptions;
    l->sim = c->sim;
    l->clusters[l->cluster_count++] = (struct ledger_cluster){.cluster = c, .committed = committed};
    struct sim_watcher watcher = copies_watcher(l);
    watcher.on_line = reports_on_line;
    watcher.on_change = buckets_on_change;
    watcher.on_stored = buckets_on_stored;
    sim_watch(l->sim, watcher);
}

void ledger_leave(struct cluster *c)
{
    struct ledger *l = c->ledger;
    if (l->sim != NULL) sim_watch(l->sim, (struct sim_watcher){0});
    l->sim = NULL;
    c->ledger = NULL;
    c->exceptions = NULL;
    if (++l->left_count < l->cluster_count) return;

    for (uint32_t i = 0; i < l->cluster_count; i++) {
        commits_close(&l->clusters[i]);
        alarms_close(&l->clusters[i]);
    }
    for (uint32_t i = 0; i < l->log_count; i++) {
        for (uint32_t k = 0; k < l->logs[i]->count; k++) free(l->logs[i]->entries[k]);
        free(l->logs[i]->entries);
        free(l->logs[i]->markers);
        free(l->logs[i]->deletions);
        free(l->logs[i]->listed);
        free(l->logs[i]);
    }
    free(l->logs);
    records_close(l);
    exceptions_close(&l->exceptions);
    free(l->flips);
    free(l->statements);
    free(l);
}
