/* pending.h -- the SASL exchanges in progress on a shard: their memory, number, time and jobs.
 *
 *   (1) A listener has a bounded number of connections that have not authenticated. For a further
 *       one, the oldest of the largest group of addresses is closed.
 *   (2) Few jobs are submitted at a time. The others wait here, and end with their connection.
 *   (3) Addresses take turns at the jobs, and re-authentications have a turn of their own.
 */
#ifndef BROKER_NET_AUTHENTICATION_PENDING_H
#define BROKER_NET_AUTHENTICATION_PENDING_H

#include "broker/net/authentication/types.h"

/* Gives the connection an exchange. It may close another connection. */
struct exchange *pending_begin(struct shard *s, struct conn *c);

/* Takes the exchange from its connection. It is freed, unless its job is running. */
void pending_end(struct shard *s, struct exchange *x);

/* From now on, the exchange has the handshake timeout to finish. */
void pending_start_timer(struct shard *s, struct exchange *x);

/* Closes a connection without waiting for its peer. */
void pending_drop(struct shard *s, struct conn *c);

/* Moves the exchange to the end of a list; NULL: out of its list. */
void pending_move(struct exchange *x, struct exchange_list *queue);

/* x->job.run must be set. pending_submit_jobs() submits it when its turn has come. */
void pending_queue_job(struct shard *s, struct exchange *x);
void pending_submit_jobs(struct shard *s);

/* Returns NULL if the connection was closed meanwhile. */
struct exchange *pending_on_job(struct shard *s, struct job *job);

void pending_open(struct shard *s);
void pending_close(struct shard *s);

#endif
