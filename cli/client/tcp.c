#include "cli/client/tcp.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#include "cli/base/text.h"

char *tcp_join_address(struct slice host, int32_t port)
{
    bool is_ipv6 = host.size > 0 && memchr(host.data, ':', host.size) != NULL;
    return format_text("%s%.*s%s:%d", is_ipv6 ? "[" : "", SLICE_TEXT(host), is_ipv6 ? "]" : "",
                       port);
}

bool tcp_split_address(const char *address, char *host, size_t host_size, const char **port)
{
    const char *scheme = strstr(address, "://");
    if (scheme != NULL) address = scheme + 3;
    const char *colon = strrchr(address, ':');
    if (colon == NULL || colon[1] == 0) return false;

    size_t size = (size_t)(colon - address);
    if (size >= 2 && address[0] == '[' && colon[-1] == ']') { /* [::1]:9092 */
        address++;
        size -= 2;
    }
    if (size >= host_size) return false;

    memcpy(host, address, size);
    host[size] = 0;
    if (size == 0) snprintf(host, host_size, "127.0.0.1");
    *port = colon + 1;
    return true;
}

void tcp_set_timeout(int fd, uint32_t timeout_ms)
{
    struct timeval limit = {.tv_sec = timeout_ms / 1000, .tv_usec = (timeout_ms % 1000) * 1000};
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &limit, sizeof limit);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit, sizeof limit);
}

static int connect_one(const struct addrinfo *to, uint32_t timeout_ms)
{
    int fd = socket(to->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (fd < 0) return -ERR_ABSENT;

    int rc = 0, error = 0;
    socklen_t error_size = sizeof error;
    if (connect(fd, to->ai_addr, to->ai_addrlen) != 0) {
        struct pollfd p = {.fd = fd, .events = POLLOUT};
        if (errno != EINPROGRESS) {
            rc = -ERR_ABSENT;
        } else if (poll(&p, 1, (int)timeout_ms) <= 0) {
            rc = -ERR_AGAIN;
        } else if (getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &error_size) != 0 || error != 0) {
            rc = -ERR_ABSENT;
        }
    }
    if (rc != 0) {
        close(fd);
        return rc;
    }
    int on = 1;
    (void)fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) & ~O_NONBLOCK);
    tcp_set_timeout(fd, timeout_ms);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return fd;
}

int tcp_dial(const char *address, uint32_t timeout_ms)
{
    char host[256];
    const char *port = NULL;
    if (!tcp_split_address(address, host, sizeof host, &port)) return -ERR_ABSENT;

    struct addrinfo want = {.ai_socktype = SOCK_STREAM}, *found = NULL;
    if (getaddrinfo(host, port, &want, &found) != 0) return -ERR_ABSENT;

    int fd = -ERR_ABSENT;
    for (const struct addrinfo *to = found; to != NULL && fd < 0; to = to->ai_next) {
        fd = connect_one(to, timeout_ms);
    }
    freeaddrinfo(found);
    return fd;
}
