/* HTTP connections. Each has one request at a time, and is not read while that is answered. */
#include <stdarg.h>
#include <stdio.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/tls/tls_context.h"
#include "web/json_request.h"
#include "web/json_text.h"
#include "web/state.h"

#define CONNS_MAX 128
_Static_assert(WEB_CALLS_MAX < CONNS_MAX, "/health must get a connection");
#define INPUT_MAX_BYTES (4u * 1024 * 1024)   /* A request, and what one turn reads after it. */
#define QUEUED_MAX_BYTES (64u * 1024 * 1024) /* Of all responses that clients have not read. */
#define IDLE_MS 30000
#define READ_MS 5000 /* For the first byte, and from there to the end of the request. */
#define ANSWER_MS 10000
#define SEND_MS 30000
#define ARENA_MIN_BYTES 4096
#define ARENA_BYTES_PER_BYTE 16

#define GUARD_HEADERS                                                \
    "X-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n" \
    "Referrer-Policy: no-referrer\r\nCross-Origin-Resource-Policy: same-origin\r\n"
#define CLOSED_POLICY "default-src 'none'; frame-ancestors 'none'"

void server_listen(struct web *w)
{
    const struct node_options *node = w->options->node;
    for (uint32_t i = 0; i < node->http_count; i++) {
        const struct node_http_listener *l = &node->http[i];
        struct env_endpoint at = {.port = l->port,
                                  .tag = i,
                                  .is_http = true,
                                  .tls = l->has_tls ? w->options->https->tls_context : NULL};
        memcpy(at.host, l->host, sizeof at.host);
        int rc = env_listen(w->env, &at);
        if (rc == 0) continue;

        char why[ENV_HOST_MAX + 128];
        (void)snprintf(why, sizeof why, "http.listeners: cannot listen on %s:%u: %s", at.host,
                       at.port, err_text(rc));
        env_halt(w->env, why);
        return;
    }
}

/* ---- Connections. ---- */

static struct http_conn *find_conn(const struct web *w, uint64_t id)
{
    struct http_conn *c = TAILQ_FIRST(&w->conns);
    while (c != NULL && (c->id != id || c->phase == CONN_ENDED)) c = TAILQ_NEXT(c, link);
    return c;
}

static void end_conn(struct web *w, struct http_conn *c, bool flush_first)
{
    if (c->phase != CONN_ENDED) env_close(w->env, c->id, flush_first);
    c->phase = CONN_ENDED;
}

static bool is_idle(struct web *w, const struct http_conn *c)
{
    return c->phase == CONN_READING && c->was_answered && c->input.size == 0 &&
           env_queued_bytes(w->env, c->id) == 0;
}

/* Closes an idle connection, or else the oldest one that does not wait for a broker. There is one,
 * because there are fewer calls than connections. So no client can keep a new connection out. */
static void make_room(struct web *w)
{
    struct http_conn *idle = NULL, *oldest = NULL;
    uint32_t count = 0;
    for (struct http_conn *c = TAILQ_FIRST(&w->conns); c != NULL; c = TAILQ_NEXT(c, link)) {
        if (c->phase == CONN_ENDED) continue;
        count++;
        if (idle == NULL && is_idle(w, c)) idle = c;
        if (oldest == NULL && (c->exchange == NULL || c->exchange->call.api == NULL)) oldest = c;
    }
    if (count < CONNS_MAX) return;

    struct http_conn *victim = idle != NULL ? idle : oldest;
    CHECK(victim != NULL);
    struct exchange *x = victim->exchange;
    end_conn(w, victim, false);
    if (x != NULL) exchange_fail(w, x, 503, "there are too many connections");
}

void server_on_accepted(struct web *w, const struct env_event *e)
{
    CHECK(e->tag < w->options->node->http_count);
    make_room(w);
    struct http_conn *c = zeroed(sizeof *c);
    c->id = e->conn;
    c->listener = &w->options->node->http[e->tag];
    c->is_local = strncmp(e->address, "127.", 4) == 0 || strncmp(e->address, "[::1]:", 6) == 0;
    c->input = writer_with(INPUT_MAX_BYTES);
    c->deadline_ms = env_now_ms(w->env) + READ_MS;
    TAILQ_INSERT_TAIL(&w->conns, c, link);
}

/* The response is sent, or little of it is left. */
static void on_sent(struct web *w, struct http_conn *c)
{
    if (c->closes) {
        end_conn(w, c, true);
        return;
    }
    c->phase = CONN_READING;
    c->has_news = c->input.size > 0;
    c->deadline_ms = env_now_ms(w->env) + (c->has_news ? READ_MS : IDLE_MS);
    w->is_dirty |= c->has_news;
    if (!c->has_news) env_pause(w->env, c->id, false);
}

