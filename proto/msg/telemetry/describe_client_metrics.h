/* describe_client_metrics.h -- Jackdaw's API 10008: the clients that push their metrics to the
 * broker that responds.
 *
 * The response lists all of them. It has the values of the client with `client_instance_id`, and
 * those of all clients for the metric with the name `metric`. `name` is the client's name of a
 * metric; `series_name` and `labels` are written as in /metrics. */
#ifndef PROTO_MSG_TELEMETRY_DESCRIBE_CLIENT_METRICS_H
#define PROTO_MSG_TELEMETRY_DESCRIBE_CLIENT_METRICS_H

#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define DESCRIBE_CLIENT_METRICS_REQUEST(T, F, A, P, S, N) \
    F(T, UUID, client_instance_id, 0, ANY, 0)             \
    F(T, NSTR, metric,             0, ANY, NIL)

#define DESCRIBED_CLIENT_VALUE(T, F, A, P, S, N) \
    F(T, STR, name,        0, ANY, 0)            \
    F(T, STR, series_name, 0, ANY, 0)            \
    F(T, STR, labels,      0, ANY, 0)            \
    F(T, F64, value,       0, ANY, 0)

#define DESCRIBED_CLIENT(T, F, A, P, S, N)       \
    F(T, UUID, client_instance_id, 0, ANY, 0)    \
    F(T, STR,  client_id,          0, ANY, 0)    \
    F(T, STR,  software_name,      0, ANY, 0)    \
    F(T, STR,  software_version,   0, ANY, 0)    \
    F(T, STR,  address,            0, ANY, 0)    \
    F(T, STR,  principal,          0, ANY, 0)    \
    F(T, I64,  age_ms,             0, ANY, 0)    \
    F(T, I32,  push_interval_ms,   0, ANY, 0)    \
    F(T, BOOL, terminating,        0, ANY, 0)    \
    F(T, I32,  value_count,        0, ANY, 0)    \
    F(T, I32,  omitted_count,      0, ANY, 0)    \
    A(T, described_client_value, values, 0, ANY)

#define DESCRIBE_CLIENT_METRICS_RESPONSE(T, F, A, P, S, N) \
    F(T, I16,  error_code,       0, ANY, 0)                \
    F(T, NSTR, error_message,    0, ANY, NIL)              \
    F(T, I32,  series_count_max, 0, ANY, 0)                \
    F(T, BOOL, is_full,          0, ANY, 0)                \
    A(T, described_client, clients, 0, ANY)
/* clang-format on */

DECLARE(DESCRIBE_CLIENT_METRICS_REQUEST, describe_client_metrics_request);
DECLARE(DESCRIBED_CLIENT_VALUE, described_client_value);
DECLARE(DESCRIBED_CLIENT, described_client);
DECLARE(DESCRIBE_CLIENT_METRICS_RESPONSE, describe_client_metrics_response);

#endif
