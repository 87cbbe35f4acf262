/* metrics.h -- counts what a controller does, and writes its /metrics. On the controller's
 * thread. */
#ifndef CONTROLLER_METRICS_METRICS_H
#define CONTROLLER_METRICS_METRICS_H

#include "controller/state/internal.h"

/* clang-format off */
#define CONTROLLER_MEMORY_CLASSES(X)                                                             \
    X(metadata,     "the metadata, without texts; the active controller has two copies")         \
    X(metadata_log, "the entries of the metadata log")                                           \
    X(snapshots,    "the last snapshot, and one that is being received")                         \
    X(scratch,      "buffers for decoding and deciding")                                         \
    X(event_rings,  "the event ring; unused parts are not resident")
/* clang-format on */

/* Appends the metrics in Prometheus's text format. */
void controller_metrics_write(struct controller *c, struct writer *out);

/* When the metadata log is open. */
void controller_metrics_start(struct controller *c);
void controller_metrics_close(struct controller *c);

/* Returns how many partitions of `image` get a new leader by these records. */
uint32_t controller_metrics_count_elections(const struct meta_image *image,
                                            const struct meta_batch *batch);

/* A decision is about to be passed to Raft. */
void controller_metrics_on_decision(struct controller *c, uint64_t index, uint32_t elections,
                                    uint32_t unclean_count);
void controller_metrics_on_effect(struct controller *c, const struct raft_effect *e);

#endif
