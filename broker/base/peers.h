/* peers.h -- opens and authenticates connections to other brokers, for fetchers and calls.
 *
 * A shard connects to the other broker's inter-broker listener, with the settings of its own
 * listener of that name. So brokers can change their inter-broker listener one at a time.
 *
 *   peer_dial() -> TLS -> SaslHandshake -> SaslAuthenticate ... -> NODE_DONE -> ReplicaHello
 *
 * The owner of a connection sends nothing while peer_is_pending(), and passes all frames to
 * peer_on_frame(). After NODE_FAILED it closes the connection; the cause is logged. The
 * SASL session does not expire after ReplicaHello.
 */
#ifndef BROKER_BASE_PEERS_H
#define BROKER_BASE_PEERS_H

#include "broker/base/options.h"
#include "proto/msg/replica_hello.h"
#include "security/nodes/dial.h"

struct peer_conn {
    struct node_dial dial;
    int32_t response_count; /* To the requests of SASL. */
};

/* Returns the connection. 0: `broker` is NULL, or has no listener that this broker can use. */
uint64_t peer_dial(struct node_auth *a, struct peer_conn *p, const struct broker_options *options,
                   const struct meta_broker *broker, uint32_t tag);

MUST_USE enum node_step peer_on_connected(struct node_auth *a, struct peer_conn *p);
MUST_USE enum node_step peer_on_frame(struct node_auth *a, struct peer_conn *p, struct slice frame);

/* Returns the first request after authentication. It points into `self`. */
struct replica_hello_request peer_hello(const struct meta_broker *self);

/* Logs an error of ReplicaHello if the configuration is its cause. */
void peer_on_hello_error(struct node_auth *a, const struct peer_conn *p, int16_t error);

/* It does not close the connection. */
void peer_close(struct peer_conn *p);

static inline bool peer_is_pending(const struct peer_conn *p)
{
    return p->dial.is_pending;
}

#endif
