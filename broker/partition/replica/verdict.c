#include "broker/partition/replica/verdict.h"

#include "common/base/check.h"
#include "proto/meta/meta_history.h"

const char *verdict_reason_text(enum verdict_reason reason)
{
#define X(name, text) text,
    static const char *const texts[] = {VERDICT_REASONS(X)};
#undef X
    CHECK(reason < REASON_COUNT);
    return texts[reason];
}

/* ---- Might this be the last copy? ---- */

/* The bucket keeps the records below these forks; a rewind that has cut it ends with a RECOPY. */
static bool is_switch(int32_t cause)
{
    return cause == HISTORY_REWIND || cause == HISTORY_PROMOTION;
}

static bool is_takeover(int32_t cause)
{
    return cause == HISTORY_TAKEOVER || cause == HISTORY_ADOPTION;
}

/* Returns whether the log has missed forks of this kind, and no others. */
static bool lacks_only(bool (*is_of_kind)(int32_t cause), const struct meta_partition *state,
                       const struct histories *recorded, int32_t last_epoch)
{
    const struct histories log = meta_log_histories(state, recorded, last_epoch);
    struct histories h = meta_histories(state);
    /* The second entry of a full list may stand for forgotten ones, too. */
    uint32_t count_min = h.count == HISTORIES_MAX ? 2 : 1;
    while (h.count > count_min) {
        if (!is_of_kind(h.list[--h.count].cause)) return false;
        if (history_compare(&h, &log).common_end == HISTORY_SAME) return true;
    }
    return false;
}

bool verdict_has_missed_recovery(const struct meta_partition *state,
                                 const struct histories *recorded, int32_t last_epoch)
{
    if (state->ancestors == NULL) return false;

    const struct histories all = meta_histories(state);
    const struct histories log = meta_log_histories(state, recorded, last_epoch);
    return history_missed_recovery(&all, &log);
}

int64_t verdict_common_end(const struct meta_partition *state, const struct histories *recorded,
                           int32_t last_epoch)
{
    int64_t end = meta_log_match(state, recorded, last_epoch).common_end;
    if (end == HISTORY_SAME) return end;

    return verdict_has_missed_recovery(state, recorded, last_epoch) ? 0 : end;
}

static const char *find_doubt(const struct meta_partition *state, const struct histories *recorded,
                              int32_t last_epoch, int64_t end, bool is_tiered)
{
    if (state == NULL) return NULL;
    /* After a fork, the bucket may replace the leader's log, also below the fork offset. */
    if (is_tiered && !lacks_only(is_switch, state, recorded, last_epoch)) end = INT64_MAX;
    if (last_epoch > state->leader_epoch) {
        if (!CANARY(surplus_ignores_epoch))
            return "its records are newer than the controllers' metadata";
        last_epoch = state->leader_epoch;
    }
    if (verdict_common_end(state, recorded, last_epoch) < end && !CANARY(removal_ignores_election))
        return "a later leader may not have had all committed records";
    return NULL;
}

const char *verdict_doubt(const struct meta_partition *state, const struct histories *recorded,
                          int32_t last_epoch, int64_t end)
{
    bool is_tiered = state != NULL && state->tier != NULL && !state->tier->is_copy;
    return find_doubt(state, recorded, last_epoch, end, is_tiered);
}

bool verdict_is_below_takeover(const struct meta_partition *state, const struct histories *recorded,
                               int32_t last_epoch, int64_t end)
{
    return state != NULL && lacks_only(is_takeover, state, recorded, last_epoch) &&
           find_doubt(state, recorded, last_epoch, end, false) == NULL;
}

static const char *doubt_of(const struct log_facts *f)
{
    return find_doubt(f->state, f->log.recorded, f->log.last_epoch, f->log.end, f->tier.is_on);
}

static int64_t common_end(const struct log_facts *f)
{
    return verdict_common_end(f->state, f->log.recorded, f->log.last_epoch);
}

/* ---- Conditions ---- */

static bool always(const struct log_facts *f)
{
    (void)f;
    return true;
}

