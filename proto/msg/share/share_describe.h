/* share_describe.h -- API 77, ShareGroupDescribe: version 1, flexible. */
#ifndef PROTO_MSG_SHARE_SHARE_DESCRIBE_H
#define PROTO_MSG_SHARE_SHARE_DESCRIBE_H

#include "proto/kafka/kafka_schema.h"

/* clang-format off */
#define SHARE_DESCRIBE_REQUEST(T, F, A, P, S, N)                                \
    P(T, STR,  group_ids,                     0, ANY, ENTRIES, RESOURCE(GROUP)) \
    F(T, BOOL, include_authorized_operations, 0, ANY, 0)

#define SHARE_DESCRIBE_PARTITIONS(T, F, A, P, S, N) \
    F(T, UUID, topic_id,   0, ANY, 0)               \
    F(T, STR,  topic_name, 0, ANY, 0)               \
    P(T, I32,  partitions, 0, ANY)

#define SHARE_DESCRIBE_ASSIGNMENT(T, F, A, P, S, N)           \
    A(T, share_describe_partitions, topic_partitions, 0, ANY)

#define SHARE_DESCRIBE_MEMBER(T, F, A, P, S, N)         \
    F(T, STR,  member_id,              0, ANY, 0)       \
    F(T, NSTR, rack_id,                0, ANY, NIL)     \
    F(T, I32,  member_epoch,           0, ANY, 0)       \
    F(T, STR,  client_id,              0, ANY, 0)       \
    F(T, STR,  client_host,            0, ANY, 0)       \
    P(T, STR,  subscribed_topic_names, 0, ANY)          \
    S(T, share_describe_assignment, assignment, 0, ANY)

#define SHARE_DESCRIBE_GROUP(T, F, A, P, S, N)                       \
    F(T, I16,  error_code,            0, ANY, 0)                     \
    F(T, NSTR, error_message,         0, ANY, NIL)                   \
    F(T, STR,  group_id,              0, ANY, 0, RESOURCE(GROUP))    \
    F(T, STR,  group_state,           0, ANY, 0)                     \
    F(T, I32,  group_epoch,           0, ANY, 0)                     \
    F(T, I32,  assignment_epoch,      0, ANY, 0)                     \
    F(T, STR,  assignor_name,         0, ANY, 0)                     \
    A(T, share_describe_member, members, 0, ANY)                     \
    F(T, I32,  authorized_operations, 0, ANY, INT32_MIN, OPERATIONS)

#define SHARE_DESCRIBE_RESPONSE(T, F, A, P, S, N)       \
    F(T, I32,  throttle_time_ms, 0, ANY, 0)             \
    A(T, share_describe_group, groups, 0, ANY, ENTRIES)
/* clang-format on */

DECLARE(SHARE_DESCRIBE_REQUEST, share_describe_request);
DECLARE(SHARE_DESCRIBE_PARTITIONS, share_describe_partitions);
DECLARE(SHARE_DESCRIBE_ASSIGNMENT, share_describe_assignment);
DECLARE(SHARE_DESCRIBE_MEMBER, share_describe_member);
DECLARE(SHARE_DESCRIBE_GROUP, share_describe_group);
DECLARE(SHARE_DESCRIBE_RESPONSE, share_describe_response);

#endif
