#include "tests/sim/oracles/compaction_check.h"

#include "tests/sim/cluster/compressed.h"
#include "tests/sim/oracles/exceptions.h"
#include "tests/sim/oracles/true_time.h"

bool compaction_may_lack(struct txn_history *t, uint32_t part, int64_t offset)
{
    const struct committed_batch *b = history_find(t->history, part, offset);
    if (offset < t->history->parts[part].delete_before) return true;
    if (b == NULL || b->is_marker) return b != NULL;
    if (!t->history->parts[part].is_compacted) return false;

    uint64_t id = b->first_id + (uint64_t)(offset - b->base_offset);
    enum txn_outcome outcome = txn_history_outcome(t, part, b);
    if (t->history->records[id].was_compacted || txn_history_is_unmarked(t, part, b)) return true;
    if (outcome == OUTCOME_COMMITTED && history_is_tombstone(t->history, id)) return true;
    return outcome == OUTCOME_ABORTED ||
           (outcome == OUTCOME_COMMITTED && t->parts[part].newest[history_key(id)] > offset);
}

static void check_absent(struct txn_history *t, uint32_t part, int64_t offset, const char *who)
{
    const struct committed_batch *b = history_find(t->history, part, offset);
    if (b == NULL || b->is_marker || offset < t->history->parts[part].delete_before) return;

    uint64_t id = b->first_id + (uint64_t)(offset - b->base_offset);
    enum txn_outcome outcome = txn_history_outcome(t, part, b);
    if (outcome == OUTCOME_ABORTED) {
        t->counts.compacted_aborted++;
    } else if (compaction_may_lack(t, part, offset)) {
        t->counts.compacted_replaced++;
        if (!t->history->records[id].was_compacted) (void)txn_history_excuses(t, part, b);
    } else {
        sim_violation(t->history->sim, "[compacted] %s does not find record %llu at %lld of %s, %s",
                      who, (unsigned long long)id, (long long)offset,
                      history_part_name(t->history, part),
                      outcome == OUTCOME_OPEN ? "whose transaction is open"
                                              : "the last committed one with its key");
    }
}

void compaction_check(struct txn_history *t, uint32_t part, int64_t from, struct slice batch,
                      const char *who)
{
    struct record_cursor cursor = compressed_records(batch);
    struct record record;
    while (kafka_record_next(&cursor, &record)) {
        for (; from < record.offset; from++) check_absent(t, part, from, who);
        if (from == record.offset) from++;
    }
    for (; from <= batch_last_offset(&cursor.header); from++) check_absent(t, part, from, who);
}

/* As in Kafka, a batch that compaction has removed does not count for the age of its segment. */
static bool may_be_compacted(struct txn_history *t, uint32_t part, const struct committed_batch *b)
{
    if (!t->history->parts[part].is_compacted) return false;

    for (int64_t offset = b->base_offset; offset <= b->last_offset; offset++) {
        if (!compaction_may_lack(t, part, offset)) return false;
    }
    return true;
}

bool retention_may_expire_from(struct txn_history *t, uint32_t part, int64_t from, int64_t start,
                               int64_t retention_ms)
{
    const struct history *h = t->history;
    const struct part_info *log = &h->parts[part];
    for (uint32_t i = 0; i < log->batch_count && log->batches[i].base_offset < start; i++) {
        const struct committed_batch *b = &log->batches[i];
        if (b->last_offset < from || b->last_offset < log->delete_before) continue;
        int64_t left_ms = true_time_left_ms(h->cluster, b->timestamp_ms + retention_ms);
        if (left_ms <= 0 || may_be_compacted(t, part, b)) continue;
        struct excused what = excused_part(h, part, b->base_offset, b->last_offset + 1);
        /* A marker's timestamp is that of its leader's clock, which may have been ahead. */
        bool is_excused = b->is_marker
                              ? true_time_excuses(PERIOD_PLAIN, 0, left_ms, what)
                              : true_time_excuses(PERIOD_GUARDED, b->since_us, left_ms, what);
        if (!is_excused) return false;
    }
    return true;
}

bool retention_may_expire(struct txn_history *t, uint32_t part, int64_t start, int64_t retention_ms)
{
    return retention_may_expire_from(t, part, 0, start, retention_ms);
}
