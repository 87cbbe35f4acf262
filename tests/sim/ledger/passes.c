#include "tests/sim/ledger/passes.h"
#include "proto/records/txn_records.h"

#include <string.h>

#include "tests/sim/world/grown.h"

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

/* Whether the records of a copy may have reached the cluster that it was made of. */
typedef bool (*reach_fn)(const struct ledger_log *copy);

static bool by_bucket(const struct ledger_log *copy)
{
    return copy->has_owned_bucket;
}

/* Only recovered controllers admit a broker that has joined the copy: its metadata look like lost
 * decisions. */
static bool by_broker(const struct ledger_log *copy)
{
    return copy->is_copy && copy->had_misled_replica &&
           ledger_cluster(copy->parent->cluster)->recovered_us > 0;
}

static bool may_hold(const struct ledger_log *log, const struct ledger_log *origin,
                     reach_fn has_reached)
{
    if (log == origin || log->is_internal || (origin->parent == log && has_reached(origin)))
        return true;
    if (log->was_mirrored && log->number == origin->number &&
        strcmp(log->topic, origin->topic) == 0)
        return true;
    /* The source of a mirror may be a restored topic. */
    for (uint32_t i = 0; i < log->ledger->log_count && log->was_mirrored; i++) {
        const struct ledger_log *source = log->ledger->logs[i];
        if (source->is_restored && source->number == log->number &&
            strcmp(source->topic, log->topic) == 0 && may_hold(source->parent, origin, has_reached))
            return true;
    }
    return log->parent != NULL && may_hold(log->parent, origin, has_reached);
}

static struct ledger_deletion *deletion_of(struct ledger_log *log, const struct ledger_entry *e,
                                           uint32_t place)
{
    uint32_t key = ledger_key(&e->batch, place);
    while (log->deletion_count <= key) {
        log->deletions = grown32(log->deletions, log->deletion_count, &log->deletion_capacity,
                                 sizeof log->deletions[0]);
        log->deletions[log->deletion_count++] = (struct ledger_deletion){0};
    }
    return &log->deletions[key];
}

/* A pass may read a value, and then miss its tombstone. A later pass must not. */
static void check_deleted(struct pass *p, const struct ledger_entry *e, uint16_t values)
{
    for (; values != 0; values = mask_rest(values)) {
        uint32_t place = mask_first(values);
        struct ledger_deletion *d = deletion_of(p->log, e, place);
        if (d->entry == NULL || d->gone_us > p->began_us || d->entry->index < e->index) continue;
        if (d->offset <= e->base_offset + place) continue;
        d->pass = p->number;
        d->value = e;
        d->records = (uint16_t)(1u << place);
    }
}

/* Compaction never uses an offset again, so the log has two histories there. The pass may have read
 * the one without the tombstone, whichever was committed first. */
static bool has_two_histories(const struct ledger_log *log, const struct ledger_deletion *d)
{
    if (d->entry->reuses_offset) return true;

    for (uint32_t i = d->entry->index + 1; i < log->count; i++) {
        if (log->entries[i]->base_offset <= d->offset) return true;
    }
    return false;
}

/* As for a skipped record, passes_conclude() requires the report of a lost tombstone. */
static void await_report(struct pass *p, const struct ledger_deletion *d, uint16_t tombstone)
{
    if (!p->log->cluster->is_past_guarantees || !has_two_histories(p->log, d)) {
        fail(d->value, d->records, "[untrue]", "is read, but the tombstone of its key is gone");
        return;
    }
    p->log->entries[d->entry->index]->skipped |= tombstone;
    ledger_use(EXCEPTION_lost_tombstone, d->value, d->records);
}

/* A disk from an earlier time has the tombstone again, together with the value. */
static void check_revived(struct pass *p)
{
    for (uint32_t key = 0; key < p->log->deletion_count; key++) {
        struct ledger_deletion *d = &p->log->deletions[key];
        if (d->pass != p->number || d->offset >= p->position) continue;

        uint16_t gone = (uint16_t)(1u << (d->offset - d->entry->base_offset));
        if (d->entry->pass == p->number) gone &= (uint16_t)~d->entry->found;
        if (gone != 0 && reports_cover(d->entry, d->offset)) {
            ledger_use(EXCEPTION_lost_tombstone, d->value, d->records);
        } else if (ledger_excuse(d->entry, gone) != 0) {
            await_report(p, d, gone);
        }
        *d = (struct ledger_deletion){0};
    }
}

/* A lost marker alone changes no outcome: a coordinator or an operator has it appended again. */
static bool may_lack_outcome(const struct ledger_entry *e)
{
    const struct ledger_log *log = e->log;
    const struct ledger *l = log->ledger;
    if (log->was_mirrored || log->parent != NULL || log->forked_us > 0) return true;
    if (log->has_ambiguous_outcome) return true;

    for (uint32_t i = l->statement_count; i-- > 0 && l->statements[i].made_us >= e->committed_us;) {
        const struct ledger_statement *s = &l->statements[i];
        if (s->cluster == log->cluster && strcmp(s->topic, TRANSACTIONS_TOPIC) == 0) return true;
    }
    return false;
}

bool ledger_advises_commit(struct ledger_log *log, int64_t offset)
{
    bool has_commit = false, has_other = false;
    for (uint32_t i = 0; i < log->count; i++) {
        const struct ledger_entry *e = log->entries[i];
        if (e->base_offset != offset || (e->outcome != LEDGER_OPEN && e->marker_offset < 0))
            continue;
        has_commit |= e->outcome == LEDGER_COMMITTED;
        has_other |= e->outcome != LEDGER_COMMITTED;
    }
    log->has_ambiguous_outcome |= has_commit && has_other;
    return has_commit && !has_other;
}

