#include "broker/tier/round.h"

#include <stdio.h>

#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/tier/bucket.h"
#include "broker/tier/mark.h"
#include "broker/tier/recovery/reconcile.h"
#include "broker/tier/recovery/repair.h"
#include "broker/tier/recovery/rewind.h"
#include "broker/tier/recovery/verify.h"
#include "broker/tier/times.h"
#include "broker/tier/transfer.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"
#include "proto/meta/meta_history.h"

/* After either, a round begins no more objects: it commits them, and others get their turn. */
#define OBJECTS_MAX 64u
#define DURATION_MAX_MS 5000u

struct object_copy {
    struct tier_request request;
    struct tier_round *round;
    struct object_entry *entry;
    struct object_id id;
    struct remote_key from;
    struct remote_key to;
    LIST_ENTRY(object_copy) link;
};

/* ---- Names ---- */

static struct object_id name_above(struct partition_host *host, int32_t leader_epoch,
                                   struct object_id last)
{
    struct tier_uploads *uploads = host->tier.uploads;
    int64_t wall_ms = tier_wall_ms(host);
    if (wall_ms > 0 && uploads->sequence < (uint64_t)wall_ms * 1000)
        uploads->sequence = (uint64_t)wall_ms * 1000;
    /* A manifest has a higher epoch than its leader only if the metadata were lost. */
    if (last.leader_epoch >= leader_epoch) {
        leader_epoch = last.leader_epoch;
        if (uploads->sequence < last.sequence) uploads->sequence = last.sequence;
    }
    return (struct object_id){.leader_epoch = leader_epoch, .sequence = ++uploads->sequence};
}

struct object_id round_next_name(const struct tier_upload *u)
{
    const struct meta_tier *t = u->partition->tier.committed;
    return name_above(u->partition->host, u->leader_epoch,
                      t != NULL ? t->manifest : (struct object_id){0});
}

/* Earlier releases cannot read a nonce, or who wrote a manifest. */
static bool has_new_formats(const struct partition_host *host)
{
    return meta_feature_level(host->image, META_FEATURE_METADATA) >= META_LEVEL_HISTORY;
}

static struct object_id take_names(struct tier_round *r, uint32_t count)
{
    struct object_id id = name_above(r->host, r->upload->leader_epoch, r->highest);
    r->host->tier.uploads->sequence += count - 1;
    /* Not from the shard's generator, which a copy of the machine's memory would share. */
    if (has_new_formats(r->host) && !CANARY(names_without_nonce))
        env_random(r->host->env, &id.nonce, sizeof id.nonce);
    return id;
}

static struct object_id begin_object(struct tier_round *r)
{
    struct object_id id = take_names(r, 1);
    r->object_count++;
    r->has_written = true;
    return id;
}

/* ---- Ending ---- */

static void note_error(struct tier_round *r, int rc, const char *cause)
{
    if (r->rc != 0) return;
    r->rc = rc;
    (void)snprintf(r->cause, sizeof r->cause, "%s", cause);
}

static void end(struct tier_round *r)
{
    if (r->stage == ROUND_OVER) return;

    r->stage = ROUND_ENDING;
    tier_request_cancel(r->host, &r->request);
    struct transfer *t;
    TAILQ_FOREACH(t, &r->transfers, link) transfer_cancel(t);
    struct object_copy *copy;
    LIST_FOREACH(copy, &r->copies, link) tier_request_cancel(r->host, &copy->request);
}

static void fail(struct tier_round *r, int rc, const char *cause)
{
    CHECK(rc != 0);
    if (r->stage == ROUND_ENDING) return;
    note_error(r, rc, cause);
    end(r);
}

void round_cancel(struct tier_round *r)
{
    if (r->upload != NULL) {
        r->upload->round = NULL;
        r->upload->is_replacing = false;
    }
    r->upload = NULL;
    end(r);
}

static void close_transfer(struct tier_round *r, struct transfer *t)
{
    if (r->reading == t) r->reading = NULL;
    TAILQ_REMOVE(&r->transfers, t, link);
    transfer_close(t);
}

