/* Calls: chooses the broker for a Kafka request, and decides when to give up.
 *
 * A browser has only six connections to a host, so a broker that hangs must not hold requests for
 * long. All requests only read; one that any broker can answer is therefore sent to the next broker
 * while the first is slow. */
#include <stdio.h>

#include "common/check.h"
#include "web/state.h"

#define NEXT_BROKER_MS 250
#define NEXT_BROKER_LOGIN_MS 1500 /* Each attempt of a wrong password is a failed login. */
#define FENCED_MS 250             /* How long a fenced broker may take. */
#define AVOID_MS 3000
#define FAILED_MS 500
#define TICK_MS 50
#define METADATA_AGE_MS 200

void web_call_end(struct web *w, struct exchange *x)
{
    if (x->call.api == NULL) return;

    x->call.api = NULL;
    for (struct peer *p = TAILQ_FIRST(&w->peers); p != NULL; p = TAILQ_NEXT(p, link)) {
        if (p->exchange == x) p->exchange = NULL;
    }
}

void web_call_fail(struct web *w, struct exchange *x, int status, const char *text)
{
    web_call_end(w, x);
    if (x->call.on_failure != NULL) {
        x->call.on_failure(w, x, status, text);
    } else {
        exchange_fail(w, x, status, "%s", text);
    }
}

static int32_t target_of(const struct call *c)
{
    return c->tried[c->try_count - 1];
}

static void aim(struct web *w, struct call *c, int32_t node)
{
    CHECK(c->try_count < WEB_TRIES_MAX);

    c->tried[c->try_count++] = node;
    c->tried_ms = env_now_ms(w->env);
    c->is_sent = false;
    c->was_repeated = false;
    w->is_dirty = true;
}

/* Chooses another broker for a call that any broker can answer. False: none is left. */
static bool aim_at_next(struct web *w, struct call *c, bool may_be_fenced)
{
    if (c->node != WEB_ANY_NODE || c->try_count == WEB_TRIES_MAX) return false;

    const struct web_broker *best = NULL;
    uint32_t best_rank = UINT32_MAX;
    for (uint32_t i = 0; i < w->broker_count; i++) {
        const struct web_broker *b = &w->brokers[i];
        bool is_own = w->options->is_broker && b->id == w->options->node_id;
        uint32_t rank =
            4u * b->is_fenced + 2u * (b->avoided_until_ms > env_now_ms(w->env)) + !is_own;
        for (uint32_t t = 0; t < c->try_count; t++) {
            if (c->tried[t] == b->id) rank = UINT32_MAX;
        }
        if (rank >= best_rank || (b->is_fenced && !may_be_fenced)) continue;
        best = b;
        best_rank = rank;
    }
    if (best != NULL) aim(w, c, best->id);
    return best != NULL;
}

void web_call_start(struct web *w, struct exchange *x, struct call call)
{
    CHECK(x->call.api == NULL);
    CHECK(x->session != NULL);

    uint32_t count = 0;
    const struct exchange *other;
    TAILQ_FOREACH(other, &w->exchanges, link) count += other->call.api != NULL;
    x->call = call;
    if (count >= WEB_CALLS_MAX) {
        web_call_fail(w, x, 503, "too many requests are in progress");
    } else if (call.node != WEB_ANY_NODE) {
        aim(w, &x->call, call.node);
    } else if (!aim_at_next(w, &x->call, true)) {
        web_call_fail(w, x, 503, "this node knows no broker yet");
    }
}

static void avoid(struct web *w, int32_t node)
{
    struct web_broker *b = web_broker_of(w, node);
    if (b != NULL) b->avoided_until_ms = env_now_ms(w->env) + AVOID_MS;
}

/* Whether an earlier broker may still answer. */
static bool has_other_chance(const struct web *w, const struct exchange *x)
{
    struct peer *p = TAILQ_FIRST(&w->peers);
    while (p != NULL && (p->exchange != x || p->node == target_of(&x->call)))
        p = TAILQ_NEXT(p, link);
    return p != NULL;
}

static void give_up_target(struct web *w, struct exchange *x, int status, const char *why)
{
    if (aim_at_next(w, &x->call, true)) return;

    x->call.is_sent = true;
    if (!has_other_chance(w, x)) web_call_fail(w, x, status, why);
}

