/* streams_topics.h -- creates the internal topics of a streams group, with the rights of the member
 * whose heartbeat has found them missing. That heartbeat waits for the result on its home shard,
 * and reports a failure to the group's owner and in its status.
 *
 *   conn -> owner -> conn -> controller link -> conn; after a failure: -> owner -> conn */
#ifndef BROKER_API_STREAMS_TOPICS_H
#define BROKER_API_STREAMS_TOPICS_H

#include "broker/state/state.h"

/* Call it for a group request that is back from its owner. False: the caller answers it. */
bool streams_topics_create(struct shard *s, struct coordinator_request *req);

/* Continues that request. `created` is the response to CreateTopics, or NULL. */
void streams_topics_on_created(struct shard *s, struct request *r, const struct buf *created);

#endif
