#include "controller/clients/signing_keys.h"

#include <stdlib.h>

#include "common/check.h"
#include "common/zeroed.h"
#include "controller/clients/client.h"
#include "security/sasl/jwks_load.h"
#include "security/sasl/jwks_schedule.h"

struct signing_keys {
    struct job job; /* First. */
    const struct listener_security *listener;
    struct count cancel;
    struct jwks *loaded; /* The result of the job. */
    char cause[SASL_CAUSE_SIZE];

    struct signing_keys *next;
    struct jwks *set;
    struct jwks_schedule schedule;
    uint64_t log_due_ms;
};

static struct signing_keys *keys_of(const struct controller *c, const struct listener_security *l)
{
    struct signing_keys *k = c->clients->signing_keys;
    while (k != NULL && k->listener != l) k = k->next;
    return k;
}

struct jwks *signing_keys_find(struct controller *c, const struct listener_security *l)
{
    const struct signing_keys *k = keys_of(c, l);
    return k != NULL ? k->set : NULL;
}

enum jwks_advice signing_keys_request(struct controller *c, const struct listener_security *l,
                                      struct jwks_wait *wait)
{
    struct signing_keys *k = keys_of(c, l);
    if (k == NULL) {
        k = zeroed(sizeof *k);
        k->listener = l;
        k->next = c->clients->signing_keys;
        c->clients->signing_keys = k;
    }
    return jwks_schedule_on_unknown_key(
        &k->schedule, wait, c->options.node.security->handshake_timeout_ms, env_now_ms(c->env));
}

struct jwks *signing_keys_after_wait(struct controller *c, const struct listener_security *l,
                                     struct jwks_wait *wait)
{
    const struct signing_keys *k = keys_of(c, l);
    jwks_schedule_on_retry(&k->schedule, wait);
    return k->set;
}

static void run_load(struct fs *fs, struct job *job)
{
    struct signing_keys *k = (struct signing_keys *)(void *)job;
    const struct oauth_options *o = &k->listener->oauth;
    struct jwks_source source = {.url = o->jwks_url, .tls = &o->jwks_tls, .cancel = &k->cancel};
    struct strbuf cause = {.to = k->cause, .size = sizeof k->cause};
    job->rc = jwks_load(fs, &source, &k->loaded, &cause);
}

void signing_keys_run(struct controller *c)
{
    for (struct signing_keys *k = c->clients->signing_keys; k != NULL; k = k->next) {
        if (!jwks_schedule_maybe_start(&k->schedule, env_now_ms(c->env))) continue;
        k->job =
            (struct job){.link.kind = JOB_SIGNING_KEYS, .run = run_load, .lane = ENV_LANE_NETWORK};
        env_submit(c->env, &k->job);
    }
}

uint64_t signing_keys_deadline_ms(const struct controller *c)
{
    uint64_t deadline = ENV_NEVER;
    for (const struct signing_keys *k = c->clients->signing_keys; k != NULL; k = k->next) {
        if (!k->schedule.is_loading && k->schedule.due_ms < deadline) deadline = k->schedule.due_ms;
    }
    return deadline;
}

const struct listener_security *signing_keys_end_load(struct controller *c, struct job *job)
{
    struct signing_keys *k = (struct signing_keys *)(void *)job;
    uint64_t now_ms = env_now_ms(c->env);
    CHECK(k->schedule.is_loading);

    jwks_schedule_on_result(&k->schedule, &k->listener->oauth, job->rc == 0, now_ms);
    if (job->rc == 0) {
        jwks_unref(k->set);
        k->set = k->loaded;
        k->loaded = NULL;
    }
    bool is_usable = job->rc == 0 && k->set->usable_count > 0;
    if (is_usable || now_ms < k->log_due_ms || c->phase != PHASE_UP) return k->listener;

    /* The URL is not logged: it may contain a secret. */
    k->log_due_ms = now_ms + LOG_REPEAT_MS;
    log_warn(c->env, "listener %s: sasl.oauthbearer.jwks.endpoint.url: %s; %s", k->listener->name,
             job->rc != 0 ? k->cause : "no key can verify signatures",
             job->rc != 0 && k->set != NULL ? "the previous keys stay in use"
                                            : "all tokens are refused");
    return k->listener;
}

bool signing_keys_cancel(struct controller *c)
{
    bool is_idle = true;
    for (struct signing_keys *k = c->clients->signing_keys; k != NULL; k = k->next) {
        count_set(&k->cancel, 1);
        is_idle &= !k->schedule.is_loading;
    }
    return is_idle;
}

void signing_keys_free(struct controller *c)
{
    struct signing_keys *k;
    while ((k = c->clients->signing_keys) != NULL) {
        c->clients->signing_keys = k->next;
        jwks_unref(k->loaded);
        jwks_unref(k->set);
        free(k);
    }
}
