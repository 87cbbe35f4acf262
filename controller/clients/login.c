#include "controller/clients/login.h"

#include <stdio.h>
#include <string.h>

#include "common/base/check.h"
#include "controller/net/conns.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/security/sasl_authenticate.h"
#include "proto/msg/security/sasl_handshake.h"

static bool has_sasl(const struct client *client)
{
    return client->conn->listener != NULL && client->conn->listener->has_sasl;
}

bool login_is_done(const struct client *client)
{
    return !has_sasl(client) || client->conn->principal != NULL;
}

/* ---- The log. ---- */

static void audit(struct controller *c, const struct controller_conn *conn, enum audit_kind kind,
                  const char *mechanism, const char *detail)
{
    struct audit_event e = {.kind = kind,
                            .address = audit_host_of(conn->address),
                            .listener = slice_of_text(conn->listener->name),
                            .mechanism = slice_of_text(mechanism)};
    if (conn->principal != NULL) e.principal = slice_of_text(conn->principal);
    if (detail != NULL) e.detail = slice_of_text(detail);
    audit_log_add(&c->audit, &e);
}

static void report(struct controller *c, struct client *client, const char *why)
{
    const struct controller_conn *conn = client->conn;
    if (!sasl_conn_take_report(&client->login)) return;

    node_auth_refuse(&c->auth, NODE_REFUSAL_CREDENTIALS, "refused %s on listener %s: %s",
                     conn->address, conn->listener->name, why);
    audit(c, conn, AUDIT_FAILED_LOGIN,
          has_sasl(client) ? sasl_conn_mechanism(&client->login) : "SSL", why);
}

static void refuse(struct controller *c, struct client *client, const char *why)
{
    report(c, client, why);
    kafka_client_close(c, client, NULL, client->conn->listener->failure_delay_ms);
}

/* ---- The end of sessions. ---- */

static void check_session(struct controller *c, struct client *client)
{
    struct controller_conn *conn = client->conn;
    const char *why = sasl_conn_problem(&c->clients->logins, &client->login, client_image(c),
                                        c->clients->sessions_index);
    if (why == NULL) return;

    audit(c, conn, AUDIT_SESSION_END, sasl_conn_mechanism(&client->login), why);
    client->has_ended = true;
    /* A user that deletes its own credential gets the response. */
    if (client->state != CLIENT_WAITING ||
        client->header.api_key != KAFKA_API_ALTER_USER_SCRAM_CREDENTIALS)
        conn_end(c, conn, true);
}

void logins_check_sessions(struct controller *c)
{
    struct clients *all = c->clients;
    /* A controller that stops leading drops the credentials that are not committed. */
    if (client_image(c)->security.revoked_index > all->sessions_index ||
        all->was_leading != c->is_leading || env_now_ms(c->env) >= all->logins.sessions_due_ms) {
        all->logins.sessions_due_ms = ENV_NEVER;
        for (struct client *client = TAILQ_FIRST(&all->all), *next; client != NULL; client = next) {
            next = TAILQ_NEXT(client, link);
            if (client->conn->principal != NULL && !client->has_ended) check_session(c, client);
        }
    }
    all->sessions_index = c->committed.index;
    all->was_leading = c->is_leading;
}

/* ---- SASL. ---- */

/* The image of the active controller has credentials that are not committed, so any index goes. */
static struct sasl_view view_of(const struct controller *c)
{
    struct sasl_view view = {.image = client_image(c), .index = UINT64_MAX};
    if (!client_image_is_recent(c))
        view.outdated = "this controller has no current metadata to check SCRAM credentials";
    return view;
}

static void on_accepted(struct controller *c, struct client *client, const struct sasl_result *r)
{
    struct controller_conn *conn = client->conn;
    if (conn->principal == NULL) conn->principal = strdup(client->login.principal);
    CHECK(conn->principal != NULL);
    client->origin = r->is_token ? RPC_ORIGIN_TOKEN : RPC_ORIGIN_AUTHENTICATED;
    conn_set_pending(c, conn, false);
    audit(c, conn, AUDIT_LOGIN, sasl_conn_mechanism(&client->login),
          r->text[0] != '\0' ? r->text : NULL);
}

