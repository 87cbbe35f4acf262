#include "tests/sim/scenarios/remote/batches.h"

#include <criterion/criterion.h>
#include <string.h>

const struct aborted_txn ABORTED[ABORTED_COUNT] = {
    {.producer_id = 7, .first_offset = 30, .last_offset = 400},
    {.producer_id = 8, .first_offset = 60, .last_offset = 90},
    {.producer_id = 8, .first_offset = 240, .last_offset = 270},
    {.producer_id = 7, .first_offset = 600, .last_offset = 630}};

/* They rise with noise. The largest ones are early, so that DeleteRecords removes them in turn. */
int64_t timestamp_of(int64_t offset)
{
    if (offset == 4 || offset == 1000) return 900000 - offset;
    return offset == 1001 || offset == 1700 ? 800000 : 1000 + offset * 10 + offset * 7919 % 173;
}

/* The odd epochs have no records. */
int32_t epoch_of(int64_t offset)
{
    return 2 + 2 * (int32_t)(offset / EPOCH_RECORDS);
}

struct slice add_batch(struct writer *log, int32_t partition, int64_t offset)
{
    uint8_t values[BATCH_RECORDS][64];
    struct record_spec records[BATCH_RECORDS];
    for (int i = 0; i < BATCH_RECORDS; i++) {
        memset(values[i], (int)(partition + offset + i), sizeof values[i]);
        records[i] = (struct record_spec){.value = slice_of(values[i], 50),
                                          .timestamp_ms = timestamp_of(offset + i)};
    }
    struct batch_spec spec = batch_spec_of(records, BATCH_RECORDS);
    spec.base_offset = offset;
    spec.partition_leader_epoch = epoch_of(offset);
    size_t at = log->size;
    /* Timestamps take a varying space, which the values make up for. */
    for (size_t size = 0; size < 64 && log->size - at != BATCH_BYTES; size++) {
        log->size = at;
        records[0].value.size = 50 + size / 3 % 7;
        records[1].value.size = 50 + (size + 1) / 3 % 7;
        records[2].value.size = 50 + (size + 2) / 3 % 7;
        kafka_batch_build(&spec, log);
    }
    cr_assert_eq(log->size - at, BATCH_BYTES);
    return slice_of(log->base + at, BATCH_BYTES);
}

void build_object(struct object_builder *b, const struct writer *log, int64_t number,
                  struct writer *out)
{
    int64_t base = number * OBJECT_RECORDS, end = base + OBJECT_RECORDS;
    object_builder_init(b, base, BLOCK_BYTES);
    for (int64_t offset = base; offset < end; offset += BATCH_RECORDS) {
        struct slice batch =
            slice_of(log->base + offset / BATCH_RECORDS * BATCH_BYTES, BATCH_BYTES);
        struct record_batch_header header;
        cr_assert_eq(kafka_batch_peek(batch, &header), BATCH_OK);
        cr_assert(object_builder_add(b, &header, batch));
        write_slice(out, batch);
    }
    for (size_t i = 0; i < ABORTED_COUNT; i++) {
        if (ABORTED[i].first_offset < end && ABORTED[i].last_offset >= base)
            object_builder_add_aborted(b, &ABORTED[i]);
    }
}

void build_compacted_object(struct object_builder *b, int64_t base, int64_t offset,
                            struct writer *out)
{
    struct record_spec record = {.value = slice_of_text("v"), .timestamp_ms = NEWEST_MS};
    struct batch_spec spec = batch_spec_of(&record, 1);
    spec.base_offset = offset;
    spec.partition_leader_epoch = LEADER_EPOCH;
    kafka_batch_build(&spec, out);
    struct record_batch_header header;
    cr_assert_eq(kafka_batch_peek(writer_slice(out), &header), BATCH_OK);
    object_builder_init(b, base, BLOCK_BYTES);
    cr_assert(object_builder_add(b, &header, writer_slice(out)));
}
