/* unclean.h -- a leader from outside the ISR and the ELR logs which committed records it may lack
 * (DESIGN 6.16). On the partition's shard.
 *
 * The controller has recorded the offset with the election (meta_partition.loss_offset). Only a
 * loss that this broker alone knows of lowers it. storage/loss_note.h keeps it for `jackdaw why`.
 */
#ifndef BROKER_PARTITION_STEPS_UNCLEAN_H
#define BROKER_PARTITION_STEPS_UNCLEAN_H

#include "broker/partition/state/types.h"

/* Before the replica takes the role that `state` gives it. */
void unclean_on_assign(struct partition *p, const struct meta_partition *state);

/* Returns the last epoch whose leader the log is known to have been or followed; -1: none.
 * leader_epoch is the partition's current one. */
int32_t unclean_matched_epoch(const struct partition *p, int32_t leader_epoch);

#endif
