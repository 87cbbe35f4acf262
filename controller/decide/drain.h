/* drain.h -- decision to drain a broker: it stays a follower but leads nothing, so that it can be
 * removed. Pure.
 *
 * A broker is drained while its own configuration BROKER_DRAINED is true. The setting survives
 * restarts of the broker. Its replicas stay in their ISRs. Another member of the ISR takes over
 * leadership wherever one can (partitions.h), now and whenever a replica joins the ISR.
 */
#ifndef CONTROLLER_DECIDE_DRAIN_H
#define CONTROLLER_DECIDE_DRAIN_H

#include "controller/decide/refusal.h"

/* Asks the broker to hand over all partitions that it leads. The caller sets the configuration
 * itself. The request is refused, with the names of the partitions, if no other replica is in sync,
 * or if the remaining ones would be fewer than min.insync.replicas without this broker. */
struct refusal decide_drain(const struct meta_image *image, int32_t id, struct decision *d);

/* Decides the next slice of the handovers (decision.h), which may be empty. */
void decide_drain_handovers(const struct meta_image *image, int32_t id, struct decision *d);

#endif
