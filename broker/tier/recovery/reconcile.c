#include "broker/tier/recovery/reconcile.h"

#include <stdio.h>
#include <strings.h>

#include "broker/partition/read/batch_reader.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/partition/write/produce.h"
#include "broker/tier/bucket.h"
#include "broker/tier/plan.h"
#include "broker/tier/recovery/compare.h"
#include "broker/tier/recovery/open_transactions.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"
#include "journal/remote/load.h"
#include "proto/msg/admin/restore_backup.h"

#define PATIENCE_MS 5000 /* Of rule 2. */
#define RETRY_MS 100
#define SEARCHES_PER_THREAD 2u

struct tier_search {
    struct tier_request request;
    struct partition_host *host;
    struct tier_upload *upload; /* NULL: its result is not needed. */
    uint64_t truncation_count;
    bool was_owner;
    uint64_t generation;
    LIST_ENTRY(tier_search) link;
    struct batch_reader reader; /* Rule 9. It is open only after the job. */

    /* The job has these. */
    struct revision revision;
    bool needs_transactions;
    int transactions_rc;
    struct open_transaction *transactions;
    bool is_taken_over;
    int64_t common_offset; /* Of rule 9; -1: nothing is compared. */
    struct record_batch_header common_batch;
};

static uint64_t now_of(const struct tier_upload *u)
{
    return env_now_ms(u->partition->host->env);
}

static void check_now(struct tier_upload *u)
{
    timers_set(&u->partition->host->tier.uploads->checks, &u->check, now_of(u));
}

static void set_access(struct partition *p, enum tier_access access)
{
    if (partition_is_rewinding(p) && partition_access(p) != access) partition_mark_changed(p);
    p->tier.access = access;
    p->tier.access_epoch = p->replica.leader_epoch;
}

/* ---- Transactions ---- */

/* Only stable records are uploaded, so this log has lost the marker. */
static bool lacks_marker(const struct meta_tier *t, int64_t first_offset)
{
    return first_offset >= t->start && first_offset < t->end;
}

/* A mirror gets its markers from the source. */
static bool may_lack_markers(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    const struct meta_tier *t = p->tier.committed;
    if (t == NULL || t->is_copy || t->object_count == 0 || partition_is_mirrored(p)) return false;
    if (u->reconcile.marked_end == t->end) return false;

    int64_t first_open = producers_first_open(&p->producers);
    return journal_start(p->journal) == t->end || (first_open >= 0 && first_open < t->end);
}

static void end_transaction(struct partition *p, int64_t producer_id, bool is_commit)
{
    log_burst(p->host->env, LOG_INFO,
              "%s-%d: %s the transaction of producer %lld, as the bucket shows: its marker is lost",
              p->topic, p->key.partition, is_commit ? "committing" : "aborting",
              (long long)producer_id);
    produce_end_transaction(p, producer_id, is_commit);
}

/* A producer that the log knows has its marker there, or its open transaction. */
static void end_transactions(struct partition *p, struct open_transaction *all)
{
    const struct meta_tier *t = p->tier.committed;
    uint32_t count;
    struct producer_state *known = producers_list(&p->producers, &count);
    for (uint32_t i = 0; i < count; i++) {
        if (!lacks_marker(t, known[i].txn_first_offset)) continue;
        const struct open_transaction *x = open_transactions_find(all, known[i].id);
        end_transaction(p, known[i].id, x == NULL || x->outcome != OPEN_ABORTED);
    }
    free(known);
    if (journal_start(p->journal) != t->end) return;

    for (const struct open_transaction *x = all; x != NULL; x = x->hh.next) {
        bool is_known = producers_transaction(&p->producers, x->producer_id).epoch >= 0;
        if (x->outcome != OPEN_NONE && !is_known)
            end_transaction(p, x->producer_id, x->outcome == OPEN_COMMITTED);
    }
}

/* ---- The result of a search ---- */

/* The log can continue with the copy if that has every tombstone after the log's end. */
static bool is_continued_by_copy(const struct partition *p, const struct revision *v)
{
    const struct meta_tier *base = &v->base;
    if (v->local_end == 0) return base->object_count > 0 || !plan_is_rewound(p);
    if (base->object_count == 0 || base->end > v->local_end || !v->has_local_end) return false;
    if (v->own_from < v->local_end) return false;
    if (object_id_compare(v->newer_first, base->manifest) < 0) return true;

    /* It was written again. A name is about the time of the upload. */
    int64_t span_ms =
        (int64_t)(v->newer.manifest.sequence / 1000) - (int64_t)(base->manifest.sequence / 1000);
    return span_ms < p->config.delete_retention_ms;
}

