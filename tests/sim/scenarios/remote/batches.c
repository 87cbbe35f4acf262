#include "tests/sim/scenarios/remote/batches.h"

#include <criterion/criterion.h>
#include <string.h>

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
