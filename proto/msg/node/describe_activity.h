/* describe_activity.h -- Jackdaw's API 10004: the throughput and latency of the broker that
 * responds, in the last minutes.
 *
 * The response has the samples that end after `after_ms` on the broker's wall clock, oldest first.
 * A sample counts the `duration_ms` before `end_ms`. Bytes and records are those of clients,
 * without replication. A time without traffic may have no sample. A percentile of -1 has no
 * requests. The broker knows nothing of the time before the last `uptime_ms`. */
#ifndef PROTO_MSG_NODE_DESCRIBE_ACTIVITY_H
#define PROTO_MSG_NODE_DESCRIBE_ACTIVITY_H

#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define DESCRIBE_ACTIVITY_REQUEST(T, F, A, P, S, N) \
    F(T, I64, after_ms, 0, ANY, 0)

#define ACTIVITY_SAMPLE(T, F, A, P, S, N)   \
    F(T, I64, end_ms,           0, ANY, 0)  \
    F(T, I32, duration_ms,      0, ANY, 0)  \
    F(T, I64, bytes_in,         0, ANY, 0)  \
    F(T, I64, records_in,       0, ANY, 0)  \
    F(T, I64, bytes_out,        0, ANY, 0)  \
    F(T, I64, produce_requests, 0, ANY, 0)  \
    F(T, I64, errors,           0, ANY, 0)  \
    F(T, I32, produce_p50_us,   0, ANY, -1) \
    F(T, I32, produce_p99_us,   0, ANY, -1)

#define DESCRIBE_ACTIVITY_RESPONSE(T, F, A, P, S, N)  \
    F(T, I16,             error_code,    0, ANY, 0)   \
    F(T, NSTR,            error_message, 0, ANY, NIL) \
    F(T, I64,             wall_ms,       0, ANY, 0)   \
    A(T, activity_sample, samples,       0, ANY)      \
    F(T, I64,             uptime_ms,     0, ANY, -1, TAG(0))
/* clang-format on */

DECLARE(DESCRIBE_ACTIVITY_REQUEST, describe_activity_request);
DECLARE(ACTIVITY_SAMPLE, activity_sample);
DECLARE(DESCRIBE_ACTIVITY_RESPONSE, describe_activity_response);

#endif
