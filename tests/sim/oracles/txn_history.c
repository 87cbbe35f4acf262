#include "tests/sim/oracles/txn_history.h"

#include <stdio.h>

#include "tests/sim/oracles/exceptions.h"
#include "tests/sim/oracles/true_time.h"
#include "tests/sim/world/grown.h"

#define RESPONSE_MAX_US 10000000 /* Clients wait no longer. */

void txn_history_close(struct txn_history *t)
{
    for (uint32_t i = 0; i < t->part_count; i++) {
        free(t->parts[i].batches);
        free(t->parts[i].spans);
        free(t->parts[i].unmarked);
    }
    free(t->parts);
    free(t->txns);
    *t = (struct txn_history){0};
}

static const char *outcome_name(enum txn_outcome outcome)
{
    static const char *const names[] = {"open", "committed", "aborted"};
    return names[outcome];
}

/* ---- Outcomes. ---- */

uint32_t txn_history_begin(struct txn_history *t, uint32_t id)
{
    CHECK(id < CLUSTER_TXN_IDS_MAX);

    t->txns = grown32(t->txns, t->txn_count, &t->txn_capacity, sizeof t->txns[0]);
    t->txns[t->txn_count++] =
        (struct txn_info){.id = id, .begun_us = sim_now_us(t->history->sim), .marker_epoch = -1};
    return t->txn_count;
}

struct txn_info *txn_history_find(const struct txn_history *t, uint32_t number)
{
    CHECK(number > 0);
    CHECK(number <= t->txn_count);
    return &t->txns[number - 1];
}

void txn_history_ended(struct txn_history *t, uint32_t number, bool is_commit, const char *witness)
{
    struct sim *sim = t->history->sim;
    struct txn_info *txn = txn_history_find(t, number);
    enum txn_outcome outcome = is_commit ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
    if (txn->outcome == outcome) return;

    if (is_commit && txn->is_zombie) {
        sim_violation(sim,
                      "[zombie] %s shows transaction %u of x%u as committed, but a newer instance "
                      "had fenced its producer",
                      witness, number, txn->id);
    } else if (txn->outcome != OUTCOME_OPEN) {
        sim_violation(sim, "[atomic] %s shows transaction %u of x%u as %s, but %s showed it as %s",
                      witness, number, txn->id, outcome_name(outcome), txn->witness,
                      outcome_name(txn->outcome));
    } else if (is_commit && !txn->wants_commit) {
        sim_violation(sim,
                      "[atomic] %s shows transaction %u of x%u as committed, but its producer has "
                      "not asked for that",
                      witness, number, txn->id);
    }
    txn->outcome = outcome;
    (void)snprintf(txn->witness, sizeof txn->witness, "%s", witness);
    struct txn_id_info *id = &t->ids[txn->id];
    if (is_commit && txn->has_offset && id->offset < number) id->offset = number;
}

/* ---- The committed log. ---- */

/* Returns the index plus 1, or 0. */
static uint32_t find_open_span(const struct txn_part *p, int64_t producer_id)
{
    for (uint32_t i = p->first_open; i < p->span_count; i++) {
        const struct txn_span *span = &p->spans[i];
        if (span->outcome == OUTCOME_OPEN && span->producer_id == producer_id) return i + 1;
    }
    return 0;
}

static void note_keys(const struct history *h, struct txn_part *p, const struct committed_batch *b)
{
    if (h->records[b->first_id].is_void) return;

    for (uint32_t i = 0; i < b->count; i++) {
        int64_t *newest = &p->newest[history_key(b->first_id + i)];
        if (*newest < b->base_offset + i) *newest = b->base_offset + i;
    }
}

static void check_marker(struct txn_history *t, uint32_t part, const struct txn_span *span,
                         const struct committed_batch *marker)
{
    const struct history *h = t->history;
    const struct part_info *log = &h->parts[part];
    if (span->is_guessed) {
        exception_use(EXCEPTION_lost_marker,
                      excused_part(h, part, span->first_offset, marker->base_offset));
        return;
    }
    /* In a restored topic, a leader aborts a span that has no records left. */
    bool is_empty = h->topics[log->topic].was_restorable && span->last_offset < log->delete_before;
    if (!marker->is_commit && is_empty) {
        if (txn_history_find(t, span->txn)->wants_commit)
            exception_use(EXCEPTION_deleted_transaction,
                          excused_part(h, part, span->first_offset, marker->base_offset));
        return;
    }

    char witness[64];
    (void)snprintf(witness, sizeof witness, "the marker at %lld of %s",
                   (long long)marker->base_offset, history_part_name(h, part));
    txn_history_ended(t, span->txn, marker->is_commit, witness);
    const struct txn_info *txn = txn_history_find(t, span->txn);
    if (span->is_by_operator) return; /* It raises no epoch. */
    if (txn->marker_epoch < 0 || txn->marker_epoch == marker->producer_epoch) return;
    sim_violation(h->sim,
                  "[hanging] transaction %u of x%u ended with epoch %d, but its batch at %lld "
                  "stayed open until %s with epoch %d",
                  span->txn, txn->id, txn->marker_epoch, (long long)span->first_offset, witness,
                  marker->producer_epoch);
}

