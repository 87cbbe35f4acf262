/* The page and its routes below /api. README.md describes them. */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "common/base/version.h"
#include "proto/msg/cluster/metadata.h"
#include "proto/msg/data/list_offsets.h"
#include "security/acl/audit_event.h"
#include "web/json_response.h"
#include "web/json_text.h"
#include "web/page_data.h"
#include "web/rest/rest.h"

#define METADATA_AGE_MS 200
#define BOOTSTRAP_MAX 3
#define REGISTRY_ANSWER_MS 3000 /* The page gives up after 4 s. */
#define LOGIN_MAX_BYTES (64u * 1024)
#define SMALL_BODY_BYTES 4096
#define BODIES_MAX_BYTES (2 * WEB_PAGE_BODY_MAX_BYTES)

/* ---- Sessions. ---- */

static bool has_certificate(const struct exchange *x)
{
    return x->session != NULL && x->session->kind == SESSION_CERTIFICATE;
}

static bool has_user(const struct session *s)
{
    return s != NULL && s->user.size > 0;
}

/* Returns why nobody can use the page through this connection, or NULL. */
static const char *login_problem(const struct web *w, const struct exchange *x)
{
    bool is_refused = w->access == ACCESS_TLS && env_now_ms(w->env) < w->certificate_until_ms;
    if (has_certificate(x)) return NULL;
    if (w->access == ACCESS_CERTIFICATE || is_refused) return WEB_NO_CERTIFICATE;
    if (w->access == ACCESS_SASL && w->options->is_broker && w->mechanisms == 1u << SASL_GSSAPI)
        return "the brokers accept only Kerberos, and the page needs a password, a token or a "
               "client certificate";
    if (w->access == ACCESS_SASL) return exchange_is_private(w, x) ? NULL : WEB_NOT_PRIVATE;
    if (w->broker_count == 0 && !w->options->is_broker &&
        security_authenticates(w->options->node->security->controller_listener))
        return "no broker is registered yet, so no login can be checked";
    return NULL;
}

/* Whether the page may ask the active controller instead of a broker. Only brokers check logins,
 * and the node never lends its own credentials, so neither listener may need any. */
static bool reaches_controller(const struct web *w)
{
    const struct listener_security *l = w->options->node->security->controller_listener;
    return w->controller.port != 0 && w->broker_count > 0 && w->access == ACCESS_OPEN &&
           l != NULL && security_protocol_of(l) == SECURITY_PLAINTEXT;
}

static bool has_serving_broker(const struct web *w)
{
    uint32_t i = 0;
    while (i < w->broker_count && w->brokers[i].is_fenced) i++;
    return i < w->broker_count;
}

static void write_bootstrap(const struct web *w, bool is_on_host, uint32_t count_max,
                            struct writer *out)
{
    uint32_t count = 0;
    put_text(out, "[");
    for (uint32_t i = 0; i < 2 * w->broker_count && count < count_max; i++) {
        const struct web_broker *b = &w->brokers[i % w->broker_count];
        struct web_address a;
        if (b->is_fenced != (i >= w->broker_count)) continue; /* Fenced brokers come last. */
        if (!listeners_client_address(&w->options->rules, w->access, b, is_on_host, &a)) continue;

        put_text(out, count++ > 0 ? ",{\"host\":" : "{\"host\":");
        put_string(out, slice_of_text(a.host));
        put_format(out, ",\"port\":%u,\"has_tls\":%s}", a.port, a.has_tls ? "true" : "false");
    }
    put_text(out, "]");
}

