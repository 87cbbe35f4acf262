/* idle_check.h -- wakes the idle partitions of a follower that is silent or may join their ISRs.
 *
 * A pass visits all partitions of the shard, a slice in each tick (partition/steps/followers.h).
 */
#ifndef BROKER_MAINTENANCE_IDLE_CHECK_H
#define BROKER_MAINTENANCE_IDLE_CHECK_H

#include "broker/state/state.h"

void idle_check_tick(struct shard *s);

/* The partition is about to be freed. */
void idle_check_forget(struct shard *s, const struct partition *p);

#endif