/* A download ends only when its records are committed. */
static bool may_reach_min_isr(const struct partition *p)
{
    const struct meta_image *image = p->host->image;
    const struct meta_partition *state =
        meta_partition_find(image, p->key.topic_id, p->key.partition);
    uint32_t count = 0;
    for (uint32_t i = 0; state != NULL && i < state->replicas.count; i++) {
        const struct meta_broker *b = meta_broker_find(image, state->replicas.ids[i]);
        count += b != NULL && !b->fenced;
    }
    return state != NULL && (count >= p->config.min_isr || count == state->replicas.count);
}

/* The log can continue with the committed copy if it is a prefix of that. A download brings no
 * transaction markers, and the copy must have every tombstone after the log's end. */
static bool is_prefix_of_copy(const struct partition *p, const struct revision *v)
{
    int64_t last = v->local_end - 1;
    if (plan_mode(p) != TIER_COPY || !v->base.is_copy || v->was_lost) return false;
    if (v->base.end <= v->local_end || last < v->local_start || last < v->manifest.start)
        return false;
    if (journal_assigned(p->journal) != v->local_end || partition_is_mirrored(p)) return false;
    if (producers_first_open(&p->producers) >= 0 || !may_reach_min_isr(p)) return false;

    int32_t epoch = epochs_of(&v->local_epochs, last);
    if (epoch < 0 || epoch != epochs_of(&v->manifest.epochs, last)) return false;

    /* Those tombstones were written later than the last record, and the copy read them earlier than
     * its manifest was written. */
    struct journal_segment s = journal_segment_at(p->journal, last);
    int64_t last_ms = s.max_timestamp_ms < s.written_ms ? s.max_timestamp_ms : s.written_ms;
    return last_ms >= 0 && v->manifest.written_ms - last_ms < p->config.delete_retention_ms;
}

/* The log of a compacted partition may also be older than the committed copy. */
static const struct meta_tier *newest_of(const struct revision *v)
{
    return v->newer.manifest_size > 0 ? &v->newer : &v->base;
}

static bool is_empty_copy(const struct meta_tier *t)
{
    return t->is_copy && t->object_count == 0;
}

/* The offsets that only the newer manifest has: local retention has removed them, and the metadata
 * have lost their upload, or name a manifest that was deleted when the newer one replaced it. */
static int64_t unlisted_from(const struct revision *v)
{
    int64_t from = v->base.is_copy || v->is_lost ? v->base.start : v->base.end;
    return from > v->newer.start ? from : v->newer.start;
}

static int64_t unlisted_end(const struct revision *v)
{
    return v->newer.end < v->local_start ? v->newer.end : v->local_start;
}

static bool has_unlisted(const struct revision *v)
{
    return v->newer.object_count > 0 && !v->newer.is_copy && unlisted_from(v) < unlisted_end(v);
}

static enum tier_finding finding_of(const struct partition *p, const struct revision *v)
{
    const struct meta_tier *newer = newest_of(v);
    enum tier_mode mode = plan_mode(p);
    bool is_taken_over = p->tier.takeover != 0 || tier_bucket_is_behind(p->host);
    bool has_more = newer->end > v->local_end;
    if (v->is_adopted && mode == TIER_TIERED) {
        if (has_more) return FOUND_LATER_RECORDS;
        bool has_gap = v->base.end < v->local_start; /* Only that manifest has these records. */
        return is_taken_over || v->was_lost || has_gap ? FOUND_MANIFEST : FOUND_NOTHING;
    }
    if (newer->object_count == 0) return FOUND_NOTHING;
    /* The recovery may have lost that tiering was switched on, and a sweep would delete them. */
    if (has_unlisted(v) && meta_last_recovery(p->host->image) != NULL) return FOUND_CONFLICT;
    /* The other cluster has enabled the uploads, and a sweep would delete its objects. */
    if (mode == TIER_OFF)
        return is_taken_over && is_empty_copy(&v->base) ? FOUND_CONFLICT : FOUND_NOTHING;
    if (newer == &v->base && is_prefix_of_copy(p, v)) return FOUND_LATER_COPY;

