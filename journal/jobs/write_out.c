/* Writes dirty pages to disk early, and removes pages from the page cache that nobody reads.
 *
 * Without this, the kernel lets gigabytes become dirty and then fills the disk's queue with them.
 * Every small write and sync on that disk would wait behind them, for a second or longer. A sync
 * also waits until the disk has flushed its own cache, so that cache must not fill up either.
 *
 * A burst that is faster than the disk still builds a backlog, which the kernel may write all at
 * once: when it is 30 s old, or when any process calls sync(). So a large backlog is allowed only
 * while no low-volume journal uses the disk (struct dirty_budget).
 */
#include <stdio.h>

#include "common/base/check.h"
#include "journal/jobs/jobs.h"

#define PAGE_BYTES 4096u
#define FLUSH_BYTES (8u * 1024 * 1024)        /* The maximum in the disk's own cache. */
#define TARGET_FLUSH_BYTES (2u * 1024 * 1024) /* The same while the dirty target applies. */
#define UNCHANGED_FILE "partition.metadata"
#define JOB_MAX_BYTES (4u * 1024 * 1024) /* Small, since other jobs wait in the lane. */
#define RAMP_UP_MS 200u                  /* The first writes of a bulk journal are small, too. */
#define TARGET_MS 10000u /* How long the dirty target applies after a small write. */

struct out_work {
    struct work w;
    int64_t base;
    uint64_t from; /* The range to write out. */
    uint64_t to;
    uint64_t cached_from;
    uint64_t cached_to; /* Pages in this range leave the page cache. */
    bool flushes;
};

