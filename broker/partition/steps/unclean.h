/* unclean.h -- a leader from outside the ISR and the ELR logs which committed records it may lack
 * (DESIGN 6.16). On the partition's shard.
 *
 * If it has records of the last leader, the loss begins at its log end offset. Otherwise it may
 * have records above its high watermark that others have replaced. If it has missed an earlier such
 * election, that holds for its whole log. storage/loss_note.h keeps the offset for `jackdaw why`.
 */
#ifndef BROKER_PARTITION_STEPS_UNCLEAN_H
#define BROKER_PARTITION_STEPS_UNCLEAN_H

#include "broker/partition/state/types.h"

/* Before the replica takes the role that `state` gives it. */
void unclean_on_assign(struct partition *p, const struct meta_partition *state);

#endif
