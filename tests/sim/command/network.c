/* The command's connections, in place of cli/client/tcp.c. */
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>

#include "cli/client/tcp.h"
#include "common/base/check.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/command/process.h"
#include "tests/sim/command/stand_ins.h"
#include "tests/sim/world/sim_guest.h"

#define SOCKETS_MAX 256
#define FRAME_MAX_BYTES (64u << 20)
#define HOST_ADDRESS 0x0a000001 /* Nothing connects to it: tcp_dial() takes names. */

struct socket {
    uint64_t conn; /* 0: the descriptor is free. */
    bool is_connected;
    enum env_reason end; /* ENV_REASON_NONE: it is open. */
    uint32_t timeout_ms;
    struct writer input;
    size_t read_size; /* Of the input. */
};

static struct socket sockets[SOCKETS_MAX];

static struct socket *socket_of(int fd)
{
    CHECK(fd >= 0 && fd < SOCKETS_MAX);
    CHECK(sockets[fd].conn != 0);
    return &sockets[fd];
}

void network_on_event(const struct env_event *event)
{
    struct socket *s = &sockets[event->tag];
    if (event->kind == ENV_CONNECTED) s->is_connected = true;
    if (event->kind == ENV_CLOSED) s->end = event->reason;
    if (event->kind != ENV_FRAME) return;

    CHECK(s->conn == event->conn);
    write_i32(&s->input, (int32_t)event->buf->size);
    write_slice(&s->input, buf_slice(event->buf));
    CHECK(writer_ok(&s->input));
    buf_unref(event->buf);
}

static void forget(struct socket *s)
{
    writer_close(&s->input);
    *s = (struct socket){0};
}

void network_close(void)
{
    for (size_t i = 0; i < SOCKETS_MAX; i++) forget(&sockets[i]);
}

void tcp_close(int fd)
{
    struct socket *s = socket_of(fd);
    if (s->end == ENV_REASON_NONE) env_close(process_current()->env, s->conn, true);
    forget(s);
}

void tcp_set_timeout(int fd, uint32_t timeout_ms)
{
    socket_of(fd)->timeout_ms = timeout_ms;
}

static bool is_dialled(void *socket)
{
    const struct socket *s = socket;
    return s->is_connected || s->end != ENV_REASON_NONE;
}

int tcp_dial(const char *address, uint32_t timeout_ms)
{
    int fd = 0;
    while (sockets[fd].conn != 0) CHECK(++fd < SOCKETS_MAX);
    const char *colon = strrchr(address, ':');
    if (colon == NULL) return -ERR_ABSENT;

    struct env_endpoint to = {.port = (uint16_t)strtoul(colon + 1, NULL, 10),
                              .tag = (uint32_t)fd,
                              .frame_max_bytes = FRAME_MAX_BYTES,
                              .dial_timeout_ms = timeout_ms};
    (void)snprintf(to.host, sizeof to.host, "%.*s", (int)(colon - address), address);
    struct socket *s = &sockets[fd];
    *s = (struct socket){.conn = env_dial(process_current()->env, &to),
                         .timeout_ms = timeout_ms,
                         .input = writer_with(2 * FRAME_MAX_BYTES)};
    bool is_late = !process_wait(is_dialled, s, timeout_ms * 1000ull);
    if (s->is_connected) return fd;

    is_late |= s->end == ENV_REASON_TIMEOUT;
    tcp_close(fd);
    return is_late ? -ERR_AGAIN : -ERR_ABSENT;
}

/* The send buffer has no limit. */
int tcp_send(int fd, struct slice bytes)
{
    const struct socket *s = socket_of(fd);
    if (s->end != ENV_REASON_NONE) return -ERR_ABSENT;

    env_send(process_current()->env, s->conn,
             &(struct env_piece){.buf = buf_of(bytes), .size = bytes.size}, 1);
    return 0;
}

struct receipt {
    const struct socket *socket;
    size_t size;
};

static bool has_arrived(void *receipt)
{
    const struct receipt *r = receipt;
    const struct socket *s = r->socket;
    return s->input.size - s->read_size >= r->size || s->end != ENV_REASON_NONE;
}

int tcp_receive(int fd, void *to, size_t size)
{
    struct socket *s = socket_of(fd);
    if (!process_wait(has_arrived, &(struct receipt){s, size}, s->timeout_ms * 1000ull))
        return -ERR_AGAIN;
    if (s->input.size - s->read_size < size) return -ERR_ABSENT;

    if (size > 0) memcpy(to, s->input.base + s->read_size, size);
    s->read_size += size;
    if (s->read_size < s->input.size) return 0;

    writer_reset(&s->input);
    s->read_size = 0;
    return 0;
}

int command_os_getaddrinfo(const char *host, const char *port, const struct addrinfo *wanted,
                           struct addrinfo **out)
{
    static struct sockaddr_in address = {.sin_family = AF_INET};
    static struct addrinfo found = {.ai_addr = (struct sockaddr *)&address};
    (void)port;
    (void)wanted;
    if (!sim_has_host(process_current()->cluster->sim, host)) return EAI_NONAME;

    address.sin_addr.s_addr = htonl(HOST_ADDRESS);
    *out = &found;
    return 0;
}

void command_os_freeaddrinfo(struct addrinfo *list)
{
    (void)list;
}

int command_os_http_curl_send(const struct http_client_request *request,
                              struct http_client_response *response)
{
    struct fs *fs = process_fs();
    return fs->ops->http(fs, request, response);
}