static void write_state(struct web *w, struct exchange *x, const struct session *s,
                        const char *problem)
{
    bool needs_login = w->access == ACCESS_SASL;
    struct writer *out = &x->out;
    put_format(out,
               "{\"node_id\":%d,\"role\":\"%s\",\"version\":\"%s\",\"applied_index\":%" PRIu64
               ",\"wall_ms\":%" PRId64 ",\"login\":\"%s\",\"login_problem\":",
               w->options->node_id, w->options->is_broker ? "broker" : "controller",
               node_version, w->index, env_wall_ms(w->env),
               problem != NULL ? "unavailable"
               : needs_login   ? "required"
               : has_user(s)   ? "certificate"
                               : "none");
    put_string(out, problem != NULL ? slice_of_text(problem) : (struct slice){0});
    put_text(out, ",\"mechanisms\":[");
    const char *comma = "";
    for (enum sasl_mechanism m = 0; needs_login && m < SASL_MECHANISM_COUNT; m++) {
        if (m == SASL_GSSAPI) continue; /* A browser cannot give the page a ticket. */
        if (w->mechanisms != 0 && (w->mechanisms >> m & 1) == 0) continue;
        put_format(out, "%s\"%s\"", comma, sasl_name_of(m));
        comma = ",";
    }
    put_text(out, "],\"user\":");
    put_string(out, has_user(s) ? writer_slice(&s->user) : (struct slice){0});

    uint32_t count_max = problem == NULL && (has_user(s) || !needs_login) ? BOOTSTRAP_MAX : 0;
    put_format(out, ",\"has_schemas\":%s", count_max > 0 && w->has_schemas ? "true" : "false");
    put_format(out, ",\"reaches_controller\":%s,\"has_serving_broker\":%s",
               reaches_controller(w) ? "true" : "false", has_serving_broker(w) ? "true" : "false");
    put_text(out, ",\"bootstrap\":{\"local\":");
    write_bootstrap(w, true, count_max, out);
    put_text(out, ",\"remote\":");
    write_bootstrap(w, false, count_max, out);
    put_text(out, "}}");
    exchange_respond_json(w, x);
}

static void write_session(struct web *w, struct exchange *x, const struct session *s)
{
    write_state(w, x, has_certificate(x) ? x->session : s, login_problem(w, x));
}

static void on_session(struct web *w, struct exchange *x)
{
    write_session(w, x, w->access == ACCESS_SASL ? web_session_of_cookie(w, x) : NULL);
}

static void on_logged_in(struct web *w, struct exchange *x, void *response)
{
    struct session *earlier = web_session_of_cookie(w, x);
    if (earlier != NULL) web_session_end(w, earlier, "the user has logged in again");
    web_session_on_checked(w, x->session, response);
    web_session_set_cookie(x, x->session);
    write_session(w, x, x->session);
}

static struct slice string_of(json_t *object, const char *name)
{
    json_t *value = json_object_get(object, name);
    return slice_of(json_string_value(value), json_string_length(value));
}

/* Returns the subject of a JSON Web Token, for display. The broker verifies the token. */
static void write_subject(struct slice token, struct writer *out)
{
    json_t *claims = web_token_claims(token);
    struct slice subject = string_of(claims, "sub");
    bool is_usable = subject.size > 0 && subject.size <= SASL_NAME_MAX;
    write_slice(out, is_usable ? subject : slice_of_text("token"));
    json_decref(claims);
}

static void begin_login(struct web *w, struct exchange *x, struct slice user, struct slice secret,
                        uint32_t mechanisms)
{
    struct slice name = string_of(x->json, "mechanism");
    enum sasl_mechanism m;
    if (name.data != NULL) mechanisms &= sasl_mechanism_of(name, &m) ? 1u << m : 0;
    if (mechanisms == 0) {
        exchange_fail(w, x, 400,
                      "mechanism: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512 is expected "
                      "with a password, and OAUTHBEARER with a token");
    } else if (user.size == 0 || user.size > SASL_NAME_MAX || secret.size == 0) {
        exchange_fail(w, x, 400, "user and password, or token, are expected");
    } else if ((x->session = web_session_open(w, SESSION_COOKIE, user, secret, mechanisms)) ==
               NULL) {
        exchange_fail(w, x, 503, "too many logins are in progress");
    } else {
        web_session_check(w, x, on_logged_in, NULL);
    }
}

static void on_login(struct web *w, struct exchange *x)
{
    struct slice token = string_of(x->json, "token"), password = string_of(x->json, "password");
    struct writer subject = writer_with(PRINCIPAL_MAX);
    if (token.size > 0) write_subject(token, &subject);
    if (w->access != ACCESS_SASL) {
        exchange_fail(w, x, 400, "the brokers need no login");
    } else if (token.size > 0) {
        begin_login(w, x, writer_slice(&subject), token, 1u << SASL_OAUTHBEARER);
    } else {
        begin_login(w, x, string_of(x->json, "user"), password, WEB_PASSWORD_MECHANISMS);
    }
    writer_close(&subject);
    if (token.size > 0) crypto_wipe((void *)(uintptr_t)token.data, token.size);
    if (password.size > 0) crypto_wipe((void *)(uintptr_t)password.data, password.size);
}

static void on_logout(struct web *w, struct exchange *x)
{
    struct session *s = web_session_of_cookie(w, x);
    if (s != NULL) web_session_end(w, s, "the user has logged out");
    web_session_set_cookie(x, NULL);
    write_session(w, x, NULL);
}

