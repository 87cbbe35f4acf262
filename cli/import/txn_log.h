/* txn_log.h -- the last state of each transactional ID in Kafka's __transaction_state. The planner
 * owns it. It does no I/O, and does not trust the records. */
#ifndef CLI_IMPORT_TXN_LOG_H
#define CLI_IMPORT_TXN_LOG_H

#include "cli/base/text.h"
#include "common/base/hash_table.h"
#include "proto/kafka/kafka_batch.h"
#include "proto/records/txn_records.h"

struct logged_txn {
    char *word;        /* The ID for display: shell_word(). */
    int32_t partition; /* Of the state topic. */
    enum txn_state state;
    int64_t producer_id;
    int64_t next_producer_id;
    int16_t producer_epoch;
    int16_t version;
    struct strings partitions; /* "orders-0": those that its coordinator will send a marker. */
    UT_hash_handle by_word;
    UT_hash_handle by_producer;
};

/* Zeroed is empty. */
struct txn_log {
    struct logged_txn *by_word;
    struct logged_txn *by_producer;
    struct arena arena;
};

/* Applies the next batch of a partition. Returns 0 or an error of txn_record_decode(). */
MUST_USE int txn_log_apply(struct txn_log *log, int32_t partition,
                           const struct record_batch_header *h, struct slice batch);

const struct logged_txn *txn_log_find(const struct txn_log *log, int64_t producer_id);
bool logged_txn_is_in_progress(const struct logged_txn *t);
void txn_log_close(struct txn_log *log);

#endif
