/* steps_state.h -- the state that steps.c keeps in a partition. */
#ifndef BROKER_PARTITION_STATE_STEPS_STATE_H
#define BROKER_PARTITION_STATE_STEPS_STATE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

struct partition_steps {
    uint64_t role_ms;      /* When the role or the leader epoch last changed. */
    int64_t cleanable_end; /* The cleaner was woken for all segments below this offset. */
    uint32_t truncation_count;
    uint32_t drop_count; /* A full disk has dropped unwritten batches. That is no truncation. */
    bool is_dirty;       /* In host->dirty: it has appended batches to write. */
    bool is_changed;     /* In host->changed: its state, its leader or its log has changed. */
    bool is_ticking;     /* In host->ticks (ticks.h). */
    TAILQ_ENTRY(partition) tick_link;
    TAILQ_ENTRY(partition) dirty_link;
    TAILQ_ENTRY(partition) changed_link;
};

#endif