    /* Without an upload of its own, this cluster does not know where the two logs have parted. */
    bool is_unproved = is_taken_over && is_empty_copy(&v->base);
    bool differs = has_more || v->is_contradicted || is_unproved;
    if (newer->end <= v->base.start || !differs) return FOUND_NOTHING;
    /* Without another cluster, it is the last upload of a leader that has failed. */
    if (!is_taken_over)
        return v->base.is_copy && newer != &v->base ? FOUND_OTHER_COPY : FOUND_NOTHING;

    bool is_copy = mode == TIER_COPY && v->base.is_copy && newer->is_copy;
    return is_copy && has_more && is_continued_by_copy(p, v) ? FOUND_LATER_COPY : FOUND_CONFLICT;
}

static bool is_outdated(const struct tier_search *s, const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    return p->state != PARTITION_READY || p->steps.truncation_count != s->truncation_count ||
           (t != NULL && t->version != s->revision.base.version);
}

static void take_result(struct tier_upload *u, struct tier_search *s)
{
    struct partition *p = u->partition;
    struct tier_reconcile *x = &u->reconcile;
    const struct revision *v = &s->revision;
    enum tier_finding finding = finding_of(p, v);
    bool continues = finding == FOUND_NOTHING || finding == FOUND_CONFLICT;
    if (continues && s->needs_transactions) {
        if (!produce_may_append(p)) {
            x->retry_due_ms = now_of(u) + RETRY_MS;
            return;
        }
        if (s->transactions_rc == 0 && !CANARY(tier_leaves_unended))
            end_transactions(p, s->transactions);
        x->marked_end = v->base.end;
        x->markers_end = journal_assigned(p->journal);
    }
    if (finding == FOUND_CONFLICT && x->finding != finding && has_unlisted(v))
        log_warn(p->host->env,
                 "%s-%d: offsets %lld to %lld are only in the bucket, in a manifest that the "
                 "metadata lack; consumers cannot read them",
                 p->topic, p->key.partition, (long long)unlisted_from(v),
                 (long long)unlisted_end(v) - 1);
    x->finding = finding;
    x->version = v->base.version;
    x->was_owner = s->was_owner;
    x->generation = s->generation;
    free(x->newer);
    x->newer = NULL;
    if (finding == FOUND_NOTHING) return;

    x->newer = zeroed(sizeof *x->newer);
    *x->newer = *newest_of(v);
}

/* ---- Searches ---- */

/* Rule 9. A tiered log that ends before the bucket keeps its segments in any case. A gap in a copy
 * proves nothing, so the batch before it is compared. */
static int load_common_batch(struct tier_search *s, struct store_call *c)
{
    const struct revision *v = &s->revision;
    bool has_more = v->newer.end > v->local_end;
    int64_t offset = (has_more ? v->local_end : v->newer.end) - 1;
    s->common_offset = s->common_batch.base_offset = -1;
    if (!s->is_taken_over || v->newer.object_count == 0 || v->is_contradicted) return 0;
    if (has_more && !v->base.is_copy) return 0;
    int64_t from = v->base.end > v->local_start ? v->base.end : v->local_start;
    if (offset < from || offset >= v->own_from) return 0;
    if (!v->base.is_copy) from = offset;

    struct manifest newer = {0};
    int rc = remote_load_manifest(c, v->dir.text, &v->newer, &newer);
    if (rc == 0) rc = compare_load_last(c, &newer, from, offset, &s->common_batch);
    manifest_close(&newer);
    if (s->common_batch.base_offset >= 0 && batch_last_offset(&s->common_batch) < offset)
        offset = batch_last_offset(&s->common_batch);
    if (rc == 0) s->common_offset = offset;
    return rc == -ERR_ABSENT || rc == -ERR_CORRUPT ? 0 : rc;
}

static int run(struct tier_request *r)
{
    struct tier_search *s = r->owner;
    struct revision *v = &s->revision;
    int rc = revision_load(v, &r->call);
    if (rc == 0) rc = load_common_batch(s, &r->call);
    /* Readers report the damage. */
    s->transactions_rc = -ERR_ABSENT;
    if (rc != 0 || !s->needs_transactions || v->is_lost || v->manifest.end != v->base.end)
        return rc;
    if (v->manifest.pages.count + v->manifest.objects.count == 0) return 0;

    open_transactions_close(&s->transactions);
    s->transactions_rc = open_transactions_load(&r->call, &v->manifest, &s->transactions);
    return tier_request_is_temporary(s->transactions_rc) ? s->transactions_rc : 0;
}

