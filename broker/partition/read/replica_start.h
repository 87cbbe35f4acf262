/* replica_start.h -- the leader's side of a follower's start above the log start offset. Runs on
 * the shard that owns the partition, and never uses the object store.
 *
 *   Fetch --> OFFSET_MOVED_TO_TIERED_STORAGE --> ReplicaStart --> an offset and its producers
 */
#ifndef BROKER_PARTITION_READ_REPLICA_START_H
#define BROKER_PARTITION_READ_REPLICA_START_H

#include "broker/partition/state/types.h"

/* Returns whether the fetch is from a follower whose log this one cannot continue, because its end
 * or its last epoch is only in the bucket. */
bool replica_start_is_needed(const struct partition *p, const struct op *op);

/* As epochs_end_of(), for a follower. Without a result, it returns -1 and the local start. */
struct epoch_end replica_start_epoch_end(const struct partition *p, int32_t epoch);

/* Starts an OP_REPLICA_START. */
void replica_start_begin(struct partition *p, struct op *op);

/* Handles JOURNAL_EVENT_SNAPSHOT, also for the mover and the local retention. */
void replica_start_on_snapshot(struct partition *p);

#endif
