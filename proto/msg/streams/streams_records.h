/* streams_records.h -- the records of __consumer_offsets that are about streams groups (KIP-1071),
 * in Kafka's own formats.
 *
 * A key is a record type and a consumer_group_key or a consumer_member_key. All values have version
 * 0 and are flexible. Two of them have the layout of other structs: the topology that of
 * streams_heartbeat_topology, the target epoch that of consumer_target_epoch_value. */
#ifndef PROTO_MSG_STREAMS_STREAMS_RECORDS_H
#define PROTO_MSG_STREAMS_STREAMS_RECORDS_H

#include "proto/msg/streams/streams_heartbeat.h"

enum streams_record_type {
    STREAMS_RECORD_EPOCH = 17,
    STREAMS_RECORD_MEMBER = 19,
    STREAMS_RECORD_TARGET_EPOCH = 20,
    STREAMS_RECORD_TARGET = 21,
    STREAMS_RECORD_CURRENT = 22,
    STREAMS_RECORD_TOPOLOGY = 23,
};

/* clang-format off */
#define STREAMS_EPOCH_VALUE(T, F, A, P, S, N)               \
    F(T, I32, epoch,                    0, ANY, 0)          \
    F(T, I64, metadata_hash,            0, ANY, 0)          \
    F(T, I32, validated_topology_epoch, 0, ANY, -1, TAG(0)) \
    A(T, streams_key_value, assignment_configs, 0, ANY, NULLABLE(0), NULL_DEFAULT, TAG(1))

#define STREAMS_MEMBER_VALUE(T, F, A, P, S, N)      \
    F(T, NSTR, instance_id,            0, ANY, NIL) \
    F(T, NSTR, rack_id,                0, ANY, NIL) \
    F(T, STR,  client_id,              0, ANY, 0)   \
    F(T, STR,  client_host,            0, ANY, 0)   \
    F(T, I32,  rebalance_timeout_ms,   0, ANY, -1)  \
    F(T, I32,  topology_epoch,         0, ANY, 0)   \
    F(T, STR,  process_id,             0, ANY, 0)   \
    N(T, streams_endpoint, user_endpoint, 0, ANY)   \
    A(T, streams_key_value, client_tags,  0, ANY)

#define STREAMS_TARGET_VALUE(T, F, A, P, S, N)    \
    A(T, streams_task_ids, active_tasks,  0, ANY) \
    A(T, streams_task_ids, standby_tasks, 0, ANY) \
    A(T, streams_task_ids, warmup_tasks,  0, ANY)

#define STREAMS_CURRENT_TASKS(T, F, A, P, S, N) \
    F(T, STR, subtopology_id,    0, ANY, 0)     \
    P(T, I32, partitions,        0, ANY)        \
    P(T, I32, assignment_epochs, 0, ANY, NULLABLE(0), NULL_DEFAULT, TAG(0))

#define STREAMS_CURRENT_VALUE(T, F, A, P, S, N)           \
    F(T, I32, member_epoch,          0, ANY, 0)           \
    F(T, I32, previous_member_epoch, 0, ANY, 0)           \
    F(T, I8,  state,                 0, ANY, 0)           \
    A(T, streams_current_tasks, active_tasks,     0, ANY) \
    A(T, streams_current_tasks, standby_tasks,    0, ANY) \
    A(T, streams_current_tasks, warmup_tasks,     0, ANY) \
    A(T, streams_current_tasks, revoking_active,  0, ANY) \
    A(T, streams_current_tasks, revoking_standby, 0, ANY) \
    A(T, streams_current_tasks, revoking_warmup,  0, ANY)
/* clang-format on */

DECLARE(STREAMS_EPOCH_VALUE, streams_epoch_value);
DECLARE(STREAMS_MEMBER_VALUE, streams_member_value);
DECLARE(STREAMS_TARGET_VALUE, streams_target_value);
DECLARE(STREAMS_CURRENT_TASKS, streams_current_tasks);
DECLARE(STREAMS_CURRENT_VALUE, streams_current_value);

#endif