static void close_search(struct tier_uploads *uploads, struct tier_search *s)
{
    if (s->upload != NULL) s->upload->reconcile.search = NULL;
    LIST_REMOVE(s, link);
    uploads->search_count--;
    batch_reader_close(&s->reader);
    revision_close(&s->revision);
    open_transactions_close(&s->transactions);
    free(s);
}

static void on_readable(void *upload)
{
    check_now(upload);
}

/* Compaction may give an offset of the log to an earlier epoch, but never to a later one. */
static bool has_later_epoch(const struct partition *p, const struct tier_search *s)
{
    int32_t epoch = epochs_of(journal_epochs(p->journal), s->common_offset);
    return s->common_batch.base_offset >= 0 && epoch > s->common_batch.partition_leader_epoch;
}

/* Rule 9. After a difference, the next search knows of it. Returns false while the log is read. */
static bool maybe_take_result(struct tier_upload *u, struct tier_search *s)
{
    struct partition *p = u->partition;
    if (!partition_leads(p) || p->replica.leader_epoch != u->leader_epoch || is_outdated(s, p))
        return true;

    if (s->common_offset >= 0) {
        if (s->reader.partition == NULL) batch_reader_init(&s->reader, p, 1, on_readable, u);
        struct read_batch own = {0};
        enum batch_read result =
            batch_reader_next(&s->reader, s->common_offset, journal_written(p->journal), &own);
        if (result == BATCH_READ_WAIT) return false;

        if (result != BATCH_READ_OK || own.header.base_offset > s->common_offset)
            own.header.base_offset = -1;
        /* Compaction explains a missing batch, but not one that cannot be read. */
        if (result == BATCH_READ_FAILED || has_later_epoch(p, s) ||
            compare_differs(&own.header, &s->common_batch, s->revision.base.is_copy)) {
            u->reconcile.other_end = s->common_offset + 1;
            u->reconcile.finding = FOUND_UNKNOWN;
            return true;
        }
    }
    take_result(u, s);
    return true;
}

static bool awaits_log(const struct tier_search *s)
{
    return s != NULL && s->reader.partition != NULL;
}

static void on_searched(struct tier_request *r, int rc)
{
    struct tier_search *s = r->owner;
    struct tier_uploads *uploads = s->host->tier.uploads;
    struct tier_upload *u = s->upload;
    if (u != NULL && !s->host->is_stopping) {
        struct tier_reconcile *x = &u->reconcile;
        x->failure_count = rc == 0 ? 0 : x->failure_count + 1;
        if (rc != 0) x->retry_due_ms = now_of(u) + tier_backoff_ms(uploads, x->failure_count);
        if (rc != 0 && !tier_request_is_temporary(rc) && x->failure_count == 1)
            log_burst(s->host->env, LOG_ERROR, "%s-%d: uploads fail: %s", u->partition->topic,
                      u->partition->key.partition, r->call.cause);
        if (rc == 0 && u->reconcile.finding == FOUND_UNKNOWN) uploads->searched_ms = now_of(u);
        if (rc == 0 && !maybe_take_result(u, s)) return;
        check_now(u);
    }
    close_search(uploads, s);
}

static void start_search(struct tier_upload *u)
{
    struct partition *p = u->partition;
    struct tier_uploads *uploads = p->host->tier.uploads;
    struct tier_search *s = u->reconcile.search = zeroed(sizeof *s);
    s->host = p->host;
    s->upload = u;
    s->truncation_count = p->steps.truncation_count;
    s->was_owner = tier_bucket_is_ready(p->host);
    s->generation = uploads->bucket.highest.number;
    s->is_taken_over = p->tier.takeover != 0 && p->tier.committed != NULL;
    s->needs_transactions = may_lack_markers(u);
    plan_revision(p, &s->revision);
    s->revision.searches = true;
    s->request.kind = TIER_READ;
    LIST_INSERT_HEAD(&uploads->searches, s, link);
    uploads->search_count++;
    tier_request_start(p->host, &s->request, s, run, on_searched);
}

