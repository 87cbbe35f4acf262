/* events.h -- turns the observations of the watch and the results of records into events. An event
 * says only what is known, and is reported once. */
#ifndef CLI_DEMO_EVENTS_H
#define CLI_DEMO_EVENTS_H

#include "cli/demo/types.h"

void events_update(struct demo *d);

/* The callback of a level's producer. */
void events_on_delivery(void *level, const struct delivery *result);

/* Reports what is still held back, at the end of the run. */
void events_finish(struct demo *d);

/* NULL: the broker is not watched. */
struct replica_state *events_replica(struct demo *d, int32_t broker);

bool events_has_running_replica(const struct demo *d);

/* Returns whether each broker that is up has answered a request from that time or later. */
bool events_have_answers(const struct demo *d, uint64_t since_ns);

#endif
