#include "security/config/listener_sasl.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "common/base/check.h"
#include "security/config/jaas.h"
#include "security/config/principal_rules.h"
#include "security/kerberos/login_module.h"

#define MECHANISMS "sasl.enabled.mechanisms"
#define JAAS_VALUE "sasl.jaas.config"
#define JAAS_FILE "java.security.auth.login.config"
#define OAUTH "sasl.oauthbearer."
#define PACKAGE "org.apache.kafka.common.security."
#define INSTEAD "use SCRAM-SHA-256, SCRAM-SHA-512, PLAIN, OAUTHBEARER or client certificates"
#define USER_PREFIX "user_"
#define RECEIVE_MIN_BYTES 1024

/* The JAAS entries that apply to one mechanism. */
struct entries {
    const struct jaas_entry *first;
    uint32_t count;
};

/* ---- JAAS. ---- */

static const char *module_of(enum sasl_mechanism mechanism)
{
    if (mechanism == SASL_PLAIN) return JAAS_PLAIN;
    return mechanism == SASL_OAUTHBEARER ? JAAS_OAUTHBEARER : JAAS_SCRAM;
}

static void release_jaas(void *j)
{
    jaas_close(j);
    free(j);
}

static struct jaas *new_jaas(struct settings *s)
{
    return config_own(s->c, calloc(1, sizeof(struct jaas)), release_jaas);
}

/* The class is not quoted: in a malformed entry, a password may have its place. */
static void check_modules(struct settings *s, struct entries e, const char *key)
{
    for (uint32_t i = 0; i < e.count; i++) {
        const char *module = e.first[i].module;
        if (strcmp(module, JAAS_PLAIN) == 0 || strcmp(module, JAAS_SCRAM) == 0 ||
            strcmp(module, JAAS_OAUTHBEARER) == 0 || login_module_find(&e.first[i], 1) != NULL)
            continue;
        settings_refuse(s,
                        "%s: login module %u of listener %s is refused: Java classes cannot be "
                        "loaded; use " JAAS_PLAIN ", " JAAS_SCRAM ", " JAAS_OAUTHBEARER
                        " or " JAAS_KERBEROS,
                        key, i + 1, s->listener);
    }
}

static struct entries read_file(struct settings *s)
{
    struct entries e = {0};
    const char *path = settings_text_of(s, config_use(s->c, NULL, NULL, JAAS_FILE));
    if (path == NULL) return e;

    char why[JAAS_WHY_SIZE];
    struct jaas *j = new_jaas(s);
    if (jaas_read_file(path, s->c->java_options, j, why) != 0)
        settings_refuse(s, JAAS_FILE ": %.200s: %.250s", path, why);
    e.first = jaas_section(j, settings_format(s, "%s.KafkaServer", s->listener), &e.count);
    if (e.first == NULL) e.first = jaas_section(j, "KafkaServer", &e.count);
    check_modules(s, e, JAAS_FILE);
    return e;
}

/* As in Kafka, sasl.jaas.config counts only with the prefix of a listener and a mechanism. */
static struct entries read_entries(struct settings *s)
{
    const struct server_value *v = config_use(s->c, s->listener, s->mechanism, JAAS_VALUE);
    const char *text = settings_text_of(s, v);
    if (text == NULL) return read_file(s);

    char why[JAAS_WHY_SIZE];
    struct jaas *j = new_jaas(s);
    if (jaas_parse_value(text, j, why) != 0) settings_refuse(s, "%s: %.300s", v->name, why);
    struct entries e = {j->entries, j->count};
    check_modules(s, e, v->name);
    return e;
}

/* Returns the option of the first entry of this module that has it. */
static const char *option_of(struct entries e, const char *module, const char *name)
{
    for (uint32_t i = 0; i < e.count; i++) {
        bool is_module = strcmp(e.first[i].module, module) == 0;
        const char *value = is_module ? jaas_option(&e.first[i], name) : NULL;
        if (value != NULL) return value;
    }
    return NULL;
}

