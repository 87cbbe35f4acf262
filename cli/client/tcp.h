/* tcp.h -- blocking TCP connections. */
#ifndef CLI_CLIENT_TCP_H
#define CLI_CLIENT_TCP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/bytes.h"
#include "common/base/err.h"

/* Copies the host of "host:port" or "[host]:port", and points *port to the port. */
bool tcp_split_address(const char *address, char *host, size_t host_size, const char **port);

/* Returns such an address, which the caller frees. */
char *tcp_join_address(struct slice host, int32_t port);

/* Connects to "host:port". Returns a blocking descriptor whose reads and writes have the same
 * timeout, or -ERR_ABSENT, -ERR_AGAIN. */
MUST_USE int tcp_dial(const char *address, uint32_t timeout_ms);

/* Transfer all bytes. They return 0, -ERR_AGAIN (timeout) or -ERR_ABSENT (the connection has
 * ended). */
MUST_USE int tcp_send(int fd, struct slice bytes);
MUST_USE int tcp_receive(int fd, void *to, size_t size);

void tcp_close(int fd);

/* Changes the timeout of reads and writes. */
void tcp_set_timeout(int fd, uint32_t timeout_ms);

#endif