/* Closes those that are idle, or all. */
static void close_transfers(struct tier_round *r, bool is_all)
{
    for (struct transfer *t = TAILQ_FIRST(&r->transfers), *next; t != NULL; t = next) {
        next = TAILQ_NEXT(t, link);
        if (is_all || transfer_is_idle(t)) close_transfer(r, t);
    }
}

void round_close(struct tier_round *r)
{
    struct tier_uploads *uploads = r->host->tier.uploads;
    if (r->upload != NULL) {
        r->upload->round = NULL;
        r->upload->is_replacing = false;
    }
    close_transfers(r, true);
    for (struct object_copy *copy = LIST_FIRST(&r->copies), *next; copy != NULL; copy = next) {
        next = LIST_NEXT(copy, link);
        free(copy);
    }
    revision_close(&r->revision);
    TAILQ_REMOVE(&uploads->rounds, r, link);
    uploads->round_count--;
    free(r);
}

/* ---- The jobs of the revision ---- */

/* With a new list, a sweep would erase the objects, which may be intact. */
static int refuse_lost_copy(struct store_call *c, const char *why)
{
    (void)snprintf(c->cause, sizeof c->cause,
                   "%.340s. The log lacks records of that copy. Restore that object, or delete "
                   "the copy with remote.log.copy.disable=true",
                   why);
    return -ERR_CORRUPT;
}

static int keep_replaced(struct tier_round *r, struct store_call *c)
{
    const struct revision *v = &r->revision;
    if (v->is_lost && r->copy_has_more) return refuse_lost_copy(c, v->why);
    if (!set_aside_has_entry(&r->replaced)) return 0;

    return set_aside_objects(c, &v->manifest, &r->replaced);
}

static int load(struct tier_request *request)
{
    struct tier_round *r = request->owner;
    int rc = revision_load(&r->revision, &request->call);
    if (rc == 0 && r->revision.is_lost) {
        /* An unmounted file system lacks every object, but none is lost. */
        rc = tier_bucket_read_marker(&request->call, &r->cluster_dir);
        r->lacks_marker = rc == -ERR_ABSENT;
    }
    if (rc == 0 && r->missing.entry.end_offset > 0)
        rc = repair_cut(&r->revision, &request->call, &r->missing);
    if (rc == 0) rc = keep_replaced(r, &request->call);
    if (rc == 0 && r->work == WORK_ADOPT)
        rc = revision_adopt(&r->revision, &request->call, &r->adoption.found);
    if (rc != 0 || r->work != WORK_INHERIT) return rc;

    return revision_open_inherited(&r->revision, &request->call, r->next_offset);
}

static int finish(struct tier_request *request)
{
    struct tier_round *r = request->owner;
    int rc = 0;
    if (set_aside_has_entry(&r->below_start) && !r->has_kept_below_start) {
        rc = set_aside_unexpired(&request->call, &r->revision.manifest, &r->own_retention,
                                 &r->below_start);
        r->has_kept_below_start = rc == 0;
    }
    if (rc == 0 && r->work == WORK_REWIND)
        rc = rewind_cut(&r->revision, &request->call, r->cut_offset, &r->tail);
    return rc != 0 ? rc : revision_finish(&r->revision, &request->call);
}

static int store(struct tier_request *request)
{
    return revision_store(&((struct tier_round *)request->owner)->revision, &request->call);
}

static void on_request(struct tier_request *request, int rc)
{
    struct tier_round *r = request->owner;
    if (r->lacks_marker) {
        tier_bucket_recheck(r->host);
        fail(r, -ERR_ABSENT, "the cluster's sentinel object is missing in the bucket");
    } else if (rc != 0) {
        fail(r, rc, request->call.cause);
    }
}

static void start(struct tier_round *r, enum round_stage stage, int (*run)(struct tier_request *))
{
    r->stage = stage;
    r->request.kind = stage == ROUND_STORING ? TIER_WRITE : TIER_READ;
    r->has_written |= stage == ROUND_STORING;
    tier_request_start(r->host, &r->request, r, run, on_request);
}

