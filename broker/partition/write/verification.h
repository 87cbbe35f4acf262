/* verification.h -- holds a producer's first write of a transaction until its coordinator confirms
 * that the partition is part of it (KIP-890). Without that, no marker might ever follow the write.
 *
 * Writers call it on the shard that owns the partition. transactions/verifier.c asks the
 * coordinator. A writer other than produce.c does this:
 *
 *   1. If verification_is_needed(), call verification_wait() and continue in the callback.
 *   2. Keep verification_guard().
 *   3. Call verification_check() immediately before partition_append_internal().
 */
#ifndef BROKER_PARTITION_WRITE_VERIFICATION_H
#define BROKER_PARTITION_WRITE_VERIFICATION_H

#include "broker/partition/state/types.h"

struct txn_writer {
    struct slice transactional_id;
    int64_t producer_id;
    int16_t producer_epoch;
    bool adds_partition; /* Transaction version 2: the coordinator adds the partition. */
};

/* The writer owns it. `done` is called once, later, unless the wait is cancelled. Its errors:
 *
 *   INVALID_PRODUCER_EPOCH, INVALID_PRODUCER_ID_MAPPING, INVALID_REQUEST
 *   TRANSACTION_ABORTABLE      the partition was not added; older clients know INVALID_TXN_STATE
 *   INVALID_TXN_STATE          the transaction has ended meanwhile
 *   CONCURRENT_TRANSACTIONS    the previous transaction has not ended in time
 *   COORDINATOR_NOT_AVAILABLE  no coordinator has responded in time
 *   NOT_LEADER_OR_FOLLOWER     this replica no longer accepts writes
 */
struct verification_waiter {
    void (*done)(struct verification_waiter *waiter, int16_t error);
    struct verification *verification; /* NULL: it does not wait. */
    TAILQ_ENTRY(verification_waiter) link;
};

/* It has no padding. */
struct verification_key {
    int64_t producer_id;
    uint64_t last_marker; /* Writes after a marker do not share a verification from before it. */
    int32_t producer_epoch;
    int32_t adds_partition;
};

/* One question to a coordinator, and the writes that wait for it. */
struct verification {
    struct verification_key key;
    struct partition *partition; /* NULL: its writes have failed already. */
    int32_t leader_epoch;
    uint64_t guard;
    struct txn_writer writer; /* The ID is in `id`. */
    uint64_t write_count;     /* Of all writes that have waited for it. */
    struct op_list ops;
    TAILQ_HEAD(, verification_waiter) waiters;
    TAILQ_ENTRY(verification) link;
    UT_hash_handle hh;
    uint8_t id[];
};

/* False: the transaction is open in this partition, or the write is refused for its epoch. */
bool verification_is_needed(const struct partition *p, const struct txn_writer *writer);

void verification_wait(struct partition *p, const struct txn_writer *writer,
                       struct verification_waiter *waiter);
void verification_wait_op(struct partition *p, const struct txn_writer *writer, struct op *op);
void verification_cancel(struct verification_waiter *waiter); /* Also if it does not wait. */

/* A verification counts for one transaction. The check returns an error if a marker has ended that
 * transaction since the guard was taken, and COORDINATOR_NOT_AVAILABLE if the producer was evicted
 * or has a transaction in doubt (in_doubt.h). */
uint64_t verification_guard(const struct partition *p);
int16_t verification_check(struct partition *p, int64_t producer_id, int16_t producer_epoch,
                           uint64_t guard);

/* Returns the next verification to send, or NULL. The caller passes the result to
 * partition_on_verified(), and frees the verification. */
struct verification *verification_next(struct partition_host *host);
void verification_free(struct verification *v);

/* Separates it from its partition, fails the ops that still wait, and informs the other writers. */
void verification_finish(struct verification *v, int16_t error);

/* Fails the verifications of a former leadership. */
void verification_on_changed(struct partition *p);

#endif
