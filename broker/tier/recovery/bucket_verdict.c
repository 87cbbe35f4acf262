#include "broker/tier/recovery/bucket_verdict.h"

#include "common/base/canary.h"
#include "common/base/check.h"
#include "common/base/min_max.h"

bool bucket_is_foreign(enum meta_relation relation, bool is_owner, bool is_takeover)
{
    if (relation == META_CONTAINS || CANARY(tier_adopts_foreign)) return false;
    return relation == META_LACKS || is_takeover || !is_owner;
}

/* Returns whether the found manifest can become the committed one of this partition. */
static bool fits(const struct bucket_facts *f)
{
    bool is_copy = f->mode == TIER_COPY;
    if (f->mode == TIER_OFF || f->found->end <= f->committed->start) return false;
    return f->found->is_copy == is_copy && f->committed->is_copy == is_copy;
}

/* The end of tiering removes the objects, but does not raise the log start offset. */
static bool is_cleared(const struct bucket_facts *f)
{
    return f->found->object_count == 0 && f->found->is_copy && f->mode == TIER_TIERED;
}

int64_t bucket_found_end(const struct bucket_facts *f)
{
    return is_cleared(f) ? higher(f->found->end, f->found_watermark) : f->found->end;
}

/* Returns the first record that a leader has accepted before it had compared; INT64_MAX: none. */
static int64_t uncompared_from(const struct bucket_facts *f)
{
    int32_t epoch = f->committed->check_epoch;
    for (uint32_t i = 0; epoch != 0 && i < f->log_epochs->count; i++) {
        if (f->log_epochs->items[i].epoch >= epoch) return f->log_epochs->items[i].start_offset;
    }
    return INT64_MAX;
}

/* ---- A manifest of another cluster ---- */

/* It has no objects. The log stays only if it is readable, uses no offset again, and has records
 * that the other cluster has not deleted. */
static bool may_take_empty(const struct bucket_facts *f)
{
    int64_t end = bucket_found_end(f);
    if (f->mode == TIER_OFF || f->committed->is_copy != (f->mode == TIER_COPY)) return false;
    if (end <= f->committed->start) return false;
    if (end > f->local_end || f->found->end == f->local_end) return true;

    return f->mode == TIER_TIERED && f->is_lost && f->local_start > f->committed->start;
}

static bool may_take_foreign(const struct bucket_facts *f)
{
    if (!f->is_takeover || !f->keeps_bucket || !f->may_adopt) return false;
    if (f->found->object_count == 0) return may_take_empty(f);
    /* The download of a damaged copy would never end. */
    if (!fits(f) || (f->is_damaged && f->mode == TIER_COPY)) return false;
    if (f->is_lost) return true;

    /* The same objects are no reason to reset the logs. */
    if (f->found->end <= f->shared_end && f->found->start <= f->committed->start) return false;
    return f->found->end >= f->local_end;
}

/* Returns the offset below which the adopted manifest continues the log. Two clusters write in one
 * history only before one of them takes the bucket over. Copied files have such records only from
 * check_epoch on, so the histories speak for the earlier ones. */
static int64_t continued_end(const struct bucket_facts *f)
{
    const struct meta_tier *t = f->committed;
    if (f->is_damaged) return 0; /* The log may have the last copy, also of a shared object. */
    if (!f->is_from_files || t->check_epoch == 0 || t->manifest_size == 0) return f->shared_end;
    /* The other cluster has not deleted these records: it had them only on its disks. */
    if (is_cleared(f) && f->local_end > higher(f->found->end, f->local_start)) return f->shared_end;

    int64_t end = lower(lower(f->local_end, bucket_found_end(f)),
                        lower(uncompared_from(f), f->match.common_end));
    if (f->found->object_count > 0 && end > higher(f->found->start, f->local_start)) {
        /* The files may have a tail that was never committed. Compaction removes epochs. */
        int32_t own = epochs_of(f->log_epochs, end - 1),
                other = epochs_of(f->found_epochs, end - 1);
        if (own < 0 || other > own || (other < own && !f->found->is_copy)) return f->shared_end;
    }
    return higher(end, f->shared_end);
}

/* ---- A manifest of this cluster ---- */

/* A recovery of the quorum can bring back the demand for a search that has ended since. Nothing is
 * uploaded before that end, so a manifest of such a leader shows it. Its histories then tell which
 * records it shares with the log. */
static bool has_search_ended(const struct bucket_facts *f)
{
    return f->relation == META_RECOVERED && f->has_histories &&
           f->found->manifest.leader_epoch >= f->committed->check_epoch;
}

