/* handler.h -- what the shard calls for CallRegistry, beside its handler. See services.h. */
#ifndef BROKER_API_REGISTRY_HANDLER_H
#define BROKER_API_REGISTRY_HANDLER_H

#include "broker/state/state.h"

bool registry_calls_serve(struct shard *s, uint64_t *next_ms);
bool registry_calls_on_post(struct shard *s, struct post *post);

/* The controllers have answered auto_create_schemas_topic(). NULL: they were not reached. */
void registry_calls_on_created(struct shard *s, struct request *r, const struct buf *response);

#endif
