/* gate.h -- the steps between a decoded frame and its handler: authenticate, apply quotas,
 * authorize. No request of a connection reaches a handler in another way.
 *
 * The shard calls these functions on its thread. request.c calls the gate through struct gate_ops.
 */
#ifndef BROKER_NET_GATE_H
#define BROKER_NET_GATE_H

#include "broker/net/request.h"

void gate_open(struct shard *s);

/* Returns the time of the next turn. */
uint64_t gate_turn(struct shard *s, bool image_changed);

/* Sets the metrics of the steps. */
void gate_count(const struct shard *s, struct shard_metrics *out);

/* Returns false if the job is not one of the gate's. */
bool gate_on_job(struct shard *s, struct job *job);

/* Call it after the connections and requests are closed. */
void gate_close(struct shard *s);

#endif
