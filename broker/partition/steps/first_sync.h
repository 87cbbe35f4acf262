/* first_sync.h -- makes a new replica's records durable before an old replica is deleted (DESIGN
 * 6.18).
 *
 * The leader adds a follower to the ISR when its fetch offset reaches the high watermark. A
 * follower that a reassignment adds, or whose log began empty, sends such a fetch only when its log
 * is synced. That ends with the first sync that covers a record of the current epoch, so it joins a
 * busy partition, too. The leader takes no part in this. Runs on the thread of the shard.
 */
#ifndef BROKER_PARTITION_STEPS_FIRST_SYNC_H
#define BROKER_PARTITION_STEPS_FIRST_SYNC_H

#include "broker/partition/state/types.h"

/* Returns whether the next fetch must wait for a sync. */
bool first_sync_holds_fetch(const struct partition *p);

/* Called before the core gets these metadata. Syncs if another replica has left, or is lost. */
void first_sync_on_assign(struct partition *p, const struct meta_partition *state);

/* The log or the leader's high watermark has changed. Starts the sync, or notes its end. */
void first_sync_check(struct partition *p);

#endif