/* Returns why the pass may see another outcome than the entry's. */
static enum exception explain_outcome(const struct pass *p, const struct ledger_entry *e)
{
    const struct ledger_record *r = ledger_record(e->log->ledger, e->batch.first_id);
    bool is_changing = asked_is_unsettled(e) || (e->changed_us > 0 && e->changed_us >= p->began_us);
    if (r->will_abort && e->outcome != LEDGER_COMMITTED) return EXCEPTION_NONE;
    /* A rewind can change an outcome between the response and this check. */
    if (is_changing && e->log->was_mirrored) return EXCEPTION_lost_marker;
    if (e->outcome == LEDGER_COMMITTED)
        return reports_cover_outcome(e) && may_lack_outcome(e) ? EXCEPTION_lost_marker
                                                               : EXCEPTION_NONE;
    if (e->has_other_commit) return EXCEPTION_two_outcomes;

    /* An older log of the coordinator may have the commit that a later one has not got. */
    bool is_requested = r->is_commit_requested || e->log->is_internal;
    bool is_committed = is_changing || e->latest == LEDGER_COMMITTED;
    return is_requested && is_committed && reports_cover_outcome(e) ? EXCEPTION_lost_marker
                                                                    : EXCEPTION_NONE;
}

static void check_delivery(struct pass *p, const struct ledger_entry *e,
                           const struct ledger_batch *batch, enum pass_delivery delivery)
{
    const char *wrong = NULL;
    bool will_abort = ledger_record(e->log->ledger, batch->first_id)->will_abort;
    if (delivery == PASS_DELIVERED && (e->outcome == LEDGER_ABORTED || will_abort))
        wrong = "is aborted, but is read with read_committed";
    if (delivery == PASS_FILTERED && e->outcome == LEDGER_COMMITTED)
        wrong = "is of a committed transaction, but is skipped";

    enum exception x = wrong != NULL ? explain_outcome(p, e) : EXCEPTION_NONE;
    if (x != EXCEPTION_NONE) ledger_use(x, e, batch->records);
    if (x == EXCEPTION_NONE && wrong != NULL) fail(e, batch->records, "[untrue]", wrong);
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
    bool is_known = false;
    for (struct ledger_parser parser = ledger_parser(l, batch, p->log);
         ledger_parse_next(&parser, &parsed);) {
        const struct ledger_log *origin = ledger_record(l, parsed.first_id)->produced_to;
        bool is_expected = may_hold(p->log, origin, by_bucket);
        is_known = is_expected || may_hold(p->log, origin, by_broker);
        if (!is_known) break;

        struct ledger_entry *e = ledger_add(p->log, &parsed, header, p->leader_epoch);
        if (!is_expected) ledger_use(EXCEPTION_admitted_broker, e, parsed.records);
        e->pass = p->number;
        e->found = parsed.records;
        check_delivery(p, e, &parsed, delivery);
    }
    l->counts.records_read += (uint64_t)header->record_count;
    if (is_known) return;
    sim_violation(l->sim, "[untrue] broker %d has a batch at %lld of %s-%d that was not sent there",
                  p->leader, (long long)header->base_offset, p->log->topic, p->log->number);
}

/* ---- What is not. ---- */

static void note_deletions(const struct pass *p, const struct ledger_entry *e, uint16_t gone)
{
    if (e->latest != LEDGER_COMMITTED || asked_is_unsettled(e)) return;
    if (e->changed_us > 0) gone &= (uint16_t)~e->compacted; /* As aborted. */

    for (gone &= (uint16_t)~e->excused; gone != 0; gone = mask_rest(gone)) {
        uint32_t place = mask_first(gone);
        struct ledger_deletion *d = deletion_of(p->log, e, place);
        if (d->entry != NULL && d->entry->index >= e->index) continue;
        /* Each replica removes a replaced tombstone by itself; the newer record stays. */
        if (asked_is_replaced(e, place)) continue;
        *d = (struct ledger_deletion){.entry = e,
                                      .offset = e->base_offset + place,
                                      .gone_us = sim_now_us(p->log->ledger->sim)};
    }
}

static void check_reported(struct ledger_entry *e, uint16_t missing, bool is_gap)
{
    uint16_t silent = reports_omit(e, missing);
    if (silent != 0) silent = ledger_excuse(e, silent);
    if (silent == 0) return;

    if (is_gap) fail(e, silent, "[untrue]", "is skipped by a consumer, and no node has said so");
    if (!is_gap) fail(e, silent, "[unreported]", "cannot be read, and no node has said so");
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
        uint16_t passed = mask_below(e, p->position);
        /* A deposed leader knows nothing of its successors. */
        if (!p->is_final && e->leader_epoch > p->leader_epoch) continue;
        uint16_t absent = p->is_final ? e->batch.records : passed;
        if (e->pass == p->number) absent &= (uint16_t)~e->found;
        note_deletions(p, e, absent & passed & e->batch.tombstones);

        uint16_t missing = absent == 0 ? 0 : asked_to_keep(e, absent);
        if (p->is_final) e->lost = missing & (uint16_t)~e->excepted;
        /* An exception may have ended when the gap is judged. */
        uint16_t excepted = missing & e->excepted;
        if (excepted != 0) check_reported(e, excepted, !p->is_final);
        if (!p->is_final) e->skipped |= missing & (uint16_t)~excepted;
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
            uint16_t missing = is_gone ? asked_to_keep(e, e->batch.records) : 0;
            if (is_gone) e->lost = missing & (uint16_t)~e->excepted;
            check_reported(e, missing, false);
            check_reported(e, e->skipped, true);
        }
    }
}
