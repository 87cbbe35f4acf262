/* sync.h -- the coordinator of a mirror. In each *round*, it compares the source with this cluster,
 * and copies topics, partitions, settings, group offsets and ACLs. Runs on shard 0 of one broker.
 *
 * It stores nothing. The controller and the group coordinators check each change, so two
 * coordinators of one mirror do no harm. */
#ifndef BROKER_MIRROR_SYNC_SYNC_H
#define BROKER_MIRROR_SYNC_SYNC_H

#include "broker/calls/calls.h"
#include "broker/partition/state/types.h"
#include "proto/msg/mirror/describe_mirrors.h"

/* Returns the broker, or META_NOBODY. */
int32_t mirror_coordinator(const struct meta_image *image, const struct meta_mirror *mirror);

/* Returns NULL unless this shard coordinates the mirror. It is valid until the next turn. */
const struct mirror_round *mirror_last_round(const struct partition_host *host,
                                             struct uuid mirror_id);

#endif