/* ---- Kafka's requests. ---- */

static const struct kafka_api *find_api(struct slice name)
{
    /* clang-format off */
    static const int16_t read_only[] = {
        KAFKA_API_METADATA,           KAFKA_API_DESCRIBE_CLUSTER,
        KAFKA_API_DESCRIBE_QUORUM,    KAFKA_API_DESCRIBE_FEATURES,
        KAFKA_API_DESCRIBE_CONFIGS,   KAFKA_API_DESCRIBE_LOG_DIRS,
        KAFKA_API_LIST_OFFSETS,       KAFKA_API_LIST_GROUPS,
        KAFKA_API_DESCRIBE_GROUPS,    KAFKA_API_CONSUMER_GROUP_DESCRIBE,
        KAFKA_API_OFFSET_FETCH,       KAFKA_API_DESCRIBE_PRODUCERS,
        KAFKA_API_LIST_TRANSACTIONS,  KAFKA_API_DESCRIBE_TRANSACTIONS,
        KAFKA_API_DESCRIBE_EVENTS,    KAFKA_API_LIST_PARTITION_REASSIGNMENTS,
        KAFKA_API_DESCRIBE_NODE,      KAFKA_API_DESCRIBE_ACTIVITY,
        KAFKA_API_DESCRIBE_ACLS,      KAFKA_API_DESCRIBE_CLIENT_QUOTAS,
        KAFKA_API_SHARE_DESCRIBE,     KAFKA_API_DESCRIBE_SHARE_OFFSETS,
        KAFKA_API_DESCRIBE_SHARES,    KAFKA_API_STREAMS_DESCRIBE,
        KAFKA_API_DESCRIBE_BALANCE,   KAFKA_API_DESCRIBE_USER_SCRAM_CREDENTIALS,
        KAFKA_API_LIST_CONFIG_RESOURCES, KAFKA_API_DESCRIBE_CLIENT_METRICS,
        KAFKA_API_DESCRIBE_TIERS,     KAFKA_API_DESCRIBE_MIRRORS,
        KAFKA_API_DESCRIBE_TOPIC_PARTITIONS,
    };
    /* clang-format on */
    for (size_t i = 0; i < sizeof read_only / sizeof read_only[0]; i++) {
        const struct kafka_api *api = kafka_api_find(read_only[i]);
        if (slice_equal(name, slice_of_text(api->name))) return api;
    }
    return NULL;
}

/* A firewall may admit more hosts to this port, for monitoring, than to the brokers' listeners. */
static bool may_see_records(const struct web *w, const struct exchange *x)
{
    return has_user(x->session) || x->is_local || w->options->allows_open_records;
}

static bool names_users(const struct kafka_api *api)
{
    return api->key == KAFKA_API_DESCRIBE_ACLS || api->key == KAFKA_API_DESCRIBE_CLIENT_QUOTAS ||
           api->key == KAFKA_API_DESCRIBE_USER_SCRAM_CREDENTIALS ||
           api->key == KAFKA_API_DESCRIBE_CLIENT_METRICS;
}

static bool is_for_controller(const struct kafka_api *api)
{
    return api->key == KAFKA_API_DESCRIBE_CLUSTER || api->key == KAFKA_API_DESCRIBE_QUORUM ||
           api->key == KAFKA_API_DESCRIBE_EVENTS || api->key == KAFKA_API_DESCRIBE_BALANCE ||
           api->key == KAFKA_API_DESCRIBE_TOPIC_PARTITIONS ||
           api->key == KAFKA_API_LIST_PARTITION_REASSIGNMENTS;
}

static void refuse_without_login(struct web *w, struct exchange *x, const char *what)
{
    exchange_fail(w, x, 403,
                  "without a login, this node shows %s only to clients on its own host or in its "
                  "own container, and this request is from %.*s; on a trusted network, add HTTP to "
                  "this node's allow.unauthenticated.listeners",
                  what, SLICE_TEXT(audit_host_of(x->address)));
}

static void on_kafka_response(struct web *w, struct exchange *x, void *response)
{
    json_write_message(x->schema, response, &x->out);
    exchange_respond_json(w, x);
}

