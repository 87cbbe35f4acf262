/* Sessions: the credentials of a user, kept in memory to log in to the brokers. */
#include <stdio.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/tls/tls_peer.h"
#include "proto/kafka/acl_operations.h"
#include "proto/msg/cluster/describe_cluster.h"
#include "web/state.h"

#define COOKIES_MAX 256
#define COOKIES_PER_USER_MAX 32
#define OTHERS_MAX 4096   /* Their credentials come with each request, so nobody notices an end. */
#define TOKEN_MIN_MS 1000 /* A broker may accept a token for a while after its expiry. */
#define RECHECK_MS 1000
#define IDLE_MS (30u * 60 * 1000)
#define LIFETIME_MS (12u * 3600 * 1000)
#define COOKIE_NAME_SIZE 24

static bool has_user(const struct session *s, struct slice user)
{
    return slice_equal(slice_or_empty(writer_slice(&s->user)), slice_or_empty(user));
}

static bool is_in_use(const struct web *w, const struct session *s)
{
    struct exchange *x = TAILQ_FIRST(&w->exchanges);
    while (x != NULL && x->session != s) x = TAILQ_NEXT(x, link);
    return x != NULL;
}

/* Keeps the limits when a login has succeeded. The user's own cookies go first. */
static void make_room(struct web *w, const struct session *added)
{
    bool is_cookie = added->kind == SESSION_COOKIE;
    struct session *oldest = NULL, *own_oldest = NULL;
    uint32_t count = 0, own_count = 0;
    for (struct session *s = TAILQ_FIRST(&w->sessions); s != NULL; s = TAILQ_NEXT(s, link)) {
        if (s->is_ended || !s->is_verified || s == added) continue;
        if ((s->kind == SESSION_COOKIE) != is_cookie) continue;
        count++;
        if (oldest == NULL || s->used_ms < oldest->used_ms) oldest = s;
        if (!is_cookie || !has_user(s, writer_slice(&added->user))) continue;
        own_count++;
        if (own_oldest == NULL || s->used_ms < own_oldest->used_ms) own_oldest = s;
    }
    if (own_count >= COOKIES_PER_USER_MAX) {
        web_session_end(w, own_oldest, "there are too many sessions");
    } else if (is_cookie && count >= COOKIES_MAX) {
        web_session_end(w, oldest, "there are too many sessions");
    } else if (count >= OTHERS_MAX) {
        oldest->expiry_ms = w->sessions_due_ms = 0;
    }
}

static bool has_room_for_login(const struct web *w)
{
    uint32_t count = 0;
    for (struct exchange *x = TAILQ_FIRST(&w->exchanges); x != NULL; x = TAILQ_NEXT(x, link)) {
        const struct session *s = x->session;
        count += x->use == USE_PAGE && s != NULL && s != &w->anonymous && s->checked_ms == 0;
    }
    return count < WEB_LOGINS_MAX;
}

static bool may_log_in(const struct web *w, const struct exchange *x)
{
    return x->use == USE_PAGE ? has_room_for_login(w) : x->slot == USE_LOGIN;
}

static struct session *add(struct web *w, enum session_kind kind, const uint8_t *token,
                           struct slice user, struct slice secret, uint32_t mechanisms)
{
    CHECK(kind != SESSION_ANONYMOUS);
    CHECK((mechanisms == 0) == (kind == SESSION_CERTIFICATE));

    struct session *s = zeroed(sizeof *s);
    s->kind = kind;
    memcpy(s->token, token, sizeof s->token);
    s->user = writer_with(user.size + 1);
    s->secret = writer_with(secret.size + 1);
    write_slice(&s->user, user);
    write_slice(&s->secret, secret);
    s->mechanisms = mechanisms;
    s->valid_index = w->index;
    s->used_ms = env_now_ms(w->env);
    s->expiry_ms = s->used_ms + LIFETIME_MS;
    s->is_findable = true;
    TAILQ_INSERT_TAIL(&w->sessions, s, link);
    HASH_ADD(hh, w->session_table, token, sizeof s->token, s);
    w->sessions_due_ms = 0;
    return s;
}

