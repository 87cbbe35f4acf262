#include "broker/net/authentication/signing_keys.h"

#include <stdlib.h>

#include "broker/net/authentication/pending.h"
#include "common/check.h"
#include "common/zeroed.h"
#include "security/sasl/jwks_load.h"
#include "security/sasl/jwks_schedule.h"

#define FAILURE_LOG_MS 60000

struct signing_keys {
    struct job job;
    const struct listener_security *listener;
    struct count cancel;
    struct jwks *loaded; /* The result of the job. */
    char cause[SASL_CAUSE_SIZE];

    struct jwks *set;
    struct jwks_schedule schedule;
    struct exchange_list waiting;
    uint64_t log_due_ms;
};

void signing_keys_open(struct shard *s)
{
    for (uint32_t i = 0; i < s->options->listener_count; i++) {
        struct login_listener *l = &s->authentication->listeners[i];
        if (l->security == NULL || (l->security->mechanisms & 1u << SASL_OAUTHBEARER) == 0)
            continue;
        l->signing_keys = zeroed(sizeof *l->signing_keys);
        l->signing_keys->listener = l->security;
        TAILQ_INIT(&l->signing_keys->waiting);
    }
}

void signing_keys_close(struct shard *s)
{
    for (uint32_t i = 0; i < s->options->listener_count; i++) {
        struct signing_keys *k = s->authentication->listeners[i].signing_keys;
        if (k == NULL) continue;
        CHECK(TAILQ_EMPTY(&k->waiting));
        jwks_unref(k->loaded);
        jwks_unref(k->set);
        free(k);
    }
}

struct jwks *signing_keys_of(const struct login_listener *l)
{
    return l->signing_keys != NULL ? l->signing_keys->set : NULL;
}

enum jwks_advice signing_keys_wait(struct shard *s, struct exchange *x)
{
    struct signing_keys *k = x->listener->signing_keys;
    enum jwks_advice advice = jwks_schedule_on_unknown_key(
        &k->schedule, &x->keys_wait, s->options->node.security->handshake_timeout_ms,
        env_now_ms(s->env));
    if (advice == JWKS_WAIT) pending_move(x, &k->waiting);
    return advice;
}

bool signing_keys_is_waiting(const struct exchange *x)
{
    const struct signing_keys *k = x->listener->signing_keys;
    return k != NULL && x->queue == &k->waiting;
}

struct jwks *signing_keys_for_retry(struct exchange *x)
{
    jwks_schedule_on_retry(&x->listener->signing_keys->schedule, &x->keys_wait);
    return signing_keys_of(x->listener);
}

static void run_load(struct fs *fs, struct job *job)
{
    struct signing_keys *k = (struct signing_keys *)(void *)job;
    const struct oauth_options *o = &k->listener->oauth;
    struct jwks_source source = {.url = o->jwks_url, .tls = &o->jwks_tls, .cancel = &k->cancel};
    struct strbuf cause = {.to = k->cause, .size = sizeof k->cause};
    job->rc = jwks_load(fs, &source, &k->loaded, &cause);
}

/* The URL is not logged: it may contain a secret. */
static void log_result(struct shard *s, struct signing_keys *k)
{
    const char *name = k->listener->name;
    uint64_t now_ms = env_now_ms(s->env);
    if (k->job.rc == 0 && k->loaded->usable_count > 0) {
        if (s->number == 1 && (k->set == NULL || k->log_due_ms != 0))
            log_info(s->env, "listener %s has loaded %u signing keys for OAUTHBEARER", name,
                     k->loaded->usable_count);
        k->log_due_ms = 0;
        return;
    }
    if (now_ms < k->log_due_ms || s->host.is_stopping) return;

    k->log_due_ms = now_ms + FAILURE_LOG_MS;
    bool has_keys = k->job.rc != 0 && k->set != NULL;
    log_warn(s->env, "listener %s: sasl.oauthbearer.jwks.endpoint.url: %s; %s", name,
             k->job.rc != 0 ? k->cause : "no key can verify signatures",
             has_keys ? "the previous keys stay in use" : "all tokens are refused");
}

struct exchange_list *signing_keys_on_job(struct shard *s, struct job *job)
{
    struct signing_keys *k = (struct signing_keys *)(void *)job;
    struct authentication_counters *counters = &s->authentication->counters;
    CHECK(s->jobs_out > 0);

    s->jobs_out--;
    log_result(s, k);
    jwks_schedule_on_result(&k->schedule, &k->listener->oauth, job->rc == 0, env_now_ms(s->env));
    counters->key_loads += job->rc == 0;
    counters->key_load_failures += job->rc != 0;
    if (job->rc == 0) {
        jwks_unref(k->set);
        k->set = k->loaded;
        k->loaded = NULL;
    }
    return &k->waiting;
}

uint64_t signing_keys_turn(struct shard *s)
{
    uint64_t next_ms = ENV_NEVER;
    for (uint32_t i = 0; i < s->options->listener_count; i++) {
        struct signing_keys *k = s->authentication->listeners[i].signing_keys;
        if (k == NULL) continue;
        if (s->host.is_stopping) {
            count_set(&k->cancel, 1);
            continue;
        }
        if (jwks_schedule_maybe_start(&k->schedule, env_now_ms(s->env))) {
            k->job = (struct job){
                .link.kind = SIGNING_KEYS_JOB_KIND, .run = run_load, .lane = ENV_LANE_NETWORK};
            s->jobs_out++;
            env_submit(s->env, &k->job);
        }
        if (!k->schedule.is_loading && k->schedule.due_ms < next_ms) next_ms = k->schedule.due_ms;
    }
    return next_ms;
}
