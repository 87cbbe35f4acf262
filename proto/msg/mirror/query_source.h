/* query_source.h -- Jackdaw's API 10014: a broker sends one request to a mirror's source.
 *
 * So the command line needs neither the mirror's secrets nor a route to the source. It needs Alter
 * on the cluster, and only requests that change nothing are allowed. The source is that of the
 * mirror `name`, or else of `settings`. `broker_id` is one of the source's brokers, or -1 for any.
 * `body` has no header, in both directions. The error is that of reaching the source. */
#ifndef PROTO_MSG_MIRROR_QUERY_SOURCE_H
#define PROTO_MSG_MIRROR_QUERY_SOURCE_H

#include "proto/msg/mirror/alter_mirror.h"

/* clang-format off */
#define QUERY_SOURCE_REQUEST(T, F, A, P, S, N)   \
    F(T, NSTR,  name,        0, ANY, NIL)        \
    A(T, mirror_setting_entry, settings, 0, ANY) \
    F(T, I32,   timeout_ms,  0, ANY, 0)          \
    F(T, I32,   broker_id,   0, ANY, -1)         \
    F(T, I16,   api_key,     0, ANY, 0)          \
    F(T, I16,   api_version, 0, ANY, 0)          \
    F(T, BYTES, body,        0, ANY, 0)

#define QUERY_SOURCE_RESPONSE(T, F, A, P, S, N) \
    F(T, I16,   error_code,    0, ANY, 0)       \
    F(T, NSTR,  error_message, 0, ANY, NIL)     \
    F(T, BYTES, body,          0, ANY, 0)
/* clang-format on */

DECLARE(QUERY_SOURCE_REQUEST, query_source_request);
DECLARE(QUERY_SOURCE_RESPONSE, query_source_response);

#endif