struct session *web_session_open(struct web *w, enum session_kind kind, struct slice user,
                                 struct slice secret, uint32_t mechanisms)
{
    uint8_t token[WEB_TOKEN_SIZE];
    env_random(w->env, token, sizeof token);
    return has_room_for_login(w) ? add(w, kind, token, user, secret, mechanisms) : NULL;
}

static uint64_t expiry_of(const struct session *s)
{
    return earlier_of(s->used_ms + IDLE_MS, s->expiry_ms);
}

static void hide(struct web *w, struct session *s)
{
    if (s->is_findable) HASH_DEL(w->session_table, s);
    s->is_findable = false;
}

/* The table compares the hashes first, so its time does not tell how much of a token is right. */
static struct session *find(struct web *w, enum session_kind kind, const uint8_t *token)
{
    struct session *s;
    HASH_FIND(hh, w->session_table, token, WEB_TOKEN_SIZE, s);
    if (s == NULL || s->kind != kind) return NULL;
    if (expiry_of(s) <= env_now_ms(w->env)) {
        hide(w, s);
        return NULL;
    }
    s->used_ms = env_now_ms(w->env);
    return s;
}

/* Browsers send a host's cookies to all of its ports. The port is the one that the browser uses. */
static void cookie_name(const struct exchange *x, char name[COOKIE_NAME_SIZE])
{
    uint16_t port = http_host_port(x->request.host);
    (void)snprintf(name, COOKIE_NAME_SIZE, "jackdaw_%u", port != 0 ? port : x->listener->port);
}

struct session *web_session_of_cookie(struct web *w, const struct exchange *x)
{
    char name[COOKIE_NAME_SIZE];
    uint8_t token[WEB_TOKEN_SIZE];
    size_t size;
    cookie_name(x, name);
    struct slice text = http_cookie(x->request.cookie, name);
    if (!base64_decode(BASE64_URL, text, token, sizeof token, &size) || size != sizeof token)
        return NULL;
    return find(w, SESSION_COOKIE, token);
}

void web_session_set_cookie(struct exchange *x, const struct session *s)
{
    char name[COOKIE_NAME_SIZE], token[BASE64_TEXT_SIZE(WEB_TOKEN_SIZE)] = "";
    struct slice origin = x->request.origin;
    bool is_secure =
        x->listener->has_tls || (origin.size > 6 && memcmp(origin.data, "https:", 6) == 0);
    cookie_name(x, name);
    if (s != NULL) (void)base64_encode(BASE64_URL, slice_of(s->token, sizeof s->token), token);
    (void)snprintf(x->header, sizeof x->header,
                   "Set-Cookie: %s=%s; Path=/; HttpOnly; SameSite=Strict%s%s\r\n", name, token,
                   is_secure ? "; Secure" : "", s == NULL ? "; Max-Age=0" : "");
}

static void hash_credentials(const struct web *w, struct slice user, struct slice secret,
                             uint8_t token[WEB_TOKEN_SIZE])
{
    _Static_assert(WEB_TOKEN_SIZE == 32, "a token is a hash of SHA-256");
    uint8_t key[WEB_TOKEN_SIZE];
    crypto_hmac(CRYPTO_SHA_256, slice_of(w->key, sizeof w->key), user, key);
    crypto_hmac(CRYPTO_SHA_256, slice_of(key, sizeof key), secret, token);
}

struct session *web_session_of_basic(struct web *w, const struct exchange *x, struct slice user,
                                     struct slice password)
{
    uint8_t token[WEB_TOKEN_SIZE];
    hash_credentials(w, user, password, token);
    struct session *s = find(w, SESSION_BASIC, token);
    if (s != NULL || !may_log_in(w, x)) return s;

    return add(w, SESSION_BASIC, token, user, password, WEB_PASSWORD_MECHANISMS);
}

