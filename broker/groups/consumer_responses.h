/* consumer_responses.h -- encodes the responses to members of consumer protocol groups.
 * steps.c and the request handlers call it on the group's shard. The response is stored in
 * the request. */
#ifndef BROKER_GROUPS_CONSUMER_RESPONSES_H
#define BROKER_GROUPS_CONSUMER_RESPONSES_H

#include "broker/groups/types.h"

/* Prepares the response to the event's request, from the group's current state. */
void consumer_prepare_response(struct groups *gs, struct group_request *req,
                               const struct group_entry *e, const struct consumer_event *event,
                               const struct consumer_effects *fx);

/* Refuses a heartbeat that has not reached a group. */
void consumer_refuse_heartbeat(struct groups *gs, struct group_request *req, int16_t error,
                               const char *message);

#endif
