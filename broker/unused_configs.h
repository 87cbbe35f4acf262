/* unused_configs.h -- logs the keys in the metadata that have no effect on this broker. Only the
 * first shard logs, when its image is current. */
#ifndef BROKER_UNUSED_CONFIGS_H
#define BROKER_UNUSED_CONFIGS_H

#include "broker/state/state.h"

/* A key of a broker ("": of all brokers) has been set. */
void unused_configs_log(const struct shard *s, struct slice broker, struct slice name);

void unused_configs_log_all(const struct shard *s);

#endif
