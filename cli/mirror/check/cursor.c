#include "cli/mirror/check/cursor.h"

#include <stdlib.h>

#include "cli/base/text.h"
#include "common/base/check.h"
#include "common/base/hash_table.h"
#include "proto/kafka/kafka_compress.h"

#define PLAIN_MAX_BYTES (128u << 20)
#define PLAIN_KEPT_BYTES (1u << 20)

/* A response may be empty because of a quota, or of other partitions in it. After this many, the
 * log has no batch here: Kafka's compaction can leave a gap at the end of a log. */
#define EMPTY_COMMITTED_MAX 3
#define EMPTY_MAX 6

struct aborting {
    int64_t producer_id;
    UT_hash_handle hh;
};

static void drop_response(struct cursor *c)
{
    struct aborting *a = c->aborting, *next;
    HASH_CLEAR(hh, c->aborting);
    for (; a != NULL; a = next) {
        next = a->hh.next;
        free(a);
    }
    free(c->aborted);
    free(c->fetched);
    c->aborted = NULL;
    c->aborted_count = c->aborted_next = 0;
    c->fetched = NULL;
    c->rest = (struct slice){0};
}

void cursor_close(struct cursor *c)
{
    drop_response(c);
    writer_close(&c->plain);
    *c = (struct cursor){0};
}

void cursor_reset(struct cursor *c, int64_t from, int64_t limit)
{
    struct cursor fresh = {.position = from,
                           .limit = limit,
                           .stable_offset = INT64_MAX,
                           .may_end_in_gap = c->may_end_in_gap};
    cursor_close(c);
    *c = fresh;
}

/* As a consumer does it: a transaction is aborted from its first offset to its marker. */
static enum entry_state batch_state(struct cursor *c)
{
    const struct record_batch_header *h = &c->header;
    struct aborting *a;
    for (; c->aborted_next < c->aborted_count; c->aborted_next++) {
        const struct fetch_response_aborted_transaction *t = &c->aborted[c->aborted_next];
        if (t->first_offset > batch_last_offset(h)) break;
        HASH_FIND(hh, c->aborting, &t->producer_id, sizeof t->producer_id, a);
        if (a != NULL) continue;
        a = get_memory(sizeof *a);
        a->producer_id = t->producer_id;
        HASH_ADD(hh, c->aborting, producer_id, sizeof a->producer_id, a);
    }
    HASH_FIND(hh, c->aborting, &h->producer_id, sizeof h->producer_id, a);
    if (batch_is_control(h) && a != NULL) {
        HASH_DEL(c->aborting, a);
        free(a);
    }
    if (batch_is_control(h) || !batch_is_transactional(h)) return ENTRY_COMMITTED;
    if (!c->is_read_committed) return ENTRY_UNDECIDED;
    return a != NULL ? ENTRY_ABORTED : ENTRY_COMMITTED;
}

static bool are_records_valid(struct record_cursor records)
{
    struct record r;
    int32_t last_delta = -1;
    while (kafka_record_next(&records, &r)) {
        if (r.offset_delta <= last_delta || r.offset_delta > records.header.last_offset_delta)
            return false;
        last_delta = r.offset_delta;
    }
    return record_cursor_ok(&records) && reader_left(&records.in) == 0;
}

static bool decode(struct cursor *c, struct slice batch)
{
    enum batch_codec codec = batch_codec(&c->header);
    struct slice records = slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE);
    if (codec > BATCH_CODEC_ZSTD) return false;
    if (codec != BATCH_CODEC_NONE && records.size > 0) {
        if (c->plain.size_max == 0) c->plain = writer_with(PLAIN_MAX_BYTES);
        writer_reset(&c->plain);
        if (!kafka_decompress(codec, records, &c->plain)) return false;
        records = writer_slice(&c->plain);
    }
    c->records = kafka_records_of(records, &c->header);
    return are_records_valid(c->records);
}

static void open_batch(struct cursor *c, struct slice batch)
{
    const struct record_batch_header *h = &c->header;
    c->entry = (struct entry){.state = batch_state(c)};
    c->is_in_batch = true;
    bool is_intact = kafka_batch_check_crc(batch) == BATCH_OK;
    if (is_intact && decode(c, batch)) {
        c->entry.kind = batch_is_control(h) ? ENTRY_MARKER : ENTRY_RECORD;
        return;
    }
    c->records = (struct record_cursor){0};
    c->entry.kind = is_intact ? ENTRY_UNDECODED : ENTRY_CORRUPT;
    c->entry.record = (struct record){
        .offset = h->base_offset > c->position ? h->base_offset : c->position,
        .timestamp_ms = h->max_timestamp,
        .value = slice_of(batch.data + BATCH_CHECKED_FROM, batch.size - BATCH_CHECKED_FROM)};
    c->has_entry = batch_last_offset(h) >= c->position;
}

