#include "cli/client/tcp.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <stdbool.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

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

static int last_error(void)
{
    return errno == EAGAIN || errno == EWOULDBLOCK ? -ERR_AGAIN : -ERR_ABSENT;
}

int tcp_send(int fd, struct slice bytes)
{
    while (bytes.size > 0) {
        ssize_t put = send(fd, bytes.data, bytes.size, MSG_NOSIGNAL);
        if (put < 0 && errno == EINTR) continue;
        if (put < 0) return last_error();
        bytes = slice_of(bytes.data + put, bytes.size - (size_t)put);
    }
    return 0;
}

int tcp_receive(int fd, void *to, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t got = recv(fd, (uint8_t *)to + done, size - done, 0);
        if (got < 0 && errno == EINTR) continue;
        if (got <= 0) return got < 0 ? last_error() : -ERR_ABSENT;
        done += (size_t)got;
    }
    return 0;
}

void tcp_close(int fd)
{
    (void)close(fd);
}
