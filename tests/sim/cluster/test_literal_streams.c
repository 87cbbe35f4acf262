/* The streams that `sim` has in place of compressed ones. */
#include <criterion/criterion.h>

#include "proto/kafka/kafka_compress.h"

/* As a leader reads a produced batch. */
static void expect_content(enum batch_codec codec, struct slice stream, struct slice plain)
{
    struct decompressor *d = decompressor_new();
    enum decompress_status status;
    size_t at = 0;
    decompressor_begin(d, codec, stream, true);
    do {
        struct slice chunk;
        status = decompressor_next(d, SIZE_MAX, &chunk);
        cr_assert_leq(at + chunk.size, plain.size);
        cr_assert(chunk.size == 0 || memcmp(chunk.data, plain.data + at, chunk.size) == 0);
        at += chunk.size;
    } while (status == DECOMPRESS_MORE);
    cr_expect(status == DECOMPRESS_END && at == plain.size, "codec %d, %zu bytes", codec,
              plain.size);
    decompressor_free(d);
}

Test(literal_streams, are_valid_and_not_from_a_library)
{
    static const size_t sizes[] = {1, 127, 128, 32768, 32769, 200000};
    static uint8_t plain[200000];
    for (size_t i = 0; i < sizeof plain; i++) plain[i] = (uint8_t)(i % 7);
    for (enum batch_codec codec = BATCH_CODEC_GZIP; codec <= BATCH_CODEC_ZSTD; codec++) {
        for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
            struct writer out = writer_with(SIZE_MAX);
            struct slice part = slice_of(plain, sizes[i]);
            cr_assert(kafka_compress(codec, COMPRESSION_LEVEL_DEFAULT, part, &out));
            cr_expect_gt(out.size, part.size, "a library would compress these bytes");
            expect_content(codec, writer_slice(&out), part);
            writer_close(&out);
        }
    }
}
