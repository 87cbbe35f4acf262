#include "proto/kafka/kafka_rebatch.h"

#include <string.h>

#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "proto/kafka/kafka_compress.h"

#define OFFSET_LENGTH 8
#define OFFSET_CRC 17
#define OFFSET_ATTRIBUTES 21
#define OFFSET_PRODUCER 43
#define PRODUCER_SIZE 14 /* ID, epoch and sequence. */

struct rebatch rebatch_begin(const struct record_batch_header *header, int64_t delete_horizon_ms,
                             size_t size_max)
{
    struct rebatch r = {.header = *header,
                        .records = writer_with(size_max),
                        .max_timestamp = NO_TIMESTAMP,
                        .level = COMPRESSION_LEVEL_DEFAULT};
    if (delete_horizon_ms >= 0) {
        r.header.base_timestamp = delete_horizon_ms;
        r.header.attributes |= BATCH_DELETE_HORIZON;
    }
    return r;
}

static size_t varint_size(int32_t value)
{
    uint32_t raw = ((uint32_t)value << 1) ^ (uint32_t)(value >> 31);
    size_t size = 1;
    for (; raw >= 0x80; raw >>= 7) size++;
    return size;
}

static size_t varlong_size(int64_t value)
{
    uint64_t raw = ((uint64_t)value << 1) ^ (uint64_t)(value >> 63);
    size_t size = 1;
    for (; raw >= 0x80; raw >>= 7) size++;
    return size;
}

static int32_t size_or_null(struct slice s)
{
    CHECK(s.size <= INT32_MAX);
    return s.data == NULL ? -1 : (int32_t)s.size;
}

void rebatch_add(struct rebatch *r, const struct record *record)
{
    /* An untrusted timestamp may wrap around; it decodes to the same value. */
    int64_t delta = (int64_t)((uint64_t)record->timestamp_ms - (uint64_t)r->header.base_timestamp);
    int32_t key = size_or_null(record->key);
    int32_t value = size_or_null(record->value);
    size_t size = 1 + varlong_size(delta) + varint_size(record->offset_delta) + varint_size(key) +
                  record->key.size + varint_size(value) + record->value.size +
                  varint_size(record->header_count) + record->headers.size;
    if (size > INT32_MAX) {
        r->records.bad = true;
        return;
    }
    write_varint(&r->records, (int32_t)size);
    size_t before = r->records.size;
    write_i8(&r->records, 0);
    write_varlong(&r->records, delta);
    write_varint(&r->records, record->offset_delta);
    write_varint(&r->records, key);
    write_slice(&r->records, record->key);
    write_varint(&r->records, value);
    write_slice(&r->records, record->value);
    write_varint(&r->records, record->header_count);
    write_slice(&r->records, record->headers);
    if (writer_ok(&r->records)) CHECK(r->records.size - before == size);
    r->count++;
    if (record->timestamp_ms > r->max_timestamp) r->max_timestamp = record->timestamp_ms;
}

static void write_header(const struct record_batch_header *h, struct writer *out)
{
    write_i64(out, h->base_offset);
    write_i32(out, 0); /* The length, patched below. */
    write_i32(out, h->partition_leader_epoch);
    write_i8(out, h->magic);
    write_i32(out, 0); /* The checksum, patched below. */
    write_i16(out, h->attributes);
    write_i32(out, h->last_offset_delta);
    write_i64(out, h->base_timestamp);
    write_i64(out, h->max_timestamp);
    write_i64(out, h->producer_id);
    write_i16(out, h->producer_epoch);
    write_i32(out, h->base_sequence);
    write_i32(out, h->record_count);
}

bool rebatch_write(struct rebatch *r, struct writer *out)
{
    struct record_batch_header h = r->header;
    h.record_count = r->count;
    if (r->count == 0) {
        h.attributes &= (int16_t) ~(BATCH_CODEC_MASK | BATCH_DELETE_HORIZON);
        h.base_timestamp = NO_TIMESTAMP;
    } else if (!batch_is_log_append_time(&h)) {
        h.max_timestamp = r->max_timestamp;
    }
    if (!writer_ok(&r->records)) return false;
    size_t start = out->size;
    write_header(&h, out);
    bool fits =
        r->count == 0 || kafka_compress(batch_codec(&h), r->level, writer_slice(&r->records), out);
    size_t size = out->size - start;
    if (!fits || !writer_ok(out) || size > INT32_MAX) return false;

    writer_patch_i32(out, start + OFFSET_LENGTH, (int32_t)(size - BATCH_PREFIX_SIZE));
    uint32_t crc = crc32c(out->base + start + OFFSET_ATTRIBUTES, size - OFFSET_ATTRIBUTES);
    writer_patch_i32(out, start + OFFSET_CRC, (int32_t)crc);
    return true;
}

void rebatch_close(struct rebatch *r)
{
    writer_close(&r->records);
}

void kafka_batch_build_hole(int64_t offset, int64_t end, int32_t leader_epoch, int64_t time_ms,
                            struct writer *out)
{
    CHECK(end > offset);
    CHECK(end - offset - 1 <= INT32_MAX);
    struct record_batch_header h = {.base_offset = offset,
                                    .partition_leader_epoch = leader_epoch,
                                    .magic = 2,
                                    .last_offset_delta = (int32_t)(end - offset - 1),
                                    .max_timestamp = time_ms,
                                    .producer_id = -1,
                                    .producer_epoch = -1,
                                    .base_sequence = -1};
    struct rebatch r = rebatch_begin(&h, -1, BATCH_HEADER_SIZE);
    if (!rebatch_write(&r, out)) out->bad = true;
    rebatch_close(&r);
}

void kafka_batch_make_plain(uint8_t *batch, size_t size)
{
    struct record_batch_header h;
    CHECK(kafka_batch_peek(slice_of(batch, size), &h) == BATCH_OK);
    CHECK(!batch_is_control(&h));

    batch[OFFSET_ATTRIBUTES + 1] &= (uint8_t) ~(BATCH_TRANSACTIONAL | BATCH_DELETE_HORIZON);
    memset(batch + OFFSET_PRODUCER, 0xff, PRODUCER_SIZE);
    kafka_batch_set_max_timestamp(batch, size, h.max_timestamp);
}
