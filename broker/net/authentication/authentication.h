/* authentication.h -- the first step of the gate (broker/net/gate.h): finds out who a client is.
 *
 * The shard's thread calls it. It sets `principal`, `origin` and `has_local_credential` of a
 * connection.
 *
 *   (1) While a connection has no principal, only ApiVersions reaches a handler.
 *   (2) A connection keeps its principal, at the same address in memory, until it is closed.
 *       Only a node can replace its own, before its first request (forwarded.h).
 */
#ifndef BROKER_NET_AUTHENTICATION_AUTHENTICATION_H
#define BROKER_NET_AUTHENTICATION_AUTHENTICATION_H

#include "broker/net/authentication/counters.h"
#include "broker/net/request.h"

/* Returns false if the caller must close the connection. */
bool authentication_on_accepted(struct shard *s, struct conn *c);

/* Returns true if it has taken the frame. It may then have closed the connection. */
bool authentication_on_frame(struct shard *s, struct conn *c, struct buf *frame);

/* Whether the requests of a client must wait, because the TLS settings of the metadata do not apply
 * to its certificate yet. No event reports the end of that. */
bool authentication_awaits_trust(const struct shard *s, const struct conn *c);

/* Returns false if the job is not its own. */
bool authentication_on_job(struct shard *s, struct job *job);

/* Adds TLS and the limits before authentication to the options of a listener. */
void authentication_endpoint(struct shard *s, uint32_t listener, struct env_endpoint *at);

struct authentication_counters authentication_counters(const struct shard *s);

void authentication_open(struct shard *s);
uint64_t authentication_turn(struct shard *s, bool image_changed);
void authentication_on_closed(struct shard *s, struct conn *c);
void authentication_close(struct shard *s);

#endif