static void on_bytes(struct web *w, struct http_conn *c, struct buf *bytes)
{
    if (c->phase == CONN_READING && c->input.size == 0)
        c->deadline_ms = env_now_ms(w->env) + READ_MS;
    /* The headers are parsed again only if they may be complete or too long. */
    c->has_news |= c->input.size == 0 || c->request_size > 0 ||
                   c->input.size + bytes->size >= HTTP_HEAD_MAX_BYTES ||
                   memchr(bytes->data, '\n', bytes->size) != NULL;
    write_slice(&c->input, buf_slice(bytes));
    crypto_wipe(bytes->data, bytes->size);
    if (!writer_ok(&c->input)) end_conn(w, c, false);
}

bool server_on_event(struct web *w, const struct env_event *e)
{
    struct http_conn *c = find_conn(w, e->conn);
    if (c == NULL) return false;

    if (e->kind == ENV_FRAME) on_bytes(w, c, e->buf);
    if (e->kind == ENV_CLOSED) c->phase = CONN_ENDED;
    if (e->kind == ENV_DRAINED && c->phase == CONN_SENDING) on_sent(w, c);
    return true;
}

/* ---- Responses. ---- */

static void send_bytes(struct web *w, const struct http_conn *c, struct slice bytes)
{
    if (bytes.size == 0) return;
    env_send(w->env, c->id, &(struct env_piece){.buf = buf_of(bytes), .size = bytes.size}, 1);
}

static bool has_room_for(struct web *w, size_t size)
{
    uint64_t queued = 0;
    if (size <= ENV_LOW_WATER_BYTES) return true;
    for (struct http_conn *c = TAILQ_FIRST(&w->conns); c != NULL; c = TAILQ_NEXT(c, link))
        queued += env_queued_bytes(w->env, c->id);
    return queued < QUEUED_MAX_BYTES;
}

static void send_response(struct web *w, struct http_conn *c, const struct exchange *x, int status,
                          const char *type, struct slice body)
{
    struct writer head = writer_with(HTTP_HEAD_MAX_BYTES);
    put_format(&head, "HTTP/1.1 %d %s\r\nContent-Type: %s\r\nContent-Length: %zu\r\n", status,
               http_status_text(status), type, body.size);
    char date[HTTP_DATE_SIZE];
    http_date(env_wall_ms(w->env), date);
    put_format(&head, "Date: %s\r\n", date);
    put_text(&head, GUARD_HEADERS "Content-Security-Policy: ");
    put_text(&head, x->policy != NULL ? x->policy : CLOSED_POLICY);
    put_text(&head, x->request.keeps_alive ? "\r\n" : "\r\nConnection: close\r\n");
    put_text(&head, x->header);
    put_text(&head, "\r\n");
    CHECK(writer_ok(&head));
    send_bytes(w, c, writer_slice(&head));
    writer_close(&head);
    if (x->request.method != HTTP_HEAD) send_bytes(w, c, body);

    c->exchange = NULL;
    c->was_answered = true;
    c->closes = !x->request.keeps_alive;
    c->phase = CONN_SENDING;
    c->deadline_ms = env_now_ms(w->env) + SEND_MS;
    if (env_queued_bytes(w->env, c->id) <= ENV_LOW_WATER_BYTES) on_sent(w, c);
}

void exchange_end_call(struct web *w, struct exchange *x)
{
    if (x->call.api == NULL) return;

    x->call.api = NULL;
    for (struct web_peer *p = TAILQ_FIRST(&w->peers); p != NULL; p = TAILQ_NEXT(p, link)) {
        if (p->exchange == x) p->exchange = NULL;
    }
}

void exchange_respond(struct web *w, struct exchange *x, int status, const char *type,
                      struct slice body)
{
    CHECK(!x->is_ended);
    if (!has_room_for(w, body.size)) {
        exchange_fail(w, x, 503, "too many large responses are being sent");
        return;
    }
    exchange_end_call(w, x);
    x->on_answer = NULL;
    x->session = NULL;
    x->is_ended = true;
    struct http_conn *c = find_conn(w, x->conn);
    if (c != NULL) send_response(w, c, x, status, type, body);
}

void exchange_respond_json(struct web *w, struct exchange *x)
{
    if (writer_ok(&x->out)) {
        exchange_respond(w, x, 200, "application/json", writer_slice(&x->out));
    } else {
        exchange_fail(w, x, 502, "the response exceeds %u bytes; ask for less",
                      WEB_RESPONSE_MAX_BYTES);
    }
}

