#include "controller/clients/client.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/voter_ids.h"
#include "security/acl/error_response.h"

#define LOG_LINES_MAX 5     /* Per window. */
#define REPLY_HEAD_BYTES 64 /* The bulk of a reply is not copied. */
#define ERROR_BYTES(size) ((size_t)(size)*128 + 64 * 1024)

void kafka_client_open(struct controller *c, struct controller_conn *conn)
{
    CHECK(conn->kind == CONN_UNIDENTIFIED);
    CHECK(conn->login == NULL);

    struct client *client = zeroed(sizeof *client);
    client->conn = conn;
    client->origin = conn->principal != NULL ? RPC_ORIGIN_AUTHENTICATED : RPC_ORIGIN_ANONYMOUS;
    STAILQ_INIT(&client->queue);
    TAILQ_INSERT_TAIL(&c->clients->all, client, link);
    conn->kind = CONN_CLIENT;
    conn->client = client;
    if (conn->listener != NULL && conn->listener->has_sasl) {
        CHECK(conn->principal == NULL);
        sasl_conn_init(&c->clients->logins, &client->login, client, conn->listener, NULL,
                       audit_host_of(conn->address));
    }
}

/* A frame may contain a password, or the keys of one. */
static void drop_frame(struct buf *frame)
{
    if (frame != NULL) crypto_wipe(frame->data, frame->size);
    buf_unref(frame);
}

static void end_request(struct client *client)
{
    drop_frame(client->frame);
    client->frame = NULL;
    client->body = client->header.client_id = (struct slice){0};
}

void client_release(struct controller *c, struct controller_conn *conn)
{
    struct client *client = conn->client;
    if (client == NULL) return;

    struct queued_frame *queued;
    while ((queued = STAILQ_FIRST(&client->queue)) != NULL) {
        STAILQ_REMOVE_HEAD(&client->queue, link);
        drop_frame(queued->frame);
        free(queued);
    }
    end_request(client);
    sasl_conn_close(&c->clients->logins, &client->login);
    buf_unref(client->last_response);
    TAILQ_REMOVE(&c->clients->all, client, link);
    free(client);
    conn->client = NULL;
}

void client_warn(struct controller *c, const struct controller_conn *conn, const char *format, ...)
{
    struct log_limit *limit = &c->clients->log_limit;
    uint32_t suppressed_count = log_limit_expire(limit, env_now_ms(c->env));
    if (suppressed_count > 0)
        log_warn(c->env, "%u more messages about clients were not logged", suppressed_count);
    if (!log_limit_allows(limit, env_now_ms(c->env), LOG_LINES_MAX)) return;

    char text[512];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    log_warn(c->env, "connection from %s: %s", conn->address, text);
}

bool client_image_is_recent(const struct controller *c)
{
    const struct security_options *o = c->options.node.security;
    uint64_t max_ms = o != NULL ? o->authorizer.staleness_max_ms : 0;
    if (c->is_leading) return true;
    if (!c->clients->was_current) return false;
    return max_ms == 0 || env_now_ms(c->env) - c->clients->current_ms <= max_ms;
}

/* ---- Responses. ---- */

/* Either `response` or `body` is used. Returns NULL if the version cannot carry the response. */
static struct buf *frame_of(const struct client *client, const void *response, struct slice body)
{
    const struct kafka_request_header *h = &client->header;
    struct writer out = writer_with(RPC_FRAME_MAX_BYTES);
    size_t start = kafka_response_begin(&out, h->api, h->version.number, h->correlation_id);
    int rc = response != NULL ? kafka_encode(h->api->response, h->version, response, &out) : 0;
    if (body.size > 0) write_slice(&out, body);
    if (rc == 0) rc = kafka_frame_end(&out, start, NULL, 0);
    struct buf *frame = rc == 0 ? buf_of(writer_slice(&out)) : NULL;
    writer_close(&out);
    return frame;
}

