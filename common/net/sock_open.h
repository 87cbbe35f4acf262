/* sock_open.h -- opens connections: listeners, outgoing connections and their timeouts.
 *
 * Runs on the actor's thread. */
#ifndef COMMON_NET_SOCK_OPEN_H
#define COMMON_NET_SOCK_OPEN_H

#include "common/net/sock.h"

/* Binds a listening socket. Returns 0 and a descriptor, or -ERR_X. Uses no shared state. */
MUST_USE int sock_bind(const struct env_endpoint *at, int *fd);

/* Takes over a connection, with its descriptor, that another actor has accepted for this one. */
void sock_take(struct socks *s, const struct handed *handed);

MUST_USE int sock_listen(struct socks *s, const struct env_endpoint *at);
void sock_listeners_close(struct socks *s);

uint64_t sock_dial(struct socks *s, const struct env_endpoint *to);

/* Handles expired timeouts. Returns the time of the next call, or ENV_NEVER. */
uint64_t sock_on_time(struct socks *s, uint64_t now_ms);

#endif
