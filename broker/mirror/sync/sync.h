/* sync.h -- the coordinator of a mirror. In each *round*, it compares the source with this cluster,
 * and copies topics, partitions, settings, group offsets and ACLs. Runs on one shard of one broker.
 *
 * It stores nothing. The controller and the group coordinators check each change, so two
 * coordinators of one mirror do no harm. */
#ifndef BROKER_MIRROR_SYNC_SYNC_H
#define BROKER_MIRROR_SYNC_SYNC_H

#include "broker/calls/calls.h"
#include "broker/partition/state/types.h"
#include "proto/msg/mirror/describe_mirrors.h"

#define MIRROR_SYNC_SHARD 1

struct coordinator_request;

/* Returns the broker, or META_NOBODY. A promoted mirror has none. */
int32_t mirror_coordinator(const struct meta_image *image, const struct meta_mirror *mirror);

/* Returns NULL unless this shard coordinates the mirror. It is valid until the next turn. */
const struct mirror_round *mirror_last_round(const struct partition_host *host,
                                             struct uuid mirror_id);

/* ---- For MIRROR_SYNC_SHARD ---- */

/* Takes a SyncMirror request. mirror_syncs_next_finished() returns it with its response. */
void mirror_syncs_request(struct partition_host *host, struct calls *calls,
                          struct coordinator_request *req);
struct coordinator_request *mirror_syncs_next_finished(struct partition_host *host);

/* Runs at most one step of each round. Returns the time of the next turn. */
uint64_t mirror_syncs_turn(struct partition_host *host, struct calls *calls, bool is_current);

uint64_t mirror_syncs_bytes(const struct partition_host *host);
void mirror_syncs_close(struct partition_host *host); /* It accesses no request. */

#endif
