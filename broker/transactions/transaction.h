/* transaction.h -- the core of the transaction coordinator: the state of one transactional ID
 * (KIP-98, KIP-360, KIP-890). Pure except for memory. It knows no log, connection or clock.
 *
 *            INIT          ADD             END; INIT or timeout abort
 *    (none) -----> Empty -----> Ongoing ---------------------------> PrepareCommit, PrepareAbort
 *       ^            ^             ^                                            |
 *       | expiry     | INIT        | ADD                                        | last MARKED
 *       +------------+-------------+------- CompleteCommit, CompleteAbort <-----+
 *
 * A step that changes the state only plans a write. The shell appends it, and reports STORED when
 * it is committed or has failed.
 *
 *   1. `current` is committed, so responses and markers are based on nothing that can be lost.
 *      The exception is a Complete state. If it is lost, the markers are only sent again. It is
 *      therefore stored after a delay, unless the next transaction's record replaces it.
 *   2. At most one write is planned or started.
 *   3. A transaction begins only after all markers of the previous one are committed.
 *   4. No producer gets an epoch above epoch_max. The next one is reserved for its last markers.
 *   5. If the log may have lost later states, the next instance of the producer skips
 *      TXN_EPOCH_GAP epochs. With a used epoch, partitions would take its batches for duplicates.
 *      If the lost states may include such a skip, it gets a new producer ID instead.
 */
#ifndef BROKER_TRANSACTIONS_TRANSACTION_H
#define BROKER_TRANSACTIONS_TRANSACTION_H

#include "broker/transactions/transaction_partitions.h"
#include "proto/records/txn_records.h"

#define TXN_NEVER UINT64_MAX
#define TXN_EPOCH_GAP 10000

struct txn_metadata {
    enum txn_state state; /* TXN_DEAD: the ID does not exist. */
    int64_t producer_id;
    int64_t previous_producer_id; /* Whose epochs were exhausted; -1: none. */
    int64_t next_producer_id;     /* Replaces producer_id after the markers; -1: none. */
    int16_t epoch;
    int16_t last_epoch; /* A producer with this epoch may ask for the current one; -1: none. */
    int16_t version;    /* The transaction version. */
    int32_t timeout_ms;
    int64_t start_wall_ms; /* -1: no transaction has begun. */
    int64_t update_wall_ms;
};

/* The losses of the log since the last instance of the producer began (rule 5). */
enum txn_losses { TXN_LOSSES_NONE, TXN_LOSSES_ONE, TXN_LOSSES_SEVERAL };

enum txn_write_state { TXN_WRITE_NONE, TXN_WRITE_PLANNED, TXN_WRITE_STARTED };

struct transaction {
    struct txn_metadata current;
    struct txn_metadata next; /* What the write stores. */
    enum txn_write_state write;
    bool is_timeout;   /* The write aborts a transaction that has timed out. */
    bool is_cancelled; /* The ongoing transaction can only be aborted. */
    bool is_unstored;  /* `current` is a Complete state that is not in the log. */
    enum txn_losses losses;
    struct txn_partitions partitions; /* In a Prepare state: those without a marker. */
    uint64_t due_ms;                  /* Of the timeout, the expiry or the Complete record. */
};

enum txn_event_kind {
    TXN_INIT,   /* InitProducerId */
    TXN_ADD,    /* AddPartitionsToTxn, AddOffsetsToTxn */
    TXN_VERIFY, /* Checks only the producer. Without an error, the shell looks up the partitions. */
    TXN_END,    /* EndTxn */
    TXN_LOADED, /* After the last transaction_restore(). */
    TXN_STORED,
    TXN_MARKED, /* The marker of a partition is committed. */
    TXN_CANCEL, /* A topic of the ongoing transaction is restored. It must not commit. */
    TXN_TICK,   /* transaction_deadline() has passed. */
};

struct txn_event {
    enum txn_event_kind kind;
    uint64_t now_ms;
    int64_t wall_ms;
    int64_t doubted_ms; /* The wall clock may be ahead by this much. */
    int64_t behind_ms;  /* It may be behind by this much. */
    uint32_t id_expiry_ms;
    int16_t epoch_max;
    int64_t unused_producer_id; /* -1: none is available. */
    /* Requests. */
    int64_t producer_id; /* INIT: -1 for a new instance of the producer. */
    int16_t epoch;
    int16_t version;
    int32_t timeout_ms;            /* INIT */
    struct txn_topic_array topics; /* ADD, VERIFY */
    bool is_commit;                /* END */
    /* Others. */
    bool has_failed;                 /* STORED: the record is not in the log. */
    struct txn_partition *partition; /* MARKED */
};

enum txn_verdict {
    TXN_RESPOND,
    TXN_RESPOND_WHEN_STORED, /* Or with the error of the planned write. */
    TXN_HOLD, /* Repeat the event after STORED or the last MARKED, or with a producer ID. */
};

struct txn_effects {
    /* For a request. */
    enum txn_verdict verdict;
    int16_t error;
    int64_t producer_id; /* INIT, END: what the producer uses from now on. */
    int16_t epoch;

    bool needs_producer_id;
    bool uses_producer_id;
    bool sends_markers; /* To all partitions, with the values of `current`. */
};

void transaction_step(struct transaction *t, const struct txn_event *e, struct txn_effects *out);

/* Returns the time of the next TXN_TICK, or TXN_NEVER. */
uint64_t transaction_deadline(const struct transaction *t);

/* Starts the planned write and fills in its record, except the key. False: the arena is full, and
 * the shell reports a failed write. */
MUST_USE bool transaction_start_write(struct transaction *t, struct arena *arena,
                                      struct txn_record *out);

/* Replaces the state by that of a record in the log. */
void transaction_restore(struct transaction *t, const struct txn_log_value *value);
/* That record is from before an election that may have lost later ones. */
void transaction_doubt(struct transaction *t, enum txn_losses losses);

void transaction_init(struct transaction *t);
void transaction_close(struct transaction *t);

static inline bool txn_is_prepared(const struct txn_metadata *m)
{
    return m->state == TXN_PREPARE_COMMIT || m->state == TXN_PREPARE_ABORT;
}

/* Returns the epoch in which an ongoing or prepared transaction has written. */
static inline int16_t txn_batch_epoch(const struct txn_metadata *m)
{
    return (int16_t)(m->epoch - (txn_is_prepared(m) && m->version >= TXN_VERSION_EPOCH_BUMP));
}

#endif
