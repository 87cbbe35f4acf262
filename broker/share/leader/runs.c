#include "broker/share/leader/runs.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/grow.h"

struct share_run run_part(const struct share_run *run, int64_t first, int64_t end)
{
    struct share_run part = *run;
    if (part.first < first) part.first = first;
    if (part.end > end) part.end = end;
    CHECK(part.first < part.end);
    return part;
}

void run_set_state(struct share_run *run, enum share_record_state state)
{
    run->state = (uint8_t)state;
    run->due_ms = 0;
    run->member = (struct share_member){0};
}

static bool is_alike(const struct share_run *a, const struct share_run *b)
{
    if (run_is_finished(a) && run_is_finished(b)) return true;

    return a->state == b->state && a->delivery_count == b->delivery_count &&
           a->due_ms == b->due_ms && a->batch_first == b->batch_first &&
           a->is_control == b->is_control && a->is_rejected == b->is_rejected &&
           a->member.session == b->member.session;
}

static void append(struct share_runs *runs, const struct share_run *run)
{
    struct share_run *last = runs->count > 0 ? &runs->items[runs->count - 1] : NULL;
    CHECK(run->first < run->end);
    CHECK(last == NULL || last->end <= run->first);

    if (last != NULL && last->end == run->first && is_alike(last, run)) {
        /* A share coordinator prefers the higher delivery count, and then the higher state. */
        if (last->delivery_count < run->delivery_count) last->delivery_count = run->delivery_count;
        if (last->state < run->state) last->state = run->state;
        if (last->batch_count < run->batch_count) last->batch_count = run->batch_count;
        last->end = run->end;
        return;
    }
    runs->items = grow_to(runs->items, &runs->capacity, runs->count + 1, sizeof *runs->items);
    runs->items[runs->count++] = *run;
}

void runs_change(struct window *w, const struct share_run *run)
{
    CHECK(run->first >= w->start);
    append(&w->changes, run);
}

/* Adds a run to the next state of the window. */
static void keep(struct window *w, const struct share_run *run)
{
    int64_t count = run->end - run->first;
    if (run_is_finished(run) && w->spare.count == 0) {
        w->start = run->end;
        return;
    }
    append(&w->spare, run);
    if (run->due_ms != 0 && run->due_ms < w->due_ms) w->due_ms = run->due_ms;
    switch ((enum share_record_state)run->state) {
    case SHARE_AVAILABLE:
        *(run->due_ms == 0 ? &w->available_count : &w->delayed_count) += count;
        break;
    case SHARE_ACQUIRED: w->acquired_count += count; break;
    case SHARE_ARCHIVING: w->archiving_count += count; break;
    case SHARE_ACKNOWLEDGED:
    case SHARE_ARCHIVED: w->finished_count += count; break;
    }
}

static void keep_unchanged(struct window *w, uint32_t *index, int64_t from, int64_t to)
{
    while (from < to) {
        CHECK(*index < w->runs.count);
        const struct share_run *run = &w->runs.items[*index];
        if (run->end > from) {
            struct share_run part = run_part(run, from, to);
            keep(w, &part);
            from = part.end;
        }
        if (run->end <= from) ++*index;
    }
}

void runs_apply(struct window *w)
{
    if (w->changes.count == 0) return;

    w->available_count = w->delayed_count = w->acquired_count = 0;
    w->archiving_count = w->finished_count = 0;
    w->due_ms = WINDOW_NEVER;
    w->spare.count = 0;
    int64_t from = w->start;
    uint32_t index = 0;
    for (uint32_t i = 0; i < w->changes.count; i++) {
        keep_unchanged(w, &index, from, w->changes.items[i].first);
        keep(w, &w->changes.items[i]);
        from = w->changes.items[i].end;
    }
    keep_unchanged(w, &index, from, w->end);
    if (w->end < from) w->end = from;

    struct share_runs old = w->runs;
    w->runs = w->spare;
    w->spare = old;
    w->changes.count = 0;
    window_check(w);
}

void window_check(const struct window *w)
{
    int64_t at = w->start;
    bool follows_finished = true;
    for (uint32_t i = 0; i < w->runs.count; i++) {
        const struct share_run *run = &w->runs.items[i];
        CHECK(run->first == at);
        CHECK(!(follows_finished && run_is_finished(run)));
        CHECK((run->state == SHARE_ACQUIRED) == (run->member.id_size > 0));
        follows_finished = run_is_finished(run);
        at = run->end;
    }
    CHECK(at == w->end);
}
