#include "journal/jobs/snapshot.h"

#include <inttypes.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/jobs/jobs.h"

struct snapshot_work {
    struct work w;
    struct observer observer;
    void (*release)(void *observer);
    struct observed_log *logs;
    uint32_t log_count;
    struct built_snapshot *built;
    int64_t valid_end; /* After -ERR_CORRUPT: the offset of that batch. */
};

static void snapshot_run(struct fs *fs, struct job *job)
{
    struct snapshot_work *x = (struct snapshot_work *)job;
    struct ended ended = {.committed = INT64_MAX};
    int64_t offset = x->built->offset, restored = -1;
    x->observer.ended = &ended;
    job->rc = snapshots_observe_until(fs, x->w.dir, &x->observer, x->logs, x->log_count, offset,
                                      &restored, &x->valid_end);
    if (job->rc == -ERR_CORRUPT) {
        (void)work_fail(&x->w, job->rc, "%s, offset %" PRId64 ": found in a scan of the producers",
                        x->w.dir, x->valid_end);
    }
    /* A log that starts here has none of these markers, so it needs no trailer. */
    ended_close(&ended);
    if (job->rc == 0) x->built->snapshot = snapshots_save(&x->observer);
    if (job->rc == 0 && x->built->snapshot.bytes == NULL) job->rc = -ERR_LIMIT;
    x->observer.ended = NULL;
    if (job->rc != 0 || !x->built->is_stored) return;

    if (restored != offset) job->rc = snapshots_store(fs, x->w.dir, offset, &x->built->snapshot);
    if (job->rc == 0) job->rc = snapshots_sync(fs, x->w.dir, offset);
}

static unsigned snapshot_finish(struct journal *j, struct work *w)
{
    struct snapshot_work *x = (struct snapshot_work *)w;
    /* A job in the background may have missed the snapshot of a segment that was removed. */
    bool has_seen_all = x->built->is_stored || x->logs[0].base == j->segments[0]->c.base;
    bool is_current = has_seen_all && work_is_current(j, w) && j->changing.kind == CHANGE_NONE &&
                      j->change_wanted.kind == CHANGE_NONE;
    x->built->rc = is_current && x->built->offset >= j->start ? w->job.rc : -ERR_AGAIN;
    built_snapshot_free(j->built);
    j->built = x->built;
    x->built = NULL;
    j->is_building_snapshot = false;
    if (j->built->rc != -ERR_CORRUPT) return JOURNAL_EVENT_SNAPSHOT;
    return JOURNAL_EVENT_SNAPSHOT | journal_note_corruption(j, x->valid_end, INT64_MAX, w->why);
}

static void snapshot_dispose(struct journal *j, struct work *w)
{
    (void)j;
    struct snapshot_work *x = (struct snapshot_work *)w;
    x->release(x->observer.self);
    built_snapshot_free(x->built);
    free(x->logs);
}

void built_snapshot_free(struct built_snapshot *built)
{
    if (built != NULL) snapshots_free(&built->snapshot);
    free(built);
}

struct built_snapshot *journal_take_snapshot(struct journal *j)
{
    struct built_snapshot *built = j->built;
    CHECK(built != NULL);

    j->built = NULL;
    return built;
}

bool journal_may_build_snapshot(const struct journal *j, int64_t offset, bool stores)
{
    if (j->is_building_snapshot) return false;
    return !stores || j->segments[journal_segment_index(j, offset)]->snapshot.bytes == NULL;
}

void journal_build_snapshot(struct journal *j, int64_t offset, bool stores, void *observer,
                            void (*release)(void *observer))
{
    static const struct work_kind kind = {.finish = snapshot_finish, .dispose = snapshot_dispose};
    CHECK(j->state == JOURNAL_OPEN);
    CHECK(!j->is_building_snapshot);
    CHECK(offset >= j->start);
    CHECK(offset <= j->written);

    struct snapshot_work *x = work_new(j, &kind, sizeof *x, snapshot_run);
    x->observer = j->observer;
    x->observer.self = observer;
    x->release = release;
    x->built = zeroed(sizeof *x->built);
    x->built->offset = offset;
    x->built->is_stored = stores;
    x->log_count = journal_segment_index(j, offset) + 1;
    x->logs = zeroed(x->log_count * sizeof *x->logs);
    for (uint32_t i = 0; i < x->log_count; i++) {
        const struct segment *s = j->segments[i];
        x->logs[i] =
            (struct observed_log){s->c.base, journal_segment_written(j, s), s->c.end_offset};
    }
    /* A change of files must be in order with truncations and removals. */
    if (!stores) x->w.job.lane = j->background_lane;
    j->is_building_snapshot = true;
    work_submit(j, &x->w);
}
