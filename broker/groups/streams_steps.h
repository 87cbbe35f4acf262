/* streams_steps.h -- the shell of the core of streams groups. kind_streams.c implements it, for
 * requests_streams.c. It runs on the group's shard. */
#ifndef BROKER_GROUPS_STREAMS_STEPS_H
#define BROKER_GROUPS_STREAMS_STEPS_H

#include "broker/groups/streams/streams.h"
#include "broker/groups/types.h"

/* Of group_request.creation: its version, and how long a heartbeat may wait for it. */
#define STREAMS_CREATION_VERSION 7
#define STREAMS_CREATION_MS 2000

/* Fills in the times, settings and topics of the event, passes it to the core, and stores the
 * changes. The entry stays. */
void entry_streams_step(struct group_entry *e, struct streams_event *event,
                        struct streams_effects *fx);

/* Converts an empty classic group, or a new one, for a heartbeat that joins. Its offsets stay. */
void entry_to_streams(struct group_entry *e, struct streams_event *event);

#endif
