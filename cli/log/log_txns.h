/* log_txns.h -- tracks the transactions of a log while a tool reads its batches in offset order. It
 * does no I/O. */
#ifndef CLI_LOG_LOG_TXNS_H
#define CLI_LOG_LOG_TXNS_H

#include "common/base/hash_table.h"
#include "proto/records/txn_marker.h"

struct log_producer {
    int64_t id;
    int16_t epoch;             /* Of its last batch. */
    int32_t coordinator_epoch; /* The highest in its markers; 0 without any. */
    int64_t first_offset;      /* Of its open transaction; -1: there is none. */
    int16_t first_epoch;       /* Of the batch at first_offset. */
    UT_hash_handle hh;
};

/* Zeroed is empty. */
struct log_txns {
    struct log_producer *producers; /* The transactional ones; uthash, by id. */
};

void log_txns_note(struct log_txns *t, const struct record_batch_header *h, struct slice batch);
struct log_producer *log_txns_find(const struct log_txns *t, int64_t producer_id);
struct log_producer *log_txns_add(struct log_txns *t, const struct log_producer *producer);
void log_txns_close(struct log_txns *t);

/* Appends a marker as a leader stores it. */
void log_txns_write_marker(const struct txn_marker *marker, int64_t offset, int32_t leader_epoch,
                           int64_t time_ms, struct writer *out);

#endif
