/* reads.h -- decides whether this replica may serve a read. The handlers of the ops call it on the
 * shard that owns the partition. It changes nothing.
 *
 *   op                                   served by     checks
 *   Fetch                                the leader    the leader epoch; the last fetched epoch
 *   Fetch of a consumer (nearest.h)      followers     the same
 *   ListOffsets                          the leader    the leader epoch
 *   OffsetForLeaderEpoch                 the leader    the leader epoch; the requested epoch
 *   any of these with OP_OF_DEBUGGER     any replica   the same
 *   DescribeProducers                    any replica
 *
 * How far a reader sees is in stable.h.
 */
#ifndef BROKER_PARTITION_READ_READS_H
#define BROKER_PARTITION_READ_READS_H

#include "broker/partition/state/types.h"

/* Returns KAFKA_NONE, or the error with which the op is refused. */
int16_t reads_check(const struct partition *p, const struct op *op);

/* The part of reads_check() that a step of the core can change. */
bool reads_has_role(const struct partition *p, const struct op *op);

/* Returns the error for a consumer whose position is past the log end. */
int16_t reads_error_past_end(const struct partition *p, const struct op *op);

/* For Fetch and OffsetForLeaderEpoch. Returns whether the consumer's position may be one that the
 * mirror has not copied yet. It is then neither out of range nor truncated. */
bool reads_awaits_mirror(const struct partition *p, const struct op *op);

/* For the same requests. Returns whether the consumer's epoch ends where a rewind has cut the log.
 * That holds for this cluster's own epochs. For the last epoch, OffsetForLeaderEpoch assumes it
 * until more is copied: a consumer asks only once, and should rather repeat records than skip them.
 * A fetch waits, and is checked again. */
bool reads_ends_at_cut(const struct partition *p, const struct op *op, struct epoch_end *out);

/* Returns whether the op is a consumer's fetch from a follower. */
static inline bool reads_is_from_follower(const struct partition *p, const struct op *op)
{
    return op->group->rack != NULL && !partition_leads(p);
}

#endif