/* Prefers the mechanism's own module. Kafka takes the credentials of any. */
static struct sasl_user login_of(struct entries e, enum sasl_mechanism mechanism)
{
    const char *const modules[] = {module_of(mechanism), JAAS_PLAIN, JAAS_SCRAM};
    for (size_t i = 0; i < sizeof modules / sizeof modules[0]; i++) {
        struct sasl_user user = {option_of(e, modules[i], "username"),
                                 option_of(e, modules[i], "password")};
        if (user.name == NULL || user.password == NULL) continue;
        if (user.name[0] != '\0' && user.password[0] != '\0') return user;
    }
    return (struct sasl_user){0};
}

/* ---- The mechanisms. ---- */

static void read_users(struct settings *s, struct listener_security *l, struct entries e)
{
    size_t capacity = 0;
    for (uint32_t i = 0; i < e.count; i++) capacity += HASH_COUNT(e.first[i].options);
    l->plain_users = settings_allocate(s, capacity, sizeof *l->plain_users);
    for (uint32_t i = 0; i < e.count; i++) {
        for (const struct jaas_option *o = e.first[i].options; o != NULL; o = o->hh.next) {
            if (strncmp(o->name, USER_PREFIX, strlen(USER_PREFIX)) != 0) continue;
            struct sasl_user user = {o->name + strlen(USER_PREFIX), o->value};
            if (option_of(e, JAAS_PLAIN, o->name) != o->value) continue;
            if (user.name[0] != '\0' && user.password[0] != '\0')
                l->plain_users[l->plain_user_count++] = user;
        }
    }
}

static void read_plain(struct settings *s, struct listener_security *l, struct entries e)
{
    if (e.count == 0)
        settings_refuse(s,
                        "listener %s has PLAIN but no users; set %s" JAAS_VALUE "=" JAAS_PLAIN
                        " required user_NAME=\"password\"; or use a JAAS file with KafkaServer",
                        l->name, settings_prefix(s));
    read_users(s, l, e);
    if (l->plain_user_count == 0)
        config_note(s->c, "listener %s has PLAIN, but its PlainLoginModule has no user_NAME option",
                    l->name);
}

static const char *read_url(struct settings *s)
{
    static const char key[] = OAUTH "jwks.endpoint.url";
    const char *url = settings_text(s, key);
    if (url == NULL)
        settings_refuse(s,
                        "listener %s has OAUTHBEARER, but %s is not set; unsigned tokens are not "
                        "supported, so set it to the URL of the issuer's keys",
                        s->listener, key);
    else if (strncasecmp(url, "http://", strlen("http://")) == 0)
        config_note(s->c, "%s does not use https, so anyone on the network can replace the keys",
                    settings_name(s, key));
    else if (strncasecmp(url, "https://", strlen("https://")) != 0 &&
             strncasecmp(url, "file:", strlen("file:")) != 0)
        settings_refuse(s, "%s: a file:, http: or https: URL is expected", settings_name(s, key));
    return url;
}

static const char *read_expected(struct settings *s, const char *claim)
{
    const char *key = settings_format(s, OAUTH "expected.%s", claim);
    const char *exception = settings_format(s, OAUTH "allow.unverified.%s", claim);
    const char *text = settings_text(s, key);
    if (!settings_flag(s, exception) && text == NULL)
        settings_refuse(s,
                        "listener %s has OAUTHBEARER, but %s is not set; set it, or accept tokens "
                        "with any %s by setting %s=true",
                        s->listener, key, claim, exception);
    return text;
}

static const char *read_claim(struct settings *s, const char *key)
{
    const char *name = settings_text(s, key);
    return name != NULL ? name : config_key_find(key)->default_value;
}

