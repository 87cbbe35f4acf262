#include "broker/partition/batch/keys.h"

#include "proto/kafka/kafka_compress.h"

static int32_t count(struct slice records, const struct record_batch_header *h, int32_t *indexes,
                     int32_t max)
{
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

int32_t batch_keyless(struct slice batch, size_t *plain_left_bytes, int32_t *indexes, int32_t max)
{
    struct record_batch_header header;
    if (kafka_batch_peek(batch, &header) != BATCH_OK) return 0;

    struct slice records = slice_of(batch.data + BATCH_HEADER_SIZE, batch.size - BATCH_HEADER_SIZE);
    if (batch_codec(&header) == BATCH_CODEC_NONE) return count(records, &header, indexes, max);
    if (*plain_left_bytes == 0) return 0;

    struct writer plain = writer_with(*plain_left_bytes);
    bool is_read = kafka_decompress(batch_codec(&header), records, &plain);
    int32_t keyless = is_read ? count(writer_slice(&plain), &header, indexes, max) : 0;
    *plain_left_bytes = is_read ? *plain_left_bytes - plain.size : 0;
    writer_close(&plain);
    return keyless;
}
