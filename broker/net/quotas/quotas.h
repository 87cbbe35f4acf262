/* quotas.h -- a step of the gate (broker/net/gate.h). */
#ifndef BROKER_NET_QUOTAS_QUOTAS_H
#define BROKER_NET_QUOTAS_QUOTAS_H

#include "broker/net/request.h"

void quotas_before_handler(struct shard *s, struct request *r, struct slice client_id);
void quotas_after_handler(struct shard *s, uint64_t conn);
void quotas_on_response(struct shard *s, struct request *r);
void quotas_on_post(struct shard *s, struct post *post);
void quotas_open(struct shard *s);
uint64_t quotas_turn(struct shard *s, bool image_changed);
void quotas_on_closed(struct shard *s, struct conn *c);
void quotas_close(struct shard *s);

#endif