/* ---- The manifest ---- */

static struct set_aside entry_of(const struct tier_round *r, enum kept_reason reason,
                                 bool is_last_copy, int64_t from, int64_t to)
{
    return (struct set_aside){.reason = reason,
                              .is_last_copy = is_last_copy,
                              .created_ms = tier_latest_ms(r->host),
                              .id = r->revision.base.manifest,
                              .from = from,
                              .to = to};
}

/* Rule 6. */
static bool keeps_other_history(const struct tier_round *r)
{
    return r->copy_has_more && !r->revision.replaces;
}

static void set_writer(struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    struct manifest *m = &r->revision.manifest;
    const struct histories loaded = m->histories;
    const struct meta_image *image = p->host->image;
    const struct meta_partition *state =
        meta_partition_find(image, p->key.topic_id, p->key.partition);
    m->histories = (struct histories){0};
    m->position = (struct meta_position){0};
    m->generation = 0;
    if (state == NULL || !has_new_formats(p->host)) return;

    m->histories = keeps_other_history(r) ? loaded : meta_histories(state);
    m->position = meta_position_of(image);
    m->generation = image->generation.number;
}

static void set_limits(struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    const struct meta_tier *t = p->tier.committed;
    struct revision *v = &r->revision;
    int64_t end = v->added.end > v->manifest.end ? v->added.end : v->manifest.end;
    v->limits = plan_limits(p, end);
    if (keeps_other_history(r)) v->limits.start = 0;
    if (t == NULL || keeps_other_history(r)) return;

    /* The start of a log that is going to be replaced does not count. */
    if (r->adoption.is_foreign) {
        int64_t start = r->adoption.found.start;
        v->limits.start = start > t->start ? start : t->start;
    }
    if (!t->has_keep_from) return;

    r->below_start = entry_of(r, KEPT_SOURCE_START, false, t->keep_from, v->limits.start);
    r->own_retention = plan_own_retention(p, end);
}

/* A new leader's high watermark may be behind, for as long as its ISR is too small. */
static int64_t watermark_to_store(const struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    const struct manifest *m = &r->revision.manifest;
    int64_t watermark = p->replica.high_watermark;
    /* For rule 5. */
    if (r->work == WORK_CLEAR && !p->config.is_compacted && watermark < m->end) watermark = m->end;
    /* A log may be reset to the offset in an empty copy, so that must be a committed one. */
    if (m->is_copy && (r->work == WORK_CLEAR || manifest_is_empty(m))) return watermark;

    /* Earlier leaders may have committed all of these. A restore must not omit them silently. */
    return watermark > p->replica.epoch_start ? watermark : p->replica.epoch_start;
}

static void start_finishing(struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    struct revision *v = &r->revision;
    struct manifest *m = &v->manifest;
    v->replaces = r->work == WORK_REPLACE || r->work == WORK_CLEAR;
    v->has_changes |= r->upload->needs_manifest;
    set_limits(r);
    v->page_entries = r->host->options->tier.page_entries;
    v->next_id = take_names(r, revision_name_count(v));
    (void)snprintf(m->topic, sizeof m->topic, "%s", p->topic);
    m->written_ms = tier_wall_ms(r->host);
    set_writer(r);
    m->previous = v->base.manifest;
    m->is_copy = (r->mode != TIER_TIERED && r->work != WORK_REWIND) || v->base.is_copy;
    m->high_watermark = watermark_to_store(r);
    start(r, ROUND_FINISHING, finish);
}

/* Returns whether the committed state is still the one that the round has loaded. */
static bool has_same_base(const struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    const struct meta_tier *t = p->tier.committed, *base = &r->revision.base;
    if (tier_commit_result(p) == TIER_COMMIT_PENDING) return false;
    if (t == NULL) return true;

    return object_id_compare(t->manifest, base->manifest) == 0 && !t->needs_download &&
           t->is_copy == r->revision.manifest.is_copy;
}

