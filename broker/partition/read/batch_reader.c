#include "broker/partition/read/batch_reader.h"

#include <stdlib.h>

#include "broker/partition/remote/remote.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/waiters.h"
#include "common/base/check.h"
#include "common/base/grow.h"
#include "common/base/zeroed.h"
#include "journal/format/aborted_lookup.h"

#define CHUNK_KEPT_MS 1000 /* Compaction may remove its records. */

struct read_job {
    struct job job;
    struct batch_reader *reader; /* NULL: it was closed. */
    struct journal_range range;
    struct batch_chunk chunk;
    LIST_ENTRY(read_job) link;
};

static void chunk_close(struct batch_chunk *c)
{
    buf_unref(c->bytes);
    free(c->aborted);
    *c = (struct batch_chunk){0};
}

/* ---- Aborted transactions ---- */

static void add_aborted(void *arg, const struct aborted_txn *txn)
{
    struct batch_chunk *c = arg;
    c->aborted = grow_for_one(c->aborted, c->aborted_count, sizeof *c->aborted);
    c->aborted[c->aborted_count++] = *txn;
}

/* ---- Reading ---- */

static enum batch_read fail(struct batch_reader *r, enum batch_failure failure)
{
    r->failure = failure;
    return BATCH_READ_FAILED;
}

static void run(struct fs *fs, struct job *job)
{
    struct read_job *read = (struct read_job *)(void *)job;
    struct buf *bytes = read->chunk.bytes;
    size_t got = 0;
    job->rc = fs->ops->pread(fs, read->range.file, bytes->data, bytes->size, read->range.at, &got);
    if (job->rc == 0 && got < bytes->size) job->rc = -ERR_CORRUPT;
}

static void read_in_job(struct batch_reader *r, const struct journal_range *range)
{
    struct partition_host *host = r->partition->host;
    r->job = zeroed(sizeof *r->job);
    *r->job = (struct read_job){.reader = r, .range = *range, .chunk = r->chunk};
    r->job->job.link.kind = PARTITION_JOB_READ;
    r->job->job.run = run;
    r->chunk = (struct batch_chunk){0};
    LIST_INSERT_HEAD(&host->waiters.read_jobs, r->job, link);
    env_submit(host->env, &r->job->job);
}

void batch_readers_on_job(struct partition_host *host, struct job *job)
{
    struct read_job *read = (struct read_job *)(void *)job;
    struct batch_reader *r = read->reader;
    if (r != NULL) {
        CHECK(r->chunk.bytes == NULL);
        r->job = NULL;
        r->has_failed = job->rc != 0;
        if (job->rc == 0) {
            r->chunk = read->chunk;
            r->chunk.read_ms = env_now_ms(host->env);
            read->chunk = (struct batch_chunk){0};
        }
        r->wake(r->owner);
    }
    env_file_unref(host->env, read->range.file);
    chunk_close(&read->chunk);
    LIST_REMOVE(read, link);
    free(read);
}

void batch_readers_close(struct partition_host *host)
{
    for (struct read_job *read = LIST_FIRST(&host->waiters.read_jobs), *next; read != NULL;
         read = next) {
        next = LIST_NEXT(read, link);
        chunk_close(&read->chunk);
        free(read);
    }
    LIST_INIT(&host->waiters.read_jobs);
}

static void on_journal(struct partition_watcher *watcher)
{
    struct batch_reader *r = (struct batch_reader *)(void *)watcher;
    waiters_remove_watcher(watcher);
    r->wake(r->owner);
}

static void sort_aborted(struct batch_chunk *c)
{
    aborted_lookup_sort(c->aborted, c->aborted_count);
}

/* Returns BATCH_READ_END if the next batch is in the local log. */
static enum batch_read read_remote_chunk(struct batch_reader *r, int64_t offset)
{
    struct partition *p = r->partition;
    struct batch_chunk *c = &r->chunk;
    struct remote_request request = {.offset = offset,
                                     .max_bytes = r->chunk_bytes,
                                     .at_least_one = true,
                                     .visit = add_aborted,
                                     .arg = c,
                                     .fails_only_if_lost = r->fails_only_if_lost};
    struct journal_range range;
    enum remote_result result = remote_read(p, &request, &c->bytes, &range);
    if (result == REMOTE_WAIT) {
        waiters_add_watcher(p, &r->watcher);
        return BATCH_READ_WAIT;
    }
    if (result == REMOTE_END) return BATCH_READ_END;
    if (result != REMOTE_OK) return fail(r, BATCH_FAILURE_BUCKET);

    c->is_remote = true;
    c->offset = offset;
    c->read_ms = env_now_ms(p->host->env);
    sort_aborted(c);
    return BATCH_READ_OK;
}

