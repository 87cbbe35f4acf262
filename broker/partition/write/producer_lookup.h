/* producer_lookup.h -- holds a producer's batches and markers while the leader reads its state from
 * the log. That is needed after its eviction, and for a duplicate that is older than the one batch
 * in a snapshot (producers.h). Other producers do not wait.
 *
 * If the missing batches are only in the bucket, the leader loads the last one from there. For an
 * earlier sequence, it then searches for the original. A client's retry has the timestamps of its
 * original, so that search skips older objects, and a new producer does not wait for the store.
 * A broker builds its dead letters again with a new time, so nothing is skipped for them.
 *
 * produce.c calls it, on the shard that owns the partition. A producer is loading exactly while one
 * search for it runs. A truncation ends both, and fails the ops.
 */
#ifndef BROKER_PARTITION_WRITE_PRODUCER_LOOKUP_H
#define BROKER_PARTITION_WRITE_PRODUCER_LOOKUP_H

#include "broker/partition/state/types.h"

/* Returns whether the op waits now, or is finished: its original is in the bucket, or that cannot
 * be read. is_first: it has passed here before, and arrived before the ops that wait already. */
bool producer_lookup_takes(struct partition *p, struct op *op, bool is_first);

/* Moves the ops that wait for the bucket to `out`. The caller processes them again. */
void producer_lookup_take_remote(struct partition *p, struct op_list *out);

/* Handles JOURNAL_EVENT_SEARCHED. Moves the producer's ops to `out`, in their order. The caller
 * processes them again, or fails them if this returns an error. */
MUST_USE int16_t producer_lookup_finish(struct partition *p, struct op_list *out);

#endif
