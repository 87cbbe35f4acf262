/* unclean.h -- a leader from outside the ISR and the ELR logs which committed records it may lack
 * (DESIGN 6.16). On the partition's shard.
 *
 * Its log end offset would understate that: above its high watermark, it may have records that
 * others have replaced. If it has missed an earlier such election, that holds for its whole log.
 */
#ifndef BROKER_PARTITION_STEPS_UNCLEAN_H
#define BROKER_PARTITION_STEPS_UNCLEAN_H

#include "broker/partition/state/types.h"

/* Before the replica takes the role that `state` gives it. */
void unclean_on_assign(struct partition *p, const struct meta_partition *state);

#endif