static void propose(struct tier_round *r)
{
    struct partition *p = r->upload->partition;
    const struct meta_tier *t = p->tier.committed;
    struct meta_tier next = r->revision.summary;
    if (r->work == WORK_ADOPT) {
        /* A fork ends the leader epoch, and this round, before the commit is seen. */
        if (set_aside_has_entry(&r->replaced))
            log_burst(r->host->env, LOG_WARN,
                      "%s-%d: the adopted manifest lacks records of this cluster; the objects with "
                      "offsets %lld to %lld are in the quarantine",
                      p->topic, p->key.partition, (long long)r->replaced.from,
                      (long long)r->replaced.to - 1);
        reconcile_commit_adoption(r->upload, next, r->adoption.forking);
        return;
    }
    if (t != NULL) {
        next.check_epoch = t->check_epoch;
        next.takeover = t->takeover;
        if (!mark_next(r->upload, &next.mark) && t->origin[0] == '\0') next.mark = t->mark;
    }
    tier_commit_state(p, &next);
}

static void store_next(struct tier_round *r)
{
    struct revision *v = &r->revision;
    if (v->output_count == 0 || !has_same_base(r)) {
        end(r);
    } else if (v->stored_count < v->output_count) {
        start(r, ROUND_STORING, store);
    } else {
        r->stage = ROUND_COMMITTING;
        propose(r);
    }
}

static void await_commit(struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    struct revision *v = &r->revision;
    const struct meta_tier *t = p->tier.committed;
    r->is_committed = t != NULL && object_id_compare(t->manifest, v->summary.manifest) == 0;
    if (!r->is_committed) {
        if (tier_commit_result(p) != TIER_COMMIT_PENDING)
            fail(r, -ERR_AGAIN, "the controller has refused the manifest");
        return;
    }
    for (uint32_t i = 0; i < v->added.objects.count; i++)
        r->host->tier.counters.uploaded_bytes += v->added.objects.items[i].bytes;
    r->host->tier.counters.uploaded_objects += v->added.objects.count;
    end(r);
}

/* ---- Uploading ---- */

static bool is_long(const struct tier_round *r)
{
    uint64_t now_ms = env_now_ms(r->host->env);
    if (r->object_count == 0) return false;
    return r->object_count >= OBJECTS_MAX || now_ms - r->began_ms >= DURATION_MAX_MS ||
           !throttle_is_open(tier_copy_quota(r->host), now_ms);
}

/* Skips the records that were deleted meanwhile. Returns false if others are missing. */
static bool skip_deleted(struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    int64_t start = plan_limits(p, INT64_MAX).start;
    if (r->next_offset < start) r->next_offset = start;
    return r->next_offset >= journal_start(p->journal);
}

/* Ends the reading, or the round if the manifest would end too early. */
static void stop_reading(struct tier_round *r, int rc, const char *cause)
{
    r->is_all_begun = true;
    note_error(r, rc, cause);
    if (r->next_offset < r->must_reach) end(r);
}

static void maybe_open_transfer(struct tier_round *r)
{
    struct partition *p = r->upload->partition;
    if (!skip_deleted(r)) {
        stop_reading(r, -ERR_AGAIN, "the local log start offset has changed");
        return;
    }
    int64_t from = r->next_offset, limit = plan_upload_limit(p);
    r->is_all_begun = from >= r->must_reach && (is_long(r) || !plan_is_due(r->upload, from));
    if (r->is_all_begun) return;
    if (from >= limit || (r->must_reach > limit && r->revision.base.object_count == 0)) {
        stop_reading(r, -ERR_AGAIN, "the records that the bucket had are not stable yet");
        return;
    }
    const struct journal_corruption *corruption = journal_corruption(p->journal);
    bool is_before = corruption != NULL && corruption->offset >= from && corruption->offset < limit;
    if (is_before) limit = corruption->offset < r->must_reach ? from : corruption->offset;
    struct journal_range range;
    enum journal_read result = journal_read(p->journal, from, limit, 1, true, &range);
    if (result == JOURNAL_READ_WAIT) return;

    if (result != JOURNAL_READ_OK || (range.size == 0 && is_before)) {
        stop_reading(r, -ERR_CORRUPT, corruption != NULL ? corruption->why : "the log is not open");
    } else if (range.size == 0) {
        r->is_all_begun = true; /* Compaction has removed the rest. */
    } else {
        r->reading = transfer_open(p, &r->revision.dir, begin_object(r), from, limit, &range);
        TAILQ_INSERT_TAIL(&r->transfers, r->reading, link);
    }
}

