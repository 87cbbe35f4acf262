/* duplicates.h -- the exception that tiers make to the oracles of idempotent producers. */
#ifndef TESTS_SIM_TIERED_DUPLICATES_H
#define TESTS_SIM_TIERED_DUPLICATES_H

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/cluster/history.h"

/* Returns whether a retried batch may be stored twice. A leader does not recognize the retry of an
 * evicted producer whose batches are only in the bucket. */
static inline bool tier_allows_duplicates(const struct cluster_options *o)
{
    bool evicts = o->broker.producers_max < HISTORY_PRODUCERS_MAX ||
                  o->broker.memory.limits[MEMORY_PRODUCERS] != MEMORY_UNLIMITED;
    return o->tier.is_on && evicts;
}

#endif
