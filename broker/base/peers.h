/* peers.h -- opens and authenticates connections to other brokers. Any shard may call it. */
#ifndef BROKER_BASE_PEERS_H
#define BROKER_BASE_PEERS_H

#include "broker/base/options.h"
#include "proto/msg/replica_hello.h"

/* Connects to the broker's inter-broker listener. Returns 0 if it has none, or `broker` is NULL. */
uint64_t peer_dial(struct env *env, const struct broker_options *options,
                   const struct meta_broker *broker, uint32_t tag);

/* Returns the first request on such a connection. It points into `self`. */
struct replica_hello_request peer_hello(const struct meta_broker *self);

#endif