static void on_transfer_read(struct tier_round *r)
{
    const struct parts *parts = &r->reading->parts;
    r->next_offset = parts->entry.end_offset;
    /* Rule 3. No replica has compacted its log beyond the last stable offset. */
    if (parts->is_compacted && r->mode == TIER_COPY)
        r->must_reach = partition_last_stable(r->upload->partition);
    r->reading = NULL;
}

/* Takes the results of the transfers. Returns the number of their buffers. */
static uint32_t collect_transfers(struct tier_round *r)
{
    if (r->reading != NULL && transfer_is_read(r->reading)) on_transfer_read(r);
    struct transfer *t;
    while ((t = TAILQ_FIRST(&r->transfers)) != NULL && t->is_stored) {
        manifest_append(&r->revision.added, &t->parts.entry, &t->parts.builder.epochs);
        close_transfer(r, t);
    }
    uint32_t buffer_count = 0;
    TAILQ_FOREACH(t, &r->transfers, link)
    {
        buffer_count += t->buffer_count;
        if (t->suspect >= 0) r->upload->suspect = t->suspect;
        if (t->rc != 0) fail(r, t->rc, t->cause);
    }
    return buffer_count;
}

static bool upload_more(struct tier_round *r)
{
    struct journal *j = r->upload->partition->journal;
    uint32_t buffer_count = collect_transfers(r);
    if (r->stage != ROUND_UPLOADING || buffer_count > r->host->options->tier.copier_threads)
        return false;
    /* A pass that began before this round may remove tombstones. */
    if (r->work == WORK_REPLACE && r->mode == TIER_COPY && r->object_count == 0) {
        journal_clean_interrupt(j);
        if (journal_is_cleaning(j)) return false;
    }
    if (r->reading == NULL && !r->is_all_begun) maybe_open_transfer(r);
    if (r->stage != ROUND_UPLOADING) return false;

    if (r->is_all_begun && TAILQ_EMPTY(&r->transfers)) start_finishing(r);
    return r->reading != NULL && !r->reading->is_reading && transfer_read(r->reading);
}

/* ---- Copying inherited objects ---- */

static int copy_object(struct tier_request *request)
{
    const struct object_copy *copy = request->owner;
    return store_copy(&request->call, copy->from.text, copy->to.text);
}

/* The upload reports it until the records are copied or deleted. */
static void note_skipped(struct tier_round *r, int rc, const char *offsets, int64_t end_offset,
                         const char *cause)
{
    struct tier_upload *u = r->upload;
    char text[STORE_CAUSE_SIZE];
    (void)snprintf(text, sizeof text,
                   "offsets %.50s cannot be copied from the source of the restore: %.380s", offsets,
                   cause);
    log_burst(r->host->env, LOG_ERROR, "%s-%d: %s", u->partition->topic,
              u->partition->key.partition, text);
    r->host->tier.counters.upload_errors++;
    r->host->tier.counters.corrupt_reads += rc == -ERR_ABSENT;
    r->has_skipped = true;
    if (u->lost_cause != NULL && end_offset < u->lost_end) return;

    free(u->lost_cause);
    u->lost_cause = strdup(text);
    CHECK(u->lost_cause != NULL);
    u->lost_end = end_offset;
}

