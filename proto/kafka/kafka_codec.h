/* kafka_codec.h -- encodes and decodes Kafka messages by their schemas (kafka_schema.h). The caller
 * owns all memory. The codec keeps no state, so any thread may call it. */
#ifndef PROTO_KAFKA_KAFKA_CODEC_H
#define PROTO_KAFKA_KAFKA_CODEC_H

#include <stdbool.h>

#include "common/base/arena.h"
#include "common/base/bytes.h"
#include "common/base/err.h"
#include "proto/kafka/kafka_schema.h"

/* A gap in an encoded message: `size_bytes` of the records that `cookie` identifies belong at
 * out_offset. Fetch responses are therefore sent from files without a copy. */
struct splice {
    size_t out_offset;
    uint32_t size_bytes;
    const void *cookie;
};

/* The caller's array, filled in order of out_offset. */
struct splices {
    struct splice *items;
    uint32_t count;
    uint32_t count_max;
};

/* Decode `in` into `out`, a struct described by `schema`. Strings, bytes and records point into
 * `in`; arrays and nullable structs are allocated in `arena`. Fields that the version does not have
 * get their default values. Trailing bytes are ignored, as in Kafka's brokers: some clients send
 * them.
 *
 * Returns 0, -ERR_MALFORMED, or -ERR_LIMIT if the arena is too small. */
MUST_USE int kafka_decode(const struct schema *schema, struct kafka_version version,
                          struct slice in, struct arena *arena, void *out);

/* Append the message to `out`. A non-nullable string that is absent is written as an empty one.
 *
 * Returns 0, -ERR_UNSUPPORTED for a value that the version cannot represent, or -ERR_LIMIT if the
 * writer is full, a string is too long or `splices` is too small. After an error the writer
 * contains a partial message, which the caller discards. */
MUST_USE int kafka_encode(const struct schema *schema, struct kafka_version version,
                          const void *message, struct writer *out);

/* The same, but records with a cookie are omitted and listed in `splices`. kafka_encode() does not
 * support such records. */
MUST_USE int kafka_encode_spliced(const struct schema *schema, struct kafka_version version,
                                  const void *message, struct writer *out, struct splices *splices);

/* Set every field to its default value. In a zeroed struct, fields are zero, not absent. */
void kafka_defaults(const struct schema *schema, void *out);

/* Returns the total size of the splices from `first` on. */
uint64_t splices_size_bytes(const struct splices *splices, uint32_t first);

#endif
