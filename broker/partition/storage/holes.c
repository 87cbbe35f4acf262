#include "broker/partition/storage/holes.h"

#include <stdlib.h>

#include "broker/partition/state/holes_state.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/waiters.h"
#include "broker/partition/storage/directory.h"
#include "broker/partition/storage/recorded_history.h"
#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/log_bursts.h"
#include "proto/meta/meta_holes.h"

struct statement_job {
    struct job job;
    struct partition *owner;
    struct log_statement statement;
    uint32_t version;
    char dir[FS_PATH_MAX];
};

static const struct meta_partition *state_of(const struct partition *p)
{
    return meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
}

struct log_statement holes_statement(const struct partition *p)
{
    return p->holes != NULL ? p->holes->statement : (struct log_statement){0};
}

struct holes holes_pending(const struct partition *p)
{
    struct holes holes = holes_statement(p).holes;
    const struct meta_partition *state = holes.count > 0 ? state_of(p) : NULL;
    return state != NULL ? meta_holes_not_lost(state, &holes) : holes;
}

static bool has_holes(const struct partition *p)
{
    return p->holes != NULL && p->holes->statement.holes.count > 0;
}

/* ---- The file ---- */

static void run_store(struct fs *fs, struct job *job)
{
    const struct statement_job *x = (const struct statement_job *)(const void *)job;
    job->rc = statement_store(fs, x->dir, &x->statement);
}

static void maybe_store(struct partition *p)
{
    struct partition_holes *h = p->holes;
    if (h == NULL || h->job != NULL || h->version == h->stored_version) return;

    const struct broker_options *o = p->host->options;
    h->job = zeroed(sizeof *h->job);
    h->job->job.link.kind = PARTITION_JOB_STATEMENT;
    h->job->job.run = run_store;
    h->job->job.lane = dir_lane(o, p->dir, directory_hash(p->topic, p->key.partition));
    h->job->owner = p;
    h->job->statement = h->statement;
    h->job->version = h->version;
    directory_path(o->log_dirs[p->dir], p->topic, p->key.partition, h->job->dir);
    env_submit(p->host->env, &h->job->job);
}

struct partition *holes_owner_of(const struct job *job)
{
    CHECK(job->link.kind == PARTITION_JOB_STATEMENT);
    return ((const struct statement_job *)(const void *)job)->owner;
}

bool holes_on_job(struct partition *p, struct job *job)
{
    if (job->link.kind != PARTITION_JOB_STATEMENT) return false;

    struct partition_holes *h = p->holes;
    CHECK(h != NULL && job == &h->job->job);
    int rc = job->rc;
    if (rc == 0) h->stored_version = h->job->version;
    if (rc != 0 && p->state == PARTITION_READY)
        log_burst(p->host->env, LOG_WARN, "%s-%d: cannot record its holes: %s", p->topic,
                  p->key.partition, err_text(rc));
    free(h->job);
    h->job = NULL;
    /* After an error, the next update tries again. */
    if (rc == 0 && p->state == PARTITION_READY) maybe_store(p);
    partition_mark_changed(p);
    return true;
}

bool holes_are_idle(const struct partition *p)
{
    return p->holes == NULL || p->holes->job == NULL;
}

void holes_close(struct partition *p)
{
    if (p->holes != NULL) free(p->holes->job);
    free(p->holes);
    p->holes = NULL;
}

/* ---- The statement ---- */

static void set_statement(struct partition *p, const struct log_statement *s)
{
    if (p->holes == NULL) p->holes = zeroed(sizeof *p->holes);
    p->holes->statement = *s;
    p->holes->copies.leader_epoch = -1;
    p->host->health_changed = true;
    partition_mark_changed(p);
}

void holes_on_opened(struct partition *p)
{
    struct log_statement s = journal_statement(p->journal);
    if (CANARY(hole_unstated)) s.holes.count = 0;
    if (p->holes == NULL && statement_is_empty(&s)) return;

    /* The file could not be parsed. */
    if (holes_cover(&s.holes, 0, INT64_MAX))
        s.holes = holes_between(&s.holes, 0, journal_assigned(p->journal));
    /* The file may have been removed with the directory (rescue.h). */
    struct holes known = holes_statement(p).holes;
    bool is_stored = holes_within(&known, &s.holes);
    holes_add_all(&s.holes, &known);
    set_statement(p, &s);
    if (!is_stored) p->holes->version++;
    struct holes pending = holes_pending(p);
    for (const struct hole *h = pending.items; h < pending.items + pending.count; h++)
        log_burst(p->host->env, LOG_WARN, "%s-%d: this replica lacks offsets %lld to %lld",
                  p->topic, p->key.partition, (long long)h->from, (long long)h->end - 1);
}

