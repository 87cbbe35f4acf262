/* sock_names.h -- resolves the host names of outgoing connections. On the actor's thread.
 *
 * A host may get another address at any time, and a name server may be slow or down. So:
 *
 *   (1) Every connection starts a lookup, or shares the one that is running for its name.
 *   (2) Each lookup has its own thread. It delays neither other names nor the end of the process.
 *   (3) The last addresses of a name are kept until a name server says that it does not exist. They
 *       are for connections that cannot wait for the lookup.
 */
#ifndef COMMON_NET_SOCK_NAMES_H
#define COMMON_NET_SOCK_NAMES_H

#include "common/net/sock.h"

/* Adds the addresses of a host. It blocks unless `flags` have AI_NUMERICHOST. Returns 0,
 * -ERR_ABSENT, or -ERR_AGAIN if no name server has answered. Uses no shared state. */
int sock_look_up(const char *host, int flags, int family, struct host_addresses *found);

/* `found` is empty after a failure. -ERR_AGAIN is as above; -ERR_LIMIT: no thread or descriptor. */
typedef void sock_resolved_fn(struct sock *c, int rc, const struct host_addresses *found);

/* Sets c->dial->to to the last addresses of the name. Calls `on_resolved` when the lookup ends, if
 * `c` is still RESOLVING. After -ERR_LIMIT, that may be before this function returns. */
void sock_resolve(struct sock *c, const char *host, sock_resolved_fn *on_resolved);

void sock_names_close(struct socks *s);

#endif
