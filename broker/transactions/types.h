/* types.h -- the data of a shard's transaction coordinators. The shard owns all of it and accesses
 * it on its thread. */
#ifndef BROKER_TRANSACTIONS_TYPES_H
#define BROKER_TRANSACTIONS_TYPES_H

#include "broker/calls/calls.h"
#include "broker/coordinator/types.h"
#include "broker/transactions/last_markers.h"
#include "broker/transactions/transaction.h"

/* The part of a request that concerns one transactional ID. */
struct txn_op {
    struct txn_request *request;
    struct slice transactional_id;
    struct txn_event event;
    int32_t coordinator_epoch; /* The lowest that may respond. */
    uint64_t held_until_ms;
    /* Results. */
    int16_t error;
    int64_t producer_id;
    int16_t epoch;
    struct txn_topic_result_array topics; /* AddPartitionsToTxn. */
    TAILQ_ENTRY(txn_op) link;
};

TAILQ_HEAD(txn_op_list, txn_op);

/* A request that changes transactions, until its response. */
struct txn_request {
    struct coordinator_request *base;
    struct arena arena; /* The decoded request, the ops and their results. */
    uint32_t pending;
    int32_t op_count;
    struct txn_op *ops;
};

#define TXN_ENDED_MAX 16

/* Consecutive transactions of version 2 with the same outcome, by the epochs of their batches. */
struct txn_epochs {
    int64_t producer_id;
    int16_t first, last;
    bool is_commit;
};

/* A transactional ID. */
struct txn_entry {
    struct txn_coordinator *coordinator;
    struct slice id; /* Owned. */
    struct transaction core;
    struct txn_epochs ended[TXN_ENDED_MAX]; /* Newest first (outcomes.h). */
    uint32_t ended_count;
    struct last_markers last_markers;
    struct txn_op_list held;    /* TXN_HOLD; oldest first. */
    struct txn_op_list storing; /* TXN_RESPOND_WHEN_STORED */
    LIST_HEAD(, marker_call) markers;
    struct timer timer;
    bool needs_producer_id; /* For a held op. */
    bool is_planned;        /* In transactions->planned. */
    TAILQ_ENTRY(txn_entry) planned_link;
    UT_hash_handle hh;
};

/* One partition of __transaction_state that this broker leads. */
struct txn_coordinator {
    struct coordinator base;
    struct transactions *host;
    struct txn_entry *entries; /* uthash, by ID. */
    int64_t marker_sequence;   /* Of the last transaction whose markers were sent. */
};

/* The producer IDs that the controller has assigned to a shard (api/producer_ids.c). */
struct producer_id_block {
    int64_t next;
    int64_t end;
    bool is_needed; /* A coordinator waits for the next block. */
};

struct transactions {
    struct coordinators base;
    struct partition_host *partitions;
    const struct meta_image *image;
    struct calls *calls; /* The shard's. */
    struct timers timers;
    TAILQ_HEAD(, txn_entry) planned; /* Their writes start in this turn. */
    LIST_HEAD(, verifier_call) verifiers;
    LIST_HEAD(, resolver_call) resolvers;
    struct unmarked_producer *unmarked; /* uthash, by producer ID (outcomes.h). */
    struct producer_id_block producer_ids;
    uint64_t marker_warning_ms; /* When a failing marker may be logged again. */
    /* Totals for the metrics. */
    uint64_t committed, aborted, timed_out;
};

#endif