static void set_queued(struct tier_upload *u, bool is_queued)
{
    struct tier_upload_list *queue = &u->partition->host->tier.uploads->unsearched;
    if (u->reconcile.is_queued && !is_queued) TAILQ_REMOVE(queue, u, reconcile.link);
    if (!u->reconcile.is_queued && is_queued) TAILQ_INSERT_TAIL(queue, u, reconcile.link);
    u->reconcile.is_queued = is_queued;
}

void reconcile_turn(struct partition_host *host)
{
    struct tier_uploads *uploads = host->tier.uploads;
    const struct broker_options *o = host->options;
    /* The owner of the directory may have changed. */
    struct tier_upload *u;
    if (uploads->seen_check_count != uploads->bucket.check_count) {
        uploads->seen_check_count = uploads->bucket.check_count;
        TAILQ_FOREACH(u, &uploads->all, link)
        {
            if (!reconcile_is_done(u)) check_now(u);
        }
    }
    /* Rule 4. The restored topic may be deleted again before the next regular check. */
    uint32_t topic_count = HASH_CNT(by_id, host->image->topics_by_id);
    if (uploads->seen_topic_count != topic_count) {
        uploads->seen_topic_count = topic_count;
        TAILQ_FOREACH(u, &uploads->all, link)
        {
            if (u->reconcile.finding == FOUND_CONFLICT) check_now(u);
        }
    }
    uint32_t count_max = SEARCHES_PER_THREAD * (o->tier.copier_threads / o->shard_count + 1);
    while (uploads->search_count < count_max && (u = TAILQ_FIRST(&uploads->unsearched)) != NULL &&
           tier_bucket_is_readable(host)) {
        const struct partition *p = u->partition;
        set_queued(u, false);
        if (p->state == PARTITION_READY && meta_topic_by_id(host->image, p->key.topic_id) != NULL)
            start_search(u);
    }
}

static void forget_search(struct tier_upload *u)
{
    struct tier_reconcile *x = &u->reconcile;
    set_queued(u, false);
    x->finding = FOUND_UNKNOWN;
    if (awaits_log(x->search)) close_search(u->partition->host->tier.uploads, x->search);
    if (x->search == NULL) return;

    x->search->upload = NULL;
    tier_request_cancel(u->partition->host, &x->search->request);
    x->search = NULL;
}

void reconcile_on_round(struct tier_upload *u)
{
    forget_search(u);
}

void reconcile_detach(struct tier_upload *u)
{
    forget_search(u);
    free(u->reconcile.newer);
    u->reconcile = (struct tier_reconcile){0};
}

void reconcile_close(struct tier_uploads *uploads)
{
    for (struct tier_search *s = LIST_FIRST(&uploads->searches), *next; s != NULL; s = next) {
        next = LIST_NEXT(s, link);
        close_search(uploads, s);
    }
}

/* ---- Decisions ---- */

bool reconcile_is_done(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    return !partition_needs_reconciling(p) ||
           (u->reconcile.is_done && u->reconcile.takeover == p->tier.takeover);
}

bool reconcile_may_lack_tiering(const struct partition *p)
{
    if (p->state != PARTITION_READY || p->tier.committed != NULL || p->tier.takeover == 0)
        return false;
    if (p->is_internal || plan_mode(p) != TIER_OFF) return false;

    return journal_start(p->journal) > 0 && meta_last_recovery(p->host->image) != NULL;
}

/* Rule 8. After a conflict, the caller proposes the first state. */
static void search_untiered(struct tier_upload *u, struct reconcile_step *out)
{
    struct tier_reconcile *x = &u->reconcile;
    bool is_due = x->finding == FOUND_UNKNOWN && x->search == NULL;
    if (is_due && x->retry_due_ms > now_of(u)) out->due_ms = x->retry_due_ms;
    set_queued(u, is_due && x->retry_due_ms <= now_of(u));
    out->next = RECONCILE_WAIT;
    x->began_ms = 0;
}

/* A takeover shows another cluster also to a leader that has never reached the store. */
static bool knows_other_cluster(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    return tier_bucket_is_behind(p->host) ||
           (p->tier.takeover > 0 && t != NULL && t->manifest_size > 0);
}

