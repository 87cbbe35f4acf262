/* sock_tls.h -- renews the TLS contexts that an actor uses, and logs TLS failures.
 *
 * Runs on the actor's thread. At each interval, a job checks the files of each context. When the
 * trust of a context has changed, another job checks the peers of its connections, and those that
 * are no longer trusted are closed. */
#ifndef COMMON_NET_SOCK_TLS_H
#define COMMON_NET_SOCK_TLS_H

#include "common/net/sock.h"

/* A listener or connection uses the context. It is renewed from now until tls_close(). */
void sock_tls_use(struct socks *s, struct tls_context *context);

/* The handshake of the connection is complete. */
void sock_tls_on_open(struct sock *c);

/* Closes the connection and returns false if its peer, which has a certificate, is no longer
 * trusted. */
bool sock_tls_recheck(struct sock *c);

/* Counts a failure and logs it. Each cause has a limit on its log lines. */
void sock_tls_report(const struct sock *c, struct tls_context *context, bool is_handshake,
                     const struct tls_failure *failure);

/* Returns the time of the next call. */
uint64_t sock_tls_on_time(struct socks *s, uint64_t now_ms);

/* Processes the result of a job. Returns false if the job is another one. */
bool sock_tls_on_job(struct socks *s, struct job *job);

/* No job may be running. */
void sock_tls_close(struct socks *s);

#endif
