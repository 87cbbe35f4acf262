#include "broker/mirror/fetch/second_pass.h"

#include "broker/partition/read/batch_reader.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/source_start.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "journal/compaction/keymap.h"
#include "proto/kafka/kafka_compress.h"

#define TURN_BYTES (256u << 10)

struct absent_key {
    struct key_hash hash;
    int64_t offset;
    bool is_assumed; /* The source's batch cannot be decompressed. */
    UT_hash_handle hh;
};

enum pass_stage { PASS_COMPARE, PASS_SEARCH, PASS_CONFIRM };

struct second_pass {
    struct partition *partition;
    struct batch_reader reader;
    enum pass_stage stage;
    int64_t offset;   /* The next one of this stage. */
    int64_t compared; /* COMPARE goes on from here. */
    int64_t end;      /* Of COMPARE. */
    struct absent_key *keys;
    uint64_t *key_count;
    uint64_t key_count_max;
    uint8_t secret[KEYMAP_SECRET_SIZE];
    uint64_t turn_bytes;

    struct buf *frame;
    struct slice theirs; /* With it, the source's log is known below covered_end. */
    bool is_theirs_unreadable; /* The batch that was compared last. */
    int64_t covered_end;
    int64_t source_start;
    int64_t source_stable;
};

/* ---- Keys ---- */

static void remove_key(struct second_pass *s, struct absent_key *k)
{
    HASH_DEL(s->keys, k);
    free(k);
    --*s->key_count;
}

/* Returns whether the log will follow the source's start past that offset. */
static bool is_deleted(const struct second_pass *s, int64_t offset)
{
    return offset < s->source_start && !mirrored_keeps_keys(s->partition, s->source_start);
}

static void note_record(struct second_pass *s, const struct record *r, bool is_absent)
{
    bool is_kept = is_absent && r->value.data != NULL && !is_deleted(s, r->offset);
    if (r->key.data == NULL || (!is_kept && s->keys == NULL)) return;

    struct key_hash hash = keymap_hash(r->key, s->secret);
    struct absent_key *k = NULL;
    HASH_FIND(hh, s->keys, &hash, sizeof hash, k);
    if (k != NULL) remove_key(s, k);
    if (!is_kept) return;

    k = zeroed(sizeof *k);
    k->hash = hash;
    k->offset = r->offset;
    k->is_assumed = s->is_theirs_unreadable;
    HASH_ADD(hh, s->keys, hash, sizeof hash, k);
    ++*s->key_count;
}

/* ---- Batches ---- */

/* Returns false if it cannot be decompressed, and then leaves *out unchanged. */
static bool open_batch(struct second_pass *s, const struct record_batch_header *h,
                       struct slice batch, struct writer *plain, struct record_cursor *out)
{
    struct slice records = slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE);
    *plain = writer_with(s->partition->host->options->memory.stored_max_bytes);
    if (batch_codec(h) != BATCH_CODEC_NONE && h->record_count > 0) {
        if (!kafka_decompress(batch_codec(h), records, plain)) return false;
        records = writer_slice(plain);
        s->turn_bytes += records.size;
    }
    *out = kafka_records_of(records, h);
    return true;
}

/* `theirs` has the records that the source still has of our batch; NULL: it has all.
 * Returns false if it needs our records, and cannot decompress them. */
static bool note_batch(struct second_pass *s, const struct read_batch *ours,
                       struct record_cursor *theirs)
{
    if (theirs == NULL && s->keys == NULL) return true;

    struct writer plain;
    struct record_cursor cursor;
    struct record record, other = {.offset = -1};
    bool is_open = open_batch(s, &ours->header, ours->bytes, &plain, &cursor);
    while (is_open && kafka_record_next(&cursor, &record)) {
        while (theirs != NULL && other.offset < record.offset) {
            if (theirs->left <= 0 || !kafka_record_next(theirs, &other)) other.offset = INT64_MAX;
        }
        note_record(s, &record, theirs != NULL && other.offset != record.offset);
    }
    writer_close(&plain);
    return is_open;
}

/* Returns false if the source may lack records of the batch whose keys cannot be read. */
static bool compare_batch(struct second_pass *s, const struct read_batch *ours)
{
    struct record_batch_header h;
    struct slice rest = s->theirs, batch;
    bool has_batch;
    while ((has_batch = kafka_batch_next(&rest, &batch, &h)) &&
           h.base_offset < ours->header.base_offset)
        s->theirs = rest;
    has_batch = has_batch && h.base_offset == ours->header.base_offset;
    if (has_batch && (h.crc == ours->header.crc || h.record_count > h.last_offset_delta)) {
        (void)note_batch(s, ours, NULL);
        return true;
    }
    struct writer plain = {0};
    struct record_cursor cursor = {0}; /* An unreadable batch proves no record. */
    s->is_theirs_unreadable = has_batch && !open_batch(s, &h, batch, &plain, &cursor);
    bool is_read = note_batch(s, ours, &cursor);
    writer_close(&plain);
    return is_read || is_deleted(s, batch_last_offset(&ours->header));
}

static bool has_values(const struct read_batch *b)
{
    return !b->is_aborted && !batch_is_control(&b->header) && b->header.record_count > 0;
}

static enum batch_read read_at(struct second_pass *s, int64_t offset, struct read_batch *out)
{
    enum batch_read result =
        batch_reader_next(&s->reader, offset, partition_last_stable(s->partition), out);
    if (result != BATCH_READ_OK) return result;

    s->turn_bytes += out->bytes.size;
    return kafka_batch_check_crc(out->bytes) == BATCH_OK ? BATCH_READ_OK : BATCH_READ_FAILED;
}

