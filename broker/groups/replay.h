/* replay.h -- rebuilds groups and their offsets from the records of __consumer_offsets.
 * coordinator.c calls it on its shard while the partition is loaded. */
#ifndef BROKER_GROUPS_REPLAY_H
#define BROKER_GROUPS_REPLAY_H

#include "broker/groups/types.h"

/* Returns -ERR_X if the record is unreadable. */
MUST_USE int replay_record(struct group_coordinator *c, const struct record *record);

#endif