static enum batch_read read_chunk(struct batch_reader *r, int64_t offset, int64_t limit)
{
    struct partition *p = r->partition;
    struct batch_chunk *c = &r->chunk;
    struct journal_range range;
    chunk_close(c);
    int64_t from = offset;
    if (partition_is_remote(p, offset)) {
        enum batch_read remote = read_remote_chunk(r, offset);
        from = journal_start(p->journal);
        if (remote != BATCH_READ_END || from >= limit) return remote;
    }
    enum journal_read result = journal_read(p->journal, from, limit, r->chunk_bytes, true, &range);
    if (result == JOURNAL_READ_WAIT) {
        waiters_add_watcher(p, &r->watcher);
        return BATCH_READ_WAIT;
    }
    if (result == JOURNAL_READ_FAILED && journal_corruption(p->journal) != NULL)
        return fail(r, BATCH_FAILURE_CORRUPT);
    if (result != JOURNAL_READ_OK) return fail(r, BATCH_FAILURE_READ);
    if (range.size == 0) return BATCH_READ_END;

    c->bytes = buf_new(range.size);
    c->bytes->size = range.size;
    c->file_at = range.at;
    c->offset = offset;
    c->read_ms = env_now_ms(p->host->env);
    int64_t end = range.end_offset >= 0 ? range.end_offset : limit;
    journal_visit_aborted(p->journal, range.first_offset, end, add_aborted, c);
    sort_aborted(c);
    int rc = env_read_now(p->host->env, range.file, c->bytes->data, range.size, range.at);
    if (rc == -ERR_AGAIN) {
        read_in_job(r, &range);
        return BATCH_READ_WAIT;
    }
    env_file_unref(p->host->env, range.file);
    if (rc != 0) chunk_close(c);
    return rc == 0 ? BATCH_READ_OK : fail(r, BATCH_FAILURE_READ);
}

/* The chunk stays at the batch that it returns, because the caller may use only a part of it. */
static bool find_batch(struct batch_chunk *c, int64_t offset, struct read_batch *out)
{
    if (c->bytes == NULL || offset < c->offset) return false;

    struct slice rest = slice_of(c->bytes->data + c->at, c->bytes->size - c->at);
    while (kafka_batch_next(&rest, &out->bytes, &out->header)) {
        if (batch_last_offset(&out->header) >= offset) {
            out->buf = c->bytes;
            out->is_aborted = aborted_lookup_has(c->aborted, c->aborted_count, &out->header);
            return true;
        }
        c->offset = batch_last_offset(&out->header) + 1;
        c->at += (uint32_t)out->bytes.size;
    }
    return false;
}

enum batch_read batch_reader_next(struct batch_reader *r, int64_t offset, int64_t limit,
                                  struct read_batch *out)
{
    struct partition *p = r->partition;
    CHECK(p != NULL);
    if (r->job != NULL) return BATCH_READ_WAIT;
    if (r->has_failed || p->state != PARTITION_READY) {
        r->has_failed = false;
        return fail(r, BATCH_FAILURE_READ);
    }
    if (offset < partition_log_start(p)) offset = partition_log_start(p);
    if (offset >= limit) return BATCH_READ_END;

    bool is_recent = env_now_ms(p->host->env) - r->chunk.read_ms <= CHUNK_KEPT_MS;
    if (!is_recent || !find_batch(&r->chunk, offset, out)) {
        enum batch_read result = read_chunk(r, offset, limit);
        if (result != BATCH_READ_OK) return result;
        if (!find_batch(&r->chunk, offset, out))
            return fail(r, r->chunk.is_remote ? BATCH_FAILURE_BUCKET : BATCH_FAILURE_CORRUPT);
    }
    return batch_last_offset(&out->header) < limit ? BATCH_READ_OK : BATCH_READ_END;
}

bool batch_reader_verify(struct batch_reader *r, const struct read_batch *batch)
{
    struct batch_chunk *c = &r->chunk;
    CHECK(batch->buf == c->bytes);
    if (kafka_batch_check_crc(batch->bytes) == BATCH_OK) return true;

    struct journal_range range = {.at = c->file_at + c->at,
                                  .size = (uint32_t)batch->bytes.size,
                                  .first_offset = batch->header.base_offset};
    if (!c->is_remote) journal_verify_range(r->partition->journal, &range);
    chunk_close(c);
    return false;
}

void batch_reader_init(struct batch_reader *r, struct partition *p, uint32_t chunk_bytes,
                       void (*wake)(void *owner), void *owner)
{
    *r = (struct batch_reader){.watcher.on_change = on_journal,
                               .partition = p,
                               .chunk_bytes = chunk_bytes,
                               .wake = wake,
                               .owner = owner};
}

void batch_reader_trim(struct batch_reader *r)
{
    chunk_close(&r->chunk);
}

void batch_reader_close(struct batch_reader *r)
{
    if (r->job != NULL) r->job->reader = NULL;
    waiters_remove_watcher(&r->watcher);
    chunk_close(&r->chunk);
    *r = (struct batch_reader){0};
}