void holes_on_moved(struct partition *p)
{
    if (p->holes == NULL) return;

    p->holes->version++;
    maybe_store(p);
}

/* The replica has just opened a log with holes, and the metadata do not show that yet. */
static bool is_unreported(const struct partition *p, const struct meta_partition *state)
{
    int32_t id = p->host->options->id;
    if (!has_holes(p) || p->replica.partition_epoch >= 0) return false;
    if (meta_holes_are_enabled(p->host->image))
        return !holes_within(&p->holes->statement.holes, meta_holes_entry(state, id));
    return id_set_has(&state->isr, id) || id_set_has(&state->elr, id);
}

static struct holes current_holes(const struct partition *p, const struct meta_partition *state,
                                  const struct holes *stated)
{
    int32_t id = p->host->options->id;
    bool is_given_up = state->leader == id && !meta_holes_are_enabled(p->host->image);
    if (is_given_up && !is_unreported(p, state)) return (struct holes){0};

    int64_t start = journal_start(p->journal), end = journal_assigned(p->journal);
    if (p->checkpoint.stored.log_start < start) start = p->checkpoint.stored.log_start;
    struct holes holes = holes_between(stated, start, end), ahead = {0};
    if (state->leader == META_NOBODY) {
        ahead = *stated;
    } else if (state->leader != id) {
        ahead = *meta_holes_entry(state, state->leader);
    }
    ahead = holes_between(&ahead, end, INT64_MAX);
    holes_add_all(&holes, &ahead);
    return holes;
}

void holes_update(struct partition *p)
{
    /* A truncation is not durable before the partition is READY again. */
    const struct meta_partition *state = p->state == PARTITION_READY ? state_of(p) : NULL;
    if (state == NULL || (p->holes == NULL && state->holes == NULL)) return;

    struct log_statement old = holes_statement(p), s = old;
    s.holes = current_holes(p, state, &old.holes);
    if (journal_assigned(p->journal) > s.end || id_set_has(&state->isr, p->host->options->id))
        s.lacks_end = false;
    if (s.lacks_end != old.lacks_end || !holes_equal(&s.holes, &old.holes)) {
        set_statement(p, &s);
        p->holes->version++;
    }
    maybe_store(p);
}

bool holes_allow_role(struct partition *p)
{
    const struct meta_partition *state = state_of(p);
    CHECK(state != NULL);

    holes_update(p);
    if (p->holes != NULL) { /* A hole may have become a known loss. */
        waiters_recount(p);
        waiters_wake(p);
    }
    return !is_unreported(p, state);
}

bool holes_allow_append(struct partition *p)
{
    holes_update(p);
    if (p->holes == NULL) return true;

    const struct meta_partition *state = state_of(p);
    if (state == NULL || p->holes->version != p->holes->stored_version) return false;
    return holes_within(&p->holes->statement.holes, meta_holes_entry(state, p->host->options->id));
}

/* ---- Holes that the bucket has ---- */

int64_t holes_expired_below(const struct partition *p, int64_t bucket_end)
{
    const struct meta_partition *state = has_holes(p) ? state_of(p) : NULL;
    if (state == NULL || !partition_leads(p)) return 0;

    struct holes holes = meta_holes_of_all(state);
    holes = holes_between(&holes, journal_start(p->journal), bucket_end);
    if (holes.count == 0) return 0;
    return journal_segment_at(p->journal, holes.items[holes.count - 1].end - 1).end_offset;
}

/* ---- Reports ---- */

bool holes_need_report(const struct partition *p, const struct meta_partition *state,
                       int64_t bucket_end)
{
    if (p->state != PARTITION_READY || (!has_holes(p) && state->holes == NULL)) return false;
    if (!meta_holes_are_enabled(p->host->image)) return false;
    if (partition_leads(p) && meta_holes_entry(state, META_HOLES_UNCHECKED)->count > 0) return true;

    struct holes stated = holes_statement(p).holes, of_all = meta_holes_of_all(state);
    /* Only a report gives up the holes that a reassignment has left in all replicas. */
    return !holes_equal(&stated, meta_holes_entry(state, p->host->options->id)) ||
           holes_between(&of_all, bucket_end, INT64_MAX).count > 0;
}

bool holes_make_lost(const struct partition *p)
{
    const struct meta_partition *state = has_holes(p) ? state_of(p) : NULL;
    if (state == NULL) return false;
    if (!meta_holes_are_enabled(p->host->image) && is_unreported(p, state)) return true;
    return holes_fetch_offset(p) >= 0;
}

