/* status.h -- serves the controller's status over HTTP: /health, /metrics, /status.
 *
 * turn.c calls it on the controller's thread. */
#ifndef CONTROLLER_STATUS_H
#define CONTROLLER_STATUS_H

#include "controller/internal.h"

/* A limit for the writer that holds the largest text. */
#define STATUS_MAX_BYTES (16u * 1024 * 1024)

void status_on_request(struct controller *c, const struct env_event *event);

/* Appends the metrics in Prometheus's text format. No series names a topic or a group. */
void status_write_metrics(struct controller *c, struct writer *out);

/* Appends one JSON object. */
void status_write_status(struct controller *c, struct writer *out);

/* Returns true if the controller has started and knows a leader. */
bool status_is_healthy(const struct controller *c);

#endif