static void end_span(struct txn_part *p, struct txn_span *span, bool is_commit)
{
    span->outcome = is_commit ? OUTCOME_COMMITTED : OUTCOME_ABORTED;
    while (p->first_open < p->span_count && p->spans[p->first_open].outcome != OUTCOME_OPEN)
        p->first_open++;
}

static void apply_marker(struct txn_history *t, uint32_t part, const struct committed_batch *marker)
{
    struct txn_part *p = &t->parts[part];
    const struct committed_batch *log = t->history->parts[part].batches;
    for (uint32_t i = 0; i < p->unmarked_count && marker->base_offset >= p->absent_end; i++) {
        struct txn_unmarked *u = &p->unmarked[i];
        if (u->producer_id == marker->producer_id && u->end_offset == INT64_MAX)
            u->end_offset = marker->base_offset;
    }
    uint32_t open = find_open_span(p, marker->producer_id);
    if (open == 0) return; /* It was sent again, or the transaction wrote nothing here. */

    struct txn_span *span = &p->spans[open - 1];
    end_span(p, span, marker->is_commit);
    for (uint32_t i = p->batch_count; i-- > 0 && log[i].base_offset >= span->first_offset;) {
        if (marker->is_commit && p->batches[i].span == open) note_keys(t->history, p, &log[i]);
    }
    check_marker(t, part, span, marker);
}

/* Returns the batch's span, as in struct txn_batch. */
static uint32_t apply_records(struct txn_history *t, uint32_t part, const struct committed_batch *b)
{
    struct txn_part *p = &t->parts[part];
    uint32_t txn = t->history->records[b->first_id].txn;
    if (txn == 0) {
        note_keys(t->history, p, b);
        return 0;
    }
    uint32_t open = find_open_span(p, b->producer_id);
    if (open == 0) {
        p->spans = grown32(p->spans, p->span_count, &p->span_capacity, sizeof p->spans[0]);
        p->spans[p->span_count++] = (struct txn_span){.txn = txn,
                                                      .producer_id = b->producer_id,
                                                      .first_offset = b->base_offset,
                                                      .last_offset = b->last_offset};
        return p->span_count;
    }
    struct txn_span *span = &p->spans[open - 1];
    span->last_offset = b->last_offset;
    if (span->txn != txn) {
        sim_violation(t->history->sim,
                      "[atomic] transaction %u of x%u writes at %lld of %s, where its transaction "
                      "%u from %lld has no marker",
                      txn, txn_history_find(t, txn)->id, (long long)b->base_offset,
                      history_part_name(t->history, part), span->txn,
                      (long long)span->first_offset);
    }
    return open;
}

const struct txn_part *txn_history_update(struct txn_history *t, uint32_t part)
{
    while (t->part_count <= part) {
        t->parts = grown32(t->parts, t->part_count, &t->part_capacity, sizeof t->parts[0]);
        t->parts[t->part_count++] = (struct txn_part){0};
    }
    const struct part_info *log = &t->history->parts[part];
    struct txn_part *p = &t->parts[part];
    while (p->batch_count < log->batch_count) {
        const struct committed_batch *b = &log->batches[p->batch_count];
        struct txn_batch added = {.stable_offset = b->last_offset + 1};
        if (b->is_marker) {
            apply_marker(t, part, b);
        } else {
            added.span = apply_records(t, part, b);
        }
        if (p->first_open < p->span_count)
            added.stable_offset = p->spans[p->first_open].first_offset;
        p->batches = grown32(p->batches, p->batch_count, &p->batch_capacity, sizeof p->batches[0]);
        p->batches[p->batch_count++] = added;
    }
    return p;
}

