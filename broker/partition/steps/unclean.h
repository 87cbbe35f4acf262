/* unclean.h -- remembers the last unclean election whose leader a log has been or followed. On the
 * partition's shard. */
#ifndef BROKER_PARTITION_STEPS_UNCLEAN_H
#define BROKER_PARTITION_STEPS_UNCLEAN_H

#include "broker/partition/state/types.h"

/* Before the replica takes the role that `state` gives it. */
void unclean_on_assign(struct partition *p, const struct meta_partition *state);

/* Returns the last epoch whose leader the log is known to have been or followed; -1: none.
 * leader_epoch is the partition's current one. */
int32_t unclean_matched_epoch(const struct partition *p, int32_t leader_epoch);

#endif