static void on_copied(struct tier_request *request, int rc)
{
    struct object_copy *copy = request->owner;
    struct tier_round *r = copy->round;
    if (rc == 0) {
        copy->entry->id = copy->id;
        copy->entry->origin = 0;
        copy->entry->inherited_bytes = 0;
        r->revision.has_changes = true;
    } else if (rc == -ERR_AGAIN) {
        note_error(r, rc, request->call.cause);
        r->is_all_begun = true;
    } else if (r->upload != NULL) {
        char offsets[64];
        (void)snprintf(offsets, sizeof offsets, "%lld to %lld", (long long)copy->entry->base_offset,
                       (long long)copy->entry->end_offset - 1);
        note_skipped(r, rc, offsets, copy->entry->end_offset, request->call.cause);
    }
    LIST_REMOVE(copy, link);
    r->copy_count--;
    free(copy);
}

static void start_copy(struct tier_round *r, struct object_entry *entry)
{
    struct object_copy *copy = zeroed(sizeof *copy);
    copy->round = r;
    copy->entry = entry;
    copy->id = begin_object(r);
    copy->from = manifest_key_of(&r->revision.manifest, OBJECT_DATA, entry);
    copy->to = layout_object(r->revision.dir.text, OBJECT_DATA, copy->id);
    copy->request.kind = TIER_WRITE;
    LIST_INSERT_HEAD(&r->copies, copy, link);
    r->copy_count++;
    throttle_spend(tier_copy_quota(r->host), entry->bytes, env_now_ms(r->host->env));
    tier_request_start(r->host, &copy->request, copy, copy_object, on_copied);
}

/* A copy takes a thread for seconds, so all rounds together leave some to the uploads. */
static bool may_copy(const struct tier_round *r)
{
    struct tier_uploads *uploads = r->host->tier.uploads;
    const struct broker_options *o = r->host->options;
    uint32_t count = 0;
    const struct tier_round *other;
    TAILQ_FOREACH(other, &uploads->rounds, link) count += other->copy_count;
    return (count == 0 || count < o->tier.copier_threads / o->shard_count / 2) &&
           throttle_is_open(tier_copy_quota(r->host), env_now_ms(r->host->env));
}

static bool copy_more(struct tier_round *r)
{
    struct object_entries *list = r->revision.inherited;
    uint32_t count_before = r->object_count;
    while (!r->is_all_begun) {
        uint32_t i = object_entries_find(list, r->next_offset);
        if (i == list->count && list != &r->revision.page) r->next_offset = INT64_MAX;
        r->is_all_begun = i == list->count || is_long(r);
        if (r->is_all_begun || (list->items[i].origin != 0 && !may_copy(r))) break;
        r->next_offset = list->items[i].end_offset;
        if (list->items[i].origin != 0) start_copy(r, &list->items[i]);
    }
    if (r->is_all_begun && r->copy_count == 0) start_finishing(r);
    return r->object_count > count_before;
}

/* ---- After loading ---- */

/* Returns whether the round can go on without the committed manifest. */
static bool recover_from_loss(struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    const struct revision *v = &r->revision;
    const struct meta_tier *t = p->tier.committed;
    if (t == NULL || t->start == t->end || r->work == WORK_CLEAR) return true;

    /* A manifest that the metadata lack may have replaced it. */
    if (!r->upload->has_searched) {
        r->upload->needs_search = true;
        end(r);
        return false;
    }
    if (!t->is_copy && journal_start(p->journal) > t->start) {
        /* With a new list, a sweep would delete the objects, which may be intact. */
        char cause[STORE_CAUSE_SIZE];
        (void)snprintf(cause, sizeof cause,
                       "%.380s. Restore that object, or delete the records below offset %lld",
                       v->why, (long long)journal_start(p->journal));
        fail(r, -ERR_CORRUPT, cause);
        return false;
    }
    log_burst(r->host->env, LOG_WARN, "%s-%d: uploading the log again: its manifest is lost: %s",
              p->topic, p->key.partition, v->why);
    r->work = WORK_REPLACE;
    return true;
}

