/* staleness.h -- decides whether the shard's ACLs are recent enough to be used.
 *
 *   (1) ACLs are not used if the image's last confirmation (state/confirmation.h) is older than
 *       authorizer.max.staleness.ms.
 *   (2) They are not used while the image shows this broker as fenced. The controllers do not wait
 *       for a fenced broker, but they unfence it only after it has applied its fencing. So an image
 *       that shows it as unfenced again has every change that was completed meanwhile.
 */
#ifndef BROKER_NET_AUTHORIZATION_STALENESS_H
#define BROKER_NET_AUTHORIZATION_STALENESS_H

#include "broker/state/state.h"

/* These functions need an authorizer. */
bool staleness_allows_acls(const struct shard *s);

/* Call it after the image or the session has changed, before requests are handled. */
void staleness_update(struct shard *s);

/* Logs a change. Returns the time of the next call. */
uint64_t staleness_turn(struct shard *s);

#endif
