/* locality.h -- rearranges an assignment so that members read in their own racks (KIP-881). Pure
 * except for memory allocation. assign() calls it.
 *
 * Topics with the same subscribers form a *pool*, in which any of them may get any partition. Each
 * subscriber keeps its share of the pool, so the balance stays. Of all such assignments, the result
 * has the fewest moves, and then the most near partitions. With may_trade, and for the range
 * assignor, the order is the opposite.
 *
 * For the range assignor, the topics of a pool also have the same size, and their partitions of one
 * number stay together. */
#ifndef BROKER_GROUPS_CONSUMER_LOCALITY_H
#define BROKER_GROUPS_CONSUMER_LOCALITY_H

#include "broker/groups/consumer/assignor_spec.h"

/* Changes `after` of the members, which must be balanced. */
void locality_improve(struct assign_spec *spec, bool is_range);

#endif
