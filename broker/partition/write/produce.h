/* produce.h -- appends the batches of producers to the leader's log. Runs on the thread of the
 * shard that owns the partition. */
#ifndef BROKER_PARTITION_WRITE_PRODUCE_H
#define BROKER_PARTITION_WRITE_PRODUCE_H

#include "broker/partition/state/types.h"

/* Checks the batch, assigns its offsets and appends it to the journal. The op finishes immediately
 * on an error or with acks=0. Otherwise it waits until the batch is written (acks=1) or committed
 * (acks=all). An op may have a transaction marker instead of a batch. */
void partition_produce(struct partition *p, struct op *op);

/* Returns whether this replica leads, has disk space and enough in-sync replicas for the op. */
bool partition_can_produce(const struct partition *p, const struct op *op);

/* Appends or fails the writes that wait for this verification. `error` is the coordinator's. */
void partition_on_verified(struct verification *v, int16_t error);

/* Continues the writes that wait for the state of their producer (producer_lookup.h). */
void partition_on_searched(struct partition *p);

/* Continues those that wait for the bucket. */
void partition_continue_writes(struct partition *p);

/* The partition has changed. Handles the batches that were held during a handover of leadership, if
 * this broker still leads. */
void partition_resume(struct partition *p);

/* Returns whether the leader can append a batch of its own now. */
bool produce_may_append(const struct partition *p);

/* Appends the marker of a transaction whose own is lost. It fences no producer. */
void produce_end_transaction(struct partition *p, int64_t producer_id, bool is_commit);

/* Appends the marker of an open doubt (in_doubt.h), if the leader can do that now. */
void produce_end_in_doubt(const struct doubt *d, bool is_commit, int16_t marker_epoch);

/* Transactions that began before this leader epoch are in doubt; 0: none. */
void produce_set_restored_epoch(struct partition *p, int32_t leader_epoch);

/* Appends one batch that a coordinator of this shard has built, with acks=all. Returns 0 and the
 * offset that the high watermark must reach, or Kafka's error code. Not allowed during a handover
 * of leadership (replica_is_open). */
int16_t partition_append_internal(struct partition *p, struct buf *batch, int64_t *end_offset);

#endif
