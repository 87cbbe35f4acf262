/* throttles.h -- sets the rates of throttled replication from the metadata (KIP-73). */
#ifndef BROKER_REPLICATION_THROTTLES_H
#define BROKER_REPLICATION_THROTTLES_H

#include "broker/state/state.h"

/* Called by each shard, on its own thread, after the metadata have changed. A configured rate
 * applies to the whole broker. Each shard takes a part of it in proportion to its throttled
 * partitions that are catching up. */
void throttles_on_image(struct shard *s);

#endif