static void read_oauth(struct settings *s, struct oauth_options *o, struct entries e)
{
    static const char *const validators[] = {PACKAGE "oauthbearer.DefaultJwtValidator",
                                             PACKAGE "oauthbearer.BrokerJwtValidator", NULL};
    settings_check_class(s, OAUTH "jwt.validator.class", validators,
                         "this one decides which tokens are valid; remove the key");
    o->jwks_url = read_url(s);
    o->jwks_refresh_ms = settings_u32(s, OAUTH "jwks.endpoint.refresh.ms", 1);
    o->jwks_backoff_ms = settings_u32(s, OAUTH "jwks.endpoint.retry.backoff.ms", 0);
    o->jwks_backoff_max_ms = settings_u32(s, OAUTH "jwks.endpoint.retry.backoff.max.ms", 0);
    o->audiences = read_expected(s, "audience");
    o->issuer = read_expected(s, "issuer");
    o->subject_claim = read_claim(s, OAUTH "sub.claim.name");
    o->clock_skew_s = settings_u32(s, OAUTH "clock.skew.seconds", 0);
    o->jwks_tls = (struct tls_settings){
        .name = settings_format(s, "the JWKS URL of listener %s", s->listener),
        .keystore_location = option_of(e, JAAS_OAUTHBEARER, "ssl.keystore.location"),
        .keystore_password = option_of(e, JAAS_OAUTHBEARER, "ssl.keystore.password"),
        .key_password = option_of(e, JAAS_OAUTHBEARER, "ssl.key.password"),
        .keystore_key = option_of(e, JAAS_OAUTHBEARER, "ssl.keystore.key"),
        .keystore_certificate_chain =
            option_of(e, JAAS_OAUTHBEARER, "ssl.keystore.certificate.chain"),
        .truststore_location = option_of(e, JAAS_OAUTHBEARER, "ssl.truststore.location"),
        .truststore_password = option_of(e, JAAS_OAUTHBEARER, "ssl.truststore.password"),
        .truststore_certificates = option_of(e, JAAS_OAUTHBEARER, "ssl.truststore.certificates"),
        .verifies_host_name = true,
        .is_client_only = true,
    };
}

static void release_rules(void *rules)
{
    principal_rules_free(rules);
}

static void read_kerberos_rules(struct settings *s, struct listener_security *l)
{
    static const char key[] = "sasl.kerberos.principal.to.local.rules";
    const char *text = settings_text(s, key);
    if (text == NULL) return;

    char why[PRINCIPAL_RULES_WHY_SIZE];
    l->kerberos_rules = principal_rules_new_kerberos(text, why);
    if (l->kerberos_rules == NULL)
        settings_refuse(s, "%s: %s", settings_name(s, key), why);
    else
        (void)config_own(s->c, l->kerberos_rules, release_rules);
}

static void release_kerberos(void *k)
{
    kerberos_close(k);
}

/* Returns NULL, or why the listener cannot use GSSAPI. */
static const char *open_kerberos(struct settings *s, struct listener_security *l, bool is_link)
{
    if (!kerberos_is_built()) return KERBEROS_NOT_BUILT;

    struct entries e = read_entries(s);
    const struct jaas_entry *entry = login_module_find(e.first, e.count);
    if (entry == NULL)
        return settings_format(s,
                               "set %s" JAAS_VALUE "=" JAAS_KERBEROS " required useKeyTab=true "
                               "keyTab=\"FILE\" principal=\"kafka/HOST@REALM\"; or use a JAAS file "
                               "with KafkaServer",
                               settings_prefix(s));

    struct kerberos_settings k = {.service = settings_text(s, "sasl.kerberos.service.name"),
                                  .is_server = l->is_served,
                                  .is_node = true};
    const char *problem = login_module_read(entry, &k);
    if (problem != NULL) return settings_format(s, "its JAAS entry is refused: %s", problem);
    if (is_link && (k.principal == NULL || strcmp(k.principal, KERBEROS_ANY_PRINCIPAL) == 0))
        return "this node connects to others with it, so its JAAS entry must name one principal";

    char why[KERBEROS_WHY_SIZE];
    kerberos_take_java_options(s->c->java_options);
    l->kerberos = kerberos_open(&k, why);
    if (l->kerberos == NULL) return settings_format(s, JAAS_VALUE ": %s", why);

    (void)config_own(s->c, l->kerberos, release_kerberos);
    read_kerberos_rules(s, l);
    return NULL;
}

