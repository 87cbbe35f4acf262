/* streams_heartbeat.h -- API 88, StreamsGroupHeartbeat: versions 0 and 1, flexible.
 *
 * A null field is unchanged since the last heartbeat. member_epoch is 0 to join, -1 to leave, and
 * -2 for a static member that leaves temporarily. */
#ifndef PROTO_MSG_STREAMS_STREAMS_HEARTBEAT_H
#define PROTO_MSG_STREAMS_STREAMS_HEARTBEAT_H

#include "proto/kafka/kafka_schema.h"

enum streams_status {
    STREAMS_STALE_TOPOLOGY = 0,
    STREAMS_MISSING_SOURCE_TOPICS = 1,
    STREAMS_INCORRECTLY_PARTITIONED_TOPICS = 2,
    STREAMS_MISSING_INTERNAL_TOPICS = 3,
    STREAMS_SHUTDOWN_APPLICATION = 4,
    STREAMS_ASSIGNMENT_DELAYED = 5,
    STREAMS_MISSING_CLIENT_TAGS = 6, /* From version 1. */
};

/* clang-format off */
#define STREAMS_KEY_VALUE(T, F, A, P, S, N) \
    F(T, STR,  key,   0, ANY, 0)            \
    F(T, STR,  value, 0, ANY, 0)

#define STREAMS_TOPIC_INFO(T, F, A, P, S, N)       \
    F(T, STR,  name,               0, ANY, 0)      \
    F(T, I32,  partitions,         0, ANY, 0)      \
    F(T, I16,  replication_factor, 0, ANY, 0)      \
    A(T, streams_key_value, topic_configs, 0, ANY)

#define STREAMS_HEARTBEAT_COPARTITION_GROUP(T, F, A, P, S, N) \
    P(T, I16,  source_topics,             0, ANY)             \
    P(T, I16,  source_topic_regex,        0, ANY)             \
    P(T, I16,  repartition_source_topics, 0, ANY)

#define STREAMS_HEARTBEAT_SUBTOPOLOGY(T, F, A, P, S, N)                   \
    F(T, STR,  subtopology_id,            0, ANY, 0)                      \
    P(T, STR,  source_topics,             0, ANY)                         \
    P(T, STR,  source_topic_regex,        0, ANY)                         \
    A(T, streams_topic_info, state_changelog_topics, 0, ANY)              \
    P(T, STR,  repartition_sink_topics,   0, ANY)                         \
    A(T, streams_topic_info, repartition_source_topics, 0, ANY)           \
    A(T, streams_heartbeat_copartition_group, copartition_groups, 0, ANY)

#define STREAMS_HEARTBEAT_TOPOLOGY(T, F, A, P, S, N)           \
    F(T, I32,  epoch,         0, ANY, 0)                       \
    A(T, streams_heartbeat_subtopology, subtopologies, 0, ANY)

#define STREAMS_TASK_IDS(T, F, A, P, S, N) \
    F(T, STR,  subtopology_id, 0, ANY, 0)  \
    P(T, I32,  partitions,     0, ANY)

#define STREAMS_ENDPOINT(T, F, A, P, S, N) \
    F(T, STR,  host, 0, ANY, 0)            \
    F(T, U16,  port, 0, ANY, 0)

#define STREAMS_TASK_OFFSET(T, F, A, P, S, N) \
    F(T, STR,  subtopology_id, 0, ANY, 0)     \
    F(T, I32,  partition,      0, ANY, 0)     \
    F(T, I64,  offset,         0, ANY, 0)

#define STREAMS_HEARTBEAT_REQUEST(T, F, A, P, S, N)                                \
    F(T, STR,  group_id,                   0, ANY, 0, RESOURCE(GROUP))             \
    F(T, STR,  member_id,                  0, ANY, 0)                              \
    F(T, I32,  member_epoch,               0, ANY, 0)                              \
    F(T, I32,  endpoint_information_epoch, 0, ANY, 0)                              \
    F(T, NSTR, instance_id,                0, ANY, NIL)                            \
    F(T, NSTR, rack_id,                    0, ANY, NIL)                            \
    F(T, I32,  rebalance_timeout_ms,       0, ANY, -1)                             \
    N(T, streams_heartbeat_topology, topology, 0, ANY)                             \
    A(T, streams_task_ids, active_tasks, 0, ANY, NULLABLE(0), NULL_DEFAULT)        \
    A(T, streams_task_ids, standby_tasks, 0, ANY, NULLABLE(0), NULL_DEFAULT)       \
    A(T, streams_task_ids, warmup_tasks, 0, ANY, NULLABLE(0), NULL_DEFAULT)        \
    F(T, NSTR, process_id,                 0, ANY, NIL)                            \
    N(T, streams_endpoint, user_endpoint, 0, ANY)                                  \
    A(T, streams_key_value, client_tags, 0, ANY, NULLABLE(0), NULL_DEFAULT)        \
    A(T, streams_task_offset, task_offsets, 0, ANY, NULLABLE(0), NULL_DEFAULT)     \
    A(T, streams_task_offset, task_end_offsets, 0, ANY, NULLABLE(0), NULL_DEFAULT) \
    F(T, BOOL, shutdown_application,       0, ANY, 0)

