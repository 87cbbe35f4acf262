/* list_transactions.h -- API 66, ListTransactions: versions 0 to 2, flexible (KIP-664).
 *
 * Version 1 has a filter by duration (KIP-994), version 2 one by an expression (KIP-1152).
 *
 * The tagged fields are Jackdaw's own. With them, a leader asks for the outcome of a transaction of
 * one producer that is open in its partition (broker/transactions/outcomes.h). open_offset is its
 * first offset, or -1 if it was open when the topic was deleted.
 */
#ifndef PROTO_MSG_ADMIN_LIST_TRANSACTIONS_H
#define PROTO_MSG_ADMIN_LIST_TRANSACTIONS_H

#include "proto/kafka/kafka_schema.h"

enum txn_answer {
    TXN_ANSWER_NONE,
    TXN_ANSWER_COMMITTED,
    TXN_ANSWER_ABORTED,
    TXN_ANSWER_ONGOING,  /* It is the producer's current transaction, and will get its marker. */
    TXN_ANSWER_LATER,    /* It may be the current one. */
    TXN_ANSWER_PREPARED, /* The same, and the markers of the current one are being sent. */
    TXN_ANSWER_UNKNOWN,  /* It is not the current one, and its outcome is not remembered. */
};

/* clang-format off */
#define LIST_TRANSACTIONS_REQUEST(T, F, A, P, S, N)                           \
    P(T, STR,  state_filters,            0, ANY)                              \
    P(T, I64,  producer_id_filters,      0, ANY)                              \
    F(T, I64,  duration_filter,          1, ANY, -1)                          \
    F(T, NSTR, transactional_id_pattern, 2, ANY, NIL)                         \
    F(T, I16,  open_epoch,               2, ANY, 0, IGNORABLE, TAG(10000))    \
    F(T, UUID, open_topic_id,            2, ANY, 0, IGNORABLE, TAG(10001))    \
    F(T, I32,  open_partition,           2, ANY, 0, IGNORABLE, TAG(10002))    \
    F(T, I32,  open_leader_epoch,        2, ANY, 0, IGNORABLE, TAG(10003))    \
    F(T, I64,  open_offset,              2, ANY, -1, IGNORABLE, TAG(10004))

#define LIST_TRANSACTIONS_RESPONSE_STATE(T, F, A, P, S, N)              \
    F(T, STR, transactional_id,  0, ANY, 0, RESOURCE(TRANSACTIONAL_ID)) \
    F(T, I64, producer_id,       0, ANY, 0)                             \
    F(T, STR, transaction_state, 0, ANY, 0)                             \
    F(T, I8,  answer,            2, ANY, 0, IGNORABLE, TAG(10000))      \
    F(T, I16, marker_epoch,      2, ANY, 0, IGNORABLE, TAG(10001))

#define LIST_TRANSACTIONS_RESPONSE(T, F, A, P, S, N)                               \
    F(T, I32,                              throttle_time_ms,      0, ANY, 0)       \
    F(T, I16,                              error_code,            0, ANY, 0)       \
    P(T, STR,                              unknown_state_filters, 0, ANY)          \
    A(T, list_transactions_response_state, transaction_states,    0, ANY, ENTRIES)
/* clang-format on */

DECLARE(LIST_TRANSACTIONS_REQUEST, list_transactions_request);
DECLARE(LIST_TRANSACTIONS_RESPONSE_STATE, list_transactions_response_state);
DECLARE(LIST_TRANSACTIONS_RESPONSE, list_transactions_response);

#endif