static bool is_empty(const struct log_facts *f)
{
    return f->log.start == f->log.end;
}

/* Returns whether neither the ISR nor the ELR counts on this log. */
static bool is_ineligible(const struct log_facts *f)
{
    return f->state != NULL && !id_set_has(&f->state->isr, f->self) &&
           !id_set_has(&f->state->elr, f->self);
}

/* The leader has no part of the log. If its records may have been committed, an operator can choose
 * it. A bucket or a mirror's source would overrule that. */
static bool may_be_chosen(const struct log_facts *f)
{
    if (!is_ineligible(f) || is_empty(f) || f->log.end <= f->answer.log_start) return false;
    if (f->tier.is_on || f->log.is_mirror || f->log.is_disk_full) return false;
    return doubt_of(f) != NULL;
}

/* KIP-1023. */
static bool is_new_replica(const struct log_facts *f)
{
    return f->tier.starts_at_end && f->log.end == 0 && f->tier.end > f->tier.start;
}

static bool lacks_producers(const struct log_facts *f)
{
    return f->tier.lacks_producers;
}

/* A transaction that is open below the tier end has ended. A leader that has reset its log there
 * may not have the marker, which this replica would then wait for. Such a leader continues with a
 * later epoch. */
static bool may_miss_marker(const struct log_facts *f)
{
    if (!f->tier.is_on || f->tier.first_open < 0 || is_empty(f)) return false;
    if (f->log.end > f->tier.end || f->tier.first_open < f->tier.start) return false;
    if (!f->answer.has_batch) return f->answer.high_watermark == f->log.end;
    return f->answer.first_epoch > f->log.local_epoch;
}

/* Restored controllers that elect a replica of their ISR use leader epochs again without a fork.
 * Two such logs meet only after the fork of a recovery, and only the batches show it
 * (write/last_batch.h). Once the log is of the leader's history, such a batch is corrupt. */
static bool has_unrecorded_fork(const struct log_facts *f)
{
    return f->answer.is_misfit && !is_empty(f) && is_ineligible(f) && common_end(f) != HISTORY_SAME;
}

static bool has_unrecorded_fork_to_choose(const struct log_facts *f)
{
    return has_unrecorded_fork(f) && may_be_chosen(f);
}

/* See write/follow.h. */
static bool may_have_missed_removals(const struct log_facts *f)
{
    const struct answer_facts *a = &f->answer;
    int64_t end = f->log.end;
    if (f->log.is_proven || is_empty(f) || CANARY(unproven_log_kept)) return false;
    /* A log that reaches the high watermark may be about to join the ISR (rule 7). It is not if a
     * gap follows it: that is below the epoch's start offset, unless the leader appends gaps. */
    bool may_join = end >= a->high_watermark && end >= a->epoch_start;
    if ((may_join && f->log.gets_gaps) || a->log_start < 0 || !a->has_gap) return false;
    return f->log.is_added || end < f->log.removed_below || end < a->removed_below;
}

/* An empty log keeps the epoch of its deleted records, but no fetch compares that. After a rewind
 * or an unclean election, the leader may continue with an earlier one. */
static bool has_deleted_tail(const struct log_facts *f)
{
    return f->log.log_start == f->log.end && f->answer.has_batch && f->answer.first_epoch >= 0 &&
           f->answer.first_epoch < f->log.local_epoch;
}

/* DeleteRecords can split a batch, but the leader sends complete ones. The log must then start with
 * the batch. Its start offset rises again when the batch is committed. */
static bool begins_within_batch(const struct log_facts *f)
{
    return is_empty(f) && f->answer.overlaps;
}

static bool shares_nothing_to_choose(const struct log_facts *f)
{
    return (!f->answer.has_common_epoch || f->answer.offset <= f->log.start) && may_be_chosen(f);
}

static bool diverges_below_start(const struct log_facts *f)
{
    return !f->answer.has_common_epoch || f->answer.offset < f->log.start;
}

static bool has_no_tail(const struct log_facts *f)
{
    return f->answer.offset >= f->log.end;
}

