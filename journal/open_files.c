/* Limits the open files of many journals (descriptors.h). */
#include "common/check.h"
#include "journal/state.h"

#define SCAN_MAX 64u  /* Files per turn that are examined but not closed. */
#define SYNCS_MAX 16u /* Journals per turn that are asked to sync. */

void descriptors_init(struct descriptors *d, uint32_t max, uint32_t limit)
{
    CHECK(max > 0);
    CHECK(max < limit);
    *d = (struct descriptors){.max = max, .limit = limit};
    TAILQ_INIT(&d->used);
    TAILQ_INIT(&d->waiting);
}

void segment_take_file(struct journal *j, struct segment *s, struct file *file)
{
    CHECK(s->file == NULL && file != NULL);
    s->file = file;
    s->journal = j;
    if (j->descriptors == NULL) return;
    TAILQ_INSERT_TAIL(&j->descriptors->used, s, used_link);
    j->descriptors->count++;
}

void segment_close_file(struct journal *j, struct segment *s)
{
    if (s->file == NULL) return;
    env_file_unref(j->env, s->file);
    s->file = NULL;
    if (j->descriptors == NULL) return;
    TAILQ_REMOVE(&j->descriptors->used, s, used_link);
    CHECK(j->descriptors->count > 0);
    j->descriptors->count--;
}

void segment_used(struct journal *j, struct segment *s)
{
    s->used = ++j->read_count;
    if (j->descriptors == NULL || s->file == NULL) return;
    TAILQ_REMOVE(&j->descriptors->used, s, used_link);
    TAILQ_INSERT_TAIL(&j->descriptors->used, s, used_link);
}

static bool has_capacity(struct descriptors *d, uint32_t opens)
{
    if (TAILQ_EMPTY(&d->waiting) && d->count + d->opening + opens <= d->limit) return true;
    d->short_count++;
    return false;
}

bool descriptors_at_limit(struct descriptors *d)
{
    return !has_capacity(d, 1);
}

bool descriptors_admit(struct descriptors *d, struct work *w)
{
    if (d == NULL || w->opens == 0) return true;
    if (has_capacity(d, w->opens)) {
        d->opening += w->opens;
        return true;
    }
    w->is_waiting = true;
    TAILQ_INSERT_TAIL(&d->waiting, w, waiting_link);
    return false;
}

void descriptors_leave(struct descriptors *d, struct work *w)
{
    if (d == NULL || w->opens == 0) return;
    if (w->is_waiting) {
        TAILQ_REMOVE(&d->waiting, w, waiting_link);
        return;
    }
    CHECK(d->opening >= w->opens);
    d->opening -= w->opens;
}

/* Closes the least recently used files. True if files that cannot be closed yet are being
 * synced. */
static bool close_unused(struct descriptors *d)
{
    uint32_t scanned = 0, syncs = 0;
    bool is_syncing = false;
    struct segment *next;
    for (struct segment *s = TAILQ_FIRST(&d->used); s != NULL && d->count > d->max; s = next) {
        next = TAILQ_NEXT(s, used_link);
        struct journal *j = s->journal;
        bool is_busy = s->file->refs > 1;
        if (!is_busy && !s->log_dirty) {
            segment_close_file(j, s);
            d->closed_count++;
            continue;
        }
        if (++scanned > SCAN_MAX) break;
        if (!is_busy && j->state == JOURNAL_OPEN && !j->is_syncing && !j->sync_wanted) {
            if (syncs == SYNCS_MAX) continue;
            syncs++;
            journal_sync(j);
        }
        if (j->state != JOURNAL_FAILED && (j->is_syncing || j->is_syncing_sealed)) {
            is_syncing = true;
            continue;
        }
        /* This file may stay busy for long. Move it to the end, so that the next turn sees
         * others. */
        TAILQ_REMOVE(&d->used, s, used_link);
        TAILQ_INSERT_TAIL(&d->used, s, used_link);
    }
    return is_syncing;
}

void descriptors_turn(struct descriptors *d)
{
    bool is_syncing = close_unused(d);
    struct work *w;
    while ((w = TAILQ_FIRST(&d->waiting)) != NULL) {
        bool has_capacity = d->count + d->opening + w->opens <= d->limit;
        if (!has_capacity && (is_syncing || d->opening > 0)) return;
        TAILQ_REMOVE(&d->waiting, w, waiting_link);
        w->is_waiting = false;
        d->opening += w->opens;
        env_submit(w->journal->env, &w->job);
    }
}