/* GSSAPI is Kafka's default, so many lists have it without a need for it. A listener with other
 * mechanisms therefore works without it. */
static void read_kerberos(struct settings *s, struct listener_security *l, bool is_link)
{
    s->mechanism = security_mechanism_name(SASL_GSSAPI);
    const char *problem = open_kerberos(s, l, is_link);
    s->mechanism = NULL;
    if (problem == NULL) return;

    l->mechanisms &= ~(1u << SASL_GSSAPI);
    if (l->mechanisms != 0 && !is_link)
        config_note(s->c, "listener %s offers its other mechanisms, but not GSSAPI: %s", l->name,
                    problem);
    else if (is_link || settings_find(s, MECHANISMS) != NULL)
        settings_refuse(s, "listener %s cannot use GSSAPI (Kerberos): %s", l->name, problem);
    else
        settings_refuse(s,
                        "listener %s uses SASL without " MECHANISMS "; " INSTEAD
                        ". For the default, GSSAPI: %s",
                        l->name, problem);
}

static void read_mechanism(struct settings *s, struct listener_security *l, enum sasl_mechanism m)
{
    static const char *const handlers[] = {
        PACKAGE "plain.internals.PlainServerCallbackHandler",
        PACKAGE "scram.internals.ScramServerCallbackHandler",
        PACKAGE "oauthbearer.OAuthBearerValidatorCallbackHandler",
        PACKAGE "oauthbearer.secured.OAuthBearerValidatorCallbackHandler",
        PACKAGE "authenticator.SaslServerCallbackHandler",
        NULL};
    s->mechanism = security_mechanism_name(m);
    settings_check_class(s, "sasl.server.callback.handler.class", handlers,
                         "this one decides who can log in; use the users of JAAS, SCRAM or "
                         "signed tokens");
    struct entries e = read_entries(s);
    if (m == SASL_PLAIN) read_plain(s, l, e);
    if (m == SASL_OAUTHBEARER) read_oauth(s, &l->oauth, e);
    if (m != SASL_OAUTHBEARER && l->login.name == NULL) {
        if (m != SASL_GSSAPI) l->login = login_of(e, m);
        l->login_mechanism = m;
    }
    static const char key[] = "connections.max.reauth.ms";
    uint32_t ms = settings_number(s, key, -1) > 0 ? settings_u32(s, key, 1) : 0;
    l->mechanism_reauthentication_ms[m] = ms;
    if (ms > 0 && (l->reauthentication_ms == 0 || ms < l->reauthentication_ms))
        l->reauthentication_ms = ms;
    s->mechanism = NULL;
}

/* Returns SASL_MECHANISM_COUNT for an unknown name. */
static enum sasl_mechanism mechanism_named(struct slice word)
{
    enum sasl_mechanism m = 0;
    while (m < SASL_MECHANISM_COUNT && !settings_is_word(word, security_mechanism_name(m))) m++;
    return m;
}

static uint32_t read_enabled(struct settings *s)
{
    if (settings_find(s, MECHANISMS) == NULL) return 1u << SASL_GSSAPI;

    const char *rest = settings_text(s, MECHANISMS), *name = settings_name(s, MECHANISMS);
    uint32_t bits = 0;
    struct slice word;
    while (rest != NULL && config_next_word(&rest, &word)) {
        enum sasl_mechanism m = mechanism_named(word);
        if (m < SASL_MECHANISM_COUNT)
            bits |= 1u << m;
        else
            settings_refuse(s, "%s: unknown mechanism %.*s; " INSTEAD, name, SLICE_TEXT(word));
    }
    if (bits == 0)
        settings_refuse(s, "listener %s uses SASL, but %s names no mechanism; " INSTEAD,
                        s->listener, name);
    return bits;
}

