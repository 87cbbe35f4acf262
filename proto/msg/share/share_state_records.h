/* share_state_records.h -- the records of the topic __share_group_state, in Kafka's formats.
 *
 * A key begins with its type, and a value with its version, 0. Values are flexible. leader_data
 * is Jackdaw's own. Jackdaw reads updates, but writes only snapshots. */
#ifndef PROTO_MSG_SHARE_SHARE_STATE_RECORDS_H
#define PROTO_MSG_SHARE_SHARE_STATE_RECORDS_H

#include "proto/msg/share/share_state.h"

enum share_log_type { SHARE_LOG_SNAPSHOT = 0, SHARE_LOG_UPDATE = 1 };

/* clang-format off */
#define SHARE_LOG_KEY(T, F, A, P, S, N) \
    F(T, STR,  group_id,  0, ANY, 0)    \
    F(T, UUID, topic_id,  0, ANY, 0)    \
    F(T, I32,  partition, 0, ANY, 0)

#define SHARE_SNAPSHOT(T, F, A, P, S, N)                           \
    F(T, I32,    snapshot_epoch,          0, ANY, 0)               \
    F(T, I32,    state_epoch,             0, ANY, 0)               \
    F(T, I32,    leader_epoch,            0, ANY, 0)               \
    F(T, I64,    start_offset,            0, ANY, 0)               \
    F(T, I64,    create_timestamp,        0, ANY, 0)               \
    F(T, I64,    write_timestamp,         0, ANY, 0)               \
    A(T, share_state_batch, state_batches, 0, ANY)                 \
    F(T, I32,    delivery_complete_count, 0, ANY, -1, TAG(0))      \
    F(T, NBYTES, leader_data,             0, ANY, NIL, TAG(10000))

#define SHARE_UPDATE(T, F, A, P, S, N)                     \
    F(T, I32, snapshot_epoch,          0, ANY, 0)          \
    F(T, I32, leader_epoch,            0, ANY, 0)          \
    F(T, I64, start_offset,            0, ANY, 0)          \
    A(T, share_state_batch, state_batches, 0, ANY)         \
    F(T, I32, delivery_complete_count, 0, ANY, -1, TAG(0))
/* clang-format on */

DECLARE(SHARE_LOG_KEY, share_log_key);
DECLARE(SHARE_SNAPSHOT, share_snapshot);
DECLARE(SHARE_UPDATE, share_update);

#endif