json_t *web_token_claims(struct slice token)
{
    const uint8_t *end = token.data + token.size, *first = memchr(token.data, '.', token.size);
    const uint8_t *second =
        first == NULL ? NULL : memchr(first + 1, '.', (size_t)(end - first - 1));
    if (second == NULL) return NULL;

    struct slice encoded = slice_of(first + 1, (size_t)(second - first - 1));
    uint8_t *text = zeroed(encoded.size + 1);
    size_t size;
    json_t *claims = NULL;
    if (base64_decode(BASE64_URL, encoded, text, encoded.size, &size))
        claims = json_loadb((const char *)text, size, 0, NULL);
    free(text);
    return claims;
}

struct session *web_session_of_bearer(struct web *w, const struct exchange *x, struct slice token)
{
    uint8_t hash[WEB_TOKEN_SIZE];
    hash_credentials(w, slice_of_text(""), token, hash); /* Basic has no empty user. */
    struct session *s = find(w, SESSION_BEARER, hash);
    if (s != NULL || !may_log_in(w, x)) return s;

    s = add(w, SESSION_BEARER, hash, slice_of_text("token"), token, 1u << SASL_OAUTHBEARER);
    /* Its connections to brokers would outlast the token. */
    json_t *claims = web_token_claims(token), *expiry = json_object_get(claims, "exp");
    double seconds = json_number_value(expiry);
    if (seconds > 0 && seconds < (double)UINT32_MAX) {
        int64_t left_ms = (int64_t)seconds * 1000 - env_wall_ms(w->env);
        if (left_ms < TOKEN_MIN_MS) left_ms = TOKEN_MIN_MS;
        s->expiry_ms = earlier_of(s->expiry_ms, s->used_ms + (uint64_t)left_ms);
    }
    json_decref(claims);
    return s;
}

bool web_session_of_certificate(struct web *w, struct exchange *x)
{
    struct env_certificate certificate;
    x->session = NULL;
    if (w->access != ACCESS_TLS && w->access != ACCESS_CERTIFICATE) return true;
    if (env_peer_certificate(w->env, x->conn, &certificate) != ENV_PEER_CERTIFIED) return true;

    uint8_t token[WEB_TOKEN_SIZE];
    crypto_hmac(CRYPTO_SHA_256, slice_of(w->key, sizeof w->key),
                slice_of_text(certificate.fingerprint), token);
    x->session = find(w, SESSION_CERTIFICATE, token);
    if (x->session != NULL || !may_log_in(w, x)) return x->session != NULL;

    struct writer chain = writer_with(TLS_PEER_MAX_BYTES);
    tls_peer_write(certificate.peer, &chain);
    x->session = add(w, SESSION_CERTIFICATE, token, (struct slice){0}, writer_slice(&chain), 0);
    writer_close(&chain);
    return true;
}

void web_session_check(struct web *w, struct exchange *x, call_response_fn *on_response,
                       call_failure_fn *on_failure)
{
    static const struct describe_cluster_request request = {
        .include_cluster_authorized_operations = true, .endpoint_type = 1};
    web_call_start(w, x,
                   (struct web_call){.api = kafka_api_find(KAFKA_API_DESCRIBE_CLUSTER),
                                     .request = &request,
                                     .version = -1,
                                     .node = WEB_ANY_NODE,
                                     .on_response = on_response,
                                     .on_failure = on_failure});
}

void web_session_on_checked(struct web *w, struct session *s, const void *response)
{
    CHECK(s->is_verified);

    const struct describe_cluster_response *r = response;
    if (s->checked_ms == 0 && s->kind != SESSION_ANONYMOUS) make_room(w, s);
    s->may_describe = r->error_code == 0 && (r->cluster_authorized_operations & ACL_DESCRIBE) != 0;
    s->checked_ms = env_now_ms(w->env) + 1; /* Never 0. */
}

void web_peer_end(struct web *w, struct web_peer *p)
{
    if (p->conn != 0) env_close(w->env, p->conn, false);
    p->conn = 0;
    p->phase = PEER_ENDED;
    if (p->session != NULL) LIST_REMOVE(p, session_link);
    p->session = NULL;
    p->exchange = NULL;
    w->is_dirty = true;
}

