/* call_registry.h -- Jackdaw's API 10015: one request of the schema registry's REST API.
 *
 * The leader of the topic _schemas answers; any broker does while there is no such topic. `target`
 * is the path without a prefix, and the query. With `error_code` 0, the response has the HTTP
 * status and the body, also for a refusal by the registry or by an ACL. Other codes:
 *
 *   NOT_COORDINATOR               Send it to `leader_id`. If that is -1, there is no leader now.
 *   COORDINATOR_LOAD_IN_PROGRESS  Send it again.
 *   COORDINATOR_NOT_AVAILABLE     Send it again. Too few replicas, or too many requests.
 *   REQUEST_TIMED_OUT             A change may or may not be stored.
 *
 * After the first three, nothing was changed. The broker responds within about `timeout_ms`. */
#ifndef PROTO_MSG_NODE_CALL_REGISTRY_H
#define PROTO_MSG_NODE_CALL_REGISTRY_H

#include "proto/kafka/kafka_schema.h"

#define SCHEMAS_TOPIC "_schemas"

/* `client_address` is that of an HTTP client, for the audit log only. */
/* clang-format off */
#define CALL_REGISTRY_REQUEST(T, F, A, P, S, N) \
    F(T, STR,   method,         0, ANY, 0)    \
    F(T, STR,   target,         0, ANY, 0)    \
    F(T, BYTES, body,           0, ANY, 0)    \
    F(T, I32,   timeout_ms,     0, ANY, 5000) \
    F(T, NSTR,  client_address, 0, ANY, NIL)

#define CALL_REGISTRY_RESPONSE(T, F, A, P, S, N) \
    F(T, I32,   throttle_time_ms, 0, ANY, 0)   \
    F(T, I16,   error_code,       0, ANY, 0)   \
    F(T, NSTR,  error_message,    0, ANY, NIL) \
    F(T, I32,   leader_id,        0, ANY, -1)  \
    F(T, I16,   status,           0, ANY, 0)   \
    F(T, BOOL,  is_json,          0, ANY, 1)   \
    F(T, BYTES, body,             0, ANY, 0)
/* clang-format on */

DECLARE(CALL_REGISTRY_REQUEST, call_registry_request);
DECLARE(CALL_REGISTRY_RESPONSE, call_registry_response);

#endif
