/* Batches in another codec: compression.type. */
#include <criterion/criterion.h>
#include <string.h>

#include "broker/partition/batch/recompress.h"
#include "proto/kafka/kafka_compress.h"

#define PLAIN_MAX_BYTES (64u * 1024 * 1024)

static struct buf *make(void)
{
    struct record_spec records[3] = {
        {.value = slice_of_text("one"), .key = slice_of_text("k"), .timestamp_ms = 1000},
        {.timestamp_ms = 3000}, /* A tombstone without a key. */
        {.value = slice_of_text("three"), .timestamp_ms = 2000},
    };
    struct batch_spec spec = batch_spec_of(records, 3);
    spec.producer_id = 7;
    spec.producer_epoch = 2;
    spec.base_sequence = 40;
    struct writer out = writer_with(10000);
    kafka_batch_build(&spec, &out);
    struct buf *buf = buf_of(writer_slice(&out));
    writer_close(&out);
    return buf;
}

static struct buf *recompress(struct buf *from, enum batch_codec codec, int32_t level)
{
    struct record_batch_header h;
    cr_assert_eq(kafka_batch_peek(buf_slice(from), &h), BATCH_OK);
    struct buf *to = batch_recompress(buf_slice(from), &h, codec, level, PLAIN_MAX_BYTES);
    cr_assert_not_null(to);
    struct batch_facts facts;
    cr_expect_eq(kafka_batch_check(buf_slice(to), &facts), BATCH_OK, "its checksum too");
    cr_expect_eq(batch_codec(&facts.header), codec);
    cr_expect_eq(facts.header.producer_id, 7);
    cr_expect_eq(facts.header.producer_epoch, 2);
    cr_expect_eq(facts.header.base_sequence, 40);
    cr_expect_eq(facts.header.record_count, 3);
    cr_expect_eq(facts.header.max_timestamp, 3000);
    return to;
}

Test(recompress, a_round_trip_gives_the_same_batch)
{
    struct buf *plain = make();
    for (int codec = BATCH_CODEC_GZIP; codec <= BATCH_CODEC_ZSTD; codec++) {
        struct buf *compressed =
            recompress(plain, (enum batch_codec)codec, COMPRESSION_LEVEL_DEFAULT);
        struct buf *again = recompress(compressed, BATCH_CODEC_NONE, COMPRESSION_LEVEL_DEFAULT);
        cr_expect(slice_equal(buf_slice(again), buf_slice(plain)));
        buf_unref(compressed);
        buf_unref(again);
    }
    buf_unref(plain);
}

Test(recompress, with_a_level)
{
    struct buf *plain = make();
    struct buf *compressed = recompress(plain, BATCH_CODEC_GZIP, 9);
    struct buf *other = recompress(compressed, BATCH_CODEC_LZ4, 12);
    struct buf *third = recompress(other, BATCH_CODEC_ZSTD, -5);
    buf_unref(plain);
    buf_unref(compressed);
    buf_unref(other);
    buf_unref(third);
}

Test(recompress, level_9_of_lz4_is_the_fast_compressor_as_in_kafka)
{
    struct writer text = writer_with(100000), out[3];
    for (uint32_t i = 0; i < 10000; i++) write_uvarint(&text, i * i % 1009 % 13);
    const int32_t levels[] = {COMPRESSION_LEVEL_DEFAULT, 9, 10};
    for (uint32_t i = 0; i < 3; i++) {
        out[i] = writer_with(100000);
        cr_assert(kafka_compress(BATCH_CODEC_LZ4, levels[i], writer_slice(&text), &out[i]));
    }
    cr_expect_eq(out[1].size, out[0].size);
    cr_expect_lt(out[2].size, out[0].size);
    for (uint32_t i = 0; i < 3; i++) writer_close(&out[i]);
    writer_close(&text);
}

/* The header has too low a record count, or the records have wrong offsets. */
Test(recompress, records_that_do_not_match_the_header_are_rejected)
{
    struct buf *plain = make();
    struct buf *compressed = recompress(plain, BATCH_CODEC_GZIP, COMPRESSION_LEVEL_DEFAULT);
    struct record_batch_header h;
    cr_assert_eq(kafka_batch_peek(buf_slice(compressed), &h), BATCH_OK);
    h.record_count = 2;
    cr_expect_null(batch_recompress(buf_slice(compressed), &h, BATCH_CODEC_ZSTD,
                                    COMPRESSION_LEVEL_DEFAULT, PLAIN_MAX_BYTES));
    h.record_count = 4;
    cr_expect_null(batch_recompress(buf_slice(compressed), &h, BATCH_CODEC_ZSTD,
                                    COMPRESSION_LEVEL_DEFAULT, PLAIN_MAX_BYTES));

    /* Of the first record, which begins with its length, its attributes and its time. */
    plain->data[BATCH_HEADER_SIZE + 3] = 2;
    cr_assert_eq(kafka_batch_peek(buf_slice(plain), &h), BATCH_OK);
    cr_expect_null(batch_recompress(buf_slice(plain), &h, BATCH_CODEC_ZSTD,
                                    COMPRESSION_LEVEL_DEFAULT, PLAIN_MAX_BYTES));
    buf_unref(plain);
    buf_unref(compressed);
}

Test(recompress, a_batch_that_cannot_be_decompressed_is_rejected)
{
    struct buf *plain = make();
    struct buf *compressed = recompress(plain, BATCH_CODEC_GZIP, COMPRESSION_LEVEL_DEFAULT);
    compressed->data[BATCH_HEADER_SIZE + 12] ^= 0xff;
    struct record_batch_header h;
    cr_assert_eq(kafka_batch_peek(buf_slice(compressed), &h), BATCH_OK);
    cr_expect_null(batch_recompress(buf_slice(compressed), &h, BATCH_CODEC_ZSTD,
                                    COMPRESSION_LEVEL_DEFAULT, PLAIN_MAX_BYTES));
    buf_unref(plain);
    buf_unref(compressed);
}