/* A replica may have been offline from the rewind until after the next promotion. */
static bool has_compacted_rewind(const struct log_facts *f)
{
    return f->log.is_mirror && f->answer.offset < f->log.compacted_below;
}

/* The leader keeps committed records, so an election must not choose the emptied log. */
static bool must_leave_before_rewind(const struct log_facts *f)
{
    return has_compacted_rewind(f) && f->answer.log_start < f->answer.offset && !is_ineligible(f);
}

/* After an unclean election, the leader has records that the tail has replaced here. It may not
 * have synced those below the tail, so they are kept, too (rule 18). */
static bool has_compacted_tail(const struct log_facts *f)
{
    return f->answer.offset < f->log.compacted_below && !CANARY(unproven_log_kept);
}

static bool is_behind_leader(const struct log_facts *f)
{
    return f->answer.log_start >= 0 && f->log.fetch_offset < f->answer.log_start;
}

/* All records here are deleted, and after an unclean election the leader's log ends below them. No
 * epoch is left from which to find the divergence. */
static bool is_ahead_of_leader(const struct log_facts *f)
{
    return f->answer.log_start >= 0 && is_empty(f) && !f->log.is_in_repair;
}

/* A repair fetches below the log end, so the leader has not compared the logs. Its deletions do not
 * end that repair, because they reach only up to the common end. A fetch at the log start has no
 * epoch, so a leader that ends below it reports no divergence either. */
static bool has_nothing_to_repair_from(const struct log_facts *f)
{
    if (!f->log.is_in_repair || !is_ineligible(f) || doubt_of(f) == NULL) return false;
    return common_end(f) < f->answer.log_start || common_end(f) < f->log.start;
}

static bool has_unrepaired_log_to_choose(const struct log_facts *f)
{
    return has_nothing_to_repair_from(f) && may_be_chosen(f);
}

/* With older metadata, this replica would take its local start for the log start offset. A leader
 * with older metadata would take back offsets that this replica has reported. */
static bool has_other_tier_end(const struct log_facts *f)
{
    if (!f->tier.is_on || f->tier.end < f->answer.tier_end) return true;
    return f->answer.tier_end < f->tier.end && f->answer.offset < f->log.end;
}

static bool has_same_start(const struct log_facts *f)
{
    return lacks_producers(f) && f->answer.offset == f->log.start && f->answer.has_same_producers;
}

/* A truncation would not remove such a batch. */
static bool has_corrupt_start(const struct log_facts *f)
{
    return f->log.corrupt_offset < f->log.start;
}

static bool awaits_first_match(const struct log_facts *f)
{
    return is_ineligible(f) && f->state->leader != META_NOBODY;
}

/* The leader could accept the position of these records, and have other ones there. So they are
 * removed before the first fetch. */
static bool has_other_epochs(const struct log_facts *f)
{
    return !is_empty(f) && f->log.comparable_end < f->log.end && awaits_first_match(f);
}

static bool has_only_other_epochs(const struct log_facts *f)
{
    return has_other_epochs(f) && f->log.comparable_end <= f->log.start;
}

static bool has_other_epochs_to_choose(const struct log_facts *f)
{
    return has_only_other_epochs(f) && may_be_chosen(f);
}

static bool has_compacted_other_epochs(const struct log_facts *f)
{
    return has_other_epochs(f) && f->log.comparable_end < f->log.compacted_below;
}

/* An empty log has no epoch to compare, and the leader may have new records below its start. After
 * a fetch, a leader of this history may be adding the replica to the ISR (rule 7). */
static bool is_empty_above_fork(const struct log_facts *f)
{
    if (!is_empty(f) || !awaits_first_match(f)) return false;

    bool is_above = f->log.comparable_end < f->log.start;
    is_above |= !f->tier.is_on && common_end(f) < f->log.start;
    return is_above && f->log.reported_epoch < f->state->history.first_epoch;
}

/* ---- A mirror's leader and its source (DESIGN 17.1) ---- */

static bool is_copying(const struct log_facts *f)
{
    return !f->source.is_rewinding;
}

