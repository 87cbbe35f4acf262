/* throttles.h -- sets the rates of throttled replication (KIP-73) and of automatic moves from the
 * metadata. Each shard calls it on its own thread. A rate applies to the whole broker, because the
 * throttles of all shards draw on the same pools (partition/replica/throttle.h). */
#ifndef BROKER_REPLICATION_THROTTLES_H
#define BROKER_REPLICATION_THROTTLES_H

#include "broker/state/state.h"

/* The link owns the pools, one for each enum throttle_kind, and then META_MIRRORS_MAX. */
void throttles_begin(struct shard *s, struct throttle_pool *pools);
struct throttle_pool *throttles_of_mirrors(const struct shard *s);

/* Call this after the metadata have changed. It visits no partition. */
void throttles_on_image(struct shard *s);

#endif
