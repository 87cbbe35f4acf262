/* share_heartbeat.h -- API 76, ShareGroupHeartbeat: version 1, flexible.
 *
 * A null field is unchanged since the last heartbeat. member_epoch is 0 to join and -1 to leave. */
#ifndef PROTO_MSG_SHARE_SHARE_HEARTBEAT_H
#define PROTO_MSG_SHARE_SHARE_HEARTBEAT_H

#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define SHARE_HEARTBEAT_REQUEST(T, F, A, P, S, N)                                                  \
    F(T, STR,  group_id,               0, ANY, 0, RESOURCE(GROUP))                                 \
    F(T, STR,  member_id,              0, ANY, 0)                                                  \
    F(T, I32,  member_epoch,           0, ANY, 0)                                                  \
    F(T, NSTR, rack_id,                0, ANY, NIL)                                                \
    P(T, STR, subscribed_topic_names, 0, ANY, NULLABLE(0), NULL_DEFAULT, ENTRIES, RESOURCE(TOPIC))

#define SHARE_HEARTBEAT_PARTITIONS(T, F, A, P, S, N) \
    F(T, UUID, topic_id,   0, ANY, 0)                \
    P(T, I32,  partitions, 0, ANY)

#define SHARE_HEARTBEAT_ASSIGNMENT(T, F, A, P, S, N)           \
    A(T, share_heartbeat_partitions, topic_partitions, 0, ANY)

#define SHARE_HEARTBEAT_RESPONSE(T, F, A, P, S, N)       \
    F(T, I32,  throttle_time_ms,      0, ANY, 0)         \
    F(T, I16,  error_code,            0, ANY, 0)         \
    F(T, NSTR, error_message,         0, ANY, NIL)       \
    F(T, NSTR, member_id,             0, ANY, NIL)       \
    F(T, I32,  member_epoch,          0, ANY, 0)         \
    F(T, I32,  heartbeat_interval_ms, 0, ANY, 0)         \
    N(T, share_heartbeat_assignment, assignment, 0, ANY)
/* clang-format on */

DECLARE(SHARE_HEARTBEAT_REQUEST, share_heartbeat_request);
DECLARE(SHARE_HEARTBEAT_PARTITIONS, share_heartbeat_partitions);
DECLARE(SHARE_HEARTBEAT_ASSIGNMENT, share_heartbeat_assignment);
DECLARE(SHARE_HEARTBEAT_RESPONSE, share_heartbeat_response);

#endif