void exchange_fail(struct web *w, struct exchange *x, int status, const char *format, ...)
{
    char text[WEB_TEXT_SIZE];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);

    struct writer out = writer_with(8 * sizeof text);
    if (x->is_api) {
        put_text(&out, "{\"error\":");
        put_string(&out, slice_of_text(text));
        put_text(&out, "}");
    } else {
        put_text(&out, text);
        put_text(&out, "\n");
    }
    exchange_respond(w, x, status, x->is_api ? "application/json" : "text/plain",
                     writer_slice(&out));
    writer_close(&out);
}

bool exchange_is_private(const struct web *w, const struct exchange *x)
{
    return x->listener->has_tls || x->is_local || w->options->allows_plaintext_login;
}

bool exchange_check_host(struct web *w, struct exchange *x)
{
    if (http_host_is_allowed(x->request.host, w->options->host_names)) return true;

    exchange_fail(w, x, 403,
                  "this node does not know the host name %s; add it to http.allowed.hosts",
                  SASL_QUOTE(x->request.host));
    return false;
}

/* ---- Requests. ---- */

void *exchange_read(struct web *w, struct exchange *x, const struct schema *schema, json_t *json)
{
    if (x->arena.base == NULL) {
        x->arena.size = ARENA_MIN_BYTES + ARENA_BYTES_PER_BYTE * x->body.size;
        x->arena.base = malloc(x->arena.size);
        CHECK(x->arena.base != NULL);
    }
    char why[JSON_WHY_SIZE];
    void *message = arena_take(&x->arena, 1, schema->size);
    CHECK(message != NULL);
    int rc = json_read_message(schema, json, &x->arena, message, why);
    if (rc != 0) exchange_fail(w, x, rc == -ERR_LIMIT ? 413 : 400, "%s", why);
    return rc == 0 ? message : NULL;
}

static struct exchange *new_exchange(struct web *w, struct http_conn *c)
{
    struct exchange *x = zeroed(sizeof *x);
    x->conn = c->id;
    x->listener = c->listener;
    x->is_local = c->is_local;
    x->deadline_ms = env_now_ms(w->env) + ANSWER_MS;
    x->out = writer_with(WEB_RESPONSE_MAX_BYTES);
    TAILQ_INSERT_TAIL(&w->exchanges, x, link);
    c->exchange = x;
    c->phase = CONN_ANSWERING;
    c->deadline_ms = ENV_NEVER;
    env_pause(w->env, c->id, true);
    return x;
}

static void refuse(struct web *w, struct http_conn *c, int status, struct slice path)
{
    struct exchange *x = new_exchange(w, c);
    x->is_api = path.size >= 5 && memcmp(path.data, "/api/", 5) == 0;
    if (status == 413) {
        exchange_fail(w, x, status, "the body exceeds %u bytes", HTTP_BODY_MAX_BYTES);
    } else if (status == 431) {
        exchange_fail(w, x, status, "the headers exceed %u bytes", HTTP_HEAD_MAX_BYTES);
    } else {
        exchange_fail(w, x, status, "%s",
                      status == 411 ? "a body needs Content-Length"
                                    : "not a valid HTTP request; HTTP/1.1 needs one Host header");
    }
}

/* After a start, a broker's metadata may deny a certificate that its file accepts. Returns false
 * if the exchange has ended. */
static bool check_certificate(struct web *w, struct exchange *x)
{
    const struct listener_security *https = w->options->https;
    if (!x->listener->has_tls || https->tls.client_auth == TLS_CLIENT_AUTH_NONE) return true;

    bool is_early = w->options->is_broker && !tls_context_is_current(https->tls_context);
    struct env_certificate certificate;
    enum env_peer peer = env_peer_certificate(w->env, x->conn, &certificate);
    if (peer == ENV_PEER_ANONYMOUS || (peer == ENV_PEER_CERTIFIED && !is_early)) return true;
    bool is_probe = slice_equal(x->request.path, slice_of_text("/health")) ||
                    slice_equal(x->request.path, slice_of_text("/ready"));
    if (peer == ENV_PEER_CERTIFIED && is_probe) return true;

    exchange_fail(w, x, 503,
                  "this broker accepts certificates when it has the TLS settings of the metadata");
    return false;
}