static void carry_out(struct controller *c, struct client *client, const struct sasl_result *r)
{
    CHECK(client->state == CLIENT_WAITING);
    CHECK(r->action != SASL_HOLD);

    if (r->has_failed) report(c, client, r->text);
    if (r->action == SASL_ACCEPT) on_accepted(c, client, r);
    if (r->action == SASL_REFUSE)
        kafka_client_close(c, client, r->response, r->delay_ms);
    else if (r->response != NULL)
        kafka_client_send(c, client, r->response);
    else if (r->action == SASL_ACCEPT)
        kafka_client_resume(client);
}

void logins_on_job(struct controller *c, struct job *job)
{
    struct sasl_view view = view_of(c);
    struct sasl_result result;
    struct client *client = sasl_shell_on_job(&c->clients->logins, &view, job, &result);
    if (client != NULL) carry_out(c, client, &result);
}

static void take_frame(struct controller *c, struct client *client)
{
    struct sasl_view view = view_of(c);
    struct sasl_result result;
    conn_set_pending(c, client->conn, true);
    sasl_conn_on_frame(&c->clients->logins, &client->login, &view, buf_slice(client->frame),
                       scratch(c, SCRATCH_WORK, 0), &result);
    carry_out(c, client, &result);
}

bool login_takes_token(struct controller *c, struct client *client)
{
    if (client->login.exchange == NULL || !client->login.exchange->is_raw) return false;

    take_frame(c, client);
    return true;
}

/* On a listener without SASL, or in a session that cannot be renewed now. */
static void on_needless_request(struct controller *c, struct client *client)
{
    struct sasl_handshake_response handshake = {.error_code = KAFKA_ILLEGAL_SASL_STATE};
    struct sasl_authenticate_response authenticate = {.error_code = KAFKA_ILLEGAL_SASL_STATE,
                                                      .error_message =
                                                          slice_of_text("no login is in progress"),
                                                      .auth_bytes = slice_of("", 0)};
    if (!has_sasl(client))
        client_warn(c, client->conn,
                    "the listener does not use SASL; the client needs security.protocol=%s",
                    security_protocol_name(security_protocol_of(client->conn->listener)));
    if (client->header.api_key == KAFKA_API_SASL_HANDSHAKE)
        kafka_client_send(c, client, client_encode(client, &handshake));
    else
        kafka_client_send(c, client, client_encode(client, &authenticate));
}

bool login_takes_request(struct controller *c, struct client *client)
{
    int16_t key = client->header.api_key;
    struct slice frame = buf_slice(client->frame);
    switch (sasl_conn_screen(&client->login, frame, client->early_count, env_now_ms(c->env))) {
    case SASL_TAKE: take_frame(c, client); return true;
    case SASL_EXPIRED: refuse(c, client, SASL_EXPIRED_TEXT); return true;
    case SASL_PASS: break;
    }
    CHECK(login_is_done(client) || key == KAFKA_API_API_VERSIONS);
    client->early_count += !login_is_done(client);
    if (key != KAFKA_API_SASL_HANDSHAKE && key != KAFKA_API_SASL_AUTHENTICATE) return false;

    on_needless_request(c, client);
    return true;
}

void login_on_opened(struct controller *c, struct client *client)
{
    const struct controller_conn *conn = client->conn;
    if (conn->fingerprint == NULL) return;

    CHECK(!has_sasl(client));
    if (conn->principal != NULL) {
        audit(c, conn, AUDIT_LOGIN, "SSL", conn->fingerprint);
        return;
    }
    char why[NODE_WHY_SIZE];
    (void)snprintf(why, sizeof why, "ssl.principal.mapping.rules gives no name for certificate %s",
                   conn->fingerprint);
    refuse(c, client, why);
}
