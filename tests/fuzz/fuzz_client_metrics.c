/* Fuzzes the payload of PushTelemetry. Whatever is accepted becomes valid lines of /metrics. */
#include "tests/fuzz/edits.h"
#include "tests/fuzz/otlp_messages.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void decode(struct slice payload, enum batch_codec codec)
{
    struct push push = otlp_push(payload);
    struct client_values *v;
    push.codec = codec;
    if (client_values_decode(&push, &v) != 0) return;

    otlp_check_values(v, push.limits);
    client_values_unref(v);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct prng prng = prng_from_bytes(data, size);
    decode(slice_of(data, size), BATCH_CODEC_NONE);
    decode(slice_of(data, size), (enum batch_codec)prng_range(&prng, 1, BATCH_CODEC_ZSTD));

    struct writer valid = writer_with(1024);
    otlp_add(&valid, "org.apache.kafka.a", AS_GAUGE, 0.5, (const char *[]){"a", "b", NULL});
    otlp_add(&valid, "a.total", AS_COUNTER, 7, (const char *[]){"a", "b", "c", "d", NULL});
    otlp_add(&valid, "a", AS_GAUGE, -1, (const char *[]){"a", "c", NULL});
    decode(edited(&prng, writer_slice(&valid)), BATCH_CODEC_NONE);
    writer_close(&valid);
    return 0;
}