void web_session_end(struct web *w, struct session *s, const char *why)
{
    s->is_ended = s->kind != SESSION_ANONYMOUS;
    s->may_describe = false;
    s->checked_ms = 0;
    hide(w, s);
    w->sessions_due_ms = 0;
    while (!LIST_EMPTY(&s->peers)) web_peer_end(w, LIST_FIRST(&s->peers));
    for (struct exchange *x = TAILQ_FIRST(&w->exchanges); x != NULL; x = TAILQ_NEXT(x, link)) {
        if (x->session != s) continue;
        x->session = NULL;
        if (x->call.api != NULL) web_call_fail(w, x, 401, why);
    }
}

/* Returns 0 unless the session has logged in with SCRAM. */
static int8_t scram_mechanism_of(const struct session *s)
{
    if (s->is_ended || !s->is_verified) return 0;
    if (s->mechanisms == 1u << SASL_SCRAM_SHA_256) return META_SCRAM_SHA_256;
    return s->mechanisms == 1u << SASL_SCRAM_SHA_512 ? META_SCRAM_SHA_512 : 0;
}

void web_sessions_list_logins(const struct web *w, struct web_question *q)
{
    CHECK(q->logins == NULL);

    uint32_t count = 0;
    const struct session *s;
    TAILQ_FOREACH(s, &w->sessions, link) count += scram_mechanism_of(s) != 0;
    if (count == 0) return;

    q->logins = zeroed(count * sizeof *q->logins);
    for (s = TAILQ_FIRST(&w->sessions); s != NULL; s = TAILQ_NEXT(s, link)) {
        if (scram_mechanism_of(s) == 0) continue;
        struct web_login *l = &q->logins[q->login_count++];
        size_t size = sizeof META_USER_PREFIX + s->user.size;
        *l = (struct web_login){
            .principal = zeroed(size), .mechanism = scram_mechanism_of(s), .index = s->valid_index};
        memcpy(l->token, s->token, sizeof l->token);
        (void)snprintf(l->principal, size, META_USER_PREFIX "%.*s", (int)s->user.size,
                       (const char *)s->user.base);
    }
}

void web_sessions_on_logins(struct web *w, const struct web_question *q)
{
    for (uint32_t i = 0; i < q->login_count; i++) {
        const struct web_login *l = &q->logins[i];
        struct session *s;
        HASH_FIND(hh, w->session_table, l->token, sizeof l->token, s);
        if (s == NULL) continue;

        if (l->is_revoked)
            web_session_end(w, s, "the user was deleted");
        else
            s->valid_index = q->index;
    }
}

static void free_session(struct web *w, struct session *s)
{
    hide(w, s);
    TAILQ_REMOVE(&w->sessions, s, link);
    writer_close(&s->user);
    sasl_wipe(&s->secret);
    crypto_wipe(s, sizeof *s);
    free(s);
}

/* A session that nobody has checked lasts while a request uses it. So does one that has expired:
 * it takes no further request. */
uint64_t web_sessions_sweep(struct web *w)
{
    uint64_t now_ms = env_now_ms(w->env), next_ms = ENV_NEVER;
    if (now_ms < w->sessions_due_ms) return w->sessions_due_ms;

    for (struct session *s = TAILQ_FIRST(&w->sessions), *next; s != NULL; s = next) {
        next = TAILQ_NEXT(s, link);
        bool is_over = s->checked_ms == 0 || expiry_of(s) <= now_ms;
        if (!s->is_ended && is_over && !is_in_use(w, s))
            web_session_end(w, s, "the session has expired");
        if (s->is_ended) {
            free_session(w, s);
        } else {
            next_ms = earlier_of(next_ms, is_over ? now_ms + RECHECK_MS : expiry_of(s));
        }
    }
    return w->sessions_due_ms = next_ms;
}

void web_sessions_close(struct web *w)
{
    for (struct session *s = TAILQ_FIRST(&w->sessions), *next; s != NULL; s = next) {
        next = TAILQ_NEXT(s, link);
        free_session(w, s);
    }
}