/* Rule 5. Returns an offset above which no follower's log starts. */
static int64_t follower_start_max(const struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    const struct replica *replica = &p->replica;
    const struct manifest *m = &r->revision.manifest;
    CHECK(r->mode == TIER_TIERED);
    if (replica->peer_count == 0) return 0;

    /* A follower may be absent. It has removed only records from before tiering ended. */
    int64_t start = m->is_copy ? m->high_watermark : 0;
    for (uint32_t i = 0; i < replica->peer_count; i++) {
        const struct replica_peer *peer = &replica->peers[i];
        if (peer->has_fetched && peer->start > start) start = peer->start;
    }
    /* Those were stable, which a new leader may not know yet. */
    int64_t limit = plan_upload_limit(p);
    if (replica->high_watermark < replica->epoch_start) limit = replica->epoch_start;
    return start < limit ? start : limit;
}

/* Sets where the uploads begin, and how far they must go. */
static void choose_range(struct tier_round *r)
{
    const struct partition *p = r->upload->partition;
    const struct revision *v = &r->revision;
    bool is_copy = r->mode == TIER_COPY;
    int64_t local = journal_start(p->journal);
    r->upload->is_replacing = r->work == WORK_REPLACE;
    r->next_offset = r->work == WORK_REPLACE ? v->base.start : v->manifest.end;
    r->must_reach = is_copy ? 0 : v->base.end;
    if (is_copy && r->work == WORK_REPLACE) r->must_reach = partition_last_stable(p);
    if (r->mode == TIER_TIERED && v->base.start == v->base.end && plan_uploads(p))
        r->must_reach = follower_start_max(r);
    r->is_all_begun = r->work == WORK_CLEAR || r->work == WORK_REWIND || r->work == WORK_ADOPT ||
                      r->work == WORK_MANIFEST;
    if (r->is_all_begun || skip_deleted(r)) return;

    bool has_records = r->next_offset > plan_limits(p, INT64_MAX).start;
    bool is_repair = r->missing.entry.end_offset > 0;
    if (!has_records || !r->upload->has_searched || is_repair) {
        end(r); /* The next plan handles the new local start. */
        return;
    }
    if (plan_is_due(r->upload, local))
        log_error(r->host->env,
                  "%s-%d: offsets %lld to %lld are neither in the bucket nor in the local log: "
                  "reading them fails",
                  p->topic, p->key.partition, (long long)r->next_offset, (long long)local - 1);
    r->next_offset = local;
}

static void begin_work(struct tier_round *r)
{
    const struct revision *v = &r->revision;
    if (r->work == WORK_ADOPT && !v->is_adopted) {
        end(r);
        return;
    }
    if (v->is_lost && !recover_from_loss(r)) return;
    if (v->lost_end > 0) {
        char offsets[64];
        (void)snprintf(offsets, sizeof offsets, "below %lld", (long long)v->lost_end);
        note_skipped(r, -ERR_ABSENT, offsets, v->lost_end, v->why);
    }

    r->stage = r->work == WORK_INHERIT ? ROUND_COPYING : ROUND_UPLOADING;
    if (r->stage == ROUND_UPLOADING) choose_range(r);
}

/* ---- Before loading ---- */

/* Returns the name that those of the round must exceed. */
static struct object_id highest_name(const struct tier_round *r)
{
    struct object_id id = r->revision.base.manifest;
    if (object_id_compare(r->upload->foreign, id) > 0) id = r->upload->foreign;
    return object_id_compare(r->adoption.highest, id) > 0 ? r->adoption.highest : id;
}

/* Rule 4. It precedes the loading, which may store an entry. The proposal changes nothing, or
 * creates an empty record. */
static void confirm_or_load(struct tier_round *r)
{
    struct partition *p = r->upload->partition;
    int32_t epoch = r->highest.leader_epoch;
    if (epoch <= r->upload->leader_epoch || epoch <= r->revision.base.manifest.leader_epoch) {
        start(r, ROUND_LOADING, load);
        return;
    }
    struct meta_tier empty = meta_tier_empty(0, -1, r->mode == TIER_COPY);
    r->stage = ROUND_CONFIRMING;
    tier_commit_state(p, p->tier.committed != NULL ? p->tier.committed : &empty);
}

