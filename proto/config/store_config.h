/* store_config.h -- reads the keys remote.log.storage.*, for brokers and `jackdaw restore`. */
#ifndef PROTO_CONFIG_STORE_CONFIG_H
#define PROTO_CONFIG_STORE_CONFIG_H

#include "common/store/store_options.h"
#include "proto/config/config.h"

#define STORE_KEY_URL "remote.log.storage.url"
#define STORE_KEY_ENABLE "remote.log.storage.system.enable"

/* The texts belong to `c`. */
struct store_options store_config_read(const struct server_config *c, char *const *environment);

#endif
