/* literal_streams.c -- replaces kafka_compress() in `sim`, for the clients and for the nodes.
 *
 * The output of a compression library changes with its version, and a seed must give the same run
 * on every host. These streams are valid for their codecs, but have only uncompressed blocks. */
#include <zlib.h>

#include "common/base/check.h"
#include "proto/kafka/kafka_compress.h"

#define BLOCK_BYTES ((size_t)32 * 1024) /* Every codec allows it. */
#define SNAPPY_LITERAL (61 << 2)        /* Two bytes of length follow. */
#define LZ4_UNCOMPRESSED 0x80000000u

#define WRITE_TEXT(out, text) write_bytes((out), (text), sizeof(text) - 1)

static void write_le(struct writer *out, uint64_t value, uint32_t size)
{
    for (uint32_t i = 0; i < size; i++) write_u8(out, (uint8_t)(value >> 8 * i));
}

static struct slice take_block(struct slice *rest)
{
    struct slice block = slice_of(rest->data, rest->size < BLOCK_BYTES ? rest->size : BLOCK_BYTES);
    if (block.size > 0) *rest = slice_of(rest->data + block.size, rest->size - block.size);
    return block;
}

/* RFC 1952, and RFC 1951, 3.2.4. */
static void write_gzip(struct slice plain, struct writer *out)
{
    WRITE_TEXT(out, "\x1f\x8b\x08\0\0\0\0\0\0\xff");
    struct slice rest = plain;
    do {
        struct slice block = take_block(&rest);
        write_u8(out, rest.size == 0);
        write_le(out, block.size, 2);
        write_le(out, ~block.size, 2);
        write_slice(out, block);
    } while (rest.size > 0);
    write_le(out, crc32_z(0, plain.data, plain.size), 4);
    write_le(out, plain.size, 4);
}

/* With the framing of snappy-java. */
static void write_snappy(struct slice rest, struct writer *out)
{
    WRITE_TEXT(out, "\x82SNAPPY\0\0\0\0\1\0\0\0\1");
    while (rest.size > 0) {
        struct slice block = take_block(&rest);
        size_t at = out->size;
        write_i32(out, 0);
        write_uvarint(out, (uint32_t)block.size);
        write_u8(out, SNAPPY_LITERAL);
        write_le(out, block.size - 1, 2);
        write_slice(out, block);
        if (writer_ok(out)) writer_patch_i32(out, at, (int32_t)(out->size - at - 4));
    }
}

static void write_lz4(struct slice rest, struct writer *out)
{
    WRITE_TEXT(out, "\x04\x22\x4d\x18\x60\x40\x82"); /* Independent blocks of up to 64 KiB. */
    while (rest.size > 0) {
        struct slice block = take_block(&rest);
        write_le(out, block.size | LZ4_UNCOMPRESSED, 4);
        write_slice(out, block);
    }
    write_le(out, 0, 4);
}

/* RFC 8878, 3.1.1. */
static void write_zstd(struct slice rest, struct writer *out)
{
    WRITE_TEXT(out, "\x28\xb5\x2f\xfd\xa0"); /* A single segment, whose size has four bytes. */
    write_le(out, rest.size, 4);
    do {
        struct slice block = take_block(&rest);
        write_le(out, block.size << 3 | (rest.size == 0), 3);
        write_slice(out, block);
    } while (rest.size > 0);
}

/* The linker's --wrap gives it every call. */
bool literal_compress(enum batch_codec codec, int32_t level, struct slice plain,
                      struct writer *out) __asm__("__wrap_kafka_compress");

bool literal_compress(enum batch_codec codec, int32_t level, struct slice plain, struct writer *out)
{
    (void)level;
    CHECK(codec <= BATCH_CODEC_ZSTD);

    switch (codec) {
    case BATCH_CODEC_NONE: write_slice(out, plain); break;
    case BATCH_CODEC_GZIP: write_gzip(plain, out); break;
    case BATCH_CODEC_SNAPPY: write_snappy(plain, out); break;
    case BATCH_CODEC_LZ4: write_lz4(plain, out); break;
    case BATCH_CODEC_ZSTD: write_zstd(plain, out); break;
    }
    return writer_ok(out);
}
