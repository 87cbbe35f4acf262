/* describe_node.h -- Jackdaw's API 10003: the version, host and limits of the node that responds. */
#ifndef PROTO_MSG_DESCRIBE_NODE_H
#define PROTO_MSG_DESCRIBE_NODE_H

#include "proto/kafka_schema.h"

/* clang-format off */
#define DESCRIBE_NODE_REQUEST(T, F, A, P, S, N) \
    F(T, BOOL, include_disks, 0, ANY, 0)

#define DESCRIBE_NODE_RESPONSE(T, F, A, P, S, N) \
    F(T, I16,  error_code,    0, ANY, 0)         \
    F(T, NSTR, error_message, 0, ANY, NIL)       \
    F(T, I32,  node_id,       0, ANY, 0)         \
    F(T, STR,  version,       0, ANY, 0)         \
    F(T, I64,  wall_ms,       0, ANY, 0)         \
    F(T, I64,  uptime_ms,     0, ANY, 0)
/* clang-format on */

DECLARE(DESCRIBE_NODE_REQUEST, describe_node_request);
DECLARE(DESCRIBE_NODE_RESPONSE, describe_node_response);

#endif
