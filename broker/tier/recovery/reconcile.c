#include "broker/tier/recovery/reconcile.h"

#include <stdio.h>

#include "broker/log_dirs/dirs.h"
#include "broker/partition/steps/followers.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/partition/write/produce.h"
#include "broker/tier/bucket.h"
#include "broker/tier/recovery/bucket_verdict.h"
#include "broker/tier/recovery/search.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"
#include "proto/meta/meta_history.h"

#define PATIENCE_MS 5000 /* Of rule 2. */
#define RETRY_MS 100
#define LEASE_RETRY_MS 1000
#define FULL_RETRY_MS 1000
#define SEARCHES_PER_THREAD 2u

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

static bool can_fork(const struct partition *p)
{
    return meta_feature_level(p->host->image, META_FEATURE_METADATA) >= META_LEVEL_HISTORY;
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
    if (u->reconcile.markers.tier_end == t->end) return false;

    int64_t first_open = producers_first_open(&p->producers);
    return journal_start(p->journal) == t->end || (first_open >= 0 && first_open < t->end);
}

/* A reset to the tier end leaves no producer from before it, and no record from before the
 * election. Local retention may bring the log start there, too. */
static bool has_state_from_before(const struct partition *p, int64_t tier_end)
{
    if (journal_start(p->journal) != tier_end) return true;
    if (journal_assigned(p->journal) > tier_end && partition_unreconciled_from(p) > tier_end)
        return true;

    uint32_t count;
    struct producer_state *known = producers_list(&p->producers, &count);
    bool has_older = false;
    for (uint32_t i = 0; i < count && !has_older; i++) {
        int64_t last = producers_last_offset(&p->producers, known[i].id);
        has_older = last >= 0 && last < tier_end;
    }
    free(known);
    return has_older;
}