static void await_confirmation(struct tier_round *r)
{
    enum tier_commit_result result = tier_commit_result(r->upload->partition);
    if (result == TIER_COMMIT_DONE) {
        start(r, ROUND_LOADING, load);
    } else if (result != TIER_COMMIT_PENDING) {
        fail(r, -ERR_AGAIN, "the controller has not confirmed this leader");
    }
}

/* ---- The stages ---- */

static bool step(struct tier_round *r)
{
    if (r->request.is_active) return false;
    if (r->stage < ROUND_COMMITTING) {
        const struct partition *p = r->upload->partition;
        if (p->steps.truncation_count != r->truncation_count || plan_mode(p) != r->mode) end(r);
        if (r->stage != ROUND_ENDING && p->state != PARTITION_READY) return false;
    }
    switch (r->stage) {
    case ROUND_CONFIRMING: await_confirmation(r); return false;
    case ROUND_LOADING: begin_work(r); return false;
    case ROUND_UPLOADING: return upload_more(r);
    case ROUND_COPYING: return copy_more(r);
    case ROUND_FINISHING:
    case ROUND_STORING: store_next(r); return false;
    case ROUND_COMMITTING: await_commit(r); return false;
    case ROUND_ENDING:
        close_transfers(r, false);
        if (TAILQ_EMPTY(&r->transfers) && r->copy_count == 0) r->stage = ROUND_OVER;
        return false;
    case ROUND_OVER: return false;
    }
    UNREACHABLE();
}

bool round_advance(struct tier_round *r)
{
    bool has_used = false;
    enum round_stage before;
    do {
        before = r->stage;
        has_used |= step(r);
    } while (r->stage != before);
    return has_used;
}

/* Rule 2, for the records of the committed manifest that the other cluster's lacks. Those that it
 * has deleted were the same in both, and are no last copy. */
static void plan_adoption(struct tier_round *r)
{
    const struct tier_finding *f = &r->adoption;
    const struct meta_tier *base = &r->revision.base;
    if (!f->is_foreign || base->object_count == 0) return;

    bool has_own_tail = f->common_end < base->end;
    int64_t from = f->found.start > base->start ? base->start : f->shared_end;
    r->replaced = entry_of(r, KEPT_REPLACED, has_own_tail, from, base->end);
}

void round_open(struct tier_upload *u, enum tier_work work)
{
    struct partition *p = u->partition;
    struct tier_uploads *uploads = p->host->tier.uploads;
    CHECK(u->round == NULL);
    CHECK(work >= WORK_ADOPT);
    CHECK(tier_commit_result(p) != TIER_COMMIT_PENDING);

    struct tier_round *r = u->round = zeroed(sizeof *r);
    r->host = p->host;
    r->upload = u;
    r->work = work;
    r->mode = plan_mode(p);
    r->began_ms = env_now_ms(p->host->env);
    r->truncation_count = p->steps.truncation_count;
    r->first_id = round_next_name(u);
    r->next_offset = u->inherit_from;
    r->cut_offset = p->mirror.bucket_cut;
    TAILQ_INIT(&r->transfers);
    if (work == WORK_APPEND) r->missing = tier_verify_take_repair(p);
    r->cluster_dir = tier_bucket_dir(p->host);
    plan_revision(p, &r->revision);
    if (work == WORK_ADOPT) {
        r->adoption = *u->reconcile.finding;
        plan_adoption(r);
    }
    r->copy_has_more = work != WORK_ADOPT && plan_copy_has_more(u);
    if ((work == WORK_REPLACE || work == WORK_CLEAR) && r->copy_has_more)
        r->replaced = entry_of(r, KEPT_REPLACED, true, 0, INT64_MAX);
    if (work == WORK_REWIND) r->tail = entry_of(r, KEPT_REWIND, true, 0, 0);
    TAILQ_INSERT_TAIL(&uploads->rounds, r, link);
    uploads->round_count++;
    r->highest = highest_name(r);
    confirm_or_load(r);
}
