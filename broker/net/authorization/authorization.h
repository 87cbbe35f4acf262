/* authorization.h -- a step of the gate (broker/net/gate.h). */
#ifndef BROKER_NET_AUTHORIZATION_AUTHORIZATION_H
#define BROKER_NET_AUTHORIZATION_AUTHORIZATION_H

#include "broker/net/request.h"

bool authorization_handle(struct shard *s, struct request *r, struct slice body,
                          request_handler *handler);
bool authorization_on_job(struct shard *s, struct job *job);
void authorization_open(struct shard *s);
uint64_t authorization_turn(struct shard *s, bool image_changed);
void authorization_on_closed(struct shard *s, struct conn *c);
void authorization_close(struct shard *s);

#endif