void txn_history_reset(struct txn_history *t, uint32_t part)
{
    if (part >= t->part_count) return;

    struct txn_part *p = &t->parts[part];
    free(p->batches);
    free(p->spans);
    /* A later marker that is still in the log has ended the transaction for good. */
    uint32_t kept_count = 0;
    for (uint32_t i = 0; i < p->unmarked_count; i++) {
        if (p->unmarked[i].end_offset < t->history->parts[part].committed_end)
            p->unmarked[kept_count++] = p->unmarked[i];
    }
    *p = (struct txn_part){.unmarked_count = kept_count,
                           .unmarked_capacity = p->unmarked_capacity,
                           .unmarked = p->unmarked};
}

static void add_unmarked(struct txn_part *p, int64_t producer_id, int64_t first_offset,
                         int64_t lost_offset)
{
    p->unmarked =
        grown32(p->unmarked, p->unmarked_count, &p->unmarked_capacity, sizeof p->unmarked[0]);
    p->unmarked[p->unmarked_count++] =
        (struct txn_unmarked){producer_id, first_offset, lost_offset, INT64_MAX};
}

void txn_history_drop(struct txn_history *t, uint32_t part, uint32_t span_index)
{
    struct txn_part *p = &t->parts[part];
    struct txn_span *span = &p->spans[span_index];
    end_span(p, span, false);
    add_unmarked(p, span->producer_id, span->first_offset, -1);
}

void txn_history_unmarked(struct txn_history *t, uint32_t part, const struct committed_batch *batch,
                          int64_t lost_offset)
{
    uint32_t open = find_open_span(txn_history_update(t, part), batch->producer_id);
    struct txn_part *p = &t->parts[part];
    int64_t first_offset = open != 0 ? p->spans[open - 1].first_offset : batch->base_offset;
    add_unmarked(p, batch->producer_id, first_offset, lost_offset);
}

static bool is_in_unmarked(const struct txn_unmarked *u, const struct committed_batch *batch)
{
    return u->producer_id == batch->producer_id && u->first_offset <= batch->base_offset &&
           batch->base_offset < u->lost_offset;
}

bool txn_history_is_hidden(const struct txn_history *t, uint32_t part,
                           const struct committed_batch *batch)
{
    for (uint32_t i = 0; part < t->part_count && i < t->parts[part].unmarked_count; i++) {
        const struct txn_unmarked *u = &t->parts[part].unmarked[i];
        if (!is_in_unmarked(u, batch) || u->end_offset == INT64_MAX) continue;

        const struct committed_batch *marker = history_find(t->history, part, u->end_offset);
        return marker != NULL && !marker->is_commit;
    }
    return false;
}

bool txn_history_is_unmarked(const struct txn_history *t, uint32_t part,
                             const struct committed_batch *batch)
{
    for (uint32_t i = 0; part < t->part_count && i < t->parts[part].unmarked_count; i++) {
        if (is_in_unmarked(&t->parts[part].unmarked[i], batch)) return true;
    }
    return false;
}

bool txn_history_excuses(const struct txn_history *t, uint32_t part,
                         const struct committed_batch *batch)
{
    struct excused what =
        excused_part(t->history, part, batch->base_offset, batch->last_offset + 1);
    return txn_history_is_unmarked(t, part, batch) && exception_use(EXCEPTION_missing_marker, what);
}

uint32_t txn_history_open_of(struct txn_history *t, uint32_t part, int64_t producer_id)
{
    const struct txn_part *p = txn_history_update(t, part);
    uint32_t open = find_open_span(p, producer_id);
    return open == 0 ? 0 : p->spans[open - 1].txn;
}

bool txn_history_end_hanging(struct txn_history *t, uint32_t part, int64_t producer_id,
                             int64_t offset, bool *is_commit)
{
    const struct txn_part *p = txn_history_update(t, part);
    uint32_t open = find_open_span(p, producer_id);
    /* A replica may never have had the deleted batches of a span. */
    if (open == 0 || p->spans[open - 1].last_offset < offset ||
        p->spans[open - 1].first_offset > offset)
        return false;

    struct txn_span *span = &p->spans[open - 1];
    const struct txn_info *txn = txn_history_find(t, span->txn);
    span->is_by_operator = true;
    span->is_guessed |= txn->outcome == OUTCOME_OPEN && txn->wants_commit;
    *is_commit = txn->outcome == OUTCOME_COMMITTED;
    return true;
}

static const struct txn_batch *addition_to(struct txn_history *t, uint32_t part,
                                           const struct committed_batch *batch)
{
    return &txn_history_update(t, part)->batches[batch - t->history->parts[part].batches];
}

