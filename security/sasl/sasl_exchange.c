#include "security/sasl/sasl_exchange.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "security/sasl/stored_users.h"

/* One step. The slices of a credential point into it. */
struct lookup {
    struct sasl_exchange *x;
    const struct sasl_view *view;
    const char *token_secret;
    uint8_t salt[SCRAM_MADE_SALT_MAX];
    char password[STORED_PASSWORD_SIZE];
};

static uint32_t scram_index(enum sasl_mechanism m)
{
    CHECK(m == SASL_SCRAM_SHA_256 || m == SASL_SCRAM_SHA_512);
    return m == SASL_SCRAM_SHA_512;
}

/* ---- Users of the configuration. ---- */

/* It depends only on the name, so that other nodes can hash their password in advance. */
static struct slice local_salt(enum sasl_mechanism m, const struct sasl_user *user,
                               uint8_t out[SCRAM_MADE_SALT_MAX])
{
    return scram_make_salt(m, (struct slice){0}, slice_of_text(user->name), out);
}

static bool find_local(struct lookup *l, enum sasl_mechanism m, struct slice name,
                       struct sasl_credential *out)
{
    for (uint32_t i = 0; i < l->x->local->count; i++) {
        struct local_user *local = &l->x->local->users[i];
        if (!slice_equal(name, slice_of_text(local->user->name))) continue;

        out->salt = local_salt(m, local->user, l->salt);
        out->iterations = SCRAM_ITERATIONS_MIN;
        out->keys = local->keys[scram_index(m)];
        if (out->keys.size == 0) l->x->underived = local;
        /* The first step uses only the salt, and the keys are derived before the second. */
        CHECK(IMPLIES(out->keys.size == 0, !l->x->session.has_responded));
        out->keys.size = scram_key_size(m);
        return true;
    }
    return false;
}

static void derive_keys(struct sasl_exchange *x)
{
    const struct sasl_user *user = x->underived->user;
    uint8_t salt[SCRAM_MADE_SALT_MAX], salted[SCRAM_KEY_MAX];
    scram_salt_password(x->mechanism, slice_of_text(user->password),
                        local_salt(x->mechanism, user, salt), SCRAM_ITERATIONS_MIN, salted);
    scram_derive_keys(x->mechanism, slice_of(salted, scram_key_size(x->mechanism)), &x->derived);
    crypto_wipe(salted, sizeof salted);
}

void sasl_exchange_run(struct fs *fs, struct job *job)
{
    (void)fs;
    struct sasl_exchange *x = (struct sasl_exchange *)(void *)job;
    if (x->underived != NULL)
        derive_keys(x);
    else
        (void)sasl_server_work(&x->session);
}

void sasl_exchange_on_job(struct sasl_exchange *x)
{
    if (x->underived != NULL) x->underived->keys[scram_index(x->mechanism)] = x->derived;
    x->underived = NULL;
}

/* ---- A step. ---- */

static bool look_up(void *arg, enum sasl_mechanism m, struct slice name, bool is_token,
                    struct sasl_credential *out)
{
    struct lookup *l = arg;
    struct sasl_exchange *x = l->x;
    x->is_local = x->local != NULL && !is_token && find_local(l, m, name, out);
    if (x->is_local) return true;

    x->needs_image = l->view->outdated != NULL;
    if (x->needs_image) return false;
    if (!is_token) return stored_user_find(l->view->image, m, name, out);
    return stored_token_find(l->view->image, l->token_secret, name, l->password, out);
}

static void begin_with(struct sasl_exchange *x, struct env *env, const struct listener_security *l)
{
    uint8_t random[SASL_RANDOM_SIZE];
    env_random(env, random, sizeof random);
    sasl_server_close(&x->session);
    sasl_server_begin(&x->session, x->mechanism, l, x->is_reauthentication, random);
}

void sasl_exchange_begin(struct sasl_exchange *x, struct env *env)
{
    begin_with(x, env, x->listener);
}

void sasl_exchange_free(struct sasl_exchange *x)
{
    CHECK(x->queue == NULL);

    sasl_server_close(&x->session);
    crypto_wipe(&x->derived, sizeof x->derived);
    free(x);
}

/* The node's own login need not be among the users of its JAAS entry. */
static void maybe_try_own_login(struct sasl_exchange *x, struct env *env,
                                const struct sasl_server_context *context, struct slice token)
{
    const struct listener_security *own = &x->local->own_login;
    if (x->session.state != SASL_FAILED || own->login.name == NULL) return;
    if (strcmp(x->session.name, own->login.name) != 0) return;

    begin_with(x, env, own);
    (void)sasl_server_next(&x->session, context, token);
}

void sasl_exchange_step(struct sasl_exchange *x, const struct signing_keys *keys,
                        const struct sasl_view *view, struct slice token)
{
    CHECK(x->underived == NULL);
    CHECK(x->queue == NULL);

    uint8_t salt_key[STORED_SALT_KEY_SIZE];
    stored_salt_key(view->image, salt_key);
    struct lookup lookup = {.x = x, .view = view, .token_secret = keys->options->tokens.secret};
    struct sasl_server_context context = {.wall_ms = env_wall_ms(keys->env),
                                          .lookup = look_up,
                                          .arg = &lookup,
                                          .salt_key = slice_of(salt_key, sizeof salt_key),
                                          .keys = signing_keys_find(keys, x->listener)};
    x->needs_image = false;
    if (sasl_server_next(&x->session, &context, token) == SASL_FAILED) x->underived = NULL;
    if (x->mechanism == SASL_PLAIN && x->local != NULL) {
        maybe_try_own_login(x, keys->env, &context, token);
        x->is_local = true;
    }
    if (x->mechanism == SASL_GSSAPI) x->is_local = x->listener->admits_kerberos_nodes;
    crypto_wipe(lookup.password, sizeof lookup.password);
}