/* ---- This node as a client of others. ---- */

static bool has_kerberos_entry(struct settings *s)
{
    s->mechanism = security_mechanism_name(SASL_GSSAPI);
    struct entries e = read_entries(s);
    s->mechanism = NULL;
    return login_module_find(e.first, e.count) != NULL;
}

/* Returns SASL_MECHANISM_COUNT after a refusal. Kafka's default is GSSAPI. */
static enum sasl_mechanism read_link_mechanism(struct settings *s,
                                               const struct listener_security *l, const char *key)
{
    const char *text = settings_text_of(s, config_use(s->c, NULL, NULL, key));
    if (text == NULL && has_kerberos_entry(s)) text = security_mechanism_name(SASL_GSSAPI);

    enum sasl_mechanism m = mechanism_named(slice_of_text(text != NULL ? text : ""));
    if (m == SASL_MECHANISM_COUNT || m == SASL_OAUTHBEARER) {
        settings_refuse(s,
                        "%s%s%.60s: nodes connect to each other with listener %s, which uses SASL; "
                        "set it to PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or GSSAPI, or use SSL with "
                        "client certificates (OAUTHBEARER is not supported between nodes)",
                        key, text != NULL ? "=" : " is not set", text != NULL ? text : "", l->name);
        return SASL_MECHANISM_COUNT;
    }
    if (l->is_served && (l->mechanisms & 1u << m) == 0)
        settings_refuse(s, "%s=%s is missing from %s of listener %s", key, text,
                        settings_name(s, MECHANISMS), l->name);
    return m;
}

static void read_link(struct settings *s, struct listener_security *l, enum sasl_mechanism m)
{
    if (l->is_served && (l->mechanisms & 1u << SASL_PLAIN) == 0) {
        /* The passwords of the other nodes. */
        s->mechanism = security_mechanism_name(SASL_PLAIN);
        read_users(s, l, read_entries(s));
    }
    s->mechanism = security_mechanism_name(m);
    /* With GSSAPI, the listener keeps the login of another mechanism for nodes that still use it.
     */
    if (m != SASL_GSSAPI) l->login = login_of(read_entries(s), m);
    l->login_mechanism = m;
    l->admits_kerberos_nodes = m == SASL_GSSAPI;
    if (m != SASL_GSSAPI && l->login.name == NULL)
        settings_refuse(s,
                        "this node has no credentials for listener %s; set %s" JAAS_VALUE
                        "=%s required username=\"...\" password=\"...\"; or use a JAAS file with "
                        "KafkaServer",
                        l->name, settings_prefix(s), module_of(m));
    s->mechanism = NULL;
}

void listener_sasl_read(struct settings *s, struct listener_security *l, const char *link_key)
{
    CHECK(l->has_sasl);
    CHECK(l->is_served || link_key != NULL);

    if (l->is_served) l->mechanisms = read_enabled(s);
    /* A refusal of the listener's own mechanisms says more than one of the link's. */
    bool has_only_kerberos = l->mechanisms == 1u << SASL_GSSAPI;
    if (has_only_kerberos && !has_kerberos_entry(s)) read_kerberos(s, l, false);

    enum sasl_mechanism link =
        link_key != NULL ? read_link_mechanism(s, l, link_key) : SASL_MECHANISM_COUNT;
    if (link == SASL_GSSAPI || (l->mechanisms & 1u << SASL_GSSAPI) != 0)
        read_kerberos(s, l, link == SASL_GSSAPI);
    for (enum sasl_mechanism m = 0; m < SASL_MECHANISM_COUNT; m++) {
        if ((l->mechanisms & 1u << m) != 0) read_mechanism(s, l, m);
    }
    if (link != SASL_MECHANISM_COUNT) read_link(s, l, link);
    l->receive_max_bytes = settings_u32(s, "sasl.server.max.receive.size", RECEIVE_MIN_BYTES);
}