/* ---- The stages ---- */

static void drop_theirs(struct second_pass *s)
{
    buf_unref(s->frame);
    s->frame = NULL;
    s->theirs = (struct slice){0};
    s->covered_end = 0;
}

static enum pass_result begin_search(struct second_pass *s, int64_t compared)
{
    drop_theirs(s);
    s->compared = compared;
    s->stage = PASS_SEARCH;
    return PASS_GOES_ON;
}

static enum pass_result compare_next(struct second_pass *s, int64_t *offset)
{
    bool is_full = s->keys != NULL && *s->key_count >= s->key_count_max;
    if (s->offset >= s->end || is_full) return begin_search(s, s->offset);

    struct read_batch ours;
    enum batch_read result = read_at(s, s->offset, &ours);
    if (result == BATCH_READ_END && partition_last_stable(s->partition) >= s->end)
        return begin_search(s, s->end);
    /* The source's last stable offset may lower the end. */
    *offset = partition_last_stable(s->partition);
    if (result == BATCH_READ_END && s->source_stable < 0) return PASS_NEEDS_SOURCE;
    if (result != BATCH_READ_OK) return PASS_WAITS;

    if (has_values(&ours)) {
        *offset = batch_last_offset(&ours.header);
        if (*offset >= s->covered_end) return PASS_NEEDS_SOURCE;
        *offset = ours.header.base_offset;
        if (!compare_batch(s, &ours)) return PASS_UNREADABLE_HERE;
    }
    s->offset = batch_last_offset(&ours.header) + 1;
    return PASS_GOES_ON;
}

static enum pass_result search_next(struct second_pass *s)
{
    struct read_batch ours;
    enum batch_read result = read_at(s, s->offset, &ours);
    if (result == BATCH_READ_END && partition_last_stable(s->partition) >= s->source_stable) {
        s->stage = PASS_CONFIRM;
        return PASS_GOES_ON;
    }
    if (result != BATCH_READ_OK) return PASS_WAITS;

    if (has_values(&ours)) (void)note_batch(s, &ours, NULL);
    s->offset = batch_last_offset(&ours.header) + 1;
    return PASS_GOES_ON;
}

/* Compaction here may have removed the value and then its tombstone since the comparison. */
static enum pass_result confirm_next(struct second_pass *s, int64_t *offset)
{
    *offset = s->keys->offset;
    struct read_batch ours;
    enum batch_read result = read_at(s, *offset, &ours);
    if (result == BATCH_READ_WAIT || result == BATCH_READ_FAILED) return PASS_WAITS;

    struct writer plain = {0};
    struct record_cursor cursor;
    struct record record;
    bool is_here = false;
    if (result == BATCH_READ_OK && open_batch(s, &ours.header, ours.bytes, &plain, &cursor)) {
        while (!is_here && kafka_record_next(&cursor, &record)) is_here = record.offset == *offset;
    }
    writer_close(&plain);
    if (is_here && *offset >= partition_log_start(s->partition))
        return s->keys->is_assumed ? PASS_UNREADABLE_SOURCE : PASS_MISSED;

    remove_key(s, s->keys);
    return PASS_GOES_ON;
}

static enum pass_result step(struct second_pass *s, int64_t *offset)
{
    if (s->stage == PASS_COMPARE) return compare_next(s, offset);
    if (s->keys != NULL) return s->stage == PASS_SEARCH ? search_next(s) : confirm_next(s, offset);
    if (s->compared >= s->end) return PASS_PROVED;

    s->stage = PASS_COMPARE;
    s->offset = s->compared;
    return PASS_GOES_ON;
}

enum pass_result second_pass_advance(struct second_pass *s, int64_t *offset)
{
    CHECK(s->partition->state == PARTITION_READY);

    enum pass_result result = PASS_GOES_ON;
    for (s->turn_bytes = 0; result == PASS_GOES_ON && s->turn_bytes < TURN_BYTES; s->turn_bytes++)
        result = step(s, offset);
    return result;
}

void second_pass_on_stable(struct second_pass *s, int64_t source_stable)
{
    /* The source has compacted nothing from there on, so no gap was there. */
    if (source_stable < s->end) s->end = source_stable;
    if (source_stable > s->source_stable) s->source_stable = source_stable;
}

void second_pass_on_records(struct second_pass *s, const struct mirrored_records *records)
{
    drop_theirs(s);
    s->frame = records->records.size > 0 ? buf_ref(records->frame) : NULL;
    s->theirs = records->records;
    s->covered_end = records->high_watermark;
    struct slice rest = s->theirs, batch;
    struct record_batch_header h;
    while (kafka_batch_next(&rest, &batch, &h)) s->covered_end = batch_last_offset(&h) + 1;
    if (records->log_start > s->source_start) s->source_start = records->log_start;
    second_pass_on_stable(s, records->last_stable);
}

static void on_readable(void *partition)
{
    partition_mark_changed(partition);
}

struct second_pass *second_pass_open(struct partition *p, uint64_t *key_count,
                                     uint64_t key_count_max)
{
    struct second_pass *s = zeroed(sizeof *s);
    s->partition = p;
    s->end = journal_assigned(p->journal);
    s->source_stable = -1;
    s->key_count = key_count;
    s->key_count_max = key_count_max;
    env_random(p->host->env, s->secret, sizeof s->secret);
    batch_reader_init(&s->reader, p, TURN_BYTES, on_readable, p);
    return s;
}

void second_pass_close(struct second_pass *s)
{
    if (s == NULL) return;

    while (s->keys != NULL) remove_key(s, s->keys);
    drop_theirs(s);
    batch_reader_close(&s->reader);
    free(s);
}