const struct entry *cursor_peek(struct cursor *c)
{
    while (!c->has_entry && c->position < c->limit) {
        struct slice batch;
        if (c->is_in_batch && kafka_record_next(&c->records, &c->entry.record)) {
            c->has_entry = c->entry.record.offset >= c->position;
        } else if (c->is_in_batch) {
            c->is_in_batch = false;
            if (batch_last_offset(&c->header) >= c->position)
                c->position = batch_last_offset(&c->header) + 1;
            if (c->plain.capacity > PLAIN_KEPT_BYTES) writer_close(&c->plain);
        } else if (kafka_batch_next(&c->rest, &batch, &c->header)) {
            open_batch(c, batch);
        } else {
            drop_response(c);
            return NULL;
        }
    }
    if (c->has_entry && c->entry.record.offset >= c->limit) {
        c->has_entry = false;
        c->position = c->limit;
    }
    return c->has_entry ? &c->entry : NULL;
}

void cursor_pop(struct cursor *c)
{
    CHECK(c->has_entry);
    CHECK(c->entry.record.offset >= c->position);
    c->has_entry = false;
    c->position = c->entry.record.offset + 1;
}

bool cursor_is_at_end(struct cursor *c)
{
    return cursor_peek(c) == NULL && c->position >= c->limit;
}

bool cursor_needs_response(struct cursor *c)
{
    return cursor_peek(c) == NULL && c->position < c->limit;
}

enum fetch_isolation_level cursor_isolation(const struct cursor *c)
{
    bool is_in_gap = c->may_end_in_gap && c->empty_count >= EMPTY_COMMITTED_MAX;
    bool is_stable = c->position < c->stable_offset && !is_in_gap;
    return is_stable ? FETCH_READ_COMMITTED : FETCH_READ_UNCOMMITTED;
}

static int by_first_offset(const void *a, const void *b)
{
    const struct fetch_response_aborted_transaction *x = a, *y = b;
    return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

static void copy_response(struct cursor *c, struct slice records,
                          struct fetch_response_aborted_transaction_array aborted)
{
    c->fetched = (uint8_t *)copy_slice(records);
    c->rest = slice_of(c->fetched, records.size);
    if (aborted.count <= 0) return;

    size_t count = (size_t)aborted.count;
    c->aborted =
        memcpy(get_memory(count * sizeof *c->aborted), aborted.items, count * sizeof *c->aborted);
    c->aborted_count = aborted.count;
    qsort(c->aborted, count, sizeof *c->aborted, by_first_offset);
}

enum batch_fault cursor_feed(struct cursor *c, const struct fetch_response_partition *response)
{
    CHECK(!c->has_entry);
    CHECK(c->fetched == NULL);
    struct slice records = slice_of(response->records.data, response->records.size_bytes);
    struct slice rest = records, batch;
    struct record_batch_header h;
    enum batch_fault fault = kafka_batch_peek(records, &h);
    if (fault != BATCH_OK && fault != BATCH_TOO_SHORT) return fault;

    c->is_read_committed = cursor_isolation(c) == FETCH_READ_COMMITTED;
    c->stable_offset =
        response->last_stable_offset >= 0 ? response->last_stable_offset : response->high_watermark;
    if (c->limit == CURSOR_TO_STABLE) c->limit = c->stable_offset;

    bool has_progress = false;
    while (!has_progress && kafka_batch_next(&rest, &batch, &h))
        has_progress = batch_last_offset(&h) >= c->position;
    if (!has_progress) {
        if (++c->empty_count >= EMPTY_MAX && c->may_end_in_gap &&
            response->high_watermark >= c->limit)
            c->position = c->limit;
        return BATCH_OK;
    }
    /* Only a read_committed response tells which stable batches are aborted. */
    c->empty_count = 0;
    if (c->is_read_committed || h.base_offset >= c->stable_offset ||
        c->position >= c->stable_offset)
        copy_response(c, records, response->aborted_transactions);
    return BATCH_OK;
}