/* Rule 2. Many partitions take long, so the time counts from the last search of any. */
static void limit_wait(struct tier_upload *u, struct reconcile_step *out)
{
    struct partition *p = u->partition;
    const struct tier_reconcile *x = &u->reconcile;
    if (partition_access(p) != TIER_ACCESS_UNDECIDED) return;

    uint64_t searched_ms = p->host->tier.uploads->searched_ms;
    uint64_t due_ms = (searched_ms > x->began_ms ? searched_ms : x->began_ms) + PATIENCE_MS;
    if (due_ms > now_of(u)) {
        if (due_ms < out->due_ms) out->due_ms = due_ms;
    } else if (x->has_found_later || knows_other_cluster(p)) {
        set_access(p, TIER_ACCESS_READ);
    } else {
        log_burst(p->host->env, LOG_WARN,
                  "%s-%d: accepting writes although the log could not be compared with the bucket",
                  p->topic, p->key.partition);
        set_access(p, TIER_ACCESS_ALL);
    }
}

/* Rule 1. After a takeover, readers wait, too: the adoption follows soon. */
static void refuse_writes(struct tier_upload *u, bool is_owner, struct reconcile_step *out)
{
    struct partition *p = u->partition;
    u->reconcile.has_found_later = true;
    if (p->tier.takeover == 0 || partition_access(p) == TIER_ACCESS_ALL)
        set_access(p, TIER_ACCESS_READ);
    if (is_owner) return;

    (void)snprintf(out->fault, sizeof out->fault,
                   "the bucket has records up to offset %lld that the log lacks, so the partition "
                   "refuses writes until this cluster owns its directory there",
                   (long long)u->reconcile.newer->end - 1);
}

static bool is_restored(const struct partition *p, const struct meta_tier *newer)
{
    for (const struct meta_topic *t = p->host->image->topics_by_id; t != NULL; t = t->by_id.next) {
        if (!restore_id_is_from(t->id, p->key.topic_id)) continue;
        const struct meta_partition *restored =
            meta_partition_find(p->host->image, t->id, p->key.partition);
        if (restored != NULL && restored->tier != NULL && restored->tier->end >= newer->end)
            return true;
    }
    return false;
}

/* Rule 4. The next manifest gets a higher name than the other cluster's. */
static void await_restore(struct tier_upload *u, struct reconcile_step *out)
{
    const struct partition *p = u->partition;
    const struct meta_tier *newer = u->reconcile.newer;
    bool is_given_up = plan_mode(p) == TIER_OFF && !is_empty_copy(p->tier.committed);
    if (is_restored(p, newer) || is_given_up) {
        u->foreign = newer->manifest;
        u->needs_manifest = u->reconcile.is_done = true;
        return;
    }
    /* The endpoint and the credentials of a server are in the broker's properties. */
    const char *url = store_url(p->host->options->tier.store);
    bool has_server = strncasecmp(url, "file:", 5) != 0;
    (void)snprintf(out->fault, sizeof out->fault,
                   "the bucket has other records up to offset %lld, from before the %s. Save "
                   "them with `jackdaw restore %s %.100s --cluster %s --topic %.100s=NEW`",
                   (long long)newer->end - 1, p->tier.takeover > 0 ? "takeover" : "recovery",
                   has_server ? "--config" : "--from", has_server ? "broker.properties" : url,
                   p->host->image->cluster_id, p->topic);
}

void reconcile_download(struct partition *p, const struct meta_tier *copy)
{
    struct meta_tier next = *copy;
    if (object_id_compare(next.manifest, p->tier.committed->manifest) == 0) {
        log_burst(p->host->env, LOG_WARN,
                  "%s-%d: the leader's log ends at offset %lld, so it uses the copy in the bucket",
                  p->topic, p->key.partition, (long long)journal_assigned(p->journal));
    } else {
        log_burst(
            p->host->env, LOG_WARN,
            "%s-%d: the metadata lack a manifest of the bucket: adopting offsets %lld to %lld",
            p->topic, p->key.partition, (long long)next.start, (long long)next.end - 1);
    }
    next.needs_download = true;
    next.check_epoch = p->tier.committed->check_epoch;
    next.takeover = p->tier.committed->takeover;
    tier_commit_state(p, &next);
}

static void download_copy(struct tier_upload *u)
{
    reconcile_download(u->partition, u->reconcile.newer);
    u->reconcile.finding = FOUND_UNKNOWN;
    u->reconcile.retry_due_ms = now_of(u) + RETRY_MS;
}

/* The partition is going to start at its local start. The metadata may have lost an upload whose
 * manifest is gone, too. */
