/* Fuzzes the comparison of `jackdaw mirror verify` with two logs of arbitrary batches. It ends. */
#include <stdlib.h>

#include "cli/mirror/check/compare.h"
#include "common/base/check.h"

#define END_OFFSET 20
#define INPUT_MIN_BYTES 40
#define INPUT_MAX_BYTES 100 /* No more is read. */

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Valid batches with overlapping offsets, in which the input may replace one byte each. */
static void write_log(struct reader *in, struct writer *out)
{
    for (int i = 0; i < 4; i++) {
        struct record_spec records[2] = {{.key = read_slice(in, 1)},
                                         {.key = read_slice(in, 1), .value = read_slice(in, 1)}};
        struct batch_spec spec = batch_spec_of(records, 2);
        spec.base_offset = 2 * i + read_u8(in) % 3;
        spec.attributes = (int16_t)((read_u8(in) & 3) << 4);
        spec.producer_id = read_u8(in);
        size_t at = out->size;
        kafka_batch_build(&spec, out);

        size_t size = out->size - at, changed = (size_t)read_u8(in) * 7 % 251;
        if (changed > 0 && changed < size) out->base[at + changed] = read_u8(in);
        struct record_batch_header h;
        if (kafka_batch_peek(slice_of(out->base + at, size), &h) == BATCH_OK &&
            batch_size(&h) == size && read_u8(in) != 1)
            kafka_batch_set_max_timestamp(out->base + at, size, 0);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < INPUT_MIN_BYTES || size > INPUT_MAX_BYTES) return 0;

    struct reader in = reader_of(slice_of(data, size));
    struct writer logs[SIDE_COUNT] = {writer_with(1 << 16), writer_with(1 << 16)};
    struct fetch_response_aborted_transaction aborted[] = {{read_u8(&in), read_u8(&in)}, {1, 0}};
    int64_t stable = END_OFFSET - read_u8(&in) % 2 * 16;
    write_log(&in, &logs[SOURCE]);
    write_log(&in, &logs[HERE]);

    struct comparison c;
    comparison_init(&c,
                    &(struct comparison_plan){
                        .end = 8, .uncopied_end = END_OFFSET, .is_compacted = true, .keys_max = 2});
    bool is_readable = true;
    for (int count = 0; is_readable && c.phase != PHASE_DONE; count++) {
        CHECK(count < 1000);
        for (enum side_index side = 0; side < SIDE_COUNT; side++) {
            struct fetch_response_partition p = {
                .high_watermark = END_OFFSET,
                .last_stable_offset = stable,
                .aborted_transactions = {aborted, 2},
                .records = {logs[side].base, (uint32_t)logs[side].size, NULL}};
            if (cursor_needs_response(&c.cursors[side]))
                is_readable &= cursor_feed(&c.cursors[side], &p) == BATCH_OK;
        }
        comparison_run(&c);
    }
    CHECK(c.result.same_count <= 8);
    comparison_close(&c);
    writer_close(&logs[SOURCE]);
    writer_close(&logs[HERE]);
    return 0;
}
