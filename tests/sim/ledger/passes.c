#include "tests/sim/ledger/passes.h"

#include <string.h>

static void fail(const struct ledger_entry *e, uint16_t records, const char *oracle,
                 const char *what)
{
    uint32_t place = mask_first(records);
    sim_violation(
        e->log->ledger->sim, "%s record %llu at offset %lld of %s%s-%d, committed at %llu ms, %s",
        oracle, (unsigned long long)(e->batch.first_id + place),
        (long long)(e->base_offset + place), e->log->cluster->options.prefix, e->log->topic,
        e->log->number, (unsigned long long)(e->committed_us / 1000), what);
}

struct pass pass_begin(struct ledger_log *log, int32_t leader, int32_t leader_epoch, bool is_final)
{
    return (struct pass){.log = log,
                         .number = ++log->ledger->pass_count,
                         .leader = leader,
                         .leader_epoch = leader_epoch,
                         .began_us = sim_now_us(log->ledger->sim),
                         .is_final = is_final};
}

/* ---- What is there. ---- */

static bool may_hold(const struct ledger_log *log, const struct ledger_log *origin)
{
    if (log == origin || (origin->has_owned_bucket && origin->parent == log)) return true;
    if (log->was_mirrored && log->number == origin->number &&
        strcmp(log->topic, origin->topic) == 0)
        return true;
    return log->parent != NULL && may_hold(log->parent, origin);
}

/* A pass may read a value, and then miss its tombstone. A later pass must not. */
static void check_deleted(struct pass *p, const struct ledger_entry *e, uint16_t values)
{
    for (; values != 0; values = mask_rest(values)) {
        uint32_t place = mask_first(values);
        const struct ledger_deletion *d =
            &p->log->deletions[history_key(e->batch.first_id + place)];
        if (d->entry == NULL || d->gone_us > p->began_us || d->entry->index < e->index) continue;
        if (d->offset <= e->base_offset + place || reports_cover(d->entry, d->offset)) continue;
        p->revived[d - p->log->deletions] = (struct pass_value){e, values};
    }
}

/* A disk from an earlier time has the tombstone again, together with the value. */
static void check_revived(struct pass *p)
{
    for (uint32_t key = 0; key < HISTORY_KEYS; key++) {
        struct ledger_deletion *d = &p->log->deletions[key];
        const struct pass_value *v = &p->revived[key];
        if (v->entry == NULL || d->offset >= p->position) continue;

        uint16_t found = d->entry->pass == p->number ? d->entry->found : 0;
        if ((found >> (d->offset - d->entry->base_offset) & 1) == 0)
            fail(v->entry, v->records, "[untrue]", "is read, but the tombstone of its key is gone");
        *d = (struct ledger_deletion){0};
    }
}

static void check_delivery(struct pass *p, const struct ledger_entry *e,
                           const struct ledger_batch *batch, enum pass_delivery delivery)
{
    /* A rewind can change an outcome between the response and this check. */
    if (e->has_other_outcome && e->log->was_mirrored) return;

    /* An older log of the coordinator may have the commit that a later one has not got. */
    const struct ledger_record *r = &e->log->ledger->records[batch->first_id];
    bool may_commit = e->has_other_commit ||
                      (r->is_commit_requested && e->has_other_outcome && reports_cover_outcome(e));
    bool is_aborted = (e->outcome == LEDGER_ABORTED && !may_commit) || r->will_abort;
    if (delivery == PASS_DELIVERED && is_aborted)
        fail(e, batch->records, "[untrue]", "is aborted, but is read with read_committed");
    if (delivery == PASS_FILTERED && e->outcome == LEDGER_COMMITTED && !reports_cover_outcome(e))
        fail(e, batch->records, "[untrue]", "is of a committed transaction, but is skipped");
    if (delivery == PASS_DELIVERED && batch->is_keyed)
        check_deleted(p, e, batch->records & (uint16_t)~batch->tombstones);
}

void pass_batch(struct pass *p, struct slice batch, const struct record_batch_header *header,
                enum pass_delivery delivery)
{
    struct ledger *l = p->log->ledger;
    struct ledger_batch parsed;
    if (batch_last_offset(header) < p->position) return;

    p->position = batch_last_offset(header) + 1;
    if (batch_is_control(header) || header->record_count == 0) return;
    if (!ledger_parse(l, batch, &parsed) ||
        !may_hold(p->log, l->records[parsed.first_id].produced_to)) {
        sim_violation(l->sim,
                      "[untrue] broker %d has a batch at %lld of %s-%d that was not sent there",
                      p->leader, (long long)header->base_offset, p->log->topic, p->log->number);
        return;
    }
    struct ledger_entry *e = ledger_add(p->log, &parsed, header, p->leader_epoch);
    e->pass = p->number;
    e->found = parsed.records;
    l->counts.records_read += (uint64_t)header->record_count;
    check_delivery(p, e, &parsed, delivery);
}

