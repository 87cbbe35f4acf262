/* mirrors.h -- the metrics of mirrors. A cluster without a mirror has none. */
#ifndef BROKER_METRICS_MIRRORS_H
#define BROKER_METRICS_MIRRORS_H

#include "broker/metrics/report.h"
#include "broker/partition/state/types.h"

/* On a shard, for g->mirrors. A count begins, and then adds each partition that the shard leads.
 * The update takes the values that need no loop. */
void mirror_metrics_begin(const struct partition_host *host, struct shard_gauges *g);
void mirror_metrics_count(const struct partition *p, struct shard_gauges *g);
void mirror_metrics_update(const struct partition_host *host, struct shard_gauges *g);

/* On the link. */
struct metrics_totals;
void mirror_metrics_write(const struct metrics_totals *t, struct writer *out);

#endif
