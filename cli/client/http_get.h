/* http_get.h -- a blocking GET, for the health and the status of nodes. It never uses a proxy.
 * Only the main thread uses it. */
#ifndef CLI_CLIENT_HTTP_GET_H
#define CLI_CLIENT_HTTP_GET_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"

/* Sends a GET request for `path` to `address` ("host:port", with or without "http://"). Returns the
 * HTTP status, or -ERR_ABSENT (connection refused or unknown host), -ERR_AGAIN (timeout),
 * -ERR_MALFORMED, -ERR_LIMIT (HTTP_TOO_LONG). *body, if requested, is zero-terminated; the caller
 * frees it. It is NULL on error. */
MUST_USE int http_get(const char *address, const char *path, uint32_t timeout_ms, char **body);

#define HTTP_TOO_LONG "the response is longer than 64 MiB, or its header than 64 KiB"

/* A node with an HTTP address. */
struct http_node {
    char name[32]; /* The name of a local node, or the address. */
    char address[288];
    bool is_installed; /* From installed.h: the cluster may have nodes on other hosts. */
};

#endif