static bool differs_from_source(const struct log_facts *f)
{
    return is_copying(f) &&
           (f->source.position < f->log.end || f->source.last_batch == BATCH_MATCH_DIFFERS);
}

/* An equal batch overrules the histories, whose fork offsets are lower bounds. An empty log lacks
 * nothing if the source has no record below it. */
static bool has_missed_source_fork(const struct log_facts *f)
{
    const struct source_facts *s = &f->source;
    if (!is_copying(f) || s->last_batch != BATCH_MATCH_NONE) return false;
    if (f->log.log_start >= f->log.end && s->log_start >= f->log.end) return false;
    return s->agreed_end >= 0 && s->agreed_end < f->log.end;
}

/* Returns the offset below which the logs are proved to be equal, or have no record here. Without
 * histories, only an equal batch proves that. One that differs disproves the histories, too. */
static int64_t proved_end(const struct log_facts *f)
{
    const struct source_facts *s = &f->source;
    if (s->last_batch == BATCH_MATCH_SAME) return s->position;

    int64_t end = s->last_batch == BATCH_MATCH_NONE ? s->agreed_end : -1;
    if (end < f->log.log_start) end = f->log.log_start;
    return end < s->position ? end : s->position;
}

static bool cuts_without_consent(const struct log_facts *f)
{
    return f->source.must_not_cut && f->log.log_start < f->log.end && proved_end(f) < f->log.end;
}

/* ---- Offsets ---- */

enum place {
    AT_NONE,
    AT_ZERO,
    AT_START,
    AT_END,
    AT_ANSWER,
    AT_LEADER_START,
    AT_TIER_END,
    AT_CORRUPTION,
    AT_SAFE_START,
    AT_FORK,
    AT_PROVED_END,
};

static int64_t offset_of(const struct log_facts *f, enum place place)
{
    const struct local_facts *log = &f->log;
    int64_t leader_start = f->answer.log_start;
    switch (place) {
    case AT_NONE: return -1;
    case AT_ZERO: return 0;
    case AT_START: return log->start;
    case AT_END: return log->end;
    case AT_ANSWER: return f->answer.offset;
    case AT_LEADER_START: return leader_start >= 0 ? leader_start : 0;
    case AT_TIER_END: return INT64_MAX; /* The leader lowers it. */
    case AT_CORRUPTION: return log->corrupt_offset;
    case AT_FORK: return log->comparable_end;
    case AT_PROVED_END: return proved_end(f);
    case AT_SAFE_START: return doubt_of(f) != NULL && leader_start >= 0 ? leader_start : log->start;
    }
    return -1;
}

/* ---- Proofs ---- */

/* The log has only records that are deleted already. */
static struct proof all_deleted(const struct log_facts *f)
{
    CHECK(is_empty(f) || f->log.log_start == f->log.end);
    return proof_of_all(PROOF_REQUESTED);
}

/* The leader's deletions reach another history only up to their common end (rule 21). */
static struct proof deleted_by_leader(const struct log_facts *f)
{
    int64_t below = f->answer.log_start;
    if (doubt_of(f) != NULL && common_end(f) < below) below = common_end(f);
    if (f->tier.is_newer_than_start || below <= 0) return NO_PROOF;
    return proof_below(PROOF_REQUESTED, below);
}

/* The leader's log continues this one, and compaction has synced it. That is not enough if it is
 * the only other copy although there should be more. */
static struct proof continued_by_leader(const struct log_facts *f)
{
    const struct meta_partition *state = f->state;
    if (state == NULL || (state->isr.count < 2 && meta_replication_factor(state) > 1))
        return proof_below(PROOF_REQUESTED, f->answer.log_start);
    return proof_of_all(PROOF_DURABLE_ELSEWHERE);
}

/* A mirror's rewind removes committed records without an election. */
static struct proof uncommitted_tail(const struct log_facts *f)
{
    if (f->state == NULL || f->log.is_mirror || doubt_of(f) != NULL) return NO_PROOF;
    if (f->answer.offset < f->log.high_watermark) return NO_PROOF;
    return proof_of_all(PROOF_NEVER_COMMITTED);
}

