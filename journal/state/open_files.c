/* Counts the open files of many journals, and the jobs that open more (descriptors.h). */
#include "common/base/check.h"
#include "journal/state/state.h"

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

uint64_t journal_unchecked_close(const struct journal *j)
{
    const struct unsynced_closes *closes = j->unsynced_closes;
    if (closes == NULL || j->unsynced_close <= count_get(&closes->checked)) return 0;
    return j->unsynced_close;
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
