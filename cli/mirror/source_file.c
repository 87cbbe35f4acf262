#include "cli/mirror/source_file.h"

#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "cli/client/command_config.h"
#include "cli/client/store_pem.h"
#include "common/base/check.h"
#include "common/crypto/crypto.h"
#include "proto/config/properties.h"
#include "security/config/providers.h"
#include "security/sasl/mirror_login.h"

#define OAUTH "sasl.oauthbearer."

/* The keys that are read, besides those of a mirror and of command_config.h. The second column is
 * the mirror's key for one of librdkafka. */
/* clang-format off */
static const char *const KEYS[][2] = {
    {"metadata.broker.list",              "bootstrap.servers"},
    {"sasl.mechanisms",                   "sasl.mechanism"},
    {OAUTH "client.id",                   OAUTH "client.credentials.client.id"},
    {OAUTH "client.secret",               OAUTH "client.credentials.client.secret"},
    {OAUTH "config",                      NULL},
    {OAUTH "grant.type",                  NULL},
    {OAUTH "jwt.retriever.class",         NULL},
    {OAUTH "assertion.file",              NULL},
    {OAUTH "assertion.private.key.file",  NULL},
    {"https.ca.location",                 NULL},
    {"sasl.login.class",                  NULL},
    {"sasl.login.callback.handler.class", NULL},
    {"sasl.client.callback.handler.class", NULL},
    {"ssl.engine.factory.class",          NULL},
};

#define NEEDS_CLASS "brokers cannot run this class; use Kafka's own keys"
#define NEEDS_SECRET "a mirror gets its token only with a client ID and a secret"

/* A mirror cannot do what these keys say, unless the value ends with one of the usual texts. */
static const struct {
    const char *key;
    const char *usual[3];
    const char *why;
} LIMITS[] = {
    {"ssl.engine.factory.class", {".DefaultSslEngineFactory"}, NEEDS_CLASS},
    {"ssl.crl.location", {NULL}, "a mirror does not check revocation lists; remove the key"},
    {"sasl.login.class", {".DefaultLogin", ".OAuthBearerRefreshingLogin"}, NEEDS_CLASS},
    {"sasl.login.callback.handler.class",
     {".OAuthBearerLoginCallbackHandler", ".OAuthBearerUnsecuredLoginCallbackHandler"},
     NEEDS_CLASS},
    {"sasl.client.callback.handler.class",
     {".SaslClientCallbackHandler", ".OAuthBearerSaslClientCallbackHandler"}, NEEDS_CLASS},
    {OAUTH "jwt.retriever.class",
     {".DefaultJwtRetriever", ".ClientCredentialsJwtRetriever"}, NEEDS_SECRET},
    {OAUTH "grant.type", {"client_credentials"}, NEEDS_SECRET},
    {OAUTH "assertion.file", {NULL}, NEEDS_SECRET},
    {OAUTH "assertion.private.key.file", {NULL}, NEEDS_SECRET},
};
/* clang-format on */

struct reading {
    const char *path;
    struct providers *providers;
    struct pairs file; /* The keys that are read. */
    struct pairs result;
    bool has_tls;
    bool has_sasl;
};

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static bool ends_with(const char *text, const char *end)
{
    size_t size = strlen(text);
    return size >= strlen(end) && strcmp(text + size - strlen(end), end) == 0;
}