static void on_kafka(struct web *w, struct exchange *x)
{
    struct slice name = string_of(x->json, "api");
    const struct kafka_api *api = find_api(name);
    if (api == NULL) {
        exchange_fail(w, x, 400, "api: %s is not one of the read-only APIs", SASL_QUOTE(name));
        return;
    }
    if (names_users(api) && !may_see_records(w, x)) {
        refuse_without_login(w, x, "users, ACLs and quotas");
        return;
    }
    if (json_is_true(json_object_get(x->json, "to_controller"))) x->node = WEB_CONTROLLER_NODE;
    if (x->node == WEB_CONTROLLER_NODE && !(reaches_controller(w) && is_for_controller(api))) {
        exchange_fail(w, x, 400, "to_controller: this node sends %s only to brokers", api->name);
        return;
    }
    json_t *version = json_object_get(x->json, "version");
    json_int_t number = json_is_integer(version) ? json_integer_value(version) : -1;
    bool is_given = version != NULL && !json_is_null(version);
    if (is_given && (number < api->version_min || number > api->version_max)) {
        exchange_fail(w, x, 400, "version: %s has the versions %d to %d", api->name,
                      api->version_min, api->version_max);
        return;
    }
    void *request = exchange_read(w, x, api->request, json_object_get(x->json, "request"));
    if (request == NULL) return;

    /* A version without this field cannot be encoded then, so it creates no topic either. */
    if (api->key == KAFKA_API_METADATA)
        ((struct metadata_request *)request)->allow_auto_topic_creation = false;
    if (api->key == KAFKA_API_LIST_OFFSETS)
        ((struct list_offsets_request *)request)->replica_id = -1;
    x->schema = api->response;
    web_call_start(w, x,
                   (struct web_call){.api = api,
                                     .request = request,
                                     .version = (int16_t)number,
                                     .node = x->node,
                                     .on_response = on_kafka_response});
}

/* ---- The schema registry. ---- */

static void on_registry_response(struct web *w, struct exchange *x, int status, struct slice body)
{
    put_format(&x->out, "{\"status\":%d,\"body\":", status);
    put_string(&x->out, body);
    put_text(&x->out, "}");
    exchange_respond_json(w, x);
}

static void on_registry(struct web *w, struct exchange *x)
{
    struct slice target = string_of(x->json, "target");
    if (target.size == 0 || target.data[0] != '/' || json_object_size(x->json) != 1) {
        exchange_fail(w, x, 400, "only target is expected: the path and query of a GET request");
        return;
    }
    x->deadline_ms = earlier_of(x->deadline_ms, env_now_ms(w->env) + REGISTRY_ANSWER_MS);
    web_registry_call(w, x, HTTP_GET, target, (struct slice){0}, on_registry_response);
}

/* ---- Routing. ---- */

enum route_kind { ROUTE_STATE, ROUTE_LOGOUT, ROUTE_LOGIN, ROUTE_DATA };

static const struct route {
    const char *path;
    enum route_kind kind;
    exchange_fn *handle;
} routes[] = {
    {"/api/session", ROUTE_STATE, on_session},
    {"/api/login", ROUTE_LOGIN, on_login},
    {"/api/logout", ROUTE_LOGOUT, on_logout},
    {"/api/kafka", ROUTE_DATA, on_kafka},
    {"/api/records", ROUTE_DATA, fetches_on_records},
    {"/api/registry", ROUTE_DATA, on_registry},
    {"/api/scan", ROUTE_DATA, fetches_on_scan},
    {"/api/timestamps", ROUTE_DATA, fetches_on_timestamps},
};

static const struct route *route_of(const struct exchange *x)
{
    for (size_t i = 0; i < sizeof routes / sizeof routes[0]; i++) {
        if (slice_equal(x->request.path, slice_of_text(routes[i].path))) return &routes[i];
    }
    return NULL;
}

/* Parsed JSON can take 80 times the memory of its text, and is kept until its exchange is freed. */
static bool has_room_to_parse(const struct web *w, size_t size)
{
    if (size <= SMALL_BODY_BYTES) return true;

    const struct exchange *x;
    TAILQ_FOREACH(x, &w->exchanges, link) size += x->is_parsed ? x->body.size : 0;
    return size <= BODIES_MAX_BYTES;
}