/* For a log that the leader cannot compare with its own: it may have had other records there. */
static struct proof unless_in_doubt(const struct log_facts *f, struct proof proof)
{
    bool is_in_bucket =
        f->tier.is_on && f->log.end <= f->tier.end && f->log.last_epoch == f->tier.end_epoch;
    return is_in_bucket || doubt_of(f) == NULL ? proof : NO_PROOF;
}

static struct proof passed_by_leader(const struct log_facts *f)
{
    return unless_in_doubt(f, proof_of_all(PROOF_REQUESTED));
}

/* Below a takeover's fork, both clusters have the same records. The other one may have raised their
 * start, which is no request here. */
static bool is_below_takeover(const struct log_facts *f)
{
    return f->log.start >= f->tier.start &&
           verdict_is_below_takeover(f->state, f->log.recorded, f->log.last_epoch, f->log.end);
}

/* The caller lowers it to the objects that it finds (storage/retention.h, rule 6). */
static struct proof in_bucket(const struct log_facts *f)
{
    struct proof proof = proof_below(PROOF_DURABLE_ELSEWHERE, f->answer.offset);
    return is_below_takeover(f) ? proof : unless_in_doubt(f, proof);
}

/* ---- The cases ---- */

struct row {
    enum log_event event;
    bool (*applies)(const struct log_facts *f);
    enum verdict_action action;
    enum verdict_reason reason;
    enum place place;
    struct proof (*prove)(const struct log_facts *f); /* NULL: no proof. */
};

#define ROW(event, applies, action, reason, place, prove)                                \
    {                                                                                    \
        LOG_EVENT_##event, applies, VERDICT_##action, REASON_##reason, AT_##place, prove \
    }

