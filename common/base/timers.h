/* timers.h -- a binary heap of deadlines. Each timer is a member of its owner's struct. Pure
 * except for memory allocation. Zeroed timers and heaps are valid. Timers with equal deadlines are
 * due in the order in which they were set. */
#ifndef COMMON_BASE_TIMERS_H
#define COMMON_BASE_TIMERS_H

#include <stddef.h>
#include <stdint.h>

#define TIMER_NEVER UINT64_MAX

struct timer {
    uint64_t deadline_ms;
    uint64_t order;
    uint32_t index; /* In the heap; 0: not set. */
};

struct timers {
    struct timer **items; /* From 1. */
    uint32_t count;
    uint32_t capacity;
    uint64_t next_order;
};

/* The struct of `type` whose `member` is the timer. */
#define TIMER_OWNER(timer, type, member) ((type *)(void *)((char *)(timer)-offsetof(type, member)))

/* Sets or moves a timer. TIMER_NEVER cancels it. */
void timers_set(struct timers *heap, struct timer *t, uint64_t deadline_ms);
void timers_cancel(struct timers *heap, struct timer *t);

/* Returns the earliest timer if it is due, or NULL. It stays set. */
static inline struct timer *timers_due(const struct timers *heap, uint64_t now_ms)
{
    return heap->count > 0 && heap->items[1]->deadline_ms <= now_ms ? heap->items[1] : NULL;
}

/* The earliest, or TIMER_NEVER. */
static inline uint64_t timers_deadline(const struct timers *heap)
{
    return heap->count == 0 ? TIMER_NEVER : heap->items[1]->deadline_ms;
}

void timers_close(struct timers *heap);

#endif