/* Sets x->json and x->node. False: the exchange has failed. */
static bool read_body(struct web *w, struct exchange *x)
{
    json_error_t error;
    x->is_parsed = true;
    x->json = json_loadb((const char *)x->body.data, x->body.size,
                         JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &error);
    if (!json_is_object(x->json)) {
        /* The parser's message would quote the body, which may have a password. */
        exchange_fail(w, x, 400, "the body is not a JSON object (at byte %d)",
                      x->json == NULL ? error.position : 0);
        return false;
    }
    json_t *node = json_object_get(x->json, "node");
    json_int_t id = json_is_integer(node) ? json_integer_value(node) : -1;
    if (node != NULL && !json_is_null(node) && (id < 0 || id > INT32_MAX)) {
        exchange_fail(w, x, 400, "node: the ID of a broker, or null, is expected");
        return false;
    }
    x->node = id < 0 ? WEB_ANY_NODE : (int32_t)id;
    (void)json_object_del(x->json, "node");
    return true;
}

static bool shows_records(const struct route *route)
{
    return route->handle == fetches_on_records || route->handle == fetches_on_scan ||
           route->handle == on_registry;
}

static void dispatch(struct web *w, struct exchange *x)
{
    const struct route *route = route_of(x);
    const char *problem = login_problem(w, x);
    if (route->kind == ROUTE_DATA && !has_certificate(x))
        x->session = w->access == ACCESS_SASL ? web_session_of_cookie(w, x) : &w->anonymous;

    if (route->kind == ROUTE_STATE || route->kind == ROUTE_LOGOUT) {
        route->handle(w, x);
    } else if (problem != NULL) {
        exchange_fail(w, x, 401, "%s", problem);
    } else if (route->kind == ROUTE_DATA && x->session == NULL) {
        exchange_fail(w, x, 401, "a login is required");
    } else if (route->kind == ROUTE_LOGIN && x->body.size > LOGIN_MAX_BYTES) {
        exchange_fail(w, x, 413, "the body exceeds %u bytes", LOGIN_MAX_BYTES);
    } else if (shows_records(route) && !may_see_records(w, x)) {
        refuse_without_login(w, x, route->handle == on_registry ? "schemas" : "records");
    } else if (!has_room_to_parse(w, x->body.size)) {
        exchange_fail(w, x, 503, "too many large requests are in progress");
    } else if (read_body(w, x)) {
        route->handle(w, x);
    }
}

static void on_certificate_checked(struct web *w, struct exchange *x, void *response)
{
    web_session_on_checked(w, x->session, response);
    dispatch(w, x);
}

static void on_certificate_failed(struct web *w, struct exchange *x, int status, const char *text)
{
    if (route_of(x)->kind == ROUTE_STATE) {
        write_state(w, x, NULL, text);
    } else {
        exchange_fail(w, x, status, "%s", text);
    }
}

/* A certificate needs no login: its first request waits for a broker to accept it. */
static void on_brokers_known(struct web *w, struct exchange *x)
{
    if (!web_session_of_certificate(w, x)) {
        exchange_fail(w, x, 503, "too many logins are in progress");
    } else if (x->session != NULL && x->session->checked_ms == 0) {
        web_session_check(w, x, on_certificate_checked, on_certificate_failed);
    } else {
        dispatch(w, x);
    }
}

void api_on_request(struct web *w, struct exchange *x)
{
    const struct http_request *r = &x->request;
    const struct route *route = route_of(x);
    bool is_get = r->method == HTTP_GET || r->method == HTTP_HEAD;
    bool wants_get = route == NULL || route->kind == ROUTE_STATE;
    x->is_api = r->path.size >= 5 && memcmp(r->path.data, "/api/", 5) == 0;
    if (route == NULL && !slice_equal(r->path, slice_of_text("/"))) {
        exchange_fail(w, x, 404,
                      "not found; the routes are /, /health, /ready, /metrics and /status");
    } else if (!exchange_check_host(w, x)) {
        return;
    } else if (wants_get ? !is_get : r->method != HTTP_POST) {
        (void)snprintf(x->header, sizeof x->header, "Allow: %s\r\n",
                       wants_get ? "GET, HEAD" : "POST");
        exchange_fail(w, x, 405, "the method must be %s", wants_get ? "GET" : "POST");
    } else if (!http_origin_is_own(r, x->listener->has_tls)) {
        exchange_fail(w, x, 403, "the Origin header does not match the Host header");
    } else if (!wants_get && !http_is_json(r->content_type)) {
        exchange_fail(w, x, 400, "Content-Type must be application/json");
    } else if (route == NULL) {
        x->policy = web_page_policy;
        exchange_respond(w, x, 200, "text/html; charset=utf-8", slice_of(web_page, web_page_size));
    } else {
        questions_renew_brokers(w, x, route->kind == ROUTE_DATA ? METADATA_AGE_MS : 0,
                                on_brokers_known);
    }
}
