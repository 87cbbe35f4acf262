#include "broker/mirror/fetch/compare.h"

#include "broker/mirror/fetch/histories.h"
#include "broker/partition/steps/corruption.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "common/log_bursts.h"

void compare_reset(struct mirror_fetch *f)
{
    batch_reader_close(&f->reader);
    f->step = FETCH_STEP_EPOCH;
    f->match = BATCH_MATCH_NONE;
    f->is_accepted = false;
    f->own = FETCH_OWN_UNREAD;
    f->empty_count = 0;
}

bool compare_is_possible(const struct mirror_fetch *f, int64_t source_start)
{
    const struct partition *p = f->partition;
    struct mirrored_position at = f->sent.asked;
    if (at.last_epoch < 0 || at.offset <= source_start) return false;
    if (fetch_is_rewinding(f)) return true; /* The epoch of the source's batch counts by itself. */
    if (at.offset <= partition_log_start(p)) return false;
    if (at.offset > journal_start(p->journal)) return true;

    /* A copy must not depend on our bucket, unless it would otherwise stop. */
    int64_t agreed_end = histories_agreed_end(f);
    return agreed_end >= 0 && agreed_end < at.offset;
}

static void on_readable(void *partition)
{
    partition_mark_changed(partition);
}

void compare_note_lost(struct mirror_fetch *f, const char *where)
{
    const struct partition *p = f->partition;
    if (f->lost_end == f->compared_offset + 1) return;

    f->lost_end = f->compared_offset + 1;
    log_burst(p->host->env, LOG_WARN,
              "%s-%d: the batch at offset %lld is lost or corrupt %s: comparing the log with the "
              "source's without it",
              p->topic, p->key.partition, (long long)f->compared_offset, where);
}

/* If the journal finds the corruption, too, a replica that is in sync takes over. */
static void verify_own_batch(struct partition *p, int64_t offset)
{
    struct journal_range range;
    int64_t end = journal_written(p->journal);
    if (journal_read(p->journal, offset, end, 1, true, &range) != JOURNAL_READ_OK) return;

    journal_verify_range(p->journal, &range);
    env_file_unref(p->host->env, range.file);
}

bool compare_is_lost(struct partition *p, int64_t offset, enum batch_failure failure)
{
    if (failure == BATCH_FAILURE_READ || p->state != PARTITION_READY) return false;
    if (failure == BATCH_FAILURE_BUCKET) return true;

    if (!p->corruption.is_detected) verify_own_batch(p, offset);
    return p->corruption.is_detected && !corruption_must_report(p);
}

/* Without the batch, a rewind may cut the whole log. So only a loss ends the attempts. */
static enum fetch_own_batch on_failure(struct mirror_fetch *f, enum batch_failure failure)
{
    if (!compare_is_lost(f->partition, f->compared_offset, failure)) return FETCH_OWN_UNREADABLE;

    compare_note_lost(f, failure == BATCH_FAILURE_BUCKET ? "in the bucket" : "on this broker");
    return FETCH_OWN_READ;
}

/* Returns false while it waits. */
static bool read_own_batch(struct mirror_fetch *f)
{
    struct partition *p = f->partition;
    struct batch_reader *r = &f->reader;
    struct read_batch batch = {0};
    if (r->partition == NULL) batch_reader_init(r, p, 1, on_readable, p);
    r->fails_only_if_lost = true;
    enum batch_read result =
        batch_reader_next(r, f->compared_offset, journal_written(p->journal), &batch);
    if (result == BATCH_READ_WAIT) return false;

    f->own = FETCH_OWN_READ;
    f->own_batch = (struct record_batch_header){0};
    if (result == BATCH_READ_FAILED) {
        f->own = on_failure(f, r->failure);
    } else if (batch.buf != NULL && kafka_batch_check_crc(batch.bytes) != BATCH_OK) {
        f->own = on_failure(f, r->chunk.is_remote ? BATCH_FAILURE_BUCKET : BATCH_FAILURE_CORRUPT);
    } else if (result == BATCH_READ_OK) {
        f->own_batch = batch.header;
    }
    batch_reader_close(r);
    return true;
}

void compare_advance(struct mirror_fetch *f)
{
    if (f->step != FETCH_STEP_READ) return;

    if (f->partition->state != PARTITION_READY) {
        compare_reset(f);
    } else if (read_own_batch(f)) {
        f->step = FETCH_STEP_BATCH;
    }
}

static bool has_offset(const struct record_batch_header *h, int64_t offset)
{
    return h->record_count > 0 && h->base_offset <= offset && offset <= batch_last_offset(h);
}

enum comparison compare_records(struct mirror_fetch *f, struct slice records)
{
    int64_t offset = f->compared_offset;
    struct record_batch_header theirs;
    struct slice batch;
    do {
        enum batch_fault fault = kafka_batch_peek(records, &theirs);
        if (fault != BATCH_OK && fault != BATCH_TOO_SHORT) return COMPARISON_CORRUPT;
        if (!kafka_batch_next(&records, &batch, &theirs)) return COMPARISON_NO_RECORDS;
    } while (batch_last_offset(&theirs) < offset);
    bool is_intact = kafka_batch_check_crc(batch) == BATCH_OK;
    if (!has_offset(&theirs, offset)) return is_intact ? COMPARISON_ABSENT : COMPARISON_CORRUPT;
    /* A source that cannot read its manifest ends all earlier epochs at its local start. */
    if (fetch_is_rewinding(f) && theirs.partition_leader_epoch > f->probe.last_epoch)
        return COMPARISON_LATER_EPOCH;
    if (fetch_is_rewinding(f) && offset < partition_log_start(f->partition))
        return COMPARISON_ABSENT;
    if (!is_intact) return COMPARISON_CORRUPT;

    /* Ours is read only now, so the size of the responses limits the memory of the reads. */
    if (journal_written(f->partition->journal) <= offset) return COMPARISON_WAIT;
    if (f->own == FETCH_OWN_UNREAD && !read_own_batch(f)) {
        f->step = FETCH_STEP_READ;
        return COMPARISON_WAIT;
    }
    if (f->own == FETCH_OWN_UNREADABLE) return COMPARISON_UNREADABLE;
    if (has_offset(&f->own_batch, offset))
        return kafka_batch_is_same(&f->own_batch, &theirs) ? COMPARISON_SAME : COMPARISON_DIFFERS;
    /* Our position is at the end of a batch. */
    return batch_last_offset(&theirs) == offset ? COMPARISON_ABSENT : COMPARISON_DIFFERS;
}