enum txn_outcome txn_history_outcome(struct txn_history *t, uint32_t part,
                                     const struct committed_batch *batch)
{
    uint32_t span = addition_to(t, part, batch)->span;
    if (span != 0) return t->parts[part].spans[span - 1].outcome;

    /* After a rewind, a replica may still have what another one has compacted away. */
    bool is_void = !batch->is_marker && t->history->records[batch->first_id].is_void;
    return is_void ? OUTCOME_ABORTED : OUTCOME_COMMITTED;
}

/* ---- The last stable offset. ---- */

int64_t txn_history_first_open(struct txn_history *t, uint32_t part, int64_t from, int64_t to)
{
    while (from < to) {
        const struct committed_batch *b = history_find(t->history, part, from);
        if (b == NULL) break;
        if (txn_history_outcome(t, part, b) == OUTCOME_OPEN) return from;
        from = b->last_offset + 1;
    }
    return to;
}

static bool may_be_from_before_cut(const struct history *h, const struct part_info *log)
{
    return log->copy.tail_us > 0 && sim_now_us(h->sim) < log->copy.tail_us + RESPONSE_MAX_US;
}

static enum exception explain_stable(struct txn_history *t, uint32_t part,
                                     struct txn_offsets reported, int64_t expected)
{
    const struct part_info *log = &t->history->parts[part];
    int64_t stable = reported.last_stable, end = reported.high_watermark;
    if (reported.log_start > end && reported.log_start <= log->copy.start)
        return EXCEPTION_mirror_gap;
    /* A rewind cuts whole objects, so it may keep the start of a transaction that both logs had. */
    int64_t ended = log->copy.ended_below;
    if (ended > log->copy.cut_offset) ended = log->copy.cut_offset;
    if (stable > expected && expected < ended && expected < log->tier_end &&
        stable <= txn_history_first_open(t, part, ended, end))
        return EXCEPTION_bucket_rewind;
    if (stable > expected || stable < reported.log_start) return EXCEPTION_NONE;

    const struct txn_part *p = txn_history_update(t, part);
    for (uint32_t i = 0; i < p->unmarked_count; i++) {
        if (stable >= p->unmarked[i].first_offset && end <= p->unmarked[i].end_offset)
            return EXCEPTION_missing_marker;
    }
    bool is_old = end <= log->copy.recopied_end && may_be_from_before_cut(t->history, log);
    return is_old ? EXCEPTION_rewinding : EXCEPTION_NONE;
}

void txn_history_check_stable(struct txn_history *t, uint32_t part, struct txn_offsets reported,
                              const char *who)
{
    int64_t end = reported.high_watermark;
    const struct committed_batch *last = history_find(t->history, part, end - 1);
    if (last == NULL && end > 0) return; /* The replica was removed before an oracle read it. */

    int64_t expected = last == NULL ? 0 : addition_to(t, part, last)->stable_offset;
    if (expected > end) expected = end;
    t->counts.stable_held += expected < end;
    t->counts.stable_at_start += expected < reported.log_start;
    if (expected < reported.log_start) expected = reported.log_start;
    /* The log has never had the batches of a gap. */
    const struct part_copy *copy = &t->history->parts[part].copy;
    if (expected >= copy->kept_gap_start && expected < copy->kept_gap_end &&
        end >= copy->kept_gap_end)
        expected = copy->kept_gap_end;
    /* The upper bound is higher in two cases. A replica may never have had the deleted batches of
     * a span. And after a restart, a committed marker may be above its high watermark. */
    int64_t stable = reported.last_stable;
    if (stable >= expected && stable <= txn_history_first_open(t, part, expected, end)) return;

    enum exception x = explain_stable(t, part, reported, expected);
    struct excused what = stable < expected ? excused_part(t->history, part, stable, expected)
                                            : excused_part(t->history, part, expected, stable);
    if (x != EXCEPTION_NONE && exception_use(x, what)) return;
    sim_violation(t->history->sim,
                  "[stable] %s has the last stable offset %lld in %s, expected %lld (log start "
                  "%lld, high watermark %lld)",
                  who, (long long)reported.last_stable, history_part_name(t->history, part),
                  (long long)expected, (long long)reported.log_start, (long long)end);
}

void txn_history_check_latest(struct txn_history *t, uint32_t part, int64_t offset, const char *who)
{
    const struct txn_part *p = txn_history_update(t, part);
    if (p->first_open == p->span_count) return;

    int64_t from = p->spans[p->first_open].first_offset;
    int64_t deleted = t->history->parts[part].delete_before;
    int64_t open = txn_history_first_open(t, part, from > deleted ? from : deleted, offset);
    if (open == offset) return;
    sim_violation(
        t->history->sim,
        "[stable] %s lists %lld as the latest offset of %s, but a transaction is open at %lld", who,
        (long long)offset, history_part_name(t->history, part), (long long)open);
}

