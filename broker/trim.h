/* trim.h -- keeps the state of a shard's partitions and coordinators within its memory limits.
 *
 * It acts on the counts of metrics/gauges.h, so a class can exceed its limit until the next one. */
#ifndef BROKER_TRIM_H
#define BROKER_TRIM_H

#include "broker/state/state.h"

/* Evicts producers, rolls the segments with the largest indexes, and tells the coordinators what
 * they use. `bytes` is a new count, by enum memory_class. */
void trim_on_count(struct shard *s, const uint64_t *bytes);

#endif
