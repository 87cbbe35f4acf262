/* configure_tier.h -- the keys of tiered storage. main.c calls it before the actors start. */
#ifndef BROKER_CONFIGURE_TIER_H
#define BROKER_CONFIGURE_TIER_H

#include "broker/base/options.h"
#include "proto/config/config.h"

/* Fills in `t`, and opens t->store if one is configured; the caller closes it. Sends no request.
 * Returns 0, or -ERR_INVALID with c->error. */
MUST_USE int broker_configure_tier(struct server_config *c, char *const *environment,
                                   struct tier_options *t);

#endif
