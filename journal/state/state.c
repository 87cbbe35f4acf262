/* The accessors of journal.h: a journal's state, offsets and sizes. */
#include "journal/state/state.h"

void *journal_owner(const struct journal *j)
{
    return j->owner;
}

enum journal_state journal_state_of(const struct journal *j)
{
    return j->state;
}

struct journal_memory journal_memory(const struct journal *j)
{
    struct journal_memory m = {.fixed_bytes = sizeof *j, .segment_count = j->segment_count};
    m.index_bytes = j->tail.capacity * sizeof *j->tail.items;
    if (j->lookups != NULL) m.index_bytes += LOOKUPS_MAX * sizeof *j->lookups;
    for (uint32_t i = 0; i < j->segment_count; i++) {
        const struct segment *s = j->segments[i];
        m.index_bytes += sizeof *s + s->c.offsets.capacity + s->c.times.capacity;
        m.index_bytes += s->counted.ranges.capacity * sizeof *s->counted.ranges.items;
        m.active_index_bytes = s->c.offsets.capacity + s->c.times.capacity;
    }
    if (j->cleaning != NULL) m.map_bytes = j->cleaning->map_bytes;
    return m;
}

void journal_set_latencies(struct journal *j, struct latencies *latencies)
{
    j->latencies = latencies;
}

int journal_fail_rc(const struct journal *j)
{
    return j->fail_rc;
}

const char *journal_error(const struct journal *j)
{
    return j->why == NULL ? "" : j->why;
}

/* Readers see a truncation or reset from the moment it is requested. */
static int64_t bounded(const struct journal *j, int64_t offset)
{
    if (j->change_wanted.kind == CHANGE_NONE && j->changing.kind == CHANGE_NONE) return offset;
    if (j->change_wanted.kind == CHANGE_RESET) return j->change_wanted.offset;
    if (j->changing.kind == CHANGE_RESET) {
        offset = j->changing.offset;
    } else if (j->changing.kind == CHANGE_TRUNCATE && offset > j->changing.offset) {
        offset = j->changing.offset;
    }
    if (j->change_wanted.kind == CHANGE_TRUNCATE && offset > j->change_wanted.offset) {
        offset = j->change_wanted.offset;
    }
    return offset;
}

int64_t journal_start(const struct journal *j)
{
    if (j->change_wanted.kind == CHANGE_RESET) return j->change_wanted.offset;
    if (j->changing.kind == CHANGE_RESET) return j->changing.offset;
    return j->start;
}

int64_t journal_assigned(const struct journal *j)
{
    return bounded(j, j->assigned);
}

int64_t journal_written(const struct journal *j)
{
    return bounded(j, j->written);
}

int64_t journal_durable(const struct journal *j)
{
    return bounded(j, j->durable);
}

uint64_t journal_size_bytes(const struct journal *j)
{
    uint64_t size = 0;
    for (uint32_t i = 0; i < j->segment_count; i++) size += j->segments[i]->c.size;
    return size;
}

const struct epochs *journal_epochs(const struct journal *j)
{
    return &j->epochs;
}

bool journal_is_idle(const struct journal *j)
{
    return j->work_count == 0;
}