static int flush_disk(const struct out_work *x, struct fs *fs)
{
    char path[FS_PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/" UNCHANGED_FILE, x->w.dir);
    uint64_t began_us = latency_begin(x->w.latencies);
    int rc = fs->ops->flush_disk(fs, path);
    latency_end(x->w.latencies, LATENCY_SYNC, began_us);
    return rc == -ERR_ABSENT ? 0 : rc;
}

/* The write-out thread has its own file descriptors (disk.h), so the job opens the file itself. */
static void out_run(struct fs *fs, struct job *job)
{
    struct out_work *x = (struct out_work *)job;
    struct path path = files_segment(x->w.dir, x->base, ".log");
    struct file *file = NULL;
    job->rc = fs->ops->open(fs, path.text, FS_READ, &file);
    if (job->rc == -ERR_ABSENT) job->rc = 0; /* Retention has removed the segment. */
    if (file != NULL && x->to > x->from) {
        uint64_t began_us = latency_begin(x->w.latencies);
        job->rc = fs->ops->write_out(fs, file, x->from, x->to - x->from);
        latency_end(x->w.latencies, LATENCY_WRITE_OUT, began_us);
    }
    if (job->rc == 0 && x->flushes) job->rc = flush_disk(x, fs);
    if (job->rc < 0) (void)work_fail(&x->w, job->rc, "cannot write dirty pages of %s", path.text);
    if (file != NULL && job->rc == 0 && x->cached_to > x->cached_from)
        fs->ops->uncache(fs, file, x->cached_from, x->cached_to - x->cached_from);
    if (file != NULL) fs->ops->close(fs, file);
}

/* Counts the bytes that are written but not written out. */
static uint64_t count_dirty(const struct journal *j)
{
    if (j->state != JOURNAL_OPEN) return 0;
    uint64_t bytes = 0;
    for (uint32_t i = j->segment_count; i > 0; i--) {
        const struct segment *s = j->segments[i - 1];
        if (s->c.base < j->out.base) break;
        bytes += journal_segment_written(j, s);
    }
    return bytes > j->out.written_out ? bytes - j->out.written_out : 0;
}

void write_out_recount(struct journal *j)
{
    if (j->dirty == NULL) return;
    uint64_t bytes = count_dirty(j);
    /* Less than a step is left to the kernel. Idle journals would use up the budget for ever. */
    if (bytes < j->write_out_step) bytes = 0;
    CHECK(j->dirty->bytes >= j->dirty_bytes);
    j->dirty->bytes = j->dirty->bytes - j->dirty_bytes + bytes;
    j->dirty_bytes = bytes;
}

static unsigned out_finish(struct journal *j, struct work *w)
{
    struct out_work *x = (struct out_work *)w;
    j->is_writing_out = false;
    /* As after a failed sync, it is unknown which bytes are lost. */
    if (w->job.rc < 0) return journal_fail_work(j, w);
    if (!work_is_current(j, w) || j->out.base != x->base) return 0;
    j->out.written_out = x->to;
    j->out.uncached = x->cached_to;
    write_out_recount(j);
    /* The backlog shrinks also if nothing more is written. */
    if (!j->stop_wanted && !j->delete_wanted) journal_write_out(j, j->out.keep_bytes);
    return 0;
}

void write_out_reset(struct journal *j)
{
    j->out.base = j->mark.contents.then.base;
    j->out.written_out = j->mark.contents.then.size & ~(uint64_t)(PAGE_BYTES - 1);
    j->out.uncached = j->out.written_out;
    write_out_recount(j);
}

/* Returns the segment at the current position, or the next one if that is complete. Returns NULL if
 * the position is no longer valid. */
static const struct segment *segment_of_position(struct journal *j)
{
    const struct segment *s = journal_segment_of_base(j, j->out.base);
    if (s == NULL || j->out.written_out > journal_segment_written(j, s)) return NULL;
    if (s->c.base == j->mark.contents.then.base || j->out.uncached < s->c.size) return s;

    s = j->segments[journal_segment_index(j, s->c.base) + 1];
    j->out.base = s->c.base;
    j->out.written_out = j->out.uncached = 0;
    return s;
}

/* Returns the end of the range that leaves the page cache: everything but the last keep_bytes of
 * the log. */
static uint64_t uncache_up_to(const struct out_work *x, uint64_t written, bool is_active,
                              uint64_t keep_bytes)
{
    /* The range counts as done, and stays in the page cache. */
    if (keep_bytes == JOURNAL_KEEP_CACHED) return x->to;
    uint64_t end = written;
    if (is_active) end = end > keep_bytes ? (end - keep_bytes) & ~(uint64_t)(PAGE_BYTES - 1) : 0;
    if (end > x->to) end = x->to;
    return end > x->cached_from ? end : x->cached_from;
}

static bool target_applies(const struct journal *j)
{
    if (j->dirty == NULL || j->dirty->target_until_ms == NULL) return false;
    return env_now_ms(j->env) < count_get(j->dirty->target_until_ms);
}

void journal_write_out(struct journal *j, uint64_t keep_bytes)
{
    static const struct work_kind kind = {.finish = out_finish};
    j->out.keep_bytes = keep_bytes;
    bool may = j->state == JOURNAL_OPEN && !j->is_writing_out && !j->is_swapping &&
               j->changing.kind == CHANGE_NONE && j->change_wanted.kind == CHANGE_NONE;
    if (!may) return;
    const struct segment *s = segment_of_position(j);
    if (s == NULL) {
        write_out_reset(j);
        return;
    }

    uint64_t written = journal_segment_written(j, s), end = written;
    bool is_active = s->c.base == j->mark.contents.then.base;
    if (is_active) {
        /* The last page is incomplete and will be written again. */
        end &= ~(uint64_t)(PAGE_BYTES - 1);
        if (end == j->out.written_out || end < j->out.written_out + j->write_out_step) return;
    }
    uint64_t flush_bytes = target_applies(j) ? TARGET_FLUSH_BYTES : FLUSH_BYTES;
    uint64_t job_bytes = flush_bytes < JOB_MAX_BYTES ? flush_bytes : JOB_MAX_BYTES;
    if (end - j->out.written_out > job_bytes) end = j->out.written_out + job_bytes;
    struct out_work *x = work_new(j, &kind, sizeof *x, out_run);
    x->w.job.lane = j->write_out_lane;
    x->base = s->c.base;
    x->from = j->out.written_out;
    x->to = end;
    x->cached_from = j->out.uncached;
    x->cached_to = uncache_up_to(x, written, is_active, keep_bytes);
    if (keep_bytes == JOURNAL_KEEP_CACHED) x->cached_from = x->cached_to;
    if (x->cached_to > x->cached_from) j->cached_from = j->written;
    if (j->dirty != NULL) {
        j->dirty->unflushed += x->to - x->from;
        x->flushes = j->dirty->unflushed >= flush_bytes;
        if (x->flushes) j->dirty->unflushed = 0;
    }
    j->is_writing_out = true;
    work_submit(j, &x->w);
}

uint64_t journal_dirty_bytes(const struct journal *j)
{
    return j->dirty_bytes;
}

bool write_out_must_wait(const struct journal *j, uint64_t size_bytes)
{
    if (j->dirty == NULL || j->dirty_bytes < j->write_out_step) return false;
    return j->dirty->bytes + size_bytes > j->dirty->max_bytes;
}

void write_out_note_write(struct journal *j)
{
    j->delay_until_ms = 0;
    if (j->dirty == NULL || j->dirty->target_until_ms == NULL) return;

    uint64_t now_ms = env_now_ms(j->env);
    if (journal_is_bulk(j) || j->volume.is_internal) {
        j->volume.small_from_ms = 0;
    } else if (j->volume.small_from_ms == 0) {
        j->volume.small_from_ms = now_ms + RAMP_UP_MS;
    } else if (now_ms >= j->volume.small_from_ms &&
               count_get(j->dirty->target_until_ms) < now_ms + TARGET_MS) {
        /* With a margin, so that few writes change the cache line that the threads share. */
        count_set(j->dirty->target_until_ms, now_ms + TARGET_MS + TARGET_MS / 10);
    }
}

/* The write waits on the owner's thread and not in an I/O thread: a thread that waits for the disk
 * cannot be killed, and keeps the connections of a killed broker open. The end of the journal's own
 * write-out leads here again. Only batches wait: an owner expects a delay only after it appends. */
bool write_out_delays_write(struct journal *j)
{
    if (j->pending.count == 0) return false;
    if (CANARY(delay_forever) && j->delay_until_ms != 0) return true;
    if (!target_applies(j) || j->dirty->bytes <= j->dirty->target_bytes) return false;
    if (!j->is_writing_out || !journal_is_bulk(j) || j->sync_writes || j->sync_wanted) return false;

    uint64_t now_ms = env_now_ms(j->env);
    if (j->delay_until_ms == 0) j->delay_until_ms = now_ms + j->dirty->delay_max_ms;
    return now_ms < j->delay_until_ms;
}
