/* unregister_controller.h -- API 94, UnregisterController: version 0, flexible. */
#ifndef PROTO_MSG_CLUSTER_UNREGISTER_CONTROLLER_H
#define PROTO_MSG_CLUSTER_UNREGISTER_CONTROLLER_H

#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define UNREGISTER_CONTROLLER_REQUEST(T, F, A, P, S, N) \
    F(T, I32, controller_id, 0, ANY, 0)

#define UNREGISTER_CONTROLLER_RESPONSE(T, F, A, P, S, N) \
    F(T, I32,  throttle_time_ms, 0, ANY, 0)              \
    F(T, I16,  error_code,       0, ANY, 0)              \
    F(T, NSTR, error_message,    0, ANY, 0)
/* clang-format on */

DECLARE(UNREGISTER_CONTROLLER_REQUEST, unregister_controller_request);
DECLARE(UNREGISTER_CONTROLLER_RESPONSE, unregister_controller_response);

#endif
