#include "tests/sim/scenarios/mirrored/source_batches.h"

#include <criterion/criterion.h>

#include "common/base/crc32c.h"
#include "common/base/zeroed.h"

#define RECORDS_MAX 16
#define LENGTH_AT 8
#define CRC_AT 17
#define RECORD_COUNT_AT 57

void source_batch_seal(struct writer *out)
{
    uint32_t crc = crc32c(out->base + BATCH_CHECKED_FROM, out->size - BATCH_CHECKED_FROM);
    writer_patch_i32(out, CRC_AT, (int32_t)crc);
}

static void write_marker(struct source_batch b, struct writer *out)
{
    size_t at = out->size;
    struct txn_marker marker = {b.producer_id, b.producer_epoch, 17, b.kind == SOURCE_COMMIT};
    txn_marker_build(&marker, b.timestamp_ms, out);
    kafka_batch_set_base_offset(out->base + at, b.offset);
    kafka_batch_set_leader_epoch(out->base + at, b.epoch);
    if (b.kind != SOURCE_EMPTIED) return;

    cr_assert_eq(at, 0);
    out->size = BATCH_HEADER_SIZE;
    writer_patch_i32(out, LENGTH_AT, BATCH_HEADER_SIZE - BATCH_PREFIX_SIZE);
    writer_patch_i32(out, RECORD_COUNT_AT, 0);
    source_batch_seal(out);
}

void source_batch_write(struct source_batch b, struct writer *out)
{
    if (b.kind >= SOURCE_COMMIT) {
        write_marker(b, out);
        return;
    }
    uint8_t *value = zeroed(b.value_size + 1);
    struct record_spec records[RECORDS_MAX];
    for (int32_t i = 0; i < RECORDS_MAX; i++) {
        records[i] = (struct record_spec){.key = slice_of_text("k"),
                                          .value = slice_of(value, b.value_size),
                                          .timestamp_ms = b.timestamp_ms};
    }
    struct batch_spec spec = batch_spec_of(records, b.count > 0 ? b.count : 1);
    spec.base_offset = b.offset;
    spec.partition_leader_epoch = b.epoch;
    if (b.kind == SOURCE_TRANSACTIONAL) spec.attributes = BATCH_TRANSACTIONAL;
    if (b.producer_id != 0) {
        spec.producer_id = b.producer_id;
        spec.producer_epoch = b.producer_epoch;
        spec.base_sequence = b.sequence;
    }
    kafka_batch_build(&spec, out);
    free(value);
}

struct mirrored_outcome source_respond(struct partition *p, struct slice bytes,
                                       struct mirrored_records response)
{
    struct mirrored_outcome outcome;
    if (bytes.size > 0) {
        response.frame = buf_of(bytes);
        response.records = buf_slice(response.frame);
    }
    mirrored_append(p, &response, &outcome);
    buf_unref(response.frame);
    return outcome;
}

struct mirrored_outcome source_pass(struct partition *p, struct source_batch b)
{
    struct writer out = writer_with(RECORDS_MAX * (b.value_size + 100));
    source_batch_write(b, &out);
    struct mirrored_records response = {.high_watermark = b.offset + 1000};
    struct mirrored_outcome outcome = source_respond(p, writer_slice(&out), response);
    writer_close(&out);
    return outcome;
}

void source_copy(struct partition *p, struct source_batch b)
{
    struct mirrored_outcome outcome = source_pass(p, b);
    cr_assert_eq(outcome.result, MIRRORED_OK, "offset %ld: %s", (long)b.offset, outcome.message);
    cr_assert_eq(mirrored_position(p).offset, b.offset + (b.count > 0 ? b.count : 1));
}
