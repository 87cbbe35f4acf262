#include "broker/partition/batch/keys.h"

#include "proto/kafka/kafka_compress.h"

static int32_t count(struct slice records, const struct record_batch_header *h, int32_t *indexes,
                     int32_t max)
{
    if (kafka_records_check(records, h) != BATCH_OK) return KEYS_UNREADABLE;

    struct record_cursor cursor = kafka_records_of(records, h);
    struct record record;
    int32_t keyless = 0;
    for (int32_t index = 0; kafka_record_next(&cursor, &record); index++) {
        if (record.key.data != NULL) continue;
        if (keyless < max) indexes[keyless] = index;
        keyless++;
    }
    return keyless;
}

/* Returns the uncompressed records. `plain` holds them if the batch is compressed. */
static bool decompress(struct slice batch, struct record_batch_header *header, struct writer *plain,
                       struct slice *records)
{
    if (kafka_batch_peek(batch, header) != BATCH_OK) return false;

    *records = slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE);
    if (batch_codec(header) == BATCH_CODEC_NONE) return true;
    if (!kafka_decompress(batch_codec(header), *records, plain)) return false;
    *records = writer_slice(plain);
    return true;
}

int32_t batch_keyless(struct slice batch, size_t plain_max_bytes, int32_t *indexes, int32_t max)
{
    struct record_batch_header header;
    struct slice records;
    struct writer plain = writer_with(plain_max_bytes);
    bool can_read = decompress(batch, &header, &plain, &records);
    int32_t keyless = can_read ? count(records, &header, indexes, max) : KEYS_UNREADABLE;
    writer_close(&plain);
    return keyless;
}

static int32_t find_largest(struct slice records, const struct record_batch_header *h)
{
    if (kafka_records_check(records, h) != BATCH_OK) return KEYS_UNREADABLE;

    struct record_cursor cursor = kafka_records_of(records, h);
    struct record record;
    size_t largest = 0;
    for (const uint8_t *at = cursor.in.at; kafka_record_next(&cursor, &record); at = cursor.in.at) {
        size_t size = (size_t)(cursor.in.at - at);
        if (size > largest) largest = size;
    }
    return (int32_t)largest;
}

int32_t batch_largest_record(struct slice batch, size_t plain_max_bytes)
{
    struct record_batch_header header;
    struct slice records;
    struct writer plain = writer_with(plain_max_bytes);
    int32_t largest = decompress(batch, &header, &plain, &records) ? find_largest(records, &header)
                                                                   : KEYS_UNREADABLE;
    writer_close(&plain);
    return largest;
}
