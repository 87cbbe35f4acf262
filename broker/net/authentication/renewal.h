/* renewal.h -- applies the TLS settings in the metadata (security/config/renewable_keys.h) to the
 * contexts of the process. Only the first shard does this.
 *
 * Settings that cannot be loaded change only the revocations. They are tried again until they are
 * replaced, because the file may come later. After the first attempt, the context is marked as
 * current, which the other shards wait for. */
#ifndef BROKER_NET_AUTHENTICATION_RENEWAL_H
#define BROKER_NET_AUTHENTICATION_RENEWAL_H

#include "broker/net/authentication/types.h"

/* Returns the time of the next attempt. */
uint64_t renewal_turn(struct shard *s, bool image_changed);
void renewal_on_job(struct shard *s, struct job *job);

void renewal_open(struct shard *s);
void renewal_close(struct shard *s);

#endif
