#include "broker/mirror/source/credentials.h"

#include "broker/mirror/source/causes.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/crypto/crypto.h"
#include "proto/kafka/kafka_errors.h"

#define RETRY_MS 1000
#define REFRESH_RETRY_MS 10000 /* While the old token is still valid. */

/* A connection logs in again after 75 % of its session, which can end with the token. */
#define REFRESH_PERCENT 60
#define USABLE_PERCENT 90

struct credentials_job {
    struct source_job base; /* First. */
    uint64_t began_ms;
    struct tls_context *tls;
    struct bearer_token token;
    char cause[SASL_CAUSE_SIZE];
};

_Static_assert(TLS_ERROR_MAX <= SASL_CAUSE_SIZE, "both jobs write into `cause`");

static void take_token(struct source_credentials *c, struct bearer_token *token, uint64_t began_ms)
{
    bearer_token_close(&c->token);
    c->token = *token;
    *token = (struct bearer_token){0};
    c->refresh_ms = began_ms + c->token.lifetime_ms * REFRESH_PERCENT / 100;
    c->expiry_ms = began_ms + c->token.lifetime_ms * USABLE_PERCENT / 100;
}

/* ---- Jobs ---- */

static void run_tls(struct fs *fs, struct job *job)
{
    (void)fs;
    struct credentials_job *j = (struct credentials_job *)(void *)job;
    job->rc = tls_open(&j->base.source->login.tls, &j->tls, j->cause);
}

static void run_token(struct fs *fs, struct job *job)
{
    struct credentials_job *j = (struct credentials_job *)(void *)job;
    const struct source *s = j->base.source;
    job->rc =
        bearer_token_request(fs, &s->login.endpoint, &s->credentials.cancel, &j->token, j->cause);
}

static void on_token(struct source *s, struct credentials_job *j)
{
    struct source_credentials *c = &s->credentials;
    uint64_t now_ms = env_now_ms(s->env);
    int rc = j->base.job.rc;
    if (rc == 0) {
        /* However short its life is, a new token is tried, and not replaced at once. */
        take_token(c, &j->token, j->began_ms);
        if (c->refresh_ms < c->retry_ms) c->refresh_ms = c->retry_ms;
        if (c->expiry_ms < c->retry_ms) c->expiry_ms = c->retry_ms;
        return;
    }
    c->refresh_ms = now_ms + REFRESH_RETRY_MS;
    c->failure =
        failure_of(NULL, KAFKA_SASL_AUTHENTICATION_FAILED,
                   "cannot get a token from sasl.oauthbearer.token.endpoint.url: %s", j->cause);
}

static void on_done(struct source_job *job)
{
    struct credentials_job *j = (struct credentials_job *)(void *)job;
    struct source *s = job->source;
    struct source_credentials *c = &s->credentials;
    CHECK(c->has_job);

    c->has_job = false;
    c->retry_ms = s->is_closed ? 0 : env_now_ms(s->env) + RETRY_MS;
    c->failure.error = KAFKA_NONE;
    if (job->job.run == run_tls) {
        c->tls = j->tls;
        if (c->tls == NULL) c->failure = failure_of(NULL, KAFKA_INVALID_CONFIG, "%s", j->cause);
    } else if (!s->is_closed) {
        on_token(s, j);
    }
    source_wake(s);
    bearer_token_close(&j->token);
    free(j);
}

static void submit(struct source *s, void (*run)(struct fs *, struct job *), uint32_t lane)
{
    CHECK(!s->credentials.has_job);

    struct credentials_job *j = zeroed(sizeof *j);
    j->base = (struct source_job){.job = {.run = run, .lane = lane}, .on_done = on_done};
    j->began_ms = env_now_ms(s->env);
    s->credentials.has_job = true;
    source_submit(s, &j->base);
}

/* ---- The interface ---- */

static bool uses_tokens(const struct source *s)
{
    return s->login.has_sasl && s->login.sasl.mechanism == SASL_OAUTHBEARER;
}

void source_credentials_maybe_refresh(struct source *s)
{
    const struct source_credentials *c = &s->credentials;
    if (s->login.endpoint.url == NULL || c->has_job || env_now_ms(s->env) < c->refresh_ms) return;
    submit(s, run_token, ENV_LANE_NETWORK);
}

static void make_token(struct source *s)
{
    struct bearer_token token;
    const char *fault = bearer_token_make(s->login.jaas.entries, env_wall_ms(s->env), &token);
    CHECK(fault == NULL); /* The settings are checked. */
    take_token(&s->credentials, &token, env_now_ms(s->env));
}

int source_credentials_prepare(struct source *s)
{
    struct source_credentials *c = &s->credentials;
    uint64_t now_ms = env_now_ms(s->env);
    if (s->invalid[0] != '\0') {
        c->failure = failure_of(NULL, KAFKA_INVALID_CONFIG, "%s", s->invalid);
        return -ERR_DENIED;
    }
    if (uses_tokens(s) && s->login.endpoint.url == NULL) make_token(s);

    bool needs_tls = s->login.has_tls && c->tls == NULL;
    if (!needs_tls && (!uses_tokens(s) || now_ms < c->expiry_ms)) return 0;
    if (c->has_job) return -ERR_AGAIN;
    if (c->failure.error != KAFKA_NONE && now_ms < c->retry_ms) return -ERR_DENIED;

    submit(s, needs_tls ? run_tls : run_token, needs_tls ? ENV_LANE_COMPUTE : ENV_LANE_NETWORK);
    return -ERR_AGAIN;
}

void source_credentials_begin_login(struct source *s, struct sasl_client *sasl)
{
    struct sasl_login login = s->login.sasl;
    uint8_t nonce[SASL_RANDOM_SIZE];
    env_random(s->env, nonce, sizeof nonce);
    login.cache = &s->credentials.scram;
    if (uses_tokens(s)) login.password = writer_slice(&s->credentials.token.text);
    sasl_client_close(sasl);
    enum sasl_state state = sasl_client_begin(sasl, &login, nonce);
    CHECK(state == SASL_CONTINUE); /* The settings and the token are checked. */
}

void source_credentials_on_refused(struct source *s)
{
    s->credentials.expiry_ms = 0;
}

void source_credentials_close(struct source *s)
{
    CHECK(!s->credentials.has_job);

    tls_close(s->credentials.tls);
    bearer_token_close(&s->credentials.token);
    crypto_wipe(&s->credentials, sizeof s->credentials);
}
