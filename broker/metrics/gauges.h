/* gauges.h -- the metrics of a shard that need a loop over its objects. On the shard's thread.
 *
 * Probes arrive several times per second. Counting 10,000 partitions for each would take a third
 * of an idle broker's CPU time, so the pause between two counts grows with the number of
 * objects. */
#ifndef BROKER_METRICS_GAUGES_H
#define BROKER_METRICS_GAUGES_H

#include "broker/state/state.h"

/* Updates s->numbers and s->metrics->gauges, as far as that is due. */
void gauges_update(struct shard *s);

#endif
