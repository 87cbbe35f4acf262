/* connection_rates.h -- passes the limits on new connections to the environment, which enforces
 * them for the whole process. Only one shard of a broker calls it. */
#ifndef BROKER_NET_QUOTAS_CONNECTION_RATES_H
#define BROKER_NET_QUOTAS_CONNECTION_RATES_H

#include "broker/state/state.h"

/* Sets the limits of the configuration and of the image. */
void connection_rates_set(struct shard *s);

/* The broker's keys that the image sets; 0: it does not. */
struct connection_limits {
    uint32_t rate;
    uint32_t count;
    uint32_t count_per_address;
};

struct connection_limits connection_limits_of(const struct shard *s);

/* Logs the limits of listeners that cannot be enforced as they are configured. */
void connection_rates_warn(struct shard *s);

#endif
