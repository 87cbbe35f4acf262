#include "journal/jobs/search.h"

#include <inttypes.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/format/contents_files.h"
#include "journal/jobs/jobs.h"
#include "proto/records/txn_marker.h"

#define STEP_BYTES (8u * 1024 * 1024)

struct search_work {
    struct work w;
    int64_t base; /* Of the segment. */
    int64_t end_offset;
    uint64_t size;
    bool is_indexed; /* `at` comes from the index in memory. */
    uint64_t at;
    int64_t first_offset, last_offset;
    struct search_result result;
    int64_t valid_end; /* After -ERR_CORRUPT: the offset and the position of that batch. */
    uint64_t failed_at;
};

/* ---- The job ---- */

static void add_batch(struct search_result *r, const struct scan *s)
{
    if (r->count == SEARCH_BATCHES_MAX)
        r->from = batch_last_offset(&r->batches[--r->count].header) + 1;
    memmove(&r->batches[1], &r->batches[0], r->count * sizeof r->batches[0]);
    r->count++;

    struct txn_marker marker;
    bool is_marker = batch_is_control(&s->header) && txn_marker_read(s->batch, &marker);
    r->batches[0] = (struct search_batch){s->header, is_marker ? marker.coordinator_epoch : -1};
}

/* Returns 1 if the next header confirms that the batch is below the requested offsets. */
static int is_below(const struct search_work *x, struct scan *s)
{
    if (s->offset_min > x->first_offset) return 0;

    struct record_batch_header next;
    int rc = scan_read_ahead(s);
    if (rc == 0) rc = scan_peek(s, &next);
    if (rc != 1) return rc;
    return next.base_offset >= s->offset_min && next.base_offset <= x->first_offset;
}

/* The batches of other producers are verified, too: a flipped bit may be in the producer ID. */
static int take_batch(struct search_work *x, struct scan *s)
{
    int rc = is_below(x, s);
    if (rc != 0) return rc < 0 ? rc : 0;
    rc = scan_verify(s);
    if (rc < 0) return rc;

    int64_t last = batch_last_offset(&s->header);
    bool is_requested = last >= x->first_offset && last <= x->last_offset;
    if (is_requested && s->header.producer_id == x->result.producer_id) add_batch(&x->result, s);
    return 0;
}

static int scan_from(struct search_work *x, struct scan_source source, uint64_t at)
{
    x->result.count = 0;
    x->result.from = x->first_offset;
    x->valid_end = x->base;
    struct scan s = scan_of(source, x->base, at, x->size, x->base);
    int rc = scan_next_confirmed(&s, x->end_offset);
    bool is_past = rc == 0 || (rc == 1 && s.header.base_offset > x->first_offset);
    if (at > 0 && is_past) rc = -ERR_CORRUPT;
    while (rc == 1 && (rc = take_batch(x, &s)) == 0) {
        x->valid_end = s.offset_min;
        if (x->valid_end <= x->last_offset) rc = scan_next_confirmed(&s, x->end_offset);
    }
    x->failed_at = s.at;
    scan_close(&s);
    return rc < 0 ? rc : 0;
}

/* Begins at a batch below the requested ones, because nothing confirms the first base offset. */
static uint64_t position_in(const struct search_work *x, const struct contents *c)
{
    return contents_position(c, x->first_offset - 1);
}

static void search_run(struct fs *fs, struct job *job)
{
    struct search_work *x = (struct search_work *)job;
    struct contents c = contents_of(x->base);
    if (!x->is_indexed && contents_load(fs, x->w.dir, &c, x->size, x->end_offset) == 0)
        x->at = position_in(x, &c);
    contents_close(&c);

    struct path path = files_segment(x->w.dir, x->base, ".log");
    struct scan_source source = {.fs = fs};
    job->rc = fs->ops->open(fs, path.text, FS_READ, &source.file);
    if (job->rc < 0) return;

    job->rc = scan_from(x, source, x->at);
    /* The index may be wrong while the log is valid. */
    if (job->rc == -ERR_CORRUPT && x->at > 0) job->rc = scan_from(x, source, 0);
    fs->ops->close(fs, source.file);
    if (job->rc != -ERR_CORRUPT) return;

    (void)work_fail(&x->w, job->rc,
                    "%s, byte %" PRIu64 ", offset %" PRId64 ": found in a search for a producer",
                    path.text, x->failed_at, x->valid_end);
}

/* ---- On the journal's shard ---- */

static unsigned search_finish(struct journal *j, struct work *w)
{
    struct search_work *x = (struct search_work *)w;
    if (work_is_overtaken(j, w)) return 0;

    /* Compaction or retention may have replaced the file. That is no error. */
    bool is_current = work_is_current(j, w) && x->last_offset >= j->start;
    if (!is_current || w->job.rc < 0) {
        x->result.rc = is_current ? w->job.rc : 0;
        x->result.from = INT64_MAX;
        x->result.count = 0;
    }
    if (j->searched == NULL) j->searched = zeroed(sizeof *j->searched);
    *j->searched = x->result;
    unsigned events = JOURNAL_EVENT_SEARCHED;
    if (x->result.rc == -ERR_ABSENT) events |= journal_note_missing(j, x->base);
    if (x->result.rc == -ERR_CORRUPT)
        events |= journal_note_corruption(j, x->valid_end, INT64_MAX, w->why);
    return events;
}

struct search_result journal_searched(const struct journal *j)
{
    CHECK(j->searched != NULL);
    return *j->searched;
}

void journal_search(struct journal *j, int64_t producer_id, int64_t first_offset,
                    int64_t last_offset)
{
    static const struct work_kind kind = {.finish = search_finish};
    CHECK(j->state == JOURNAL_OPEN);
    CHECK(first_offset <= last_offset);

    /* The offsets may come from a snapshot file, so they are not trusted. */
    if (last_offset > j->written) last_offset = j->written;
    if (first_offset > last_offset) first_offset = last_offset;
    /* A segment that begins at the written end may have no file yet. `last_offset` stays, because
     * a search below the start of an empty log has no result, and would be repeated. */
    int64_t last_written = last_offset < j->written ? last_offset : j->written - 1;
    const struct segment *s = j->segments[journal_segment_index(j, last_written)];
    int64_t step = (s->c.end_offset - s->c.base) / (int64_t)(s->c.size / STEP_BYTES + 1);
    if (first_offset < last_offset - step) first_offset = last_offset - step;
    if (first_offset < s->c.base && s != j->segments[0]) first_offset = s->c.base;

    struct search_work *x = work_new(j, &kind, sizeof *x, search_run);
    x->w.job.lane = j->background_lane;
    x->base = s->c.base;
    x->end_offset = s->c.end_offset < j->written ? s->c.end_offset : j->written;
    x->size = journal_segment_written(j, s);
    x->is_indexed = s->is_indexed;
    x->first_offset = first_offset;
    x->last_offset = last_offset;
    if (s->is_indexed) x->at = position_in(x, &s->c);
    x->result.producer_id = producer_id;
    work_submit(j, &x->w);
}
