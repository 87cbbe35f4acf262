#include "journal/jobs/count.h"

#include "common/base/grow.h"
#include "journal/format/aborted_lookup.h"
#include "journal/format/contents_files.h"
#include "journal/state/state.h"

#define RANGE_MAX_BYTES (64u << 20)
#define RETRY_MS 10000 /* After a segment could not be read. */

struct count_work {
    struct work w;
    int64_t base; /* Of the segment. */
    int64_t end_offset;
    uint64_t size;
    bool has_position;
    uint64_t at; /* No batch of the range is before it. After the job: no later one. */
    struct record_counter counter;
};

/* ---- The job ---- */

/* A header with a flipped bit could hide records, so a count rests on checksums. To keep a large
 * backlog cheap, a large batch is not read if each offset up to the next batch counts as a record.
 * Returns 1 for such a batch, else 0, or an error. */
static int may_skip(const struct count_work *x, struct scan *s)
{
    const struct record_batch_header *h = &s->header;
    if (s->batch_bytes <= SCAN_SMALL_BATCH || x->counter.aborted_count > 0) return 0;
    if (batch_is_control(h) || h->record_count - 1 != h->last_offset_delta) return 0;
    if (record_counter_needs_records(&x->counter, h)) return 0;
    if (batch_last_offset(h) + 1 >= x->counter.range.end) return 1;

    struct record_batch_header next;
    int rc = scan_read_ahead(s);
    if (rc == 0) rc = scan_peek(s, &next);
    return rc == 1 ? next.base_offset == batch_last_offset(h) + 1 : rc;
}

static int add_batch(struct count_work *x, struct scan *s)
{
    struct slice batch = {0};
    int rc = may_skip(x, s);
    if (rc == 0) {
        rc = scan_read_batch(s);
        batch = s->batch;
        if (rc == 0 && kafka_batch_check_crc(batch) != BATCH_OK) rc = -ERR_CORRUPT;
    }
    if (rc < 0) return rc;

    return record_counter_add(&x->counter, &s->header, batch) ? 1 : -ERR_MALFORMED;
}

/* As scan_next(), but a base offset that is too high is corrupt. */
static int next_batch(const struct count_work *x, struct scan *s)
{
    int rc = scan_next(s);
    if (rc != 1) return rc;

    rc = scan_is_misplaced(s, x->end_offset);
    if (rc == 1) return -ERR_CORRUPT;
    return rc < 0 ? rc : 1;
}

static int count_from(struct count_work *x, struct scan_source source, uint64_t at)
{
    struct counted_range *r = &x->counter.range;
    *r = counted_range_of(r->first, r->end);
    if (at > 0 && at >= x->size) return -ERR_CORRUPT;

    struct scan s = scan_of(source, x->base, at, x->size, x->base);
    int rc = next_batch(x, &s);
    if (rc == 1 && at > 0 && s.header.base_offset > r->first) rc = -ERR_CORRUPT;
    while (rc == 1 && s.header.base_offset < r->end) {
        x->at = s.batch_at;
        rc = add_batch(x, &s);
        if (rc == 1 && batch_last_offset(&s.header) + 1 >= r->end) break;
        if (rc == 1) rc = next_batch(x, &s);
    }
    scan_close(&s);
    return rc < 0 ? rc : 0;
}

static void count_run(struct fs *fs, struct job *job)
{
    struct count_work *x = (struct count_work *)job;
    struct contents c = contents_of(x->base);
    if (!x->has_position && contents_load(fs, x->w.dir, &c, x->size, x->end_offset) == 0)
        x->at = contents_position(&c, x->counter.range.first);
    contents_close(&c);
    aborted_lookup_sort(x->counter.aborted, x->counter.aborted_count);

    struct path path = files_segment(x->w.dir, x->base, ".log");
    struct scan_source source = {.fs = fs};
    job->rc = fs->ops->open(fs, path.text, FS_READ, &source.file);
    if (job->rc < 0) return;

    uint64_t at = x->at;
    job->rc = count_from(x, source, at);
    /* The index may be wrong while the log is valid. */
    if (job->rc == -ERR_CORRUPT && at > 0) {
        x->at = 0;
        job->rc = count_from(x, source, 0);
    }
    fs->ops->close(fs, source.file);
}

/* ---- On the journal's shard ---- */

static bool may_count(const struct journal *j)
{
    return j->state == JOURNAL_OPEN && j->changing.kind == CHANGE_NONE &&
           j->change_wanted.kind == CHANGE_NONE;
}

static void add_aborted(void *counter, const struct aborted_txn *txn)
{
    struct record_counter *k = counter;
    k->aborted = grow_for_one(k->aborted, k->aborted_count, sizeof *txn);
    k->aborted[k->aborted_count++] = *txn;
}

static void count_aborted(void *count, const struct aborted_txn *txn)
{
    (void)txn;
    ++*(uint32_t *)count;
}

