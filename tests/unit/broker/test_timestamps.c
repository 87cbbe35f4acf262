/* Compressed batches without valid timestamps in their headers. */
#include <criterion/criterion.h>

#include "broker/partition/batch/recompress.h"
#include "broker/partition/batch/timestamps.h"
#include "proto/kafka/kafka_compress.h"

#define PLAIN_MAX_BYTES (64u * 1024 * 1024)

/* Of three records, at 2000, 3000 and 1000. */
static struct buf *make(enum batch_codec codec, int64_t max_timestamp)
{
    struct record_spec records[3] = {
        {.value = slice_of_text("one"), .timestamp_ms = 2000},
        {.value = slice_of_text("two"), .timestamp_ms = 3000},
        {.value = slice_of_text("three"), .timestamp_ms = 1000},
    };
    struct batch_spec spec = batch_spec_of(records, 3);
    struct writer out = writer_with(10000);
    kafka_batch_build(&spec, &out);
    struct record_batch_header h;
    cr_assert_eq(kafka_batch_peek(writer_slice(&out), &h), BATCH_OK);
    struct buf *buf =
        batch_recompress(writer_slice(&out), &h, codec, COMPRESSION_LEVEL_DEFAULT, PLAIN_MAX_BYTES);
    cr_assert_not_null(buf);
    writer_close(&out);
    kafka_batch_set_max_timestamp(buf->data, buf->size, max_timestamp);
    return buf;
}

static struct batch_facts facts_of(const struct buf *buf)
{
    struct batch_facts facts;
    cr_assert_eq(kafka_batch_check(buf_slice(buf), &facts), BATCH_OK);
    return facts;
}

Test(timestamps, only_an_implausible_header_requires_a_scan)
{
    static const struct {
        enum batch_codec codec;
        int64_t max_timestamp;
        bool hides;
    } cases[] = {
        {BATCH_CODEC_GZIP, -1, true},    {BATCH_CODEC_GZIP, 0, true},
        {BATCH_CODEC_GZIP, 1999, true},  {BATCH_CODEC_GZIP, 2000, false},
        {BATCH_CODEC_GZIP, 3000, false}, {BATCH_CODEC_NONE, -1, false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf *buf = make(cases[i].codec, cases[i].max_timestamp);
        struct batch_facts facts = facts_of(buf);
        cr_expect_eq(batch_needs_timestamp_scan(&facts), cases[i].hides, "case %zu", i);
        buf_unref(buf);
    }
}

Test(timestamps, they_are_those_of_the_records)
{
    for (int codec = BATCH_CODEC_GZIP; codec <= BATCH_CODEC_ZSTD; codec++) {
        struct buf *buf = make((enum batch_codec)codec, -1);
        struct batch_facts facts = facts_of(buf);
        cr_assert(batch_scan_timestamps(buf_slice(buf), PLAIN_MAX_BYTES, &facts));
        cr_expect(facts.walked);
        cr_expect_eq(facts.timestamp_max, 3000);
        cr_expect_eq(facts.timestamp_min, 1000);
        cr_expect_eq(facts.header.max_timestamp, -1, "the header is what it was");
        buf_unref(buf);
    }
}

Test(timestamps, a_header_that_claims_the_brokers_time_without_one_does_not_hide_them)
{
    struct buf *buf = make(BATCH_CODEC_ZSTD, 0);
    kafka_batch_set_log_append_time(buf->data, buf->size, -1);
    struct batch_facts facts = facts_of(buf);
    cr_assert(batch_scan_timestamps(buf_slice(buf), PLAIN_MAX_BYTES, &facts));
    cr_expect_eq(facts.timestamp_max, 3000);
    cr_expect(batch_is_log_append_time(&facts.header), "it is for the caller to correct");
    buf_unref(buf);
}

Test(timestamps, a_batch_that_cannot_be_decompressed_has_none)
{
    struct buf *buf = make(BATCH_CODEC_GZIP, -1);
    struct batch_facts facts = facts_of(buf);
    buf->data[BATCH_HEADER_SIZE + 12] ^= 0xff;
    cr_expect_not(batch_scan_timestamps(buf_slice(buf), PLAIN_MAX_BYTES, &facts));
    cr_expect_not(facts.walked);
    buf_unref(buf);
}