/* ---- Lag. ---- */

bool txn_history_check_lag(struct txn_history *t, const struct txn_lag *lag)
{
    const struct part_info *log = &t->history->parts[lag->part];
    const struct committed_batch *last = history_find(t->history, lag->part, lag->to - 1);
    if (last == NULL && lag->from < lag->to) return true;

    int64_t stable = last != NULL ? addition_to(t, lag->part, last)->stable_offset : 0;
    int64_t lowest = 0, highest = 0;
    for (int64_t at = lag->from; at < lag->to; at++) {
        const struct committed_batch *b = history_find(t->history, lag->part, at);
        if (b == NULL) return true;
        if (b->is_marker) continue;
        enum txn_outcome outcome = txn_history_outcome(t, lag->part, b);
        if (outcome == OUTCOME_OPEN) return false;
        lowest += outcome == OUTCOME_COMMITTED && at >= log->delete_before && !log->is_compacted;
        highest += outcome == OUTCOME_COMMITTED || at >= stable;
    }
    int64_t offsets = lag->from < lag->to ? lag->to - lag->from : 0;
    if (lag->is_upper_bound) highest = offsets;
    t->counts.lags_checked++;
    t->counts.lags_below_offsets += highest < lag->to - lag->from;
    if (lag->records >= lowest && lag->records <= highest) return true;

    /* A leader may not know of a marker whose producer has no other batch left in its log. A mirror
     * has not had the batches that its source has compacted. */
    struct excused what = excused_part(t->history, lag->part, lag->from, lag->to);
    bool lacks_batches = log->delete_before > 0 || log->tier_end > 0 ||
                         (log->is_compacted && lag->from < log->copy.end);
    if (lacks_batches && lag->records > highest && lag->records <= offsets)
        return exception_use(EXCEPTION_deleted_transaction, what);
    if (may_be_from_before_cut(t->history, log)) return exception_use(EXCEPTION_rewinding, what);

    sim_violation(t->history->sim,
                  "[lag] %s counts %lld records from %lld to %lld of %s, expected %lld to %lld",
                  cluster_broker_host(lag->broker), (long long)lag->records, (long long)lag->from,
                  (long long)lag->to, history_part_name(t->history, lag->part), (long long)lowest,
                  (long long)highest);
    return true;
}

/* ---- Readers. ---- */

void txn_history_read(struct txn_history *t, uint32_t part, int64_t offset, bool is_delivered,
                      const char *who)
{
    const struct committed_batch *b = history_find(t->history, part, offset);
    if (b == NULL || b->is_marker) return; /* history_read() reports it. */

    uint32_t txn = t->history->records[b->first_id].txn;
    enum txn_outcome outcome = txn_history_outcome(t, part, b);
    t->counts.batches_delivered += is_delivered && txn != 0;
    t->counts.batches_discarded += !is_delivered;
    if (outcome == (is_delivered ? OUTCOME_COMMITTED : OUTCOME_ABORTED)) return;
    if (!is_delivered && txn_history_excuses(t, part, b)) return;
    sim_violation(t->history->sim, "%s %s %s record %llu at %lld of %s, whose transaction %u is %s",
                  outcome == OUTCOME_COMMITTED ? "[missed]" : "[isolation]", who,
                  is_delivered ? "delivered" : "discarded", (unsigned long long)b->first_id,
                  (long long)offset, history_part_name(t->history, part), txn,
                  outcome_name(outcome));
}

void txn_history_fetched(struct txn_history *t, uint32_t id, int64_t offset, int64_t offset_min,
                         const char *who)
{
    bool may_have_expired = offset == 0 && offset_min > 0 &&
                            true_time_expires_offsets(t->history->cluster, "transactions",
                                                      t->txns[offset_min - 1].begun_us);
    if (offset < offset_min && !may_have_expired) {
        sim_violation(
            t->history->sim,
            "[offsets] %s returned the stable offset %lld for x%u, but %lld was committed", who,
            (long long)offset, id, (long long)offset_min);
    }
    if (offset == 0) return;

    const struct txn_info *txn = offset > t->txn_count ? NULL : &t->txns[offset - 1];
    if (txn == NULL || txn->id != id || !txn->has_offset) {
        sim_violation(t->history->sim,
                      "[offsets] %s returned the offset %lld, which x%u never sent", who,
                      (long long)offset, id);
        return;
    }
    char witness[64];
    (void)snprintf(witness, sizeof witness, "the offset from %s", who);
    txn_history_ended(t, (uint32_t)offset, true, witness);
}