#define STREAMS_HEARTBEAT_STATUS(T, F, A, P, S, N) \
    F(T, I8,   status_code,   0, ANY, 0)           \
    F(T, STR,  status_detail, 0, ANY, 0)

#define STREAMS_HEARTBEAT_TOPIC_PARTITION(T, F, A, P, S, N) \
    F(T, STR,  topic,      0, ANY, 0)                       \
    P(T, I32,  partitions, 0, ANY)

#define STREAMS_HEARTBEAT_ENDPOINT_TO_PARTITIONS(T, F, A, P, S, N)      \
    S(T, streams_endpoint, user_endpoint, 0, ANY)                       \
    A(T, streams_heartbeat_topic_partition, active_partitions, 0, ANY)  \
    A(T, streams_heartbeat_topic_partition, standby_partitions, 0, ANY)

#define STREAMS_HEARTBEAT_RESPONSE(T, F, A, P, S, N)                            \
    F(T, I32,  throttle_time_ms,               0, ANY, 0)                       \
    F(T, I16,  error_code,                     0, ANY, 0)                       \
    F(T, NSTR, error_message,                  0, ANY, NIL)                     \
    F(T, STR,  member_id,                      0, ANY, 0)                       \
    F(T, I32,  member_epoch,                   0, ANY, 0)                       \
    F(T, I32,  heartbeat_interval_ms,          0, ANY, 0)                       \
    F(T, I32,  acceptable_recovery_lag_legacy, 0, 0, 0)                         \
    F(T, I32,  task_offset_interval_ms,        0, ANY, 0)                       \
    F(T, I64,  acceptable_recovery_lag,        1, ANY, -1, IGNORABLE)           \
    A(T, streams_heartbeat_status, status, 0, ANY, NULLABLE(0))                 \
    A(T, streams_task_ids, active_tasks, 0, ANY, NULLABLE(0), NULL_DEFAULT)     \
    A(T, streams_task_ids, standby_tasks, 0, ANY, NULLABLE(0), NULL_DEFAULT)    \
    A(T, streams_task_ids, warmup_tasks, 0, ANY, NULLABLE(0), NULL_DEFAULT)     \
    F(T, BOOL, topology_description_required,  1, ANY, 0)                       \
    F(T, I32,  endpoint_information_epoch,     0, ANY, 0)                       \
    A(T, streams_heartbeat_endpoint_to_partitions, partitions_by_user_endpoint, \
      0, ANY, NULLABLE(0), NULL_DEFAULT)
/* clang-format on */

DECLARE(STREAMS_KEY_VALUE, streams_key_value);
DECLARE(STREAMS_TOPIC_INFO, streams_topic_info);
DECLARE(STREAMS_HEARTBEAT_COPARTITION_GROUP, streams_heartbeat_copartition_group);
DECLARE(STREAMS_HEARTBEAT_SUBTOPOLOGY, streams_heartbeat_subtopology);
DECLARE(STREAMS_HEARTBEAT_TOPOLOGY, streams_heartbeat_topology);
DECLARE(STREAMS_TASK_IDS, streams_task_ids);
DECLARE(STREAMS_ENDPOINT, streams_endpoint);
DECLARE(STREAMS_TASK_OFFSET, streams_task_offset);
DECLARE(STREAMS_HEARTBEAT_REQUEST, streams_heartbeat_request);
DECLARE(STREAMS_HEARTBEAT_STATUS, streams_heartbeat_status);
DECLARE(STREAMS_HEARTBEAT_TOPIC_PARTITION, streams_heartbeat_topic_partition);
DECLARE(STREAMS_HEARTBEAT_ENDPOINT_TO_PARTITIONS, streams_heartbeat_endpoint_to_partitions);
DECLARE(STREAMS_HEARTBEAT_RESPONSE, streams_heartbeat_response);

#endif
