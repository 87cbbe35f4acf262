/* expiry.h -- deletes offsets that were unused for offsets.retention.minutes, offsets of deleted
 * topics, and empty groups. coordinator.c calls it on its shard. Deletions are queued as writes. */
#ifndef BROKER_GROUPS_EXPIRY_H
#define BROKER_GROUPS_EXPIRY_H

#include "broker/groups/types.h"

/* Checks all groups of a coordinator. */
void expiry_clean(struct group_coordinator *c);

/* Deletes all offsets of a deleted topic. */
void expiry_forget_topic(struct group_coordinator *c, struct uuid topic_id);

#endif
