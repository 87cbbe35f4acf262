/* metrics.h -- the text of a broker's /metrics and /status. Only the link's thread calls it. */
#ifndef BROKER_CONTROLLER_LINK_METRICS_H
#define BROKER_CONTROLLER_LINK_METRICS_H

#include "common/base/bytes.h"

/* A limit for the writer that holds the largest text. */
#define LINK_METRICS_MAX_BYTES (64u * 1024 * 1024)

struct link;

/* Appends the metrics in Prometheus's text format. Without `with_names`, it omits every series
 * that names a topic, a group or a client. */
void link_write_metrics(struct link *l, bool with_names, struct writer *out);

/* Appends one JSON object. */
void link_write_status(struct link *l, struct writer *out);

#endif
