#include "cli/wire.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cli/http_get.h"
#include "common/check.h"
#include "proto/kafka_frame.h"
#include "proto/msg/api_versions.h"

#define ARENA_SIZE (32u << 20)
#define FRAME_SIZE_MAX (64u << 20)
#define HANDSHAKE_MS 500u

void wire_init(struct wire *w, const char *bootstrap, uint32_t timeout_ms)
{
    *w = (struct wire){.timeout_ms = timeout_ms};
    strings_list(&w->servers, bootstrap);
    w->arena.base = grow_memory(NULL, ARENA_SIZE);
    w->arena.size = ARENA_SIZE;
}

static void disconnect(struct wire *w)
{
    if (w->fd != 0) close(w->fd - 1);
    w->fd = 0;
}

void wire_close(struct wire *w)
{
    disconnect(w);
    strings_close(&w->servers);
    free(w->arena.base);
    free(w->response);
    *w = (struct wire){0};
}

const char *wire_error_text(int rc)
{
    if (rc == -ERR_ABSENT) return "connection failed or was closed";
    if (rc == -ERR_AGAIN) return "request timed out";
    if (rc == -ERR_DENIED)
        return "connection closed by the broker, which may not have reached a controller yet";
    return err_text(rc);
}

static int receive(int fd, void *to, size_t size)
{
    for (size_t done = 0; done < size;) {
        ssize_t got = recv(fd, (uint8_t *)to + done, size - done, 0);
        if (got < 0 && errno == EINTR) continue;
        if (got < 0 && (errno == EAGAIN || errno == EWOULDBLOCK)) return -ERR_AGAIN;
        if (got <= 0) return -ERR_ABSENT;
        done += (size_t)got;
    }
    return 0;
}

static int send_all(int fd, struct slice bytes)
{
    while (bytes.size > 0) {
        ssize_t put = send(fd, bytes.data, bytes.size, MSG_NOSIGNAL);
        if (put < 0 && errno == EINTR) continue;
        if (put < 0) return errno == EAGAIN || errno == EWOULDBLOCK ? -ERR_AGAIN : -ERR_ABSENT;
        bytes = slice_of(bytes.data + put, bytes.size - (size_t)put);
    }
    return 0;
}

/* Sends a request to the connected broker and receives the response into w->response. */
static int exchange(struct wire *w, struct slice request, struct slice *frame)
{
    uint8_t length_bytes[4];
    int fd = w->fd - 1;
    int rc = send_all(fd, request);
    rc = rc != 0 ? rc : receive(fd, length_bytes, sizeof length_bytes);
    if (rc != 0) return rc;

    struct reader r = reader_of(slice_of(length_bytes, sizeof length_bytes));
    uint32_t length = read_u32(&r);
    if (length > FRAME_SIZE_MAX) return -ERR_MALFORMED;

    w->response = grow_memory(w->response, length);
    *frame = slice_of(w->response, length);
    return receive(fd, w->response, length);
}

/* The kernel accepts connections for a broker that hangs. Brokers that do not answer ApiVersions in
 * time are skipped. */
static int handshake(struct wire *w)
{
    const struct kafka_api *api = kafka_api_find(KAFKA_API_API_VERSIONS);
    struct api_versions_request request = {0};
    struct writer out = writer_with(FRAME_SIZE_MAX);
    struct slice frame;
    size_t start = kafka_request_begin(&out, api, 0, 0, slice_of_text("jackdaw"));
    int rc = kafka_encode(api->request, kafka_api_version(api, 0), &request, &out);
    if (rc == 0) rc = kafka_frame_end(&out, start, NULL, 0);
    if (rc == 0) rc = exchange(w, writer_slice(&out), &frame);
    writer_close(&out);
    return rc;
}

static int dial(struct wire *w, uint32_t connect_ms)
{
    const char *server = w->servers.items[w->next];
    w->next = (w->next + 1) % w->servers.count;
    int fd = tcp_dial(server, connect_ms);
    if (fd < 0) return fd;
    w->fd = fd + 1;
    int rc = handshake(w);
    if (rc == 0) tcp_set_timeout(fd, w->timeout_ms);
    return rc;
}

/* Tries the brokers in turn until one answers. *was_sent: a broker may have executed the request.
 * -ERR_AGAIN: a broker did not answer. -ERR_DENIED: a broker accepted the connection and closed
 * it. */
static int try_all(struct wire *w, struct slice request, uint32_t connect_ms, bool *was_sent,
                   struct slice *frame)
{
    bool timed_out = false, was_closed = false;
    int rc = -ERR_ABSENT;
    for (size_t i = 0; i <= w->servers.count; i++) {
        bool is_new = w->fd == 0; /* An existing connection may end with its broker. */
        rc = w->fd != 0 ? 0 : dial(w, connect_ms);
        bool is_sent = rc == 0;
        *was_sent = *was_sent || is_sent;
        if (is_sent) rc = exchange(w, request, frame);
        if (rc == 0) return 0;
        was_closed = was_closed || (is_new && w->fd != 0 && rc == -ERR_ABSENT);
        timed_out = timed_out || rc == -ERR_AGAIN;
        disconnect(w);
    }
    if (timed_out) return -ERR_AGAIN;
    return was_closed ? -ERR_DENIED : rc;
}

static int decode(struct wire *w, const struct kafka_api *api, int16_t version, struct slice frame,
                  void *response)
{
    int32_t correlation_id = 0;
    struct slice body = {0};
    int rc = kafka_response_open(frame, api, version, &correlation_id, &body);
    if (rc != 0 || correlation_id != w->correlation_id) return -ERR_MALFORMED;

    w->arena.used = 0;
    return kafka_decode(api->response, kafka_api_version(api, version), body, &w->arena, response);
}

int wire_call(struct wire *w, int16_t api_key, int16_t version, const void *request, void *response)
{
    const struct kafka_api *api = kafka_api_find(api_key);
    CHECK(api != NULL);
    struct writer out = writer_with(FRAME_SIZE_MAX);
    struct slice frame = {0};
    w->correlation_id++;
    size_t start =
        kafka_request_begin(&out, api, version, w->correlation_id, slice_of_text("jackdaw"));
    int rc = kafka_encode(api->request, kafka_api_version(api, version), request, &out);
    if (rc == 0) rc = kafka_frame_end(&out, start, NULL, 0);
    if (rc == 0 && w->servers.count == 0) rc = -ERR_ABSENT;

    bool was_sent = false;
    uint32_t connect_ms = w->timeout_ms < HANDSHAKE_MS ? w->timeout_ms : HANDSHAKE_MS;
    if (rc == 0) rc = try_all(w, writer_slice(&out), connect_ms, &was_sent, &frame);
    if (rc == -ERR_AGAIN && !was_sent && connect_ms < w->timeout_ms)
        rc = try_all(w, writer_slice(&out), w->timeout_ms, &was_sent, &frame);
    writer_close(&out);
    if (rc == 0) rc = decode(w, api, version, frame, response);
    if (rc != 0) disconnect(w);
    return rc;
}
