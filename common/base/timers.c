#include "common/base/timers.h"

#include <stdbool.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/grow.h"

static void place(struct timers *heap, uint32_t at, struct timer *t)
{
    heap->items[at] = t;
    t->index = at;
}

static bool is_before(const struct timer *a, const struct timer *b)
{
    return a->deadline_ms != b->deadline_ms ? a->deadline_ms < b->deadline_ms : a->order < b->order;
}

static void sift_up(struct timers *heap, uint32_t at)
{
    struct timer *t = heap->items[at];
    for (; at > 1 && is_before(t, heap->items[at / 2]); at /= 2)
        place(heap, at, heap->items[at / 2]);
    place(heap, at, t);
}

static void sift_down(struct timers *heap, uint32_t at)
{
    struct timer *t = heap->items[at];
    for (uint32_t child; (child = at * 2) <= heap->count; at = child) {
        if (child < heap->count && is_before(heap->items[child + 1], heap->items[child])) child++;
        if (!is_before(heap->items[child], t)) break;
        place(heap, at, heap->items[child]);
    }
    place(heap, at, t);
}

void timers_cancel(struct timers *heap, struct timer *t)
{
    uint32_t at = t->index;
    if (at == 0) return;
    CHECK(heap->items[at] == t);

    t->index = 0;
    struct timer *last = heap->items[heap->count--];
    if (last == t) return;
    place(heap, at, last);
    sift_up(heap, at);
    sift_down(heap, last->index);
}

void timers_set(struct timers *heap, struct timer *t, uint64_t deadline_ms)
{
    if (deadline_ms == TIMER_NEVER) {
        timers_cancel(heap, t);
        return;
    }
    if (t->index != 0 && t->deadline_ms == deadline_ms) return;
    t->deadline_ms = deadline_ms;
    t->order = heap->next_order++;
    if (t->index == 0) {
        /* Index 0 is not used. */
        heap->items =
            grow_to(heap->items, &heap->capacity, heap->count + 2, sizeof(struct timer *));
        place(heap, ++heap->count, t);
    }
    sift_up(heap, t->index);
    sift_down(heap, t->index);
}

void timers_close(struct timers *heap)
{
    free(heap->items);
    *heap = (struct timers){0};
}
