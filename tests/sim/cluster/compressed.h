/* compressed.h -- compresses the batches of clients, and reads them for the oracles. */
#ifndef TESTS_SIM_CLUSTER_COMPRESSED_H
#define TESTS_SIM_CLUSTER_COMPRESSED_H

#include "common/base/check.h"
#include "proto/kafka/kafka_compress.h"

#define COMPRESSED_CURSORS 8
#define COMPRESSED_PLAIN_MAX_BYTES ((size_t)64 * 1024)

/* Sets the length and the checksum after a change. */
static inline void compressed_seal(struct writer *batch)
{
    struct record_batch_header h;
    writer_patch_i32(batch, BATCH_PREFIX_SIZE - 4, (int32_t)(batch->size - BATCH_PREFIX_SIZE));
    CHECK(kafka_batch_peek(writer_slice(batch), &h) == BATCH_OK);
    kafka_batch_set_max_timestamp(batch->base, batch->size, h.max_timestamp);
}

/* Replaces an uncompressed batch. */
static inline void compressed_pack(struct writer *batch, enum batch_codec codec)
{
    if (codec == BATCH_CODEC_NONE) return;

    struct writer out = writer_with(SIZE_MAX);
    struct slice records =
        slice_of(batch->base + BATCH_HEADER_SIZE, batch->size - BATCH_HEADER_SIZE);
    write_bytes(&out, batch->base, BATCH_HEADER_SIZE);
    CHECK(kafka_compress(codec, COMPRESSION_LEVEL_DEFAULT, records, &out));
    out.base[BATCH_CHECKED_FROM + 1] |= (uint8_t)codec;
    compressed_seal(&out);
    writer_close(batch);
    *batch = out;
}

/* As kafka_batch_records(), for any codec. The cursor has failed if the batch cannot be
 * decompressed. It is valid until its file has opened COMPRESSED_CURSORS more compressed ones. */
static inline struct record_cursor compressed_records(struct slice batch)
{
    static uint8_t spaces[COMPRESSED_CURSORS][COMPRESSED_PLAIN_MAX_BYTES];
    static uint32_t opened_count;
    struct record_batch_header h;
    CHECK(kafka_batch_peek(batch, &h) == BATCH_OK);
    if (batch_codec(&h) == BATCH_CODEC_NONE) return kafka_batch_records(batch);

    uint8_t *space = spaces[opened_count++ % COMPRESSED_CURSORS];
    struct writer plain = writer_with(COMPRESSED_PLAIN_MAX_BYTES);
    struct slice stream =
        slice_of(batch.data + BATCH_HEADER_SIZE, batch_size(&h) - BATCH_HEADER_SIZE);
    bool is_read = kafka_decompress(batch_codec(&h), stream, &plain);
    if (plain.size > 0) memcpy(space, plain.base, plain.size);
    struct record_cursor cursor = kafka_records_of(slice_of(space, plain.size), &h);
    if (!is_read) reader_fail(&cursor.in);
    writer_close(&plain);
    return cursor;
}

#endif
