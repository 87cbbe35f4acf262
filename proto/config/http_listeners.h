/* http_listeners.h -- reads a key that lists http://host:port and https://host:port. */
#ifndef PROTO_CONFIG_HTTP_LISTENERS_H
#define PROTO_CONFIG_HTTP_LISTENERS_H

#include <stdint.h>

#include "common/base/err.h"

struct node_http_listener;
struct server_config;

#define REGISTRY_LISTENERS_KEY "schema.registry.listeners"

/* Appends up to NODE_HTTP_MAX entries to the *count in `out`. No address may be there twice. */
MUST_USE int node_http_listeners(struct server_config *c, const char *key,
                                 struct node_http_listener *out, uint32_t *count);

#endif
