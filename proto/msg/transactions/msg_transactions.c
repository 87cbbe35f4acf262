/* The tables of the transaction APIs and of the records in __transaction_state. */
#include "proto/msg/transactions/add_offsets_to_txn.h"
#include "proto/msg/transactions/add_partitions_to_txn.h"
#include "proto/msg/transactions/end_txn.h"
#include "proto/msg/transactions/txn_offset_commit.h"
#include "proto/msg/transactions/txn_records.h"
#include "proto/msg/transactions/txn_shared.h"
#include "proto/msg/transactions/write_txn_markers.h"

DEFINE(TXN_TOPIC, txn_topic);
DEFINE(TXN_PARTITION_RESULT, txn_partition_result);
DEFINE(TXN_TOPIC_RESULT, txn_topic_result);

DEFINE(ADD_PARTITIONS_TRANSACTION, add_partitions_transaction);
DEFINE(ADD_PARTITIONS_TO_TXN_REQUEST, add_partitions_to_txn_request);
DEFINE(ADD_PARTITIONS_RESULT, add_partitions_result);
DEFINE(ADD_PARTITIONS_TO_TXN_RESPONSE, add_partitions_to_txn_response);

DEFINE(ADD_OFFSETS_TO_TXN_REQUEST, add_offsets_to_txn_request);
DEFINE(ADD_OFFSETS_TO_TXN_RESPONSE, add_offsets_to_txn_response);

DEFINE(END_TXN_REQUEST, end_txn_request);
DEFINE(END_TXN_RESPONSE, end_txn_response);

DEFINE(WRITE_TXN_MARKER, write_txn_marker);
DEFINE(WRITE_TXN_MARKERS_REQUEST, write_txn_markers_request);
DEFINE(WRITE_TXN_MARKER_RESULT, write_txn_marker_result);
DEFINE(WRITE_TXN_MARKERS_RESPONSE, write_txn_markers_response);

DEFINE(TXN_OFFSET_COMMIT_PARTITION, txn_offset_commit_partition);
DEFINE(TXN_OFFSET_COMMIT_TOPIC, txn_offset_commit_topic);
DEFINE(TXN_OFFSET_COMMIT_REQUEST, txn_offset_commit_request);
DEFINE(TXN_OFFSET_COMMIT_RESULT, txn_offset_commit_result);
DEFINE(TXN_OFFSET_COMMIT_RESPONSE, txn_offset_commit_response);

DEFINE(TXN_LOG_KEY, txn_log_key);
DEFINE(TXN_LAST_MARKER, txn_last_marker);
DEFINE(TXN_LOG_VALUE, txn_log_value);
