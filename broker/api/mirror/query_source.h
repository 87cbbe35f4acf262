/* query_source.h -- the QuerySource requests of a shard, and the sources that it keeps for them.
 *
 * A source is kept for a short time after its last request, so a command logs in once. */
#ifndef BROKER_API_MIRROR_QUERY_SOURCE_H
#define BROKER_API_MIRROR_QUERY_SOURCE_H

#include "broker/state/state.h"

uint64_t source_queries_turn(struct shard *s); /* Returns the time of its next turn. */
void source_queries_close(struct shard *s);

#endif