static unsigned count_finish(struct journal *j, struct work *w)
{
    struct count_work *x = (struct count_work *)w;
    const struct counted_range *r = &x->counter.range;
    struct segment *s = journal_segment_of_base(j, x->base);
    j->is_counting = false;
    if (s == NULL || !may_count(j) || !work_is_current(j, w)) return JOURNAL_EVENT_COUNTED;

    uint32_t aborted_count = 0;
    aborted_visit(&j->ended.aborted, r->first, r->end, count_aborted, &aborted_count);
    if (w->job.rc < 0) {
        s->counted.retry_ms = env_now_ms(j->env) + RETRY_MS;
    } else if (aborted_count == x->counter.aborted_count) { /* None was aborted meanwhile. */
        record_counts_add(&s->counted.ranges, *r, env_now_ms(j->env));
        s->counted.end_offset = r->end;
        s->counted.end_at = x->at;
    }
    return JOURNAL_EVENT_COUNTED;
}

static void count_dispose(struct journal *j, struct work *w)
{
    (void)j;
    free(((struct count_work *)w)->counter.aborted);
}

void journal_count_next(struct journal *j, const struct count_sum *sum, bool wants_time)
{
    static const struct work_kind kind = {.finish = count_finish, .dispose = count_dispose};
    CHECK(may_count(j));
    CHECK(sum->next_first < sum->next_end);
    if (j->is_counting) return;

    const struct segment *s = j->segments[journal_segment_index(j, sum->next_first)];
    struct count_work *x = work_new(j, &kind, sizeof *x, count_run);
    x->w.job.lane = j->background_lane;
    x->base = s->c.base;
    x->end_offset = s->c.end_offset;
    x->size = journal_segment_written(j, s);
    /* The steps through a closed segment do not load its index each time. */
    bool continues = sum->next_first == s->counted.end_offset;
    x->has_position = continues || s->is_indexed || sum->next_first <= x->base;
    if (s->is_indexed) x->at = contents_position(&s->c, sum->next_first);
    if (continues) x->at = s->counted.end_at;
    x->counter = (struct record_counter){.range = counted_range_of(sum->next_first, sum->next_end),
                                         .wants_time = wants_time,
                                         .plain_max_bytes = j->plain_max_bytes};
    aborted_visit(&j->ended.aborted, sum->next_first, sum->next_end, add_aborted, &x->counter);
    j->is_counting = true;
    work_submit(j, &x->w);
}

/* Its records may have been counted while it was open. */
static void forget_aborted(void *journal, const struct aborted_txn *txn)
{
    struct journal *j = journal;
    uint32_t last = journal_segment_index(j, txn->last_offset);
    for (uint32_t i = journal_segment_index(j, txn->first_offset); i <= last; i++)
        record_counts_forget(&j->segments[i]->counted.ranges, txn->first_offset, txn->last_offset);
}

static struct count_limits limits_of(const struct segment *s, int64_t end_offset,
                                     uint32_t step_bytes, uint64_t now_ms)
{
    int64_t span = end_offset > s->c.base ? end_offset - s->c.base : 0;
    struct count_limits limits = {.range_max = span / (int64_t)(s->c.size / RANGE_MAX_BYTES + 1),
                                  .now_ms = now_ms};
    if (now_ms >= s->counted.retry_ms)
        limits.step = span / (int64_t)(s->c.size / step_bytes + 1) + 1;
    return limits;
}

struct count_sum journal_count(struct journal *j, struct count_query q, bool wants_time,
                               uint32_t step_bytes, uint64_t *visit_count)
{
    CHECK(q.from <= q.to);
    CHECK(step_bytes > 0);
    if (!may_count(j) || q.to > j->written)
        return (struct count_sum){q.to - q.from, .is_upper_bound = q.from < q.to, .first_ms = -1};

    const struct aborted *aborted = &j->ended.aborted;
    if (j->counted_end > 0) aborted_visit(aborted, j->counted_end, INT64_MAX, forget_aborted, j);
    j->counted_end = j->written;
    q.is_dense &= j->cleaned <= q.from && aborted_count_below(aborted, q.from) == aborted->count;

    struct count_sum sum = {.seeks_time = wants_time, .first_ms = -1};
    uint64_t now_ms = env_now_ms(j->env);
    int64_t end = q.to;
    for (uint32_t i = journal_segment_index(j, q.from); q.from < end; i++) {
        if (q.is_dense && !sum.seeks_time) break;
        int64_t next = i + 1 < j->segment_count ? j->segments[i + 1]->c.base : j->assigned;
        struct count_limits limits = limits_of(j->segments[i], next, step_bytes, now_ms);
        q.to = next < end ? next : end;
        *visit_count += 1 + j->segments[i]->counted.ranges.count;
        record_counts_sum(&j->segments[i]->counted.ranges, &q, &limits, &sum);
        q.from = q.to;
    }
    sum.records += end - q.from;
    return sum;
}