/* Rule 10. */
static bool may_lack_unknown_markers(struct tier_upload *u)
{
    const struct partition *p = u->partition;
    struct tier_reconcile *x = &u->reconcile;
    if (x->markers.are_unwritten) return true;
    if (reconcile_is_done(u) || !may_lack_markers(u)) return false;

    int64_t end = p->tier.committed->end;
    if (x->known_end == end && x->known_truncation_count == p->steps.truncation_count) return false;
    if (!has_state_from_before(p, end)) return true;

    x->known_end = end;
    x->known_truncation_count = p->steps.truncation_count;
    return false;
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

static void append_markers(struct tier_upload *u)
{
    struct partition *p = u->partition;
    struct tier_markers *m = &u->reconcile.markers;
    int64_t end = journal_assigned(p->journal);
    end_transactions(p, m->transactions);
    m->log_end = journal_assigned(p->journal);
    m->are_unwritten = m->log_end > end;
    m->truncation_count = p->steps.truncation_count;
    m->drop_count = p->steps.drop_count;
    m->retry_due_ms = now_of(u) + FULL_RETRY_MS;
    if (!m->are_unwritten) open_transactions_close(&m->transactions);
}

static void forget_markers(struct tier_markers *m)
{
    open_transactions_close(&m->transactions);
    *m = (struct tier_markers){0};
}

/* ---- The verdict ---- */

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

/* Rule 5. A download brings no transaction markers, and the copy must have every tombstone after
 * the log's end. The coordinators of the internal topics do not wait for a download. */
static bool is_prefix_of_copy(const struct partition *p, const struct manifest *m)
{
    int64_t last = journal_assigned(p->journal) - 1;
    if (plan_mode(p) != TIER_COPY || !m->is_copy || p->is_internal || m->end <= last + 1)
        return false;
    if (last < 0) return !plan_is_rewound(p);
    if (last < journal_start(p->journal) || last < m->start || partition_is_mirrored(p))
        return false;
    if (producers_first_open(&p->producers) >= 0 || !may_reach_min_isr(p)) return false;

    int32_t epoch = epochs_of(journal_epochs(p->journal), last);
    if (epoch < 0 || epoch != epochs_of(&m->epochs, last)) return false;

    /* Those tombstones were written later than the last record, and the copy read them earlier than
     * its manifest was written. */
    struct journal_segment s = journal_segment_at(p->journal, last);
    int64_t last_ms = s.max_timestamp_ms < s.written_ms ? s.max_timestamp_ms : s.written_ms;
    return last_ms >= 0 && m->written_ms - last_ms < p->config.delete_retention_ms;
}

/* Without a fork, only a log that ends before the bucket is reset, and a download continues it. */
static bool may_adopt_without_fork(const struct bucket_facts *f)
{
    if (f->mode == TIER_COPY) return f->is_prefix;
    return f->is_lost || bucket_found_end(f) > f->local_end || f->committed->end == f->local_end;
}

static struct bucket_facts facts_of(const struct partition *p, const struct meta_partition *state,
                                    const struct tier_search *s)
{
    const struct search_manifest *found = &s->found;
    struct bucket_facts f = {
        .committed = &s->revision.base,
        .log_epochs = journal_epochs(p->journal),
        .local_start = journal_start(p->journal),
        .local_end = journal_assigned(p->journal),
        .high_watermark = p->replica.high_watermark,
        .shared_end = s->shared_end,
        .mode = plan_mode(p),
        .is_lost = s->revision.is_lost,
        .is_damaged = s->missing_count > 0,
        .is_owner = s->was_owner,
        .is_takeover = p->tier.takeover != 0,
        .keeps_bucket = p->tier.keeps_bucket,
    };
    if (found->summary.manifest_size == 0) return f;

    struct histories own = meta_histories(state), other = found->manifest.histories;
    if (other.count == 0) other = meta_log_histories(state, NULL, found->summary.end_epoch);
    f.found = &found->summary;
    f.found_epochs = &found->manifest.epochs;
    f.found_watermark = found->manifest.high_watermark;
    f.relation = found->relation;
    f.match = history_compare(&own, &other);
    f.has_histories = found->manifest.histories.count > 0;
    /* A mirror's log has the leader epochs of its source. */
    f.is_from_files = f.has_histories && !partition_is_mirrored(p) && p->host->log_dirs != NULL &&
                      !p->host->log_dirs->dirs[p->dir].is_witness;
    bool may_undo_cut = plan_may_undo_cut(p, found->summary.manifest);
    f.is_prefix = !may_undo_cut && is_prefix_of_copy(p, &found->manifest);
    f.may_adopt = !p->is_internal && !may_undo_cut && !s->has_entry &&
                  (can_fork(p) || may_adopt_without_fork(&f));
    return f;
}

/* What `jackdaw takeover --dry-run` shows. */
static struct tier_comparison comparison_of(struct bucket_facts f, const struct tier_search *s)
{
    struct tier_comparison c = {.is_manifest_lost = f.is_lost,
                                .is_last_corrupt = s->is_last_corrupt};
    f.is_takeover = f.keeps_bucket = true;
    if (f.found == NULL || CANARY(dry_run_omits) ||
        !bucket_is_foreign(f.relation, f.is_owner, f.is_takeover))
        return c;

    struct bucket_verdict verdict = bucket_verdict_of(&f);
    if (verdict.action == BUCKET_CONTINUE) return c;

    c.other_end = bucket_found_end(&f);
    c.other_start = f.found->object_count > 0 ? f.found->start : c.other_end;
    c.common_end = verdict.common_end;
    c.would_adopt = verdict.action == BUCKET_ADOPT;
    f.is_damaged = false;
    if (bucket_verdict_of(&f).action == BUCKET_ADOPT) c.other_missing = s->missing_count;
    return c;
}

static struct tier_finding *finding_from(const struct partition *p,
                                         const struct meta_partition *state,
                                         const struct tier_search *s, const struct bucket_facts *f)
{
    struct bucket_verdict verdict = bucket_verdict_of(f);
    struct tier_finding *x = zeroed(sizeof *x);
    x->found = s->found.summary;
    if (f->found != NULL && f->found->object_count == 0)
        x->found.start = x->found.end = bucket_found_end(f);
    x->highest = s->highest;
    x->shared_end = s->shared_end;
    x->common_end = verdict.common_end;
    x->version = s->revision.base.version;
    x->generation = s->generation;
    x->has_transactions = s->needs_transactions;
    x->is_lost = f->is_lost;
    x->adopts = verdict.action == BUCKET_ADOPT;
    x->is_foreign = verdict.fork == TIER_FORK_ADOPT;
    x->sets_aside = verdict.action == BUCKET_SET_ASIDE;
    x->downloads = !x->adopts && !f->is_lost && is_prefix_of_copy(p, &s->revision.manifest);
    /* A leader without its lease may be outdated, and so may its verdict. */
    x->is_final = s->was_owner && (verdict.action == BUCKET_CONTINUE || partition_holds_lease(p));

    /* A partition that was created after the takeover has nothing to fork. An empty one from copied
     * files has had a break, and the other cluster may have written to it. */
    bool is_new = f->local_end == 0 && s->names.count == 0 && state->break_index == 0;
    if (verdict.fork == TIER_FORK_NONE || !can_fork(p) || is_new) return x;

    int32_t epoch = s->highest.leader_epoch;
    if (x->found.end_epoch > epoch) epoch = x->found.end_epoch;
    x->forking = (struct tier_forking){verdict.fork, verdict.common_end, epoch};
    return x;
}

/* ---- Searches ---- */

static void forget_finding(struct tier_reconcile *x)
{
    free(x->finding);
    x->finding = NULL;
}

static void close_search(struct tier_uploads *uploads, struct tier_search *s)
{
    if (s->upload != NULL) s->upload->reconcile.search = NULL;
    LIST_REMOVE(s, link);
    uploads->search_count--;
    search_close(s);
}

static void note_result(struct tier_upload *u, int rc, const char *cause)
{
    struct tier_reconcile *x = &u->reconcile;
    struct partition_host *host = u->partition->host;
    free(x->cause);
    x->cause = NULL;
    x->failure_count = rc == 0 ? 0 : x->failure_count + 1;
    if (rc == 0) return;

    host->tier.counters.upload_errors++;
    x->retry_due_ms = now_of(u) + tier_backoff_ms(host->tier.uploads, x->failure_count);
    x->is_outage = tier_request_is_temporary(rc);
    x->cause = strdup(cause);
    CHECK(x->cause != NULL);
}

static void on_set_aside(struct tier_search *s, int rc)
{
    struct tier_upload *u = s->upload;
    if (u != NULL && !s->host->is_stopping) {
        const struct partition *p = u->partition;
        note_result(u, rc, s->request.call.cause);
        if (rc != 0) forget_finding(&u->reconcile);
        if (rc == 0 && set_aside_has_entry(&s->entry) && !s->has_entry)
            log_burst(s->host->env, LOG_WARN,
                      "%s-%d: the bucket has offsets %lld to %lld of another history; they are in "
                      "the quarantine",
                      p->topic, p->key.partition, (long long)s->entry.from,
                      (long long)s->entry.to - 1);
        check_now(u);
    }
    close_search(s->host->tier.uploads, s);
}

static bool is_outdated(const struct tier_search *s, const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    if (!partition_leads(p) || p->replica.leader_epoch != s->upload->leader_epoch) return true;

    return p->state != PARTITION_READY || p->steps.truncation_count != s->truncation_count ||
           (t != NULL && t->version != s->revision.base.version);
}

/* Returns false if the markers must wait. */
static bool maybe_end_transactions(struct tier_upload *u, struct tier_search *s,
                                   const struct tier_finding *finding)
{
    struct partition *p = u->partition;
    bool has_more = finding->found.end > journal_assigned(p->journal);
    if (!s->needs_transactions || finding->adopts || (has_more && !finding->is_final)) return true;
    if (!produce_may_append(p)) return false;

    struct tier_markers *m = &u->reconcile.markers;
    forget_markers(m);
    m->tier_end = s->revision.base.end;
    if (!s->transactions.has_result || CANARY(tier_leaves_unended)) return true;

    m->transactions = s->transactions.all;
    s->transactions.all = NULL;
    append_markers(u);
    return true;
}

/* Rule 8. */
static bool needs_confirmation(const struct tier_upload *u, const struct tier_finding *f)
{
    return f->sets_aside && f->found.manifest.leader_epoch > u->leader_epoch &&
           object_id_compare(f->found.manifest, u->reconcile.confirmed) != 0;
}

/* The proposal changes nothing, or creates an empty record. */
static void ask_for_confirmation(struct tier_upload *u, const struct tier_search *s)
{
    struct partition *p = u->partition;
    if (tier_commit_result(p) == TIER_COMMIT_PENDING) return;

    u->reconcile.confirming = s->found.summary.manifest;
    tier_commit_state(p, p->tier.committed != NULL ? p->tier.committed : &s->revision.base);
}

static void take_result(struct tier_upload *u, struct tier_search *s)
{
    struct partition *p = u->partition;
    struct tier_reconcile *x = &u->reconcile;
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    forget_finding(x);
    if (state == NULL || is_outdated(s, p)) return;

    /* An ordinary search may follow the trial before the operator has read its result. */
    if (s->checks_foreign) {
        x->checked = s->found.summary.manifest;
        x->missing_count = s->missing_count;
    } else if (object_id_compare(x->checked, s->found.summary.manifest) == 0) {
        s->missing_count = x->missing_count;
    }
    struct bucket_facts facts = facts_of(p, state, s);
    x->comparison = comparison_of(facts, s);
    x->wants_trial = false;
    if (s->is_trial) return;

    x->finding = finding_from(p, state, s, &facts);
    if (CANARY(tier_judges_unconfirmed)) {
        x->finding->is_final = s->was_owner;
    } else if (x->finding->is_final && needs_confirmation(u, x->finding)) {
        x->finding->is_final = false;
        ask_for_confirmation(u, s);
    }
    if (!maybe_end_transactions(u, s, x->finding)) forget_finding(x);
    if (x->finding == NULL) {
        x->retry_due_ms = now_of(u) + RETRY_MS;
    } else if (s->was_owner && !x->finding->is_final) {
        x->retry_due_ms = now_of(u) + LEASE_RETRY_MS;
    }
}

static void on_searched(struct tier_search *s, int rc)
{
    struct tier_uploads *uploads = s->host->tier.uploads;
    struct tier_upload *u = s->upload;
    if (u == NULL || s->host->is_stopping) {
        close_search(uploads, s);
        return;
    }
    struct tier_reconcile *x = &u->reconcile;
    note_result(u, rc, s->request.call.cause);
    if (rc == 0 && x->finding == NULL) uploads->searched_ms = now_of(u);
    if (rc == 0) take_result(u, s);
    check_now(u);
    struct tier_finding *f = rc == 0 && !s->is_trial ? x->finding : NULL;
    s->sets_aside = f != NULL && f->sets_aside;
    s->takes_back = f != NULL && s->is_takeover && !f->adopts && !f->is_lost &&
                    s->revision.base.object_count > 0;
    if ((s->sets_aside || s->takes_back) && f->is_final) {
        f->is_final = tier_bucket_is_ready(s->host);
        if (f->is_final) {
            search_change_entries(s, on_set_aside);
            return;
        }
    }
    close_search(uploads, s);
}

static void start_search(struct tier_upload *u)
{
    struct partition *p = u->partition;
    struct tier_uploads *uploads = p->host->tier.uploads;
    struct tier_reconcile *x = &u->reconcile;
    struct tier_search *s = x->search = zeroed(sizeof *s);
    s->upload = u;
    s->on_ended = on_searched;
    s->truncation_count = p->steps.truncation_count;
    s->was_owner = tier_bucket_is_ready(p->host);
    s->generation = uploads->bucket.highest.number;
    s->is_trial = x->wants_trial;
    s->is_takeover = p->tier.takeover != 0 || s->is_trial;
    s->checks_foreign = !p->is_internal && s->is_takeover &&
                        (s->is_trial ? uploads->is_trial_asked : p->tier.keeps_bucket);
    s->needs_transactions = !s->is_trial && !reconcile_is_done(u) && may_lack_markers(u);
    LIST_INSERT_HEAD(&uploads->searches, s, link);
    uploads->search_count++;
    search_start(s, p);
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
            if (!reconcile_is_done(u) || u->reconcile.finding != NULL) check_now(u);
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
    forget_finding(x);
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
    forget_markers(&u->reconcile.markers);
    free(u->reconcile.cause);
    u->reconcile = (struct tier_reconcile){0};
}

void reconcile_close(struct tier_uploads *uploads)
{
    for (struct tier_search *s = LIST_FIRST(&uploads->searches), *next; s != NULL; s = next) {
        next = LIST_NEXT(s, link);
        close_search(uploads, s);
    }
}

void tier_compare_all(struct partition_host *host)
{
    if (host->tier.uploads == NULL) return;

    host->tier.uploads->is_trial_asked = true;
    struct tier_upload *u;
    TAILQ_FOREACH(u, &host->tier.uploads->all, link)
    {
        /* The takeover that is under way searches by itself. */
        if (u->partition->tier.takeover != 0 && !tier_bucket_is_behind(host)) continue;
        if (u->round == NULL) forget_search(u);
        u->reconcile.wants_trial = true;
        check_now(u);
    }
}

/* ---- Decisions ---- */

bool reconcile_is_done(const struct tier_upload *u)
{
    const struct partition *p = u->partition;
    return !partition_needs_search(p) ||
           (u->reconcile.is_done && u->reconcile.takeover == p->tier.takeover);
}

/* A takeover shows another cluster also to a leader that has never reached the store. Copied files
 * show none, and a clone may have no access to the store. */
static bool knows_other_cluster(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    return tier_bucket_role(p->host) == BUCKET_BEHIND ||
           (p->tier.takeover != 0 && t != NULL && t->manifest_size > 0);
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
static void refuse_writes(struct tier_upload *u, int64_t end, bool is_owner,
                          struct reconcile_step *out)
{
    struct partition *p = u->partition;
    u->reconcile.has_found_later = true;
    if (p->tier.takeover == 0 || partition_access(p) == TIER_ACCESS_ALL)
        set_access(p, TIER_ACCESS_READ);
    if (is_owner) return;

    (void)snprintf(out->fault, sizeof out->fault,
                   "the bucket has records up to offset %lld that the log lacks, so the partition "
                   "refuses writes until this cluster owns its directory there",
                   (long long)end - 1);
}

static int32_t check_epoch_of(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    if (t != NULL && t->check_epoch != 0) return t->check_epoch;
    return p->replica.leader_epoch > 0 ? p->replica.leader_epoch : 1;
}

/* The bucket may have objects that the metadata lack, also below the log. So it starts at 0. */
void reconcile_propose_first(struct partition *p)
{
    CHECK(p->tier.committed == NULL);

    struct meta_tier first = meta_tier_empty(0, -1, plan_mode(p) != TIER_TIERED);
    first.check_epoch = check_epoch_of(p);
    tier_commit_state(p, &first);
}

/* Rule 1. Clients may write at this moment, so the metadata must first make them wait. */
static void demand_search(struct tier_upload *u)
{
    struct partition *p = u->partition;
    set_access(p, TIER_ACCESS_UNDECIDED);
    u->reconcile.is_done = false;
    u->reconcile.has_found_later = true;
    if (p->tier.committed == NULL) {
        reconcile_propose_first(p);
        return;
    }
    struct meta_tier next = *p->tier.committed;
    next.check_epoch = check_epoch_of(p);
    tier_commit_state(p, &next);
}

void reconcile_commit_adoption(struct tier_upload *u, struct meta_tier next,
                               struct tier_forking forking)
{
    struct partition *p = u->partition;
    const struct meta_tier *t = p->tier.committed;
    if (next.start < next.end)
        log_burst(
            p->host->env, LOG_WARN,
            "%s-%d: the metadata lack a manifest of the bucket: adopting offsets %lld to %lld",
            p->topic, p->key.partition, (long long)next.start, (long long)next.end - 1);
    else
        log_burst(p->host->env, LOG_WARN,
                  "%s-%d: the bucket shows that the records below offset %lld are deleted; "
                  "continuing there",
                  p->topic, p->key.partition, (long long)next.end);
    u->verdict_count++;
    next.mark = (struct tier_mark){0};
    next.needs_download = next.is_copy && next.object_count > 0;
    next.check_epoch = t != NULL ? t->check_epoch : 0;
    next.takeover = t != NULL ? t->takeover : 0;
    if (forking.kind != TIER_FORK_NONE) {
        /* Rule 7. The next leader still has to end the transactions. */
        next.takeover = p->tier.takeover;
        next.check_epoch = check_epoch_of(p);
    }
    tier_commit_fork(p, &next, forking);
}

/* Rule 5. */
static void download_copy(struct tier_upload *u)
{
    struct partition *p = u->partition;
    log_burst(p->host->env, LOG_WARN,
              "%s-%d: the leader's log ends at offset %lld, so it uses the copy in the bucket",
              p->topic, p->key.partition, (long long)journal_assigned(p->journal));
    struct meta_tier next = *p->tier.committed;
    next.needs_download = true;
    tier_commit_state(p, &next);
    forget_finding(&u->reconcile);
    u->reconcile.retry_due_ms = now_of(u) + RETRY_MS;
}

/* The partition is going to start at its local start. The metadata may have lost an upload whose
 * manifest is gone, too. */
static void report_unlisted_start(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    int64_t local = journal_start(p->journal);
    if (t == NULL || plan_mode(p) != TIER_TIERED || t->start < t->end) return;
    if (local <= t->start || meta_last_recovery(p->host->image) == NULL) return;

    log_warn(p->host->env,
             "%s-%d: offsets %lld to %lld are in no manifest and not in the local log after a "
             "recovery of the quorum; they are lost unless retention or a trim has deleted them",
             p->topic, p->key.partition, (long long)t->start, (long long)local - 1);
}

/* The next leader must have the markers. */
static void finish(struct tier_upload *u)
{
    struct partition *p = u->partition;
    struct tier_reconcile *x = &u->reconcile;
    const struct tier_finding *finding = x->finding;
    const struct meta_tier *t = p->tier.committed;
    if (x->markers.are_unwritten || p->replica.high_watermark < x->markers.log_end) return;

    /* A restore takes the manifest with the highest name. */
    if (object_id_compare(finding->highest, t != NULL ? t->manifest : (struct object_id){0}) > 0) {
        u->foreign = finding->highest;
        u->needs_manifest = true;
    }
    u->has_searched = u->knows_bucket = true;
    u->needs_search = false;
    u->verdict_count += finding->sets_aside;
    if (t != NULL && (!reconcile_is_done(u) || finding->sets_aside)) {
        report_unlisted_start(p);
        struct meta_tier next = *t;
        next.check_epoch = 0;
        if (p->tier.takeover != 0 || next.takeover < 0) next.takeover = p->tier.takeover;
        if (finding->sets_aside) next.mark = (struct tier_mark){0};
        tier_commit_fork(p, &next, finding->forking);
        x->is_done = x->is_proposed = true;
    }
    forget_finding(x);
    check_now(u);
}

/* Rules 1, 6 and 9. */
static void update_access(struct tier_upload *u, bool may_act, struct reconcile_step *out)
{
    struct partition *p = u->partition;
    const struct tier_finding *f = u->reconcile.finding;
    bool has_more = f->found.end > journal_assigned(p->journal);
    bool may_adopt_later = !may_act && (f->sets_aside || f->found.object_count == 0);
    if (f->downloads) {
        refuse_writes(u, p->tier.committed->end, may_act, out);
    } else if (f->is_foreign || (has_more && (f->adopts || may_adopt_later))) {
        refuse_writes(u, f->found.end, may_act, out);
    } else if (!f->adopts || p->tier.takeover == 0) {
        bool waits = u->reconcile.markers.are_unwritten && partition_access(p) != TIER_ACCESS_ALL;
        u->reconcile.has_found_later = false;
        set_access(p, waits ? TIER_ACCESS_READ : TIER_ACCESS_ALL);
    }
}

/* `may_act`: rule 4. */
static void apply_finding(struct tier_upload *u, bool may_act, struct reconcile_step *out)
{
    struct partition *p = u->partition;
    const struct tier_finding *f = u->reconcile.finding;
    bool blocks = !reconcile_is_done(u) && partition_needs_reconciling(p);
    if (blocks) update_access(u, may_act, out);
    if (!may_act && out->fault[0] == '\0' && f->found.manifest_size > 0 &&
        (f->adopts || f->is_lost))
        (void)snprintf(out->fault, sizeof out->fault,
                       "the metadata lack the bucket's last manifest, so older records may be "
                       "unreadable until this cluster owns its directory there; delete no records");
    if (!may_act || tier_commit_result(p) == TIER_COMMIT_PENDING) return;

    if (f->adopts && !blocks && f->found.end > journal_assigned(p->journal)) {
        demand_search(u);
        forget_finding(&u->reconcile);
    } else if (f->adopts) {
        out->adopts = true;
    } else if (f->downloads && blocks) {
        download_copy(u);
    } else {
        finish(u);
    }
}

/* Returns whether the last search, if there was one, no longer answers the question. */
static bool needs_search(struct tier_upload *u, bool is_owner)
{
    const struct partition *p = u->partition;
    struct tier_reconcile *x = &u->reconcile;
    const struct meta_tier *t = p->tier.committed;
    if (x->finding != NULL && x->finding->version != (t != NULL ? t->version : 0)) forget_search(u);
    if (x->finding == NULL) return true;
    /* Local retention may have reached the tier end since. */
    if (p->tier.may_lack_markers && !x->finding->has_transactions && may_lack_markers(u))
        return true;

    bool has_run_on = tier_bucket_is_behind(p->host) &&
                      x->finding->generation != p->host->tier.uploads->bucket.highest.number;
    return (is_owner && !x->finding->is_final) || has_run_on;
}

static void maybe_queue(struct tier_upload *u, bool is_due, struct reconcile_step *out)
{
    const struct tier_reconcile *x = &u->reconcile;
    if (is_due && x->retry_due_ms > now_of(u) && x->retry_due_ms < out->due_ms)
        out->due_ms = x->retry_due_ms;
    set_queued(u, is_due && x->search == NULL && x->retry_due_ms <= now_of(u));
    if (!is_due || x->cause == NULL) return;

    (void)snprintf(out->fault, sizeof out->fault, "%s", x->cause);
    out->is_outage = x->is_outage;
}

/* The leader compares again if the controller has refused the result. */
static void settle_proposal(struct tier_upload *u)
{
    struct tier_reconcile *x = &u->reconcile;
    enum tier_commit_result result = tier_commit_result(u->partition);
    if (!x->is_proposed || result == TIER_COMMIT_PENDING) return;

    x->is_proposed = false;
    if (result != TIER_COMMIT_REFUSED) return;

    x->is_done = false;
    x->retry_due_ms = now_of(u) + PATIENCE_MS;
}

/* Rule 8. The next search judges the manifest again, by an image that is later than it. */
static void settle_confirmation(struct tier_upload *u)
{
    struct tier_reconcile *x = &u->reconcile;
    enum tier_commit_result result = tier_commit_result(u->partition);
    if (x->confirming.leader_epoch == 0 || result == TIER_COMMIT_PENDING) return;

    if (result == TIER_COMMIT_DONE) {
        x->confirmed = x->confirming;
        x->retry_due_ms = 0;
    }
    x->confirming = (struct object_id){0};
}

/* Rule 9. */
static void settle_markers(struct tier_upload *u, struct reconcile_step *out)
{
    const struct partition *p = u->partition;
    const struct meta_tier *t = p->tier.committed;
    struct tier_markers *m = &u->reconcile.markers;
    if (!m->are_unwritten) return;

    if (t == NULL || t->end != m->tier_end || p->steps.truncation_count != m->truncation_count) {
        forget_markers(m);
        forget_search(u);
    } else if (p->steps.drop_count != m->drop_count) {
        if (m->retry_due_ms <= now_of(u) && produce_may_append(p)) append_markers(u);
    } else if (journal_written(p->journal) >= m->log_end) {
        m->are_unwritten = false;
        open_transactions_close(&m->transactions);
    }
    if (m->are_unwritten) out->due_ms = now_of(u) + RETRY_MS;
}

bool reconcile_advance(struct tier_upload *u, bool is_asked, struct reconcile_step *out)
{
    struct partition *p = u->partition;
    struct tier_reconcile *x = &u->reconcile;
    CHECK(p->state == PARTITION_READY);
    CHECK(u->round == NULL);
    *out = (struct reconcile_step){.due_ms = ENV_NEVER};
    settle_proposal(u);
    settle_confirmation(u);
    settle_markers(u, out);
    p->tier.may_lack_markers = may_lack_unknown_markers(u);
    if (reconcile_is_done(u) && !is_asked) {
        x->began_ms = 0;
        if (!x->wants_trial) forget_search(u);
        maybe_queue(u, x->wants_trial, out);
        return !x->wants_trial;
    }
    if (x->began_ms == 0 || x->takeover != p->tier.takeover) {
        forget_search(u);
        x->began_ms = now_of(u);
        x->is_done &= x->takeover == p->tier.takeover;
        x->takeover = p->tier.takeover;
    }
    if (p->tier.committed == NULL && !is_asked) {
        if (tier_commit_result(p) != TIER_COMMIT_PENDING) reconcile_propose_first(p);
        limit_wait(u, out);
        return false;
    }
    bool is_owner = tier_bucket_is_ready(p->host);
    maybe_queue(u, needs_search(u, is_owner) || x->wants_trial, out);
    /* A request that is still active may be storing the entry. */
    if (x->finding != NULL)
        apply_finding(u, is_owner && x->finding->is_final && x->search == NULL, out);
    if (is_owner && x->cause == NULL) out->fault[0] = '\0';
    limit_wait(u, out);
    return false;
}
