#include "security/nodes/dial.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"

enum node_step node_dial_fail(struct node_auth *a, const struct node_dial *d, const char *why)
{
    node_auth_refuse(a, NODE_REFUSAL_SERVER, "cannot authenticate with %s: %s", d->name, why);
    return NODE_FAILED;
}

enum node_step node_dial_on_refused(struct node_auth *a, const struct node_dial *d,
                                    struct slice why)
{
    if (d->sasl != NULL) sasl_client_on_refused(d->sasl);
    node_auth_refuse(a, NODE_REFUSAL_BY_SERVER, "%s refuses this node: %.*s", d->name,
                     (int)(why.size < NODE_WHY_SIZE ? why.size : NODE_WHY_SIZE),
                     why.size > 0 ? (const char *)why.data : "");
    return NODE_FAILED;
}

static void close_sasl(struct node_dial *d)
{
    node_session_free((struct node_session){.client = d->sasl});
    d->sasl = NULL;
}

void node_dial_close(struct node_dial *d)
{
    close_sasl(d);
    *d = (struct node_dial){0};
}

static enum node_step become_done(struct node_auth *a, struct node_dial *d)
{
    close_sasl(d);
    d->is_pending = false;
    env_frame_max(a->env, d->conn, d->frame_max_bytes);
    return NODE_DONE;
}

/* With SASL, nodes are listed by their users and not by their certificates. A broker does not serve
 * the controllers' listener, so its configuration may not say that they require certificates. */
static bool names_nodes_by_certificate(const struct node_auth *a, const struct listener_security *l)
{
    if (!l->has_tls || l->has_sasl) return false;
    if (security_authenticates(l)) return true;
    return !l->is_served && a->options->node_principal_count > 0 &&
           node_auth_credentials(a, l)->principal[0] != '\0';
}

static enum node_step check_certificate(struct node_auth *a, struct node_dial *d)
{
    struct env_certificate certificate;
    char principal[PRINCIPAL_MAX], why[NODE_WHY_SIZE];
    enum env_peer peer = env_peer_certificate(a->env, d->conn, &certificate);
    /* Its ENV_CLOSED follows. Failing here would hide that reason from the caller. */
    if (peer == ENV_PEER_CLOSED) return NODE_CONTINUE;
    if (peer == ENV_PEER_ANONYMOUS) return node_dial_fail(a, d, "it has no certificate");
    if (!node_auth_map_subject(d->listener, certificate.subject, principal)) {
        (void)snprintf(why, sizeof why, "ssl.principal.mapping.rules gives no name for %.500s",
                       certificate.subject);
        return node_dial_fail(a, d, why);
    }
    if (!node_identity_allows(a, d->listener, principal, d->role, d->id, why))
        return node_dial_fail(a, d, why);
    return become_done(a, d);
}

static enum node_step begin_kerberos(struct node_auth *a, struct node_dial *d)
{
    d->sasl = node_jobs_take(&a->jobs, d->conn).client;
    if (d->sasl != NULL) return node_dial_on_state(a, d, d->sasl->state);

    struct node_session session = {.client = zeroed(sizeof *session.client)};
    struct sasl_login login = {.mechanism = SASL_GSSAPI,
                               .name = slice_of_text(d->host),
                               .kerberos = d->listener->kerberos};
    enum sasl_state state =
        sasl_client_begin(session.client, &login, (const uint8_t[SASL_RANDOM_SIZE]){0});
    CHECK(state == SASL_NEEDS_JOB);
    if (node_jobs_submit(&a->jobs, a->env, session, d->conn, d->tag)) return NODE_CONTINUE;
    return node_dial_fail(a, d, NODE_JOBS_FULL_TEXT);
}

static enum node_step begin_sasl(struct node_auth *a, struct node_dial *d)
{
    const struct listener_security *l = d->listener;
    if (l->login_mechanism == SASL_GSSAPI) return begin_kerberos(a, d);
    if (l->login.name == NULL) {
        char why[NODE_WHY_SIZE];
        (void)snprintf(why, sizeof why,
                       "the JAAS entry of this node's listener %s has no username and password",
                       l->name);
        return node_dial_fail(a, d, why);
    }
    const struct node_credentials *own = node_auth_credentials(a, l);
    struct sasl_login login = {.mechanism = own->mechanism,
                               .name = slice_of_text(l->login.name),
                               .password = slice_of_text(l->login.password),
                               .cache = &own->cache};
    uint8_t nonce[SASL_RANDOM_SIZE];
    env_random(a->env, nonce, sizeof nonce);
    d->sasl = zeroed(sizeof *d->sasl);
    if (sasl_client_begin(d->sasl, &login, nonce) == SASL_CONTINUE) return NODE_CONTINUE;
    return node_dial_fail(a, d, d->sasl->cause);
}

enum node_step node_dial_on_connected(struct node_auth *a, struct node_dial *d)
{
    CHECK(d->sasl == NULL);
    if (!d->is_pending) return NODE_DONE;

    if (d->listener->has_sasl) return begin_sasl(a, d);
    return names_nodes_by_certificate(a, d->listener) ? check_certificate(a, d) : become_done(a, d);
}

enum node_step node_dial_on_sasl(struct node_auth *a, struct node_dial *d, struct slice input)
{
    CHECK(d->is_pending);
    if (d->sasl == NULL) return node_dial_fail(a, d, "it sent an unexpected SASL message");

    return node_dial_on_state(a, d, sasl_client_next(d->sasl, input));
}

enum node_step node_dial_on_state(struct node_auth *a, struct node_dial *d, enum sasl_state state)
{
    switch (state) {
    case SASL_CONTINUE: return NODE_CONTINUE;
    case SASL_DONE: return become_done(a, d);
    case SASL_FAILED: return node_dial_fail(a, d, d->sasl->cause);
    case SASL_NEEDS_JOB: break; /* The salt is not that of node_auth_salt(). */
    }
    return node_dial_fail(a, d,
                          "its JAAS entry does not have this node's user; credentials in the "
                          "metadata are not used between nodes");
}

uint64_t node_dial_open(struct node_auth *a, struct node_dial *d,
                        const struct listener_security *listener, enum node_role role, int64_t id,
                        struct env_endpoint to)
{
    node_dial_close(d);
    d->listener = listener;
    d->role = role;
    d->id = id;
    d->tag = to.tag;
    memcpy(d->host, to.host, sizeof d->host);
    d->is_pending = security_protocol_of(listener) != SECURITY_PLAINTEXT;
    d->frame_max_bytes = to.frame_max_bytes;
    const char *kind = role == NODE_BROKER ? "broker" : "controller";
    if (id == NODE_ID_UNKNOWN)
        (void)snprintf(d->name, sizeof d->name, "the %s at %s:%u", kind, to.host, to.port);
    else
        (void)snprintf(d->name, sizeof d->name, "%s %" PRId64 " at %s:%u", kind, id, to.host,
                       to.port);
    if (d->is_pending) {
        CHECK(IMPLIES(listener->has_tls, listener->tls_context != NULL));
        to.tls = listener->tls_context;
        to.handshake_timeout_ms = a->options->handshake_timeout_ms;
        to.frame_max_bytes = NODE_LOGIN_FRAME_MAX_BYTES;
    }
    d->conn = env_dial(a->env, &to);
    return d->conn;
}