void web_calls_on_unreachable(struct web *w, const struct peer *p, const char *why)
{
    int32_t node = p->node;
    struct web_broker *b = web_broker_of(w, node);
    if (b == NULL) return;

    avoid(w, node);
    b->is_failure_of_certificates = p->session->kind == SESSION_CERTIFICATE;
    b->failed_until_ms = env_now_ms(w->env) + FAILED_MS;
    (void)snprintf(b->failure, sizeof b->failure, "broker %d cannot be reached: %.300s", node, why);
    w->is_dirty = true;
}

void web_call_on_lost(struct web *w, struct exchange *x, const struct peer *p, const char *why)
{
    struct call *c = &x->call;
    char text[WEB_TEXT_SIZE];
    (void)snprintf(text, sizeof text, "broker %d did not answer %s: %s", p->node, c->api->name,
                   why);
    if (p->node != target_of(c)) return;

    /* The broker may have closed an idle connection at the same moment. */
    if (p->is_reused && !c->was_repeated) {
        c->was_repeated = true;
        c->is_sent = false;
        w->is_dirty = true;
        return;
    }
    avoid(w, p->node);
    give_up_target(w, x, 502, text);
}

static void send_or_wait(struct web *w, struct exchange *x, const struct web_broker *b)
{
    if (web_peers_send_idle(w, x, b->id)) return;

    /* The node connects with other TLS settings for a browser with a certificate. */
    bool has_certificate = x->session->kind == SESSION_CERTIFICATE;
    if (b->failed_until_ms > env_now_ms(w->env) &&
        b->is_failure_of_certificates == has_certificate) {
        give_up_target(w, x, 502, b->failure);
    } else {
        web_peers_add(w, x, b->id);
    }
}

/* A login with a token can wait for signing keys at each broker, and the first one is done first.
 */
static bool send_to_earlier(struct web *w, struct exchange *x)
{
    struct call *c = &x->call;
    if (x->session->mechanisms != 1u << SASL_OAUTHBEARER || x->session->checked_ms != 0)
        return false;

    for (uint32_t i = 0; i + 1 < c->try_count; i++) {
        if (web_peers_send_idle(w, x, c->tried[i])) return true;
    }
    return false;
}

static void run_call(struct web *w, struct exchange *x)
{
    struct call *c = &x->call;
    uint64_t now_ms = env_now_ms(w->env), waited_ms = now_ms - c->tried_ms;
    int32_t node = target_of(c);
    const struct web_broker *b = web_broker_of(w, node);
    bool is_login = !x->session->is_verified;
    char text[WEB_TEXT_SIZE];
    if (x->deadline_ms <= now_ms) {
        (void)snprintf(text, sizeof text, "broker %d does not answer", node);
        web_call_fail(w, x, 504, text);
    } else if (b == NULL) {
        (void)snprintf(text, sizeof text, "broker %d is not registered", node);
        give_up_target(w, x, 404, text);
    } else if (b->is_fenced && !is_login && waited_ms >= FENCED_MS) {
        (void)snprintf(text, sizeof text, "broker %d is fenced and does not answer", node);
        give_up_target(w, x, 504, text);
    } else if (waited_ms >= (is_login ? NEXT_BROKER_LOGIN_MS : NEXT_BROKER_MS) &&
               aim_at_next(w, c, false)) {
        avoid(w, node);
    } else if (!c->is_sent && !send_to_earlier(w, x)) {
        send_or_wait(w, x, b);
    }
}

uint64_t web_calls_run(struct web *w)
{
    uint64_t now_ms = env_now_ms(w->env);
    bool is_any_active = false;
    for (struct exchange *x = TAILQ_FIRST(&w->exchanges); x != NULL; x = TAILQ_NEXT(x, link)) {
        if (x->call.api != NULL) run_call(w, x);
        is_any_active |= x->call.api != NULL;
    }
    if (!is_any_active) return ENV_NEVER;

    /* The broker of a call may be fenced while the call waits. */
    if (now_ms >= w->viewed_ms + METADATA_AGE_MS) w->asked[WEB_BROKERS].is_wanted = true;
    return now_ms + TICK_MS;
}
