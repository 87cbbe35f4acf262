/* producers_table.h -- the entries of struct producers, and their eviction. Private to the files
 * producers*.c.
 *
 * Invariants:
 *   (1) An entry reflects the producer's batches above its unread_offset.
 *   (2) If the last batch or marker of a producer is in the log, its entry reflects it or `evicted`
 *       covers it.
 *   (3) All offsets in `evicted` are written.
 */
#ifndef BROKER_PARTITION_PRODUCERS_PRODUCERS_TABLE_H
#define BROKER_PARTITION_PRODUCERS_PRODUCERS_TABLE_H

#include "broker/partition/producers/producers_state.h"
#include "proto/kafka/kafka_batch.h"

/* Sequences count from 0 to INT32_MAX and begin again. So half of them count as the past. */
#define SEQUENCES_PAST (1 << 30)

static inline int32_t sequence_add(int32_t sequence, int64_t count)
{
    return (int32_t)((sequence + count) & INT32_MAX);
}

static inline int32_t sequence_distance(int32_t from, int32_t to)
{
    return sequence_add(to, -(int64_t)from);
}

static inline bool producer_is_in_use(const struct producer *known)
{
    return known->txn_first_offset >= 0 || known->is_loading || known->is_searched ||
           known->pin_count > 0;
}

struct producer *producers_find(const struct producers *p, int64_t id);

/* Every change of an entry lies between these two. The first creates a missing entry, with epoch
 * -1. The second makes it the most recently used. */
struct producer *producers_begin_change(struct producers *p, int64_t id);
void producers_end_change(struct producers *p, struct producer *known);

void producers_remove(struct producers *p, struct producer *known);

/* Removes an entry whose batches remain valid. Its refusal, if any, learns of the last one. */
void producers_retire(struct producers *p, struct producer *known);

/* Evicts the least recently used entries above the limit. */
void producers_evict(struct producers *p);

struct producer_batch producer_batch_of(const struct record_batch_header *batch);
void producer_add_batch(struct producer *known, struct producer_batch batch);

#endif