static bool agrees(const struct bucket_facts *f)
{
    const struct history_match *m = &f->match;
    int64_t end = lower(f->found->end, f->local_end);
    bool needs_proof = uncompared_from(f) < end;
    if (needs_proof && !has_search_ended(f)) return false;
    /* A rewind or a takeover has given up the rest, even if the log has nothing in its place. */
    if (f->found->end > higher(m->common_end, m->comparable_end)) return false;
    if (end <= higher(f->found->start, f->local_start)) return !needs_proof || end <= m->common_end;

    int32_t own = epochs_of(f->log_epochs, end - 1), other = epochs_of(f->found_epochs, end - 1);
    /* Compaction and downloads change the leader epoch of an offset. But after a recovery of the
     * quorum, no fork need show that a copy is of another log. */
    bool trusts_epochs = !f->found->is_copy || f->relation == META_RECOVERED;
    if (trusts_epochs && own >= 0 && other >= 0 && own != other) return false;
    if (end <= m->common_end) return true;

    return own >= 0 && own == other && own < m->comparable_epoch_end && end <= m->comparable_end;
}

/* For a manifest of a tiered partition: returns whether these metadata have ended its tiering.
 * Metadata that lack its position may never have begun it. */
static bool has_tiering_ended(const struct bucket_facts *f)
{
    return f->relation == META_CONTAINS && f->committed->is_copy;
}

/* Returns whether the log and the committed manifest have all records of the found one that are not
 * deleted. The end of tiering deletes those below the log, as retention does from then on. */
static bool has_its_records(const struct bucket_facts *f)
{
    const struct meta_tier *t = f->committed;
    if (f->found->end <= t->start) return true;
    if (f->found->is_copy || has_tiering_ended(f)) return f->found->end <= f->local_end;

    int64_t from = higher(f->found->start, t->is_copy || f->is_lost ? t->start : t->end);
    if (from >= f->found->end) return true;
    return from >= f->local_start && f->found->end <= f->local_end;
}

static enum bucket_action judge_own(const struct bucket_facts *f)
{
    if (f->found->end <= f->committed->start && f->match.common_end >= f->found->end)
        return BUCKET_CONTINUE;
    if (!agrees(f)) return BUCKET_SET_ASIDE;

    bool may_adopt = fits(f) && f->found->end >= f->committed->end;
    /* That is cheaper than an upload of the whole log. */
    if (f->is_lost && may_adopt && f->mode == TIER_TIERED) return BUCKET_ADOPT;
    if (has_its_records(f)) return BUCKET_CONTINUE;
    return may_adopt && (f->mode == TIER_TIERED || f->is_prefix) ? BUCKET_ADOPT : BUCKET_SET_ASIDE;
}

/* Its writer has deleted all records. That counts only if the partition cannot go on without it. */
static bool needs_own_empty(const struct bucket_facts *f)
{
    if (f->mode != TIER_TIERED || !fits(f) || f->found->end < f->committed->end) return false;

    /* The log would lose its records below that offset. Another history may have deleted others. */
    bool is_in_log = f->local_start < f->found->end && f->found->end <= f->local_end;
    if (is_in_log && f->match.common_end != HISTORY_SAME) return false;

    bool has_gap = f->local_start > f->committed->end || f->found->end > f->local_end;
    return (f->is_lost || has_gap) && agrees(f);
}

struct bucket_verdict bucket_verdict_of(const struct bucket_facts *f)
{
    CHECK(f->local_start <= f->local_end);
    CHECK(IMPLIES(f->found != NULL, f->found_epochs != NULL));

    enum tier_fork keep = f->is_takeover ? TIER_FORK_KEEP : TIER_FORK_NONE;
    struct bucket_verdict continues = {BUCKET_CONTINUE, keep, f->high_watermark};
    if (f->found == NULL) return continues;

    bool is_empty = f->found->object_count == 0;
    if (bucket_is_foreign(f->relation, f->is_owner, f->is_takeover)) {
        if (may_take_foreign(f))
            return (struct bucket_verdict){BUCKET_ADOPT, TIER_FORK_ADOPT, continued_end(f)};
        if (is_empty) return continues;
        return (struct bucket_verdict){BUCKET_SET_ASIDE, keep, f->shared_end};
    }
    if (is_empty && !needs_own_empty(f)) return continues;

    /* After an adoption, the leader searches again. */
    enum bucket_action action = is_empty ? BUCKET_ADOPT : judge_own(f);
    return (struct bucket_verdict){action, action == BUCKET_ADOPT ? TIER_FORK_NONE : keep,
                                   f->high_watermark};
}
