#include "broker/mirror/fetch/compare.h"

#include "broker/mirror/fetch/histories.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"

void compare_reset(struct mirror_fetch *f)
{
    batch_reader_close(&f->reader);
    f->step = FETCH_STEP_EPOCH;
    f->match = BATCH_MATCH_NONE;
    f->is_accepted = f->has_own_batch = false;
    f->empty_count = 0;
}

bool compare_is_possible(const struct mirror_fetch *f, int64_t source_start)
{
    const struct partition *p = f->partition;
    struct mirrored_position at = f->sent.asked;
    if (at.last_epoch < 0 || at.offset <= source_start || at.offset <= partition_log_start(p))
        return false;
    if (at.offset > journal_start(p->journal) || fetch_is_rewinding(f)) return true;

    /* A copy must not depend on our bucket, unless it would otherwise stop. */
    int64_t agreed_end = histories_agreed_end(f);
    return agreed_end >= 0 && agreed_end < at.offset;
}

static void on_readable(void *partition)
{
    partition_mark_changed(partition);
}

/* Returns false while it waits. A batch that is absent or corrupt gets a header without records. */
static bool read_own_batch(struct mirror_fetch *f)
{
    struct partition *p = f->partition;
    struct read_batch batch;
    if (f->reader.partition == NULL) batch_reader_init(&f->reader, p, 1, on_readable, p);
    f->reader.fails_only_if_lost = true; /* Without the batch, a rewind may cut the whole log. */
    enum batch_read result =
        batch_reader_next(&f->reader, f->compared_offset, journal_written(p->journal), &batch);
    if (result == BATCH_READ_WAIT) return false;

    bool is_valid = result == BATCH_READ_OK && kafka_batch_check_crc(batch.bytes) == BATCH_OK;
    f->own_batch = is_valid ? batch.header : (struct record_batch_header){0};
    f->has_own_batch = true;
    batch_reader_close(&f->reader);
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

static bool is_compacted(const struct record_batch_header *h)
{
    return h->record_count <= h->last_offset_delta || (h->attributes & BATCH_DELETE_HORIZON) != 0;
}

/* Compaction keeps the offsets and the producer of a batch that still has records. */
static bool are_same(const struct record_batch_header *a, const struct record_batch_header *b)
{
    if (a->base_offset != b->base_offset || a->last_offset_delta != b->last_offset_delta)
        return false;
    if (!is_compacted(a) && !is_compacted(b)) return a->crc == b->crc;
    return a->producer_id == b->producer_id && a->producer_epoch == b->producer_epoch &&
           a->base_sequence == b->base_sequence;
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
        if (fault != BATCH_OK && fault != BATCH_TOO_SHORT) return COMPARISON_ABSENT;
        if (!kafka_batch_next(&records, &batch, &theirs)) return COMPARISON_NO_RECORDS;
    } while (batch_last_offset(&theirs) < offset);
    if (!has_offset(&theirs, offset)) return COMPARISON_ABSENT;
    /* A source that cannot read its manifest ends all earlier epochs at its local start. */
    if (fetch_is_rewinding(f) && theirs.partition_leader_epoch > f->probe.last_epoch)
        return COMPARISON_LATER_EPOCH;
    if (kafka_batch_check_crc(batch) != BATCH_OK) return COMPARISON_ABSENT;

    /* Ours is read only now, so the size of the responses limits the memory of the reads. */
    if (journal_written(f->partition->journal) <= offset) return COMPARISON_WAIT;
    if (!f->has_own_batch && !read_own_batch(f)) {
        f->step = FETCH_STEP_READ;
        return COMPARISON_WAIT;
    }
    if (has_offset(&f->own_batch, offset))
        return are_same(&f->own_batch, &theirs) ? COMPARISON_SAME : COMPARISON_DIFFERS;
    /* Our position is at the end of a batch. */
    return batch_last_offset(&theirs) == offset ? COMPARISON_ABSENT : COMPARISON_DIFFERS;
}
