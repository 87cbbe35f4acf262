/* authentication.h -- a step of the gate (broker/net/gate.h). */
#ifndef BROKER_NET_AUTHENTICATION_AUTHENTICATION_H
#define BROKER_NET_AUTHENTICATION_AUTHENTICATION_H

#include "broker/net/request.h"

bool authentication_on_accepted(struct shard *s, struct conn *c);
bool authentication_on_frame(struct shard *s, struct conn *c, struct buf *frame);
bool authentication_admits(struct shard *s, struct request *r);
bool authentication_on_job(struct shard *s, struct job *job);
void authentication_endpoint(struct shard *s, uint32_t listener, struct env_endpoint *at);
void authentication_open(struct shard *s);
uint64_t authentication_turn(struct shard *s, bool image_changed);
void authentication_on_closed(struct shard *s, struct conn *c);
void authentication_close(struct shard *s);

#endif
