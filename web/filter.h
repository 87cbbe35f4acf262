/* filter.h -- which records a search wants. Pure: any thread. */
#ifndef WEB_FILTER_H
#define WEB_FILTER_H

#include "proto/kafka/kafka_batch.h"
#include "proto/kafka/kafka_schema.h"
#include "web/decoding.h"

/* A record must meet all conditions that are not null. Texts are compared byte by byte.
 *   key                    The whole key.
 *   header, header_value   The whole name, and the whole value, of one header.
 *   text                   A part of the key, of the value, or of a header's name or value.
 *   from_ms, until_ms      The first time in the range, and the first one after it; -1: none.
 * A decoded key or value matches by its bytes or by its JSON. A key that is a JSON string also
 * matches without the quotes. */
/* clang-format off */
#define RECORD_FILTER(T, F, A, P, S, N)    \
    F(T, NSTR, key,          0, ANY, NIL)  \
    F(T, NSTR, header,       0, ANY, NIL)  \
    F(T, NSTR, header_value, 0, ANY, NIL)  \
    F(T, NSTR, text,         0, ANY, NIL)  \
    F(T, I64,  from_ms,      0, ANY, -1)   \
    F(T, I64,  until_ms,     0, ANY, -1)
/* clang-format on */

DECLARE(RECORD_FILTER, record_filter);

/* Takes time in proportion to the size of the record. `d` is NULL, or has begun this record; only
 * what can change the result is decoded. */
bool filter_matches(const struct record_filter *f, const struct record *record, int64_t time_ms,
                    struct decoding *d);

#endif
