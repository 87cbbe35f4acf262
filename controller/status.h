/* status.h -- serves the controller's status over HTTP: /health, /metrics, /status.
 *
 * turn.c calls it on the controller's thread. */
#ifndef CONTROLLER_STATUS_H
#define CONTROLLER_STATUS_H

#include "controller/internal.h"

void status_on_request(struct controller *c, const struct env_event *event);

#endif