/* An empty value counts as none. */
static const char *value_of(const struct reading *r, const char *key)
{
    const char *value = pairs_get(&r->file, key);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

static bool is_used(const struct reading *r, const char *key)
{
    const char *mechanism = value_of(r, "sasl.mechanism");
    if (begins_with(key, OAUTH) || begins_with(key, "https."))
        return r->has_sasl && mechanism != NULL && strcasecmp(mechanism, "OAUTHBEARER") == 0;
    if (begins_with(key, "sasl.")) return r->has_sasl;
    return r->has_tls || !begins_with(key, "ssl.");
}

static void set_and_free(struct reading *r, const char *key, char *value)
{
    pairs_set(&r->result, key, value);
    crypto_wipe(value, strlen(value));
    free(value);
}

/* ---- The file ---- */

static int on_pair(void *arg, const char *key, const char *value)
{
    struct reading *r = arg;
    bool is_read =
        command_config_knows_key(key) || (mirror_key_is_known(key) && mirror_key_is_client(key));
    providers_configure(r->providers, key, value);
    for (size_t i = 0; i < sizeof KEYS / sizeof KEYS[0]; i++) {
        if (strcmp(key, KEYS[i][0]) != 0) continue;
        is_read = true;
        if (KEYS[i][1] != NULL) key = KEYS[i][1];
    }
    if (is_read) pairs_set(&r->file, key, value);
    return 0;
}

static int expand(struct reading *r, const char *key)
{
    char *value = NULL, why[CONFIG_ERROR_MAX];
    if (pairs_get(&r->file, key) == NULL) return EXIT_OK;
    if (providers_expand(r->providers, pairs_get(&r->file, key), &value, why) != 0)
        return fail("%s: %s: %s", r->path, key, why);

    pairs_set(&r->file, key, value);
    free(value);
    return EXIT_OK;
}

/* A reference in a key that the protocol does not use need not be valid. */
static int read_file(struct reading *r)
{
    char why[PROPERTIES_WHY_SIZE];
    uint32_t line = 0;
    if (properties_read(r->path, on_pair, r, &line, why) != 0)
        return line > 0 ? fail("%s:%u: %s", r->path, line, why) : fail("%s: %s", r->path, why);
    if (r->file.keys.count == 0)
        return fail("%s: it has none of a client's keys, such as security.protocol", r->path);

    int status = expand(r, "security.protocol");
    const char *protocol = value_of(r, "security.protocol");
    r->has_tls = protocol != NULL && strcasestr(protocol, "SSL") != NULL;
    r->has_sasl = protocol != NULL && strcasestr(protocol, "SASL") != NULL;
    if (status == EXIT_OK && r->has_sasl) status = expand(r, "sasl.mechanism");
    for (size_t i = 0; i < r->file.keys.count && status == EXIT_OK; i++) {
        const char *key = r->file.keys.items[i];
        bool is_done = strcmp(key, "security.protocol") == 0 || strcmp(key, "sasl.mechanism") == 0;
        if (!is_done && is_used(r, key)) status = expand(r, key);
    }
    return status;
}

static int check_limits(const struct reading *r)
{
    for (size_t i = 0; i < sizeof LIMITS / sizeof LIMITS[0]; i++) {
        const char *value = value_of(r, LIMITS[i].key), *const *usual = LIMITS[i].usual;
        if (value == NULL || !is_used(r, LIMITS[i].key)) continue;

        while (*usual != NULL && !ends_with(value, *usual)) usual++;
        if (*usual == NULL) return fail("%s: %s: %s", r->path, LIMITS[i].key, LIMITS[i].why);
    }
    return EXIT_OK;
}

/* ---- TLS ---- */

static int convert_trust(struct reading *r, const struct tls_settings *tls, const char *key)
{
    if (tls->truststore_location == NULL && tls->truststore_certificates == NULL) return EXIT_OK;

    char *text = store_pem_trust_text(tls);
    if (text == NULL) return EXIT_FAILED;
    set_and_free(r, key, text);
    return EXIT_OK;
}

/* The key comes first in the text, and its chain follows. */
static int convert_identity(struct reading *r, const struct tls_settings *tls)
{
    if (tls->keystore_key == NULL && tls->keystore_certificate_chain != NULL)
        return fail("%s: the certificate needs its key: ssl.keystore.key or ssl.key.location",
                    r->path);
    if (tls->keystore_location == NULL && tls->keystore_key == NULL) return EXIT_OK;

    char *text = store_pem_identity_text(tls);
    if (text == NULL) return EXIT_FAILED;
    char *chain = strstr(text, "-----BEGIN CERTIFICATE-----");
    pairs_set(&r->result, "ssl.keystore.certificate.chain", chain);
    *chain = '\0';
    set_and_free(r, "ssl.keystore.key", text);
    return EXIT_OK;
}

static int convert_tls(struct reading *r)
{
    struct tls_settings tls;
    int status = command_config_read_tls(r->path, &r->file, &tls);
    if (status != EXIT_OK) return status;

    if (!tls.verifies_host_name)
        pairs_set(&r->result, "ssl.endpoint.identification.algorithm", "none");
    if (tls.enabled_protocols != NULL)
        pairs_set(&r->result, "ssl.enabled.protocols", tls.enabled_protocols);
    if (tls.cipher_suites != NULL)
        pairs_set(&r->result, "ssl.cipher.suites", tls.cipher_suites);
    else if (value_of(r, "ssl.cipher.suites") != NULL)
        (void)fail("%s: ssl.cipher.suites is ignored: a mirror needs IANA's names", r->path);
    status = convert_trust(r, &tls, "ssl.truststore.certificates");
    return status == EXIT_OK ? convert_identity(r, &tls) : status;
}

/* ---- OAUTHBEARER ---- */

/* In Java, the trust store for the token endpoint is in the JAAS entry. */
static int convert_endpoint_trust(struct reading *r)
{
    const char *text = value_of(r, "sasl.jaas.config");
    struct tls_settings tls = {.truststore_location = value_of(r, "https.ca.location")};
    struct jaas jaas = {0};
    char why[JAAS_WHY_SIZE];
    if (tls.truststore_location != NULL && strcmp(tls.truststore_location, "probe") == 0)
        tls.truststore_location = NULL;
    if (tls.truststore_location == NULL && text != NULL &&
        jaas_parse_value(text, &jaas, why) == 0) {
        tls.truststore_location = jaas_option(jaas.entries, "ssl.truststore.location");
        tls.truststore_password = jaas_option(jaas.entries, "ssl.truststore.password");
    }
    int status = convert_trust(r, &tls, "https.ca.pem");
    jaas_close(&jaas);
    return status;
}

static void write_option(FILE *to, const char *prefix, const char *name, const char *lead,
                         const char *value)
{
    (void)fprintf(to, " %s%s=\"%s", prefix, name, lead);
    for (; *value != '\0'; value++)
        (void)fprintf(to, *value == '"' || *value == '\\' ? "\\%c" : "%c", *value);
    (void)fputc('"', to);
}

/* librdkafka describes an unsecured token as "principal=NAME scope=A,B lifeSeconds=N". */
static void convert_unsecured(struct reading *r, const char *config)
{
    struct strings words = {0};
    struct pairs options = {0};
    char *text = NULL, *name, *value;
    size_t size;
    FILE *to = open_memstream(&text, &size);
    CHECK(to != NULL);
    strings_split(&words, config, ' ');
    (void)fputs(JAAS_OAUTHBEARER " required", to);
    for (size_t i = 0; i < words.count; i++) {
        if (!split_pair(words.items[i], '=', &name, &value)) continue;
        pairs_set(&options, name, value);
        if (begins_with(name, "extension_"))
            write_option(to, "unsecuredLoginE", name + 1, "", value);
    }
    const char *principal = pairs_get(&options, "principal"), *scope = pairs_get(&options, "scope");
    const char *principal_claim = pairs_get(&options, "principalClaimName");
    const char *scope_claim = pairs_get(&options, "scopeClaimName");
    const char *lifetime = pairs_get(&options, "lifeSeconds");
    if (principal_claim == NULL) principal_claim = "sub";
    write_option(to, "unsecuredLogin", "PrincipalClaimName", "", principal_claim);
    if (principal != NULL)
        write_option(to, "unsecuredLoginStringClaim_", principal_claim, "", principal);
    if (scope != NULL)
        write_option(to, "unsecuredLoginListClaim_", scope_claim != NULL ? scope_claim : "scope",
                     ",", scope);
    if (lifetime != NULL) write_option(to, "unsecuredLogin", "LifetimeSeconds", "", lifetime);
    (void)fputc(';', to);
    CHECK(fclose(to) == 0);
    set_and_free(r, "sasl.jaas.config", text);
    pairs_close(&options);
    strings_close(&words);
}

static int convert_bearer(struct reading *r)
{
    const char *config = value_of(r, OAUTH "config");
    if (value_of(r, OAUTH "token.endpoint.url") != NULL) return convert_endpoint_trust(r);
    if (config != NULL && value_of(r, "sasl.jaas.config") == NULL) convert_unsecured(r, config);
    return EXIT_OK;
}

/* ---- The result ---- */

/* Finds what the brokers would refuse, such as an expired certificate, and names the file. */
static int check_result(const struct reading *r)
{
    struct meta_mirror_setting items[META_MIRROR_SETTINGS_MAX];
    struct mirror_settings settings = {items, 0};
    char key[] = "bootstrap.servers", servers[] = "any";
    CHECK(r->result.keys.count < META_MIRROR_SETTINGS_MAX);
    for (size_t i = 0; i < r->result.keys.count; i++) {
        items[settings.count++] =
            (struct meta_mirror_setting){r->result.keys.items[i], r->result.values.items[i]};
    }
    if (pairs_get(&r->result, key) == NULL)
        items[settings.count++] = (struct meta_mirror_setting){key, servers};

    struct mirror_login login;
    struct tls_context *context = NULL;
    char why[MIRROR_WHY_SIZE];
    _Static_assert(MIRROR_WHY_SIZE >= TLS_ERROR_MAX, "both write into `why`");
    int rc = mirror_login_open(&login, settings, why);
    if (rc == 0 && login.has_tls) rc = tls_open(&login.tls, &context, why);
    tls_close(context);
    mirror_login_close(&login);
    return rc == 0 ? EXIT_OK : fail("%s: %s", r->path, why);
}

static int convert(struct reading *r)
{
    const char *key;
    pairs_set(&r->result, "security.protocol", "PLAINTEXT");
    for (uint32_t i = 0; (key = mirror_key_at(i)) != NULL; i++) {
        if (value_of(r, key) != NULL && is_used(r, key) && !begins_with(key, "ssl."))
            pairs_set(&r->result, key, value_of(r, key));
    }
    int status = r->has_tls ? convert_tls(r) : EXIT_OK;
    return status == EXIT_OK && is_used(r, OAUTH) ? convert_bearer(r) : status;
}

int source_file_read(const char *path, struct pairs *settings)
{
    struct reading r = {.path = path, .providers = providers_new(environ)};
    int status = read_file(&r);
    if (status == EXIT_OK) status = check_limits(&r);
    if (status == EXIT_OK) status = convert(&r);
    if (status == EXIT_OK) status = check_result(&r);
    for (size_t i = 0; status == EXIT_OK && i < r.result.keys.count; i++)
        pairs_set(settings, r.result.keys.items[i], r.result.values.items[i]);
    providers_free(r.providers);
    pairs_close(&r.file);
    pairs_close(&r.result);
    return status;
}
