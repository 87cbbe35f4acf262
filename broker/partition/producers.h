/* producers.h -- the state of a partition's idempotent producers (KIP-98). Pure except for memory.
 *
 * For each producer ID it holds the epoch, the last five batches and the open transaction. The
 * partition owns it. When a log is opened or truncated, the state is rebuilt from the newest
 * snapshot and the batches after it.
 *
 * A producer whose last batch is still in the log is never forgotten (rule 14), so a duplicate of
 * one of its last five batches is always recognized. Other producers are forgotten after some time.
 * As in Kafka, the first batch of an unknown producer may have any sequence, because its topic may
 * have been created again. There is one exception: if an earlier batch of the producer was refused
 * here and will be sent again, a later batch must not be appended before it.
 */
#ifndef BROKER_PARTITION_PRODUCERS_H
#define BROKER_PARTITION_PRODUCERS_H

#include <stdbool.h>
#include <stdint.h>
#include <uthash.h>

#include "common/bytes.h"
#include "proto/kafka_batch.h"
#include "proto/txn_marker.h"

#define PRODUCERS_BATCHES 5
#define PRODUCERS_REFUSALS 8

struct producer_batch {
    int32_t first_sequence;
    int32_t last_sequence;
    int64_t first_offset;
    int64_t last_offset;
    int64_t timestamp_ms;
};

struct producer {
    int64_t id;
    int16_t epoch;
    int32_t first_sequence; /* All from this one on are in the log; -1: unknown (old snapshot). */
    uint8_t count;          /* 0: a marker began this epoch, or its batches have no sequences. */
    int32_t coordinator_epoch; /* Of its last marker; -1: none. */
    int64_t txn_first_offset;  /* -1: no transaction is open. */
    int64_t last_offset;  /* Of the last of `batches`, or else of its last marker; -1: unknown. */
    int64_t timestamp_ms; /* Of its last batch or marker. */
    uint64_t gone_ms; /* When its last batch was first seen to have left the log; 0: it has not. */
    struct producer_batch batches[PRODUCERS_BATCHES]; /* Oldest first. */
    struct producer *prev, *next;                     /* In `open`. */
    UT_hash_handle hh;
};

/* The first batch of a producer that was refused and will be sent again. */
struct producer_refusal {
    int64_t id;
    int16_t epoch;
    int32_t sequence;
};

/* A zeroed one is empty. It may be moved. */
struct producers {
    struct producer *by_id;
    struct producer *open; /* Those with an open transaction, by its first offset. */
    struct producer_refusal refusals[PRODUCERS_REFUSALS]; /* The most recent ones, in a ring. */
    uint32_t refusal_count;                               /* In total. */
};

/* The state that DescribeProducers returns (KIP-664). */
struct producer_state {
    int64_t id;
    int16_t epoch;
    int32_t last_sequence; /* -1: it has no batch in this epoch. */
    int64_t last_timestamp_ms;
    int32_t coordinator_epoch;
    int64_t txn_first_offset;
};

/* Returns all producers in the order in which they were first seen. The caller frees the array.
 * NULL: there are none. */
struct producer_state *producers_list(const struct producers *p, uint32_t *count);

enum producers_verdict {
    PRODUCERS_NEXT,          /* Append it. Also for a batch without a producer ID. */
    PRODUCERS_DUPLICATE,     /* It is in the log already: *found. */
    PRODUCERS_OUT_OF_ORDER,  /* OUT_OF_ORDER_SEQUENCE_NUMBER */
    PRODUCERS_OLD_DUPLICATE, /* DUPLICATE_SEQUENCE_NUMBER: older than the remembered batches */
    PRODUCERS_FENCED,        /* INVALID_PRODUCER_EPOCH */
};

enum producers_verdict producers_check(const struct producers *p,
                                       const struct record_batch_header *batch,
                                       struct producer_batch *found);

/* The batch was refused with an error after which clients send it again. */
void producers_refused(struct producers *p, const struct record_batch_header *batch);

/* The batch was appended (its base offset is set). A transactional batch opens a transaction,
 * unless compaction has emptied it. Of a control batch, only the producer epoch counts. */
void producers_note(struct producers *p, const struct record_batch_header *batch);

/* The marker was appended. Returns the first offset of the transaction that it ends, or -1. */
int64_t producers_note_marker(struct producers *p, const struct record_batch_header *batch,
                              const struct txn_marker *marker);

struct producer_txn {
    int16_t epoch;             /* -1: the producer is unknown. */
    int32_t coordinator_epoch; /* Of its last marker; -1: none. */
    int64_t first_offset;      /* -1: no transaction is open. */
};

struct producer_txn producers_transaction(const struct producers *p, int64_t id);

/* Returns the first offset of the oldest open transaction, or -1. Takes constant time. */
int64_t producers_first_open(const struct producers *p);

/* The clocks and limits by which producers are forgotten. */
struct producers_age {
    int64_t log_start;
    uint64_t now_ms; /* Not zero. */
    int64_t wall_ms;
    uint64_t expiry_ms;
};

/* Forgets the producers whose last batch is below the log start offset, if one of these holds: the
 * batch left the log at least expiry_ms ago; or it is older than expiry_ms by its own timestamp,
 * and left the log some time ago. The second rule waits because the batch might be sent again. The
 * first one exists because timestamps can be wrong. A producer with an open transaction stays. */
void producers_forget(struct producers *p, const struct producers_age *age);

/* Callbacks for struct journal_options: `producers` is a struct producers. */
void producers_observe(void *producers, const struct record_batch_header *header,
                       struct slice batch);

/* Serializes the state in the format of Kafka's .snapshot files, version 1, which holds the last
 * batch of each producer. The first sequence of each producer (i32) follows after the entries in
 * the same order, and then the last offset (i64) of each producer without a batch, whose entry has
 * -1 as last sequence and last offset. Kafka ignores these bytes. A snapshot without them was
 * written by Kafka.
 *
 *      0  version  i16     then per producer: id i64, epoch i16, last sequence i32,
 *      2  crc      u32     last offset i64, offset delta i32, timestamp i64,
 *      6  count    i32     coordinator epoch i32 (-1: none),
 *                          first offset of its transaction i64 (-1: none)
 *
 * The checksum is a CRC32C of all bytes after it.
 */
void producers_save(void *producers, struct writer *out);

/* Reports the last offset of each producer. Compaction must not remove that batch entirely. */
void producers_needs(void *producers, void (*add)(void *arg, int64_t last_offset), void *arg);

/* Replaces the state by that of the snapshot, or by an empty one if the snapshot is absent. Returns
 * false if the snapshot is invalid; the state is empty then. */
bool producers_restore(void *producers, struct slice snapshot);

void producers_close(struct producers *p);

#endif
