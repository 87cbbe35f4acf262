#include "security/nodes/node_auth.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/tls/tls_identity.h"
#include "common/tls/tls_name.h"
#include "security/config/principal_rules.h"
#include "security/kerberos/kerberos.h"

#define USER "User:"
#define LOG_LINES_MAX 3 /* Per cause and window. */

const char *node_auth_subject_problem(const struct listener_security *l, const char *subject,
                                      char principal[PRINCIPAL_MAX])
{
    size_t prefix = sizeof USER - 1;
    memcpy(principal, USER, prefix);
    /* All certificates without a subject or name would have the same principal. */
    if (subject[0] == '\0') return "is empty";

    int rc = principal_rules_apply(l->principal_rules, subject, principal + prefix,
                                   PRINCIPAL_MAX - prefix);
    if (rc == -ERR_ABSENT) return "matches none of ssl.principal.mapping.rules";
    if (rc != 0) return "is too long for a principal";
    if (principal[prefix] == '\0') return "gives an empty name with ssl.principal.mapping.rules";
    return NULL;
}

bool node_auth_map_subject(const struct listener_security *l, const char *subject,
                           char principal[PRINCIPAL_MAX])
{
    bool is_mapped = node_auth_subject_problem(l, subject, principal) == NULL;
    if (!is_mapped) principal[0] = '\0';
    return is_mapped;
}

struct slice node_auth_salt(enum sasl_mechanism m, const char *name,
                            uint8_t out[SCRAM_MADE_SALT_MAX])
{
    return scram_make_salt(m, (struct slice){0}, slice_of_text(name), out);
}

const struct node_credentials *node_auth_credentials(const struct node_auth *a,
                                                     const struct listener_security *l)
{
    CHECK(l >= a->options->listeners);
    CHECK(l < a->options->listeners + a->options->listener_count);
    return &a->credentials[l - a->options->listeners];
}

void node_auth_refuse(struct node_auth *a, enum node_refusal cause, const char *format, ...)
{
    CHECK(cause < NODE_REFUSAL_COUNT);
    a->refusals[cause]++;
    if (a->options == NULL) return;

    uint32_t suppressed_count = log_limit_expire(&a->log_limits[cause], env_now_ms(a->env));
    if (!log_limit_allows(&a->log_limits[cause], env_now_ms(a->env), LOG_LINES_MAX)) return;

    char text[NODE_WHY_SIZE + ENV_HOST_MAX];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);
    if (suppressed_count == 0)
        log_warn(a->env, "%s", text);
    else
        log_warn(a->env, "%s (%u similar messages were suppressed)", text, suppressed_count);
}

/* ---- Startup. ---- */

static void read_own_subject(const struct listener_security *l, struct node_credentials *own)
{
    struct tls_identity identity = {0};
    char error[TLS_ERROR_MAX];
    if (tls_identity_open(&identity, &l->tls, error) == 0 && identity.certificate != NULL) {
        char *subject = tls_name_text(X509_get_subject_name(identity.certificate));
        (void)node_auth_map_subject(l, subject, own->principal);
        free(subject);
    }
    tls_identity_close(&identity);
}

static void prepare_kerberos(const struct listener_security *l, struct node_credentials *own)
{
    char name[SASL_NAME_MAX + 1];
    own->mechanism = SASL_GSSAPI;
    if (principal_rules_apply_kerberos(l->kerberos_rules, kerberos_realm(l->kerberos),
                                       kerberos_principal(l->kerberos), name, sizeof name) == NULL)
        (void)snprintf(own->principal, sizeof own->principal, USER "%s", name);
}

static void prepare_login(const struct listener_security *l, enum node_role peers,
                          struct node_credentials *own)
{
    (void)snprintf(own->principal, sizeof own->principal, USER "%s", l->login.name);
    own->mechanism = peers == NODE_CONTROLLER ? NODE_RPC_MECHANISM : l->login_mechanism;
    if (own->mechanism == SASL_PLAIN) return;

    uint8_t salt[SCRAM_MADE_SALT_MAX];
    scram_cache_fill(&own->cache, own->mechanism, slice_of_text(l->login.password),
                     node_auth_salt(own->mechanism, l->login.name, salt), SCRAM_ITERATIONS_MIN);
}

void node_auth_open(struct node_auth *a, struct env *env, const struct security_options *options,
                    enum node_role peers)
{
    *a = (struct node_auth){.env = env, .options = options};
    if (options == NULL) return;

    a->credentials = zeroed((options->listener_count + 1) * sizeof *a->credentials);
    bool is_broker = options->inter_broker_listener != NULL;
    for (uint32_t i = 0; i < options->listener_count; i++) {
        const struct listener_security *l = &options->listeners[i];
        bool leads_to_brokers = is_broker && l->is_served;
        if (leads_to_brokers != (peers == NODE_BROKER)) continue;
        if (l->login_mechanism == SASL_GSSAPI)
            prepare_kerberos(l, &a->credentials[i]);
        else if (l->has_sasl && l->login.name != NULL)
            prepare_login(l, peers, &a->credentials[i]);
        if (!l->has_sasl && l->has_tls) read_own_subject(l, &a->credentials[i]);
    }
}

static void add_user(struct node_credentials *to, const struct sasl_user *from)
{
    struct node_user *user = &to->users[to->user_count++];
    uint8_t salted[SCRAM_KEY_MAX];
    struct slice salt = node_auth_salt(NODE_RPC_MECHANISM, from->name, user->salt);
    memmove(user->salt, salt.data, salt.size);
    user->salt_size = (uint32_t)salt.size;
    user->name = from->name;
    scram_salt_password(NODE_RPC_MECHANISM, slice_of_text(from->password),
                        slice_of(user->salt, user->salt_size), SCRAM_ITERATIONS_MIN, salted);
    scram_derive_keys(NODE_RPC_MECHANISM, slice_of(salted, scram_key_size(NODE_RPC_MECHANISM)),
                      &user->keys);
    crypto_wipe(salted, sizeof salted);
}

void node_auth_derive_users(struct node_auth *a)
{
    for (uint32_t i = 0; a->options != NULL && i < a->options->listener_count; i++) {
        const struct listener_security *l = &a->options->listeners[i];
        struct node_credentials *to = &a->credentials[i];
        if (!l->is_served || !l->has_sasl) continue;
        CHECK(to->users == NULL);
        to->users = zeroed((l->plain_user_count + 1) * sizeof *to->users);
        /* Of two users with one name the first counts: as with PLAIN, that is user_NAME. */
        for (uint32_t k = 0; k < l->plain_user_count; k++) add_user(to, &l->plain_users[k]);
        if (l->login.name != NULL) add_user(to, &l->login);
    }
}

void node_auth_close(struct node_auth *a)
{
    for (uint32_t i = 0; a->credentials != NULL && i < a->options->listener_count; i++) {
        struct node_credentials *own = &a->credentials[i];
        if (own->users != NULL) crypto_wipe(own->users, own->user_count * sizeof *own->users);
        free(own->users);
        crypto_wipe(own, sizeof *own);
    }
    free(a->credentials);
    node_jobs_close(&a->jobs);
    *a = (struct node_auth){0};
}