struct buf *client_encode(const struct client *client, const void *response)
{
    CHECK(response != NULL);
    return frame_of(client, response, (struct slice){0});
}

void kafka_client_close(struct controller *c, struct client *client, struct buf *response,
                        uint32_t delay_ms)
{
    CHECK(client->state != CLIENT_CLOSING);

    end_request(client);
    sasl_conn_abort(&c->clients->logins, &client->login);
    client->state = CLIENT_CLOSING;
    client->last_response = response;
    client->resume_ms = env_now_ms(c->env) + delay_ms;
}

void kafka_client_resume(struct client *client)
{
    CHECK(client->state == CLIENT_WAITING);
    end_request(client);
    client->state = CLIENT_READY;
}

void kafka_client_send(struct controller *c, struct client *client, struct buf *frame)
{
    CHECK(client->state == CLIENT_WAITING);
    if (frame == NULL) {
        kafka_client_close(c, client, NULL, 0);
        return;
    }
    env_send(c->env, client->conn->id, &(struct env_piece){.buf = frame, .size = frame->size}, 1);
    c->clients->has_grown = true;
    kafka_client_resume(client);
}

struct slice client_not_active(const struct controller *c, char out[CLIENT_MESSAGE_SIZE])
{
    if (known_leader(c) == RAFT_NOBODY || known_leader(c) == c->options.node_id)
        return slice_of_text("no active controller is known: is a majority of the controllers up?");

    (void)snprintf(out, CLIENT_MESSAGE_SIZE, "the active controller is node %u",
                   node_of_voter(known_leader(c)));
    return slice_of_text(out);
}

void client_fail(struct controller *c, struct client *client, int16_t error)
{
    const struct kafka_request_header *h = &client->header;
    char text[CLIENT_MESSAGE_SIZE];
    struct error_report report = {.code = error, .message = slice_of_text(kafka_error_text(error))};
    if (error == KAFKA_NOT_CONTROLLER) {
        report.message = client_not_active(c, text);
        /* In Kafka these are requests to the leader of the metadata partition. */
        if (h->api_key == KAFKA_API_ADD_RAFT_VOTER || h->api_key == KAFKA_API_REMOVE_RAFT_VOTER)
            report.code = KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    /* Not scratch memory: the caller may be using that. */
    struct arena arena = {.size = ERROR_BYTES(client->body.size)};
    arena.base = malloc(arena.size);
    CHECK(arena.base != NULL);
    void *request = arena_take(&arena, 1, h->api->request->size);
    const void *response = NULL;
    if (kafka_decode(h->api->request, h->version, client->body, &arena, request) == 0)
        response = error_response(h->api, h->version.number, request, &report, &arena);
    if (response == NULL)
        client_warn(c, client->conn, "closed: the %s request does not parse", h->api->name);
    kafka_client_send(c, client, response != NULL ? client_encode(client, response) : NULL);
    free(arena.base);
}

void client_on_reply(struct controller *c, struct client *client, struct slice reply)
{
    CHECK(client->state == CLIENT_WAITING);
    CHECK(reply.size > sizeof(uint32_t));

    struct rpc_msg msg;
    struct arena *arena = scratch(c, SCRATCH_FRAME, RPC_DECODE_BYTES(REPLY_HEAD_BYTES));
    struct slice frame = slice_of(reply.data + sizeof(uint32_t), reply.size - sizeof(uint32_t));
    CHECK(rpc_decode(frame, arena, &msg) == 0);
    CHECK(msg.kind == RPC_ADMIN_REPLY);

    /* Like a broker, the controller enforces the delay of a quota by not reading. */
    client->resume_ms = env_now_ms(c->env) + (uint64_t)msg.admin_reply.throttle_ms;
    if (msg.admin_reply.error != KAFKA_NONE)
        client_fail(c, client, msg.admin_reply.error);
    else
        kafka_client_send(c, client, frame_of(client, NULL, msg.admin_reply.body));
}
