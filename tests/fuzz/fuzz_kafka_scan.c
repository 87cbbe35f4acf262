/* Fuzzes the check of records in chunks. It agrees with the walk over whole records wherever the
 * chunks end, and a reused decompressor agrees with a new one. */
#include <stdint.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "proto/kafka/kafka_compress.h"
#include "proto/kafka/kafka_scan.h"

#define BOUND ((size_t)1024 * 1024)
#define RECORDS_MAX 8

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Each chunk has its own memory, so that a sanitizer sees a read past its end. */
static bool scan_in_chunks(struct record_scan *s, struct slice records, size_t chunk_size)
{
    enum batch_fault fault = BATCH_OK;
    for (size_t at = 0; at < records.size && fault == BATCH_OK; at += chunk_size) {
        size_t size = records.size - at < chunk_size ? records.size - at : chunk_size;
        uint8_t *chunk = malloc(size);
        CHECK(chunk != NULL);
        memcpy(chunk, records.data + at, size);
        fault = record_scan_add(s, slice_of(chunk, size));
        free(chunk);
    }
    return fault == BATCH_OK && record_scan_end(s) == BATCH_OK;
}

/* Returns whether the records are valid. */
static bool compare(struct slice records, int32_t count, size_t chunk_size)
{
    struct batch_facts facts = {.header = {.record_count = count, .base_timestamp = 1}};
    struct record_scan whole = record_scan_begin(&facts.header), bytes = whole, parts = whole;
    bool is_valid = kafka_records_walk(records, &facts) == BATCH_OK;
    CHECK(scan_in_chunks(&whole, records, records.size) == is_valid);
    CHECK(scan_in_chunks(&bytes, records, 1) == is_valid);
    CHECK(scan_in_chunks(&parts, records, chunk_size) == is_valid);
    if (!is_valid) return false;

    CHECK(whole.timestamp_max == facts.timestamp_max && bytes.timestamp_max == facts.timestamp_max);
    CHECK(whole.timestamp_min == facts.timestamp_min && bytes.timestamp_min == facts.timestamp_min);
    CHECK(whole.keyless_count == bytes.keyless_count && parts.keyless_count == bytes.keyless_count);
    CHECK(whole.largest_bytes == bytes.largest_bytes && parts.largest_bytes == bytes.largest_bytes);
    return true;
}

static struct slice draw_data(struct reader *in)
{
    size_t size = read_u8(in);
    if (size == 1 || size > reader_left(in)) return (struct slice){0};
    return slice_of(in->at, size);
}

/* Random bytes are rarely records, so this builds some, and then changes bytes of them. */
static void compare_built(struct reader in)
{
    struct record_spec records[RECORDS_MAX] = {0};
    struct record_header headers[RECORDS_MAX][2];
    int32_t count = 1 + read_u8(&in) % RECORDS_MAX;
    for (int32_t i = 0; i < count; i++) {
        records[i].key = draw_data(&in);
        records[i].value = draw_data(&in);
        records[i].timestamp_ms = read_i32(&in);
        records[i].timestamp_ms >>= read_u8(&in) % 4 * 8;
        records[i].headers = headers[i];
        records[i].header_count = read_u8(&in) % 3;
        for (size_t k = 0; k < 2; k++)
            headers[i][k] = (struct record_header){slice_of_text("h"), draw_data(&in)};
    }
    struct batch_spec spec = batch_spec_of(records, count);
    struct writer out = writer_with(BOUND);
    kafka_batch_build(&spec, &out);
    struct slice built = slice_of(out.base + BATCH_HEADER_SIZE, out.size - BATCH_HEADER_SIZE);
    CHECK(compare(built, count, 1u + read_u8(&in)));
    for (int round = 0; round < 4; round++) {
        uint8_t *at = out.base + BATCH_HEADER_SIZE + read_u16(&in) % built.size, old = *at;
        *at = read_u8(&in);
        (void)compare(built, count, 1u + read_u8(&in));
        *at = old;
    }
    writer_close(&out);
}

static void compare_streams(struct decompressor *d, enum batch_codec codec, struct slice stream)
{
    struct writer whole = writer_with(BOUND), parts = writer_with(BOUND);
    bool is_valid = kafka_decompress(codec, stream, &whole);
    enum decompress_status status = DECOMPRESS_MORE;
    decompressor_begin(d, codec, stream, false);
    while (status == DECOMPRESS_MORE && writer_ok(&parts)) {
        struct slice chunk;
        status = decompressor_next(d, BOUND, &chunk);
        write_slice(&parts, chunk);
    }
    decompressor_end(d, BOUND);
    bool has_ended = status == DECOMPRESS_END || status == DECOMPRESS_TRAILING;
    CHECK(is_valid == (has_ended && writer_ok(&parts)));
    CHECK(IMPLIES(is_valid, whole.size == parts.size));
    CHECK(!is_valid || whole.size == 0 || memcmp(whole.base, parts.base, whole.size) == 0);
    writer_close(&whole);
    writer_close(&parts);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size < 2 || size > BOUND / 4) return 0;

    struct slice rest = slice_of(data + 2, size - 2);
    (void)compare(rest, 1 + data[0] % 4, 1u + data[1]);
    compare_built(reader_of(slice_of(data, size)));

    enum batch_codec codec = (enum batch_codec)(BATCH_CODEC_GZIP + data[0] % 4);
    struct decompressor *d = decompressor_new();
    struct writer valid = writer_with(BOUND);
    CHECK(kafka_compress(codec, COMPRESSION_LEVEL_DEFAULT, rest, &valid));
    compare_streams(d, codec, rest);
    compare_streams(d, codec, slice_of(valid.base, data[1] % valid.size));
    compare_streams(d, codec, writer_slice(&valid));
    writer_close(&valid);
    decompressor_free(d);
    return 0;
}
