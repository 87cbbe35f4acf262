/* Admits the requests of applications. Their credentials come with each request, never in a cookie.
 *
 *   rest_admit -> advance -> [queue of USE_LOGIN -> advance -> a broker checks them] -> advance
 *              -> queue of its use -> advance -> serve
 *
 * A request in a queue holds no session, so it looks for one after each wait. */
#include <stdio.h>

#include "common/base/backoff.h"
#include "web/rest/rest.h"

#define METADATA_AGE_MS 200
#define CREDENTIALS_MAX_BYTES 4096
#define RETRY_FIRST_MS 10
#define RETRY_MAX_MS 250
#define RETRY_LEFT_MS 500 /* The least time for an attempt. */

bool rest_retry(struct web *w, struct exchange *x, uint32_t *retry_count, exchange_fn *then)
{
    uint64_t wait_ms = backoff_ms(RETRY_FIRST_MS, RETRY_MAX_MS, (*retry_count)++);
    if (env_now_ms(w->env) + wait_ms + RETRY_LEFT_MS > x->deadline_ms) return false;

    w->asked[WEB_BROKERS].is_wanted |= env_now_ms(w->env) >= w->viewed_ms + METADATA_AGE_MS;
    exchange_wait(w, x, wait_ms, then);
    return true;
}

void rest_ask_for_login(const struct web *w, struct exchange *x)
{
    if (x->use == USE_PAGE || w->access != ACCESS_SASL) return;

    bool has_tokens = (w->mechanisms >> SASL_OAUTHBEARER & 1) != 0;
    (void)snprintf(x->header, sizeof x->header,
                   "WWW-Authenticate: Basic realm=\"jackdaw\", charset=\"UTF-8\"\r\n%s",
                   has_tokens ? "WWW-Authenticate: Bearer realm=\"jackdaw\"\r\n" : "");
}

void rest_fail_login(struct web *w, struct exchange *x, const char *why)
{
    rest_ask_for_login(w, x);
    exchange_fail(w, x, x->use == USE_PRODUCE ? 40101 : 401, "Unauthorized: %s", why);
}

/* ---- The user. These set x->session; to NULL for new credentials. False: refused. ---- */

static bool find_by_header(struct web *w, struct exchange *x)
{
    uint8_t buffer[CREDENTIALS_MAX_BYTES];
    struct slice user, password, token = http_bearer(x->request.authorization);
    bool is_basic = http_basic(x->request.authorization, buffer, sizeof buffer, &user, &password);
    if (!is_basic && token.size == 0) {
        rest_fail_login(w, x, "send a user's name and password (Basic), or a token (Bearer)");
    } else if (!exchange_is_private(w, x)) {
        exchange_fail(w, x, 403,
                      "a password or token is not accepted over plain HTTP from another host; use "
                      "an https:// listener, or set http.allow.plaintext.login=true");
    } else if (is_basic) {
        x->session = web_session_of_basic(w, x, user, password);
    } else {
        x->session = web_session_of_bearer(w, x, token);
    }
    crypto_wipe(buffer, sizeof buffer);
    return !x->is_ended;
}

static bool find_user(struct web *w, struct exchange *x)
{
    x->session = NULL;
    if (w->access == ACCESS_SASL) return find_by_header(w, x);
    if (!web_session_of_certificate(w, x) || x->session != NULL) return true;

    if (w->access == ACCESS_CERTIFICATE) {
        rest_fail_login(w, x,
                        "the brokers accept clients only with a certificate (mutual TLS); present "
                        "one to an https:// listener");
        return false;
    }
    x->session = &w->anonymous;
    return true;
}

/* A firewall or a proxy may admit more hosts to http.listeners, for the page and for monitoring,
 * than to the brokers. The registry's own listeners have no other purpose. False: refused. */
static bool check_entry(struct web *w, struct exchange *x)
{
    const struct web_options *o = w->options;
    bool is_registry = x->use == USE_REGISTRY;
    if (x->session->user.size > 0 || web_is_registry_listener(w, x->listener)) return true;
    if (is_registry && o->allows_open_changes) return true;

    if (is_registry && x->request.method != HTTP_GET && x->request.method != HTTP_HEAD) {
        if (x->is_local && !http_is_forwarded(&x->request)) return true;
    } else if (x->is_local || o->allows_open_records) {
        return true;
    }
    exchange_fail(w, x, 403,
                  "without a login, http.listeners takes this request only from a loopback "
                  "address; on a trusted network, add %s to allow.unauthenticated.listeners%s",
                  is_registry ? "HTTP_SCHEMAS" : "HTTP",
                  is_registry ? ", or set schema.registry.listeners" : "");
    return false;
}

/* Kafka's clients keep all their file descriptors until an application comes. */
static void maybe_grow(struct web *w)
{
    const struct web_growth *g = &w->options->growth;
    if (g->conns_max <= w->conns_max) return;
    if (!w->options->lend(w->env, g->sockets_max, g->clients_max)) return;

    w->conns_max = g->conns_max;
    w->peers_max = g->peers_max;
    log_info(w->env,
             "applications use HTTP, so it takes up to %u connections; %u file descriptors remain "
             "for Kafka's clients",
             g->conns_max, g->clients_max);
}

/* ---- The steps. ---- */

static void advance(struct web *w, struct exchange *x);

/* The metadata tell which login the brokers need, and whether a user was deleted. */
static void renew_and_advance(struct web *w, struct exchange *x)
{
    questions_renew_brokers(w, x, METADATA_AGE_MS, advance);
}

static void on_checked(struct web *w, struct exchange *x, void *response)
{
    web_session_on_checked(w, x->session, response);
    advance(w, x);
}

static void on_check_failed(struct web *w, struct exchange *x, int status, const char *text)
{
    uint32_t retry_count = UINT16_MAX; /* The longest pause: each attempt tries several brokers. */
    if (status == 401) {
        rest_fail_login(w, x, text);
    } else if (!rest_retry(w, x, &retry_count, renew_and_advance)) {
        /* The cause names addresses, and the client is not authenticated. */
        exchange_fail(w, x, 503, "no broker can check the user now; try again");
    }
}

static void advance(struct web *w, struct exchange *x)
{
    if (http_conn_find(w, x->conn) == NULL) exchange_fail(w, x, 503, "the client has gone");
    if (x->is_ended || !find_user(w, x)) return;

    const struct session *s = x->session;
    bool is_known = s == &w->anonymous || (s != NULL && s->checked_ms != 0);
    enum web_use slot = is_known ? x->use : USE_LOGIN;
    if (is_known && !check_entry(w, x)) return;

    maybe_grow(w);
    if (x->slot != slot) {
        exchange_queue(w, x, slot, renew_and_advance);
    } else if (is_known) {
        x->serve(w, x);
    } else {
        web_session_check(w, x, on_checked, on_check_failed);
    }
}

/* Other clients may use any name for this node. For a browser, an unknown name may be that of a
 * foreign site (DNS rebinding). */
void rest_admit(struct web *w, struct exchange *x, exchange_fn *serve)
{
    const struct http_request *r = &x->request;
    if (http_is_from_browser(r) && !exchange_check_host(w, x)) return;
    if (!http_origin_is_own(r, x->listener->has_tls) || http_is_cross_site(r)) {
        exchange_fail(w, x, 403, "requests from the pages of other sites are not accepted");
        return;
    }
    x->serve = serve;
    advance(w, x);
}
