/* shard.h -- the parts of a shard that its fetchers use, besides the partition host. */
#ifndef BROKER_MIRROR_FETCH_SHARD_H
#define BROKER_MIRROR_FETCH_SHARD_H

#include "broker/calls/calls.h"
#include "broker/partition/state/types.h"

struct mirror_fetch_shard {
    struct calls *calls;
    struct partition *const *partitions; /* The shard's table. */
    struct throttle_pool *pools;         /* META_MIRRORS_MAX, for all shards; NULL: none. */
};

#endif
