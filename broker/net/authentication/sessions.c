#include "broker/net/authentication/sessions.h"

#include "broker/net/authentication/types.h"
#include "broker/net/authorization/audit.h"
#include "common/check.h"
#include "security/sasl/stored_users.h"

#define LAST_RESPONSE_POLL_MS 300

static void check_again_at(struct authentication *a, uint64_t at_ms)
{
    if (at_ms < a->sessions_due_ms) a->sessions_due_ms = at_ms;
}

const char *sessions_admit(struct shard *s, const struct meta_login *login, const char *principal)
{
    struct authentication *a = s->authentication;
    int64_t wall_ms = env_wall_ms(s->env), expiry_ms = 0;
    const char *why =
        stored_login_problem(&s->image, login, principal, a->sessions_index, wall_ms, &expiry_ms);
    check_again_at(a, stored_due_ms(expiry_ms, wall_ms, env_now_ms(s->env)));
    return why;
}

struct meta_login sessions_login_of(const struct conn *c)
{
    return c->login != NULL ? c->login->stored : (struct meta_login){0};
}

/* A user that deletes its own credential gets the response. */
static bool awaits_own_change(const struct conn *c)
{
    return c->in_flight == 1 && c->login->exchange == NULL &&
           TAILQ_FIRST(&c->requests)->api->key == KAFKA_API_ALTER_USER_SCRAM_CREDENTIALS;
}

static void check_session(struct shard *s, struct conn *c)
{
    struct conn_login *login = c->login;
    if (!login->has_ended) {
        const char *why = sessions_admit(s, &login->stored, c->principal);
        if (why == NULL) return;

        CHECK(!c->has_local_credential);
        login->has_ended = true;
        audit_session_end(s, c, sasl_name_of(login->mechanism), why);
    }
    if (awaits_own_change(c)) {
        conn_pause(s, c, CONN_PAUSE_LOGIN);
        check_again_at(s->authentication, env_now_ms(s->env) + LAST_RESPONSE_POLL_MS);
    } else {
        conn_close(s, c, NULL);
    }
}

void sessions_check(struct shard *s)
{
    struct authentication *a = s->authentication;
    if (a == NULL) return;

    bool is_due = s->image.security.revoked_index > a->sessions_index ||
                  env_now_ms(s->env) >= a->sessions_due_ms;
    if (is_due) a->sessions_due_ms = ENV_NEVER;
    if (is_due && !CANARY(session_outlives_user)) {
        struct conn *c, *next;
        HASH_ITER(hh, s->conns, c, next)
        {
            if (c->login != NULL && c->principal != NULL) check_session(s, c);
        }
    }
    a->sessions_index = s->image.index;
}
