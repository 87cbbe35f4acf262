/* write_txn_markers.h -- API 27, WriteTxnMarkers: versions 1 and 2, flexible.
 *
 * Version 2 has the transaction version (KIP-1228). The tagged fields are Jackdaw's own. They let a
 * leader recognize a delayed copy of a marker (broker/partition/write/markers.h), and one for
 * another topic of the same name. A marker with a leader epoch is for one partition, and its result
 * has the offset that follows it (broker/transactions/last_markers.h). */
#ifndef PROTO_MSG_TRANSACTIONS_WRITE_TXN_MARKERS_H
#define PROTO_MSG_TRANSACTIONS_WRITE_TXN_MARKERS_H

#include "proto/msg/transactions/txn_shared.h"

/* clang-format off */
#define WRITE_TXN_MARKER(T, F, A, P, S, N)                                  \
    F(T, I64,       producer_id,         0, ANY, 0, ENTRY_KEY)              \
    F(T, I16,       producer_epoch,      0, ANY, 0)                         \
    F(T, BOOL,      transaction_result,  0, ANY, 0)                         \
    A(T, txn_topic, topics,              0, ANY, ENTRIES)                   \
    F(T, I32,       coordinator_epoch,   0, ANY, 0)                         \
    F(T, I8,        transaction_version, 2, ANY, 0, IGNORABLE)              \
    F(T, I32,       leader_epoch,        2, ANY, -1, IGNORABLE, TAG(10000)) \
    F(T, I64,       sequence,            2, ANY, 0, IGNORABLE, TAG(10001))  \
    F(T, UUID,      topic_id,            2, ANY, 0, IGNORABLE, TAG(10002))

#define WRITE_TXN_MARKERS_REQUEST(T, F, A, P, S, N)  \
    A(T, write_txn_marker, markers, 0, ANY, ENTRIES)

#define WRITE_TXN_MARKER_RESULT(T, F, A, P, S, N)                         \
    F(T, I64,              producer_id, 0, ANY, 0, ENTRY_KEY)             \
    A(T, txn_topic_result, topics,      0, ANY, ENTRIES)                  \
    F(T, I64,              end_offset,  2, ANY, 0, IGNORABLE, TAG(10000))

#define WRITE_TXN_MARKERS_RESPONSE(T, F, A, P, S, N)        \
    A(T, write_txn_marker_result, markers, 0, ANY, ENTRIES)
/* clang-format on */

DECLARE(WRITE_TXN_MARKER, write_txn_marker);
DECLARE(WRITE_TXN_MARKERS_REQUEST, write_txn_markers_request);
DECLARE(WRITE_TXN_MARKER_RESULT, write_txn_marker_result);
DECLARE(WRITE_TXN_MARKERS_RESPONSE, write_txn_markers_response);

#endif
