/* http_get.h -- a small blocking HTTP client, for the health and the status of nodes. Each request
 * uses a new connection. wire.h uses the TCP functions. */
#ifndef CLI_HTTP_GET_H
#define CLI_HTTP_GET_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/err.h"

/* Sends a GET request for `path` to `address` ("host:port", with or without "http://"). Returns the
 * HTTP status, or -ERR_ABSENT (connection refused or unknown host), -ERR_AGAIN (timeout),
 * -ERR_MALFORMED, -ERR_LIMIT (HTTP_TOO_LONG). *body, if requested, is zero-terminated; the caller
 * frees it. It is NULL on error. */
MUST_USE int http_get(const char *address, const char *path, uint32_t timeout_ms, char **body);

#define HTTP_TOO_LONG "the response is longer than 64 MiB, or its header than 64 KiB"

/* Copies the host of "host:port" or "[host]:port", and points *port to the port. */
bool tcp_split_address(const char *address, char *host, size_t host_size, const char **port);

/* Connects to "host:port". Returns a blocking descriptor whose reads and writes have the same
 * timeout, or -ERR_ABSENT, -ERR_AGAIN. */
MUST_USE int tcp_dial(const char *address, uint32_t timeout_ms);

/* Changes the timeout of reads and writes. */
void tcp_set_timeout(int fd, uint32_t timeout_ms);

#endif
