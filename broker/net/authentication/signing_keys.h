/* signing_keys.h -- keeps the JWKS of each listener with OAUTHBEARER current. Each shard loads its
 * own, in a job. After a failure, the last set stays in use. */
#ifndef BROKER_NET_AUTHENTICATION_SIGNING_KEYS_H
#define BROKER_NET_AUTHENTICATION_SIGNING_KEYS_H

#include "broker/net/authentication/types.h"

/* Returns NULL if no set is loaded. */
struct jwks *signing_keys_of(const struct login_listener *l);

/* A token of the exchange has an unknown key. After JWKS_WAIT, the exchange waits for a load. */
enum jwks_advice signing_keys_wait(struct shard *s, struct exchange *x);
bool signing_keys_is_waiting(const struct exchange *x);

/* Returns the keys with which an exchange that has waited checks its token again. */
struct jwks *signing_keys_for_retry(struct exchange *x);

/* Returns the exchanges that have waited for this load. The caller must empty the list. */
struct exchange_list *signing_keys_on_job(struct shard *s, struct job *job);

/* Returns the time of the next load. */
uint64_t signing_keys_turn(struct shard *s);

void signing_keys_open(struct shard *s);
void signing_keys_close(struct shard *s);

#endif