/* ---- What is not. ---- */

static void note_deletions(const struct pass *p, const struct ledger_entry *e, uint16_t gone)
{
    if (e->outcome != LEDGER_COMMITTED || e->has_other_outcome) return;

    for (gone &= (uint16_t)~e->excused; gone != 0; gone = mask_rest(gone)) {
        uint32_t place = mask_first(gone);
        struct ledger_deletion *d = &p->log->deletions[history_key(e->batch.first_id + place)];
        if (d->entry != NULL && d->entry->index >= e->index) continue;
        /* Each replica removes a replaced tombstone by itself; the newer record stays. */
        if (asked_is_replaced(e, place)) continue;
        *d = (struct ledger_deletion){e, e->base_offset + place, sim_now_us(p->log->ledger->sim)};
    }
}

/* A mirror follows its source's log start offset, also past records that the source has reported as
 * lost. It cannot compare those any more. */
static uint16_t omitted_by_source(const struct ledger_entry *e, uint16_t records)
{
    const struct ledger_entry *other = e->log->ledger->records[e->batch.first_id].entries;
    for (; other != NULL && e->log->was_mirrored; other = other->same_id) {
        bool is_source = other->log->cluster != e->log->cluster &&
                         other->base_offset == e->base_offset &&
                         other->committed_us < e->committed_us;
        for (uint16_t left = records; left != 0 && is_source; left = mask_rest(left)) {
            int64_t offset = e->base_offset + mask_first(left);
            if (offset < other->log->local_start_max && reports_cover(other, offset))
                records &= (uint16_t) ~(1u << mask_first(left));
        }
    }
    return records;
}

static void check_reported(struct ledger_entry *e, uint16_t missing, bool is_gap)
{
    uint16_t silent = reports_omit(e, missing);
    if (silent != 0) silent = omitted_by_source(e, silent);
    if (silent == 0) return;

    if (is_gap) fail(e, silent, "[untrue]", "is skipped by a consumer, and no node has said so");
    if (!is_gap) fail(e, silent, "[unreported]", "cannot be read, and no node has said so");
}

static uint16_t records_below(const struct ledger_entry *e, int64_t offset)
{
    if (offset <= e->base_offset) return 0;
    if (offset - e->base_offset >= HISTORY_BATCH_RECORDS_MAX) return e->batch.records;
    return e->batch.records & (uint16_t)((1u << (offset - e->base_offset)) - 1);
}

void pass_end(struct pass *p)
{
    struct ledger_log *log = p->log;
    log->ledger->counts.passes++;
    /* A rewind may have changed the log under the pass. */
    if (reports_have_any_since(log, p->began_us)) return;

    check_revived(p);
    for (uint32_t i = 0; i < log->count && log->entries[i]->committed_us < p->began_us; i++) {
        struct ledger_entry *e = log->entries[i];
        uint16_t passed = records_below(e, p->position);
        /* A deposed leader knows nothing of its successors. */
        if (!p->is_final && e->leader_epoch > p->leader_epoch) continue;
        uint16_t absent = p->is_final ? e->batch.records : passed;
        if (e->pass == p->number) absent &= (uint16_t)~e->found;
        note_deletions(p, e, absent & passed & e->batch.tombstones);

        uint16_t missing = absent == 0 ? 0 : asked_to_keep(e, absent);
        if (p->is_final) e->lost = missing;
        if (!p->is_final) e->skipped |= missing;
        /* Past the guarantees, a replica that returns later may be the first to know. */
        if (p->is_final || !log->cluster->is_past_guarantees)
            check_reported(e, missing, !p->is_final);
    }
    log->final_passes += p->is_final;
}

void passes_conclude(struct cluster *c)
{
    const struct ledger *l = c->ledger;
    for (uint32_t i = 0; i < l->log_count; i++) {
        struct ledger_log *log = l->logs[i];
        bool is_gone = log->final_passes == 0 && !log->is_replaced;
        for (uint32_t k = 0; k < log->count && log->cluster == c; k++) {
            struct ledger_entry *e = log->entries[k];
            if (is_gone) e->lost = asked_to_keep(e, e->batch.records);
            if (is_gone) check_reported(e, e->lost, false);
            check_reported(e, e->skipped, true);
        }
    }
}