bool holes_had_more(const struct partition *p)
{
    if (has_holes(p) && !meta_holes_are_enabled(p->host->image)) return true;
    return holes_statement(p).lacks_end;
}

/* ---- Fetching a hole again ---- */

/* Returns the first offset of the hole from which the leader's log is the better one, or -1. */
static int64_t hole_to_fill(const struct partition *p)
{
    bool follows = p->state == PARTITION_READY || p->state == PARTITION_TRUNCATING;
    if (!has_holes(p) || !follows || p->replica.role != REPLICA_FOLLOWER) return -1;
    const struct meta_partition *state = state_of(p);
    if (state == NULL || state->leader != p->replica.leader) return -1;

    int64_t start = journal_start(p->journal), end = journal_assigned(p->journal);
    struct holes own = meta_holes_fillable(state, &p->holes->statement.holes);
    own = holes_between(&own, start, end);
    struct holes leader = meta_holes_of(state, state->leader);
    leader = holes_between(&leader, start, end);
    return holes_refetch_offset(&own, &leader);
}

static bool is_checking(const struct partition *p, int64_t from)
{
    return p->holes->copies.leader_epoch == p->replica.leader_epoch &&
           p->holes->copies.from == from && p->holes->copies.checked < journal_assigned(p->journal);
}

int64_t holes_fetch_offset(const struct partition *p)
{
    int64_t from = hole_to_fill(p);
    return from >= 0 && is_checking(p, from) ? p->holes->copies.checked : from;
}

/* Returns whether the leader's batch is empty where this log may have records. */
static bool is_other_gap(const struct partition *p, const struct record_batch_header *header)
{
    if (header->record_count > 0 || p->config.is_compacted) return false;

    struct holes gap = {0};
    holes_add(&gap, p->holes->copies.checked, batch_last_offset(header) + 1);
    gap = holes_without(&gap, &p->holes->statement.holes);
    return gap.count > 0 && !meta_holes_are_lost(state_of(p), &gap);
}

/* Returns false at a batch that is not a valid copy, or if there is no new one. */
static bool read_copies(struct partition *p, struct slice rest)
{
    struct partition_holes *h = p->holes;
    struct slice batch;
    struct record_batch_header header;
    int64_t before = h->copies.checked, end = journal_assigned(p->journal);
    while (h->copies.checked < end && kafka_batch_next(&rest, &batch, &header)) {
        if (batch_last_offset(&header) < h->copies.checked) continue;
        bool may_skip = p->config.is_compacted || p->config.is_mirrored || p->mirror.state != 0;
        if (header.base_offset > h->copies.checked && !may_skip) return false;
        if (kafka_batch_check_crc(batch) != BATCH_OK) return false;
        if (h->copies.first_gap == INT64_MAX && is_other_gap(p, &header))
            h->copies.first_gap = h->copies.checked;
        h->copies.checked = batch_last_offset(&header) + 1;
    }
    return h->copies.checked > before;
}

/* Returns the offset up to which the leader must have the records of this log. */
static int64_t committed_end(const struct partition *p, int64_t leader_watermark)
{
    int32_t epoch = epochs_last(journal_epochs(p->journal));
    int64_t end = journal_assigned(p->journal), committed = leader_watermark;
    bool is_shared = verdict_doubt(state_of(p), recorded_history_of(p), epoch, end) == NULL;
    if (is_shared && p->replica.high_watermark > committed) committed = p->replica.high_watermark;
    return committed < end ? committed : end;
}

struct hole_check holes_check_copies(struct partition *p,
                                     const struct partition_fetch_result *result)
{
    struct partition_holes *h = p->holes;
    int64_t from = hole_to_fill(p);
    CHECK(from >= 0);

    /* A later fetch offset could bring it into the ISR. The others sync when they learn of it. */
    struct hole_check check = {.offset = -1};
    if (!id_set_has(&state_of(p)->offline, p->host->options->id)) return check;
    if (!is_checking(p, from)) {
        h->copies.leader_epoch = p->replica.leader_epoch;
        h->copies.from = h->copies.checked = from;
        h->copies.first_gap = INT64_MAX;
    }
    check.is_valid = read_copies(p, result->records);
    if (h->copies.checked < committed_end(p, result->high_watermark)) return check;

    check.is_valid = true;
    check.offset = from;
    if (h->copies.first_gap < h->copies.checked)
        check.doubt = "the leader lacks some of its records";
    return check;
}