static void report_unlisted_start(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    int64_t local = journal_start(p->journal);
    if (!plan_may_have_lost_start(p)) return;

    log_warn(p->host->env,
             "%s-%d: offsets %lld to %lld are in no manifest and not in the local log after a "
             "recovery of the quorum; they are lost unless retention or a trim has deleted them",
             p->topic, p->key.partition, (long long)t->start, (long long)local - 1);
}

/* The next leader must have the markers. */
static void finish(struct tier_upload *u)
{
    struct partition *p = u->partition;
    if (p->replica.high_watermark < u->reconcile.markers_end) return;

    report_unlisted_start(p);
    struct meta_tier next = *p->tier.committed;
    partition_set_reconciled(p, &next);
    tier_commit_state(p, &next);
    u->reconcile.is_done = true;
}

/* `may_act`: the cluster owned the directory before the search, so the result is final. */
static void apply_finding(struct tier_upload *u, bool may_act, struct reconcile_step *out)
{
    struct partition *p = u->partition;
    struct tier_reconcile *x = &u->reconcile;
    bool has_more = x->newer != NULL && x->newer->end > journal_assigned(p->journal);
    bool is_lacking = x->finding == FOUND_LATER_RECORDS || x->finding == FOUND_LATER_COPY;
    if (is_lacking || (x->finding == FOUND_CONFLICT && has_more && !may_act)) {
        refuse_writes(u, may_act, out);
    } else if (x->finding != FOUND_MANIFEST || p->tier.takeover == 0) {
        x->has_found_later = false;
        set_access(p, TIER_ACCESS_ALL);
    }
    if (!may_act && x->finding == FOUND_MANIFEST)
        (void)snprintf(out->fault, sizeof out->fault,
                       "the metadata lack the bucket's last manifest, so older records may be "
                       "unreadable until this cluster owns its directory there. After a recovery "
                       "of the quorum, wait two minutes; delete no records");
    if (!may_act || tier_commit_result(p) == TIER_COMMIT_PENDING) return;

    switch (x->finding) {
    case FOUND_NOTHING: finish(u); return;
    case FOUND_MANIFEST:
    case FOUND_LATER_RECORDS: out->next = RECONCILE_ADOPT; return;
    case FOUND_LATER_COPY: download_copy(u); return;
    case FOUND_OTHER_COPY: u->needs_manifest = x->is_done = true; return; /* Rule 5. */
    case FOUND_CONFLICT: await_restore(u, out); return;
    case FOUND_UNKNOWN: break;
    }
    UNREACHABLE();
}

void reconcile_advance(struct tier_upload *u, struct reconcile_step *out)
{
    struct partition *p = u->partition;
    struct tier_reconcile *x = &u->reconcile;
    CHECK(p->state == PARTITION_READY);
    CHECK(u->round == NULL);
    *out = (struct reconcile_step){.next = RECONCILE_DONE, .due_ms = ENV_NEVER};
    if (awaits_log(x->search) && maybe_take_result(u, x->search))
        close_search(p->host->tier.uploads, x->search);
    if (reconcile_may_lack_tiering(p)) {
        search_untiered(u, out);
        return;
    }
    if (reconcile_is_done(u)) {
        forget_search(u);
        x->began_ms = 0;
        return;
    }
    if (x->began_ms == 0 || x->takeover != p->tier.takeover) {
        forget_search(u);
        x->began_ms = now_of(u);
        x->takeover = p->tier.takeover;
        x->is_done = false;
        x->other_end = 0;
    }
    out->next = RECONCILE_WAIT;
    if (p->tier.committed == NULL) { /* The caller proposes the first state. */
        limit_wait(u, out);
        return;
    }
    if (x->version != p->tier.committed->version) x->finding = FOUND_UNKNOWN;

    bool is_owner = tier_bucket_is_ready(p->host);
    bool has_run_on = tier_bucket_is_behind(p->host) &&
                      x->generation != p->host->tier.uploads->bucket.highest.number;
    bool is_due = x->finding == FOUND_UNKNOWN || (is_owner && !x->was_owner) || has_run_on;
    if (is_due && x->retry_due_ms > now_of(u)) out->due_ms = x->retry_due_ms;
    set_queued(u, is_due && x->search == NULL && x->retry_due_ms <= now_of(u));
    if (x->finding != FOUND_UNKNOWN) apply_finding(u, is_owner && x->was_owner, out);
    limit_wait(u, out);
    if (x->is_done) out->next = RECONCILE_DONE;
}