/* The first row that applies decides. */
/* clang-format off */
static const struct row ROWS[] = {
ROW(RECORDS, is_new_replica,              WAIT,        NEW_REPLICA,     TIER_END, NULL),
ROW(RECORDS, lacks_producers,             WAIT,        LACKS_PRODUCERS, START,    NULL),
ROW(RECORDS, may_miss_marker,             WAIT,        MAY_MISS_MARKER, END,      NULL),
ROW(RECORDS, has_unrecorded_fork_to_choose, SET_ASIDE, OTHER_HISTORY,   ZERO,     NULL),
ROW(RECORDS, has_unrecorded_fork,         START_AGAIN, OTHER_HISTORY,   LEADER_START,
                                                                        deleted_by_leader),
ROW(RECORDS, may_have_missed_removals,    START_AGAIN, MISSED_REMOVALS, LEADER_START,
                                                                        continued_by_leader),
ROW(RECORDS, has_deleted_tail,            START_AGAIN, DELETED_TAIL,    END,      all_deleted),
ROW(RECORDS, begins_within_batch,         START_AGAIN, SPLIT_BATCH,     ANSWER,   all_deleted),
ROW(RECORDS, always,                      CONTINUE,    NONE,            NONE,     NULL),

/* Rules 2 and 3. The next fetch may require a further truncation. */
ROW(DIVERGED, shares_nothing_to_choose, SET_ASIDE,   NO_COMMON_RECORD, ZERO,         NULL),
ROW(DIVERGED, diverges_below_start,     START_AGAIN, NO_COMMON_RECORD, LEADER_START,
                                                                       deleted_by_leader),
ROW(DIVERGED, has_no_tail,              CONTINUE,    NONE,             NONE,         NULL),
ROW(DIVERGED, must_leave_before_rewind, WAIT,        COMPACTED_REWIND, NONE,         NULL),
ROW(DIVERGED, has_compacted_rewind,     START_AGAIN, COMPACTED_REWIND, LEADER_START, NULL),
ROW(DIVERGED, has_compacted_tail,       START_AGAIN, COMPACTED_TAIL,   LEADER_START, NULL),
ROW(DIVERGED, always,                   TRUNCATE,    DIVERGED,         ANSWER, uncommitted_tail),

ROW(OUT_OF_RANGE, is_behind_leader,   START_AGAIN, BEHIND_LEADER,   LEADER_START, passed_by_leader),
ROW(OUT_OF_RANGE, is_ahead_of_leader, START_AGAIN, AHEAD_OF_LEADER, LEADER_START, all_deleted),
ROW(OUT_OF_RANGE, has_unrepaired_log_to_choose, SET_ASIDE,   NO_COMMON_RECORD, ZERO,         NULL),
ROW(OUT_OF_RANGE, has_nothing_to_repair_from,   START_AGAIN, NO_COMMON_RECORD, LEADER_START, NULL),
ROW(OUT_OF_RANGE, always,             WAIT,        OUT_OF_RANGE,    NONE,         NULL),

ROW(MOVED, is_new_replica, WAIT, NEW_REPLICA, TIER_END, NULL),
ROW(MOVED, always,         WAIT, IN_BUCKET,   ZERO,     NULL),

ROW(START, has_other_tier_end, WAIT,        OTHER_TIER_END, NONE,   NULL),
ROW(START, has_same_start,     CONTINUE,    NONE,           NONE,   NULL),
ROW(START, always,             START_AGAIN, IN_BUCKET,      ANSWER, in_bucket),

/* The leader has these records, but no replica is known to have synced them. */
ROW(CORRUPT, has_corrupt_start, START_AGAIN, CORRUPT_START, SAFE_START, NULL),
ROW(CORRUPT, always,            TRUNCATE,    CORRUPT_BATCH, CORRUPTION, NULL),

ROW(ASSIGNED, has_other_epochs_to_choose, SET_ASIDE,   OTHER_EPOCHS, ZERO, NULL),
ROW(ASSIGNED, has_only_other_epochs,      START_AGAIN, OTHER_EPOCHS, ZERO, NULL),
ROW(ASSIGNED, has_compacted_other_epochs, START_AGAIN, OTHER_EPOCHS, ZERO, NULL),
ROW(ASSIGNED, has_other_epochs,           TRUNCATE,    OTHER_EPOCHS, FORK, NULL),
ROW(ASSIGNED, is_empty_above_fork,        START_AGAIN, MISSED_FORK,  ZERO, all_deleted),
ROW(ASSIGNED, always,                     CONTINUE,    NONE,         NONE, NULL),

/* The topic stops instead of waiting. A rewind commits its offset first. */
ROW(SOURCE, differs_from_source,    WAIT,     OTHER_SOURCE, NONE,       NULL),
ROW(SOURCE, has_missed_source_fork, WAIT,     OTHER_SOURCE, NONE,       NULL),
ROW(SOURCE, is_copying,             CONTINUE, NONE,         NONE,       NULL),
ROW(SOURCE, cuts_without_consent,   WAIT,     OTHER_SOURCE, PROVED_END, NULL),
ROW(SOURCE, always,                 TRUNCATE, REWIND,       PROVED_END, NULL),
};
/* clang-format on */

struct verdict verdict_of(const struct log_facts *f)
{
    CHECK(f->event <= LOG_EVENT_SOURCE);
    CHECK(f->log.start <= f->log.end);

    const struct row *row = ROWS;
    while (row->event != f->event || !row->applies(f)) row++; /* The last one always applies. */

    struct verdict v = {
        .action = row->action, .reason = row->reason, .offset = offset_of(f, row->place)};
    if (v.action == VERDICT_CONTINUE || v.action == VERDICT_WAIT) return v;

    if (f->event == LOG_EVENT_SOURCE) return v;

    if (row->prove != NULL) v.proof = row->prove(f);
    if (f->event == LOG_EVENT_DIVERGED) v.diverges_at = f->answer.offset;
    v.doubt = doubt_of(f);
    CHECK(IMPLIES(v.action == VERDICT_TRUNCATE, v.offset >= f->log.start));
    CHECK(IMPLIES(v.action == VERDICT_SET_ASIDE, v.doubt != NULL));
    return v;
}