static struct exchange *begin_exchange(struct web *w, struct http_conn *c)
{
    struct exchange *x = new_exchange(w, c);
    struct writer *input = &c->input;
    x->bytes = buf_of(slice_of(input->base, c->request_size));
    input->size -= c->request_size;
    memmove(input->base, input->base + c->request_size, input->size);
    crypto_wipe(input->base + input->size, c->request_size);
    c->request_size = 0;
    if (input->size == 0) {
        writer_close(input);
        *input = writer_with(INPUT_MAX_BYTES);
    }
    int status = http_parse(buf_slice(x->bytes), &x->request);
    CHECK(status == HTTP_PARSED);
    /* Moving the rest after each of many pipelined requests would take quadratic time. */
    if (input->size > HTTP_HEAD_MAX_BYTES) x->request.keeps_alive = false;
    x->body = slice_of(x->bytes->data + x->request.head_size, x->request.body_size);
    env_count_http_request(w->env);
    return check_certificate(w, x) ? x : NULL;
}

struct exchange *server_read(struct web *w, struct http_conn *c)
{
    if (c->phase != CONN_READING || !c->has_news) return NULL;

    c->has_news = false;
    if (c->request_size == 0) {
        struct http_request r;
        int status = http_parse(writer_slice(&c->input), &r);
        if (status != HTTP_PARSED && status != HTTP_INCOMPLETE) {
            refuse(w, c, status, r.path);
            return NULL;
        }
        if (status == HTTP_PARSED) c->request_size = r.head_size + r.body_size;
        if (r.expects_continue && c->input.size < c->request_size)
            send_bytes(w, c, slice_of_text("HTTP/1.1 100 Continue\r\n\r\n"));
    }
    if (c->request_size > 0 && c->input.size >= c->request_size) return begin_exchange(w, c);

    env_pause(w->env, c->id, false);
    return NULL;
}

void server_run(struct web *w)
{
    uint64_t now_ms = env_now_ms(w->env);
    for (struct http_conn *c = TAILQ_FIRST(&w->conns); c != NULL; c = TAILQ_NEXT(c, link)) {
        if (c->deadline_ms <= now_ms) end_conn(w, c, false);
    }
    for (struct exchange *x = TAILQ_FIRST(&w->exchanges); x != NULL; x = TAILQ_NEXT(x, link)) {
        exchange_fn *on_answer = x->on_answer;
        if (on_answer != NULL && x->patience_ms <= now_ms) {
            x->on_answer = NULL;
            on_answer(w, x);
        } else if (on_answer != NULL && x->deadline_ms <= now_ms) {
            exchange_fail(w, x, 503, "this node does not answer");
        }
    }
}

/* ---- The end. ---- */

static void free_conn(struct web *w, struct http_conn *c)
{
    TAILQ_REMOVE(&w->conns, c, link);
    sasl_wipe(&c->input);
    free(c);
}

static void free_exchange(struct web *w, struct exchange *x)
{
    TAILQ_REMOVE(&w->exchanges, x, link);
    if (x->bytes != NULL) crypto_wipe(x->bytes->data, x->bytes->size);
    buf_unref(x->bytes);
    json_decref(x->json);
    free(x->arena.base);
    writer_close(&x->out);
    free(x);
}

uint64_t server_sweep(struct web *w)
{
    uint64_t next_ms = ENV_NEVER;
    for (struct http_conn *c = TAILQ_FIRST(&w->conns), *next; c != NULL; c = next) {
        next = TAILQ_NEXT(c, link);
        if (c->phase == CONN_ENDED) {
            free_conn(w, c);
        } else {
            next_ms = earlier_of(next_ms, c->deadline_ms);
        }
    }
    for (struct exchange *x = TAILQ_FIRST(&w->exchanges), *next; x != NULL; x = next) {
        next = TAILQ_NEXT(x, link);
        if (x->is_ended) {
            free_exchange(w, x);
        } else {
            next_ms = earlier_of(next_ms, x->deadline_ms);
            if (x->on_answer != NULL) next_ms = earlier_of(next_ms, x->patience_ms);
        }
    }
    return next_ms;
}

void server_end_all(struct web *w)
{
    for (struct http_conn *c = TAILQ_FIRST(&w->conns); c != NULL; c = TAILQ_NEXT(c, link))
        end_conn(w, c, false);
}

void server_close(struct web *w)
{
    for (struct http_conn *c = TAILQ_FIRST(&w->conns), *next; c != NULL; c = next) {
        next = TAILQ_NEXT(c, link);
        free_conn(w, c);
    }
    for (struct exchange *x = TAILQ_FIRST(&w->exchanges), *next; x != NULL; x = next) {
        next = TAILQ_NEXT(x, link);
        free_exchange(w, x);
    }
}
