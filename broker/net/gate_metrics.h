/* gate_metrics.h -- the counters of the gate's steps, by cause. On the shard's thread. */
#ifndef BROKER_NET_GATE_METRICS_H
#define BROKER_NET_GATE_METRICS_H

#include "broker/state/state.h"

/* Sets the metrics that gate_count() does not. */
void gate_count_causes(const struct shard *s, struct shard_metrics *out);

#endif
