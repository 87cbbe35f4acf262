#include "tests/sim/oracles/true_time.h"

#include "tests/sim/oracles/compaction_check.h"

#define ROUNDING_MS 2

int64_t true_time_of(const struct cluster *c, int64_t wall_ms)
{
    int64_t ahead_ms = c->options.absence.clock_ahead_ms;
    if (wall_ms >= SIM_WALL_START_MS + ahead_ms / 2) return wall_ms - ahead_ms;
    return wall_ms;
}

bool true_time_is_past(const struct cluster *c, int64_t wall_ms)
{
    /* These jumps can hit most hosts at once, or be too small to be doubted. */
    if (c->options.weights[FAULT_wall_jump] > 0) return true;

    int64_t now_ms = SIM_WALL_START_MS + (int64_t)(sim_now_us(c->sim) / 1000);
    return true_time_of(c, wall_ms) <= now_ms + 3 * c->options.world.wall_skew_max_ms + ROUNDING_MS;
}

bool true_time_has_passed(const struct cluster *c, uint64_t since_us, uint64_t period_ms)
{
    return true_time_is_past(c, SIM_WALL_START_MS + (int64_t)(since_us / 1000 + period_ms));
}

bool true_time_expires_offsets(const struct cluster *c, uint64_t since_us)
{
    uint64_t retention_ms = c->options.broker.groups.retention_minutes * 60000ull;
    return c->options.absence.length_ms > 0 && true_time_has_passed(c, since_us, retention_ms);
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

bool true_time_expires_records(struct txn_history *t, uint32_t part, int64_t start,
                               int64_t retention_ms)
{
    const struct history *h = t->history;
    const struct part_info *log = &h->parts[part];
    for (uint32_t i = 0; i < log->batch_count && log->batches[i].base_offset < start; i++) {
        const struct committed_batch *b = &log->batches[i];
        if (b->last_offset < log->delete_before) continue;
        if (true_time_is_past(h->cluster, b->timestamp_ms + retention_ms)) continue;
        if (!may_be_compacted(t, part, b)) return false;
    }
    return true;
}
