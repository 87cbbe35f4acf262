/* streams_describe.h -- API 89, StreamsGroupDescribe: versions 0 and 1, flexible.
 *
 * Tags from 10000 on are Jackdaw's, for `jackdaw why group`. They are returned only on request. */
#ifndef PROTO_MSG_STREAMS_STREAMS_DESCRIBE_H
#define PROTO_MSG_STREAMS_STREAMS_DESCRIBE_H

#include "proto/kafka/kafka_schema.h"
#include "proto/msg/streams/streams_heartbeat.h"
#include "proto/msg/streams/streams_topology.h"

enum streams_description_status {
    STREAMS_DESCRIPTION_NOT_REQUESTED = 0,
    STREAMS_DESCRIPTION_NOT_STORED = 1,
    STREAMS_DESCRIPTION_ERROR = 2,
    STREAMS_DESCRIPTION_AVAILABLE = 3,
};

/* clang-format off */
#define STREAMS_DESCRIBE_REQUEST(T, F, A, P, S, N)                              \
    P(T, STR,  group_ids,                     0, ANY, ENTRIES, RESOURCE(GROUP)) \
    F(T, BOOL, include_authorized_operations, 0, ANY, 0)                        \
    F(T, BOOL, include_topology_description,  1, ANY, 0)                        \
    F(T, BOOL, include_why,                   0, ANY, 0, TAG(10000))

#define STREAMS_DESCRIBE_SUBTOPOLOGY(T, F, A, P, S, N)          \
    F(T, STR,  subtopology_id,            0, ANY, 0)            \
    P(T, STR,  source_topics,             0, ANY)               \
    P(T, STR,  repartition_sink_topics,   0, ANY)               \
    A(T, streams_topic_info, state_changelog_topics, 0, ANY)    \
    A(T, streams_topic_info, repartition_source_topics, 0, ANY)

#define STREAMS_DESCRIBE_TOPOLOGY(T, F, A, P, S, N)                                      \
    F(T, I32,  epoch,         0, ANY, 0)                                                 \
    A(T, streams_describe_subtopology, subtopologies, 0, ANY, NULLABLE(0), NULL_DEFAULT)

#define STREAMS_DESCRIBE_ASSIGNMENT(T, F, A, P, S, N) \
    A(T, streams_task_ids, active_tasks, 0, ANY)      \
    A(T, streams_task_ids, standby_tasks, 0, ANY)     \
    A(T, streams_task_ids, warmup_tasks, 0, ANY)

#define STREAMS_DESCRIBE_MEMBER(T, F, A, P, S, N)                \
    F(T, STR,  member_id,         0, ANY, 0)                     \
    F(T, I32,  member_epoch,      0, ANY, 0)                     \
    F(T, NSTR, instance_id,       0, ANY, NIL)                   \
    F(T, NSTR, rack_id,           0, ANY, NIL)                   \
    F(T, STR,  client_id,         0, ANY, 0)                     \
    F(T, STR,  client_host,       0, ANY, 0)                     \
    F(T, I32,  topology_epoch,    0, ANY, 0)                     \
    F(T, STR,  process_id,        0, ANY, 0)                     \
    N(T, streams_endpoint, user_endpoint, 0, ANY)                \
    A(T, streams_key_value, client_tags, 0, ANY)                 \
    A(T, streams_task_offset, task_offsets, 0, ANY)              \
    A(T, streams_task_offset, task_end_offsets, 0, ANY)          \
    S(T, streams_describe_assignment, assignment, 0, ANY)        \
    S(T, streams_describe_assignment, target_assignment, 0, ANY) \
    F(T, BOOL, is_classic,        0, ANY, 0)

#define STREAMS_DESCRIBE_GROUP(T, F, A, P, S, N)                           \
    F(T, I16,  error_code,                  0, ANY, 0)                     \
    F(T, NSTR, error_message,               0, ANY, NIL)                   \
    F(T, STR,  group_id,                    0, ANY, 0, RESOURCE(GROUP))    \
    F(T, STR,  group_state,                 0, ANY, 0)                     \
    F(T, I32,  group_epoch,                 0, ANY, 0)                     \
    F(T, I32,  assignment_epoch,            0, ANY, 0)                     \
    N(T, streams_describe_topology, topology, 0, ANY)                      \
    A(T, streams_describe_member, members,  0, ANY)                        \
    F(T, I32,  authorized_operations,       0, ANY, INT32_MIN, OPERATIONS) \
    N(T, streams_description, topology_description, 1, ANY)                \
    F(T, I8,   topology_description_status, 1, ANY, 0)                     \
    F(T, NSTR, assignor_name,               1, ANY, NIL, IGNORABLE)        \
    F(T, NSTR, why,                         0, ANY, NIL, TAG(10000))       \
    F(T, I64,  why_age_ms,                  0, ANY, -1, TAG(10001))        \
    F(T, I64,  rebalance_took_ms,           0, ANY, -1, TAG(10002))        \
    F(T, NSTR, why_not_ready,               0, ANY, NIL, TAG(10003))

#define STREAMS_DESCRIBE_RESPONSE(T, F, A, P, S, N) \
    F(T, I32,  throttle_time_ms, 0, ANY, 0)         \
    A(T, streams_describe_group, groups, 0, ANY, ENTRIES)
/* clang-format on */

DECLARE(STREAMS_DESCRIBE_REQUEST, streams_describe_request);
DECLARE(STREAMS_DESCRIBE_SUBTOPOLOGY, streams_describe_subtopology);
DECLARE(STREAMS_DESCRIBE_TOPOLOGY, streams_describe_topology);
DECLARE(STREAMS_DESCRIBE_ASSIGNMENT, streams_describe_assignment);
DECLARE(STREAMS_DESCRIBE_MEMBER, streams_describe_member);
DECLARE(STREAMS_DESCRIBE_GROUP, streams_describe_group);
DECLARE(STREAMS_DESCRIBE_RESPONSE, streams_describe_response);

#endif
