/* telemetry.h -- APIs 71 and 72, GetTelemetrySubscriptions and PushTelemetry: version 0, flexible.
 *
 * Kafka does not allow null for `metrics`, but librdkafka sends it when it has no metric. */
#ifndef PROTO_MSG_TELEMETRY_TELEMETRY_H
#define PROTO_MSG_TELEMETRY_TELEMETRY_H

#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define GET_TELEMETRY_REQUEST(T, F, A, P, S, N) \
    F(T, UUID, client_instance_id, 0, ANY, 0)

#define GET_TELEMETRY_RESPONSE(T, F, A, P, S, N)      \
    F(T, I32,  throttle_time_ms,           0, ANY, 0) \
    F(T, I16,  error_code,                 0, ANY, 0) \
    F(T, UUID, client_instance_id,         0, ANY, 0) \
    F(T, I32,  subscription_id,            0, ANY, 0) \
    P(T, I8,   accepted_compression_types, 0, ANY)    \
    F(T, I32,  push_interval_ms,           0, ANY, 0) \
    F(T, I32,  telemetry_max_bytes,        0, ANY, 0) \
    F(T, BOOL, delta_temporality,          0, ANY, 0) \
    P(T, STR,  requested_metrics,          0, ANY)

#define PUSH_TELEMETRY_REQUEST(T, F, A, P, S, N) \
    F(T, UUID, client_instance_id, 0, ANY, 0)    \
    F(T, I32,  subscription_id,    0, ANY, 0)    \
    F(T, BOOL, terminating,        0, ANY, 0)    \
    F(T, I8,   compression_type,   0, ANY, 0)    \
    F(T, NBYTES, metrics,          0, ANY, 0)

#define PUSH_TELEMETRY_RESPONSE(T, F, A, P, S, N) \
    F(T, I32,  throttle_time_ms, 0, ANY, 0)       \
    F(T, I16,  error_code,       0, ANY, 0)
/* clang-format on */

DECLARE(GET_TELEMETRY_REQUEST, get_telemetry_request);
DECLARE(GET_TELEMETRY_RESPONSE, get_telemetry_response);
DECLARE(PUSH_TELEMETRY_REQUEST, push_telemetry_request);
DECLARE(PUSH_TELEMETRY_RESPONSE, push_telemetry_response);

#endif
