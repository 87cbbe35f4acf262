/* txn_records.h -- the records of the topic __transaction_state, in Kafka's formats.
 *
 * A key and a value each begin with a version number. The value is flexible from 1 on.
 * The tags from 10000 on are Jackdaw's own, and Kafka skips them. It keeps last_producer_epoch only
 * in memory. For the others, see broker/transactions/last_markers.h. */
#ifndef PROTO_MSG_TRANSACTIONS_TXN_RECORDS_H
#define PROTO_MSG_TRANSACTIONS_TXN_RECORDS_H

#include "proto/msg/transactions/txn_shared.h"

/* clang-format off */
#define TXN_LOG_KEY(T, F, A, P, S, N) \
    F(T, STR, transactional_id, 0, ANY, 0)

#define TXN_LAST_MARKER(T, F, A, P, S, N) \
    F(T, UUID, topic_id,     1, ANY, 0)   \
    F(T, I32,  partition,    1, ANY, 0)   \
    F(T, I32,  leader_epoch, 1, ANY, 0)   \
    F(T, I64,  end_offset,   1, ANY, 0)

#define TXN_LOG_VALUE(T, F, A, P, S, N)                                      \
    F(T, I64,       producer_id,          0, ANY, 0)                         \
    F(T, I16,       producer_epoch,       0, ANY, 0)                         \
    F(T, I32,       timeout_ms,           0, ANY, 0)                         \
    F(T, I8,        state,                0, ANY, 0)                         \
    A(T, txn_topic, topics,               0, ANY, NULLABLE(0))               \
    F(T, I64,       update_timestamp_ms,  0, ANY, 0)                         \
    F(T, I64,       start_timestamp_ms,   0, ANY, 0)                         \
    F(T, I64,       previous_producer_id, 1, ANY, -1, IGNORABLE, TAG(0))     \
    F(T, I64,       next_producer_id,     1, ANY, -1, IGNORABLE, TAG(1))     \
    F(T, I16,       transaction_version,  1, ANY, 0, IGNORABLE, TAG(2))      \
    F(T, I16,       next_producer_epoch,  1, ANY, -1, IGNORABLE, TAG(3))     \
    F(T, I16,       last_producer_epoch,  1, ANY, -1, IGNORABLE, TAG(10000)) \
    A(T, txn_last_marker, last_markers,   1, ANY, IGNORABLE, TAG(10001))     \
    F(T, BOOL,      omits_last_markers,   1, ANY, 0, IGNORABLE, TAG(10002))
/* clang-format on */

DECLARE(TXN_LOG_KEY, txn_log_key);
DECLARE(TXN_LAST_MARKER, txn_last_marker);
DECLARE(TXN_LOG_VALUE, txn_log_value);

#endif
