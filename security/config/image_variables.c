#include "security/config/image_variables.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "common/base/check.h"
#include "proto/config/node_config.h"
#include "proto/config/properties.h"
#include "security/config/jaas.h"
#include "security/config/providers.h"
#include "security/config/settings.h"
#include "security/options.h"

#define CLIENT_AUTH "ssl.client.auth"
#define MECHANISMS "sasl.enabled.mechanisms"
#define JAAS_VALUE "sasl.jaas.config"
#define USERS_MAX 100 /* As in sasl.bootstrap.users.file. */

struct image {
    struct settings s;
    char *const *environment;
    uint32_t set_count;
    /* The first `own_count` are those that this node serves or connects with. The others are only
     * in listener.security.protocol.map, which all nodes may share. */
    uint32_t own_count;
    uint32_t listener_count;
    const char *listeners[2 * NODE_LISTENERS_MAX];
};

/* ---- Variables and keys. ---- */

static char *read_file(struct image *x, const char *variable, const char *path)
{
    char *text, why[PROPERTIES_WHY_SIZE];
    if (properties_read_text(path, &text, why) == 0)
        return properties_trim(config_own(x->s.c, text, free));
    settings_refuse(&x->s, "%s: %.200s: %.200s", variable, path, why);
    return NULL;
}

static char *find_variable(struct image *x, const char *name, const char *suffix)
{
    size_t size = strlen(name), more = strlen(suffix);
    for (char *const *v = x->environment; *v != NULL; v++) {
        if (strncmp(*v, name, size) != 0 || strncmp(*v + size, suffix, more) != 0) continue;
        if ((*v)[size + more] != '=') continue;
        char *value = properties_trim(settings_format(&x->s, "%s", *v + size + more + 1));
        return value[0] != '\0' ? value : NULL;
    }
    return NULL;
}

/* NAME_FILE names a file with the value of NAME. NULL: both are empty. */
static char *value_of(struct image *x, const char *name)
{
    const char *path = find_variable(x, name, "_FILE");
    if (path == NULL) return find_variable(x, name, "");
    char *value = read_file(x, settings_format(&x->s, "%s_FILE", name), path);
    return value != NULL && value[0] != '\0' ? value : NULL;
}

/* Looks only under the prefix of s.listener and s.mechanism. */
static const struct server_value *find_key(const struct image *x, const char *key)
{
    return config_find(x->s.c, x->s.listener, x->s.mechanism, key);
}

/* Returns whether the key has got the value. */
static bool give(struct image *x, const char *variable, const char *key, const char *value)
{
    if (value == NULL || x->s.rc != 0) return false;

    const struct server_value *set = find_key(x, key);
    if (set != NULL && set->text[0] == '\0') set = NULL;
    if (set != NULL && strcmp(set->text, value) != 0)
        config_note(x->s.c, "%s is overridden by %s", variable, set->name);
    if (set != NULL) return false;

    if (x->s.listener != NULL) key = settings_format(&x->s, "%s%s", settings_prefix(&x->s), key);
    x->s.rc = config_set_from(x->s.c, settings_format(&x->s, "%s: ", variable), key, value);
    x->set_count++;
    return true;
}

static void give_variable(struct image *x, const char *variable, const char *key)
{
    (void)give(x, variable, key, value_of(x, variable));
}

/* Adds the names of a list of "NAME", "NAME:PROTOCOL" or "NAME://host:port". */
static void add_listeners(struct image *x, const char *key)
{
    const char *rest = config_text(x->s.c, key);
    struct slice word;
    while (x->listener_count < 2 * NODE_LISTENERS_MAX && config_next_word(&rest, &word)) {
        char *name = settings_format(&x->s, "%.*s", SLICE_TEXT(word));
        name[strcspn(name, ":")] = '\0';
        node_normalize_listener(name = properties_trim(name));
        uint32_t i = 0;
        while (i < x->listener_count && strcmp(x->listeners[i], name) != 0) i++;
        if (i == x->listener_count) x->listeners[x->listener_count++] = name;
    }
}

static bool uses(struct image *x, const char *listener, const char *what)
{
    const char *protocol = node_protocol_of(x->s.c, listener);
    return protocol != NULL && strstr(protocol, what) != NULL;
}

static bool any_uses(struct image *x, uint32_t listener_count, const char *what)
{
    for (uint32_t i = 0; i < listener_count; i++) {
        if (uses(x, x->listeners[i], what)) return true;
    }
    return false;
}

/* The user may believe that these variables alone protect the node. */
static void warn_unused(struct image *x, const char *what, const char *const *variables)
{
    for (; *variables != NULL; variables++) {
        if (find_variable(x, *variables, "") == NULL &&
            find_variable(x, *variables, "_FILE") == NULL)
            continue;
        config_note(x->s.c,
                    "warning: %s has no effect: no listener uses %s; see "
                    "listener.security.protocol.map",
                    *variables, what);
    }
}

/* ---- TLS. ---- */

/* Returns the path of a file in the image's directories of certificates; NULL: there is none. */
static const char *find_store(struct image *x, const char *name)
{
    const char *mounted = value_of(x, "KAFKA_MOUNTED_CONF_DIR");
    const char *directories[] = {mounted != NULL ? mounted : "/bitnami/kafka/config",
                                 "/opt/bitnami/kafka/config"};
    for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
        const char *path = settings_format(&x->s, "%s/certs/%s", directories[i], name);
        if (access(path, F_OK) == 0) return path;
    }
    return NULL;
}

/* Returns whether the node's certificate is the one that is mounted for the image. */
static bool give_key_store(struct image *x, bool is_pem)
{
    static const char variable[] = "KAFKA_TLS_TYPE";
    if (find_key(x, "ssl.keystore.location") != NULL || find_key(x, "ssl.keystore.key") != NULL ||
        find_key(x, "ssl.keystore.filename") != NULL)
        return false;
    if (!is_pem)
        return give(x, variable, "ssl.keystore.location", find_store(x, "kafka.keystore.jks"));

    const char *key = find_store(x, "kafka.keystore.key");
    const char *chain = find_store(x, "kafka.keystore.pem");
    if (key == NULL || chain == NULL) return false;
    (void)give(x, variable, "ssl.keystore.certificate.chain", read_file(x, variable, chain));
    return give(x, variable, "ssl.keystore.key", read_file(x, variable, key));
}

static void give_stores(struct image *x)
{
    static const char trust[] = "KAFKA_TLS_TRUSTSTORE_FILE";
    static const char password[] = "KAFKA_CERTIFICATE_PASSWORD";
    const char *type = value_of(x, "KAFKA_TLS_TYPE"), *path = value_of(x, trust);
    bool is_pem = type != NULL && strcasecmp(type, "PEM") == 0;
    bool is_mounted = give_key_store(x, is_pem);
    if (is_mounted && path == NULL)
        path = find_store(x, is_pem ? "kafka.truststore.pem" : "kafka.truststore.jks");
    if (find_key(x, "ssl.truststore.certificates") == NULL &&
        find_key(x, "ssl.truststore.filename") == NULL)
        (void)give(x, trust, "ssl.truststore.location", path);
    /* This is the default of the image, and not that of Kafka. */
    if (is_mounted && find_key(x, CLIENT_AUTH) == NULL)
        (void)give(x, "KAFKA_TLS_CLIENT_AUTH", CLIENT_AUTH, "required");

    if (find_key(x, "ssl.key.credentials") == NULL) give_variable(x, password, "ssl.key.password");
    if (!is_pem && find_key(x, "ssl.keystore.credentials") == NULL)
        give_variable(x, password, "ssl.keystore.password");
    if (!is_pem && find_key(x, "ssl.truststore.credentials") == NULL)
        give_variable(x, password, "ssl.truststore.password");
}

/* KAFKA_TLS_NAME_CLIENT_AUTH. A misspelt name would leave its listener open. */
static void give_client_auth(struct image *x, const char *variable)
{
    const char *value = find_variable(x, variable, "");
    for (uint32_t i = 0; i < x->listener_count; i++) {
        const char *own = settings_format(&x->s, "KAFKA_TLS_%s_CLIENT_AUTH", x->listeners[i]);
        if (strcmp(own, variable) != 0) continue;
        x->s.listener = x->listeners[i];
        (void)give(x, variable, CLIENT_AUTH, value);
        x->s.listener = NULL;
        return;
    }
    if (value != NULL && strcasecmp(value, "none") != 0)
        settings_refuse(&x->s,
                        "%.100s in the environment names no listener; correct the name, or set "
                        "listener.name.NAME." CLIENT_AUTH,
                        variable);
}

static void give_tls(struct image *x)
{
    give_variable(x, "KAFKA_TLS_CLIENT_AUTH", CLIENT_AUTH);
    for (char *const *v = x->environment; *v != NULL; v++) {
        struct slice name = slice_of(*v, strcspn(*v, "="));
        if (config_is_listener_variable(name))
            give_client_auth(x, settings_format(&x->s, "%.*s", SLICE_TEXT(name)));
    }
    if (any_uses(x, x->own_count, "SSL"))
        give_stores(x);
    else
        warn_unused(x, "SSL",
                    (const char *[]){"KAFKA_TLS_TYPE", "KAFKA_TLS_TRUSTSTORE_FILE",
                                     "KAFKA_CERTIFICATE_PASSWORD", NULL});
}

/* ---- SASL. ---- */

struct users {
    struct sasl_user controller, broker; /* Without a password: not set. */
    uint32_t client_count;
    struct sasl_user clients[USERS_MAX];
};

static struct sasl_user read_node(struct image *x, const char *name, const char *password,
                                  const char *default_name)
{
    struct sasl_user user = {value_of(x, name), value_of(x, password)};
    if (user.name == NULL) user.name = default_name;
    return user;
}

static char *next_item(char **rest)
{
    char *item;
    while ((item = strsep(rest, ",; \t\r\n")) != NULL && item[0] == '\0') continue;
    return item;
}

static void read_clients(struct image *x, struct users *u)
{
    char *names = value_of(x, "KAFKA_CLIENT_USERS");
    char *passwords = value_of(x, "KAFKA_CLIENT_PASSWORDS");
    for (;;) {
        struct sasl_user user = {next_item(&names), next_item(&passwords)};
        if (user.name == NULL && user.password == NULL) return;
        if (user.name == NULL || user.password == NULL || u->client_count == USERS_MAX) break;
        u->clients[u->client_count++] = user;
    }
    settings_refuse(&x->s,
                    "KAFKA_CLIENT_USERS and KAFKA_CLIENT_PASSWORDS must have the same number of "
                    "elements, at most %d",
                    USERS_MAX);
}

static void print_quoted(FILE *out, const char *prefix, const char *text)
{
    (void)fprintf(out, "\"%s", prefix);
    for (; *text != '\0'; text++)
        (void)fprintf(out, *text == '"' || *text == '\\' ? "\\%c" : "%c", *text);
    (void)fputc('"', out);
}

static void print_option(FILE *out, const char *prefix, const char *name, const char *value)
{
    (void)fputc(' ', out);
    print_quoted(out, prefix, name);
    (void)fputc('=', out);
    print_quoted(out, "", value);
}

/* Gives s.listener and s.mechanism an entry with the login `own`, and for PLAIN its users. */
static bool give_entry(struct image *x, const char *variable, struct sasl_user own,
                       const struct sasl_user *clients, uint32_t client_count)
{
    bool is_plain = strcasecmp(x->s.mechanism, "PLAIN") == 0;
    if (!is_plain && strncasecmp(x->s.mechanism, "SCRAM", strlen("SCRAM")) != 0) return false;
    if (own.password == NULL && (!is_plain || client_count == 0)) return false;

    char *text;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    CHECK(out != NULL);
    (void)fprintf(out, "%s required", is_plain ? JAAS_PLAIN : JAAS_SCRAM);
    if (own.password != NULL) {
        print_option(out, "", "username", own.name);
        print_option(out, "", "password", own.password);
    }
    for (uint32_t i = 0; is_plain && i < client_count; i++)
        print_option(out, "user_", clients[i].name, clients[i].password);
    if (is_plain && own.password != NULL) print_option(out, "user_", own.name, own.password);
    (void)fputc(';', out);
    CHECK(fclose(out) == 0);
    return give(x, variable, JAAS_VALUE, config_own(x->s.c, text, free));
}

static void give_controller_listener(struct image *x, const struct users *u)
{
    static const char variable[] = "KAFKA_CONTROLLER_PASSWORD";
    const char *mechanism = config_text(x->s.c, "sasl.mechanism.controller.protocol");
    if (mechanism == NULL) return;

    x->s.mechanism = mechanism;
    bool is_given = give_entry(x, variable, u->controller, NULL, 0);
    x->s.mechanism = NULL;
    if (is_given && find_key(x, MECHANISMS) == NULL) (void)give(x, variable, MECHANISMS, mechanism);
}

static void give_broker_listener(struct image *x, const struct users *u)
{
    const char *link = config_text(x->s.c, "inter.broker.listener.name");
    bool is_link = strcasecmp(link != NULL ? link : "INTERNAL", x->s.listener) == 0;
    const struct server_value *own = find_key(x, MECHANISMS);
    const char *rest = own != NULL ? own->text : config_text(x->s.c, MECHANISMS);
    struct slice word;
    while (rest != NULL && config_next_word(&rest, &word)) {
        x->s.mechanism = settings_format(&x->s, "%.*s", SLICE_TEXT(word));
        (void)give_entry(x, is_link ? "KAFKA_INTER_BROKER_PASSWORD" : "KAFKA_CLIENT_USERS",
                         is_link ? u->broker : (struct sasl_user){0}, u->clients, u->client_count);
    }
    x->s.mechanism = NULL;
}

static void give_first_users(struct image *x, const struct users *u)
{
    const char *mechanisms = config_text(x->s.c, MECHANISMS), *lines = NULL;
    if (mechanisms == NULL || strcasestr(mechanisms, "SCRAM") == NULL) return;

    for (uint32_t i = 0; i < u->client_count; i++)
        lines = settings_format(&x->s, "%s%s=%s\n", i > 0 ? lines : "", u->clients[i].name,
                                u->clients[i].password);
    x->s.c->first_users = lines;
}

static void give_sasl(struct image *x)
{
    /* A controller creates the SCRAM users for the listeners of the brokers. */
    bool has_map = find_key(x, "listener.security.protocol.map") != NULL;
    if (!any_uses(x, has_map ? x->listener_count : x->own_count, "SASL")) {
        warn_unused(x, "SASL",
                    (const char *[]){"KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS",
                                     "KAFKA_INTER_BROKER_PASSWORD", "KAFKA_CONTROLLER_PASSWORD",
                                     NULL});
        return;
    }

    struct users u = {
        .controller =
            read_node(x, "KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD", "controller_user"),
        .broker = read_node(x, "KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD", "user")};
    read_clients(x, &u);
    if (find_variable(x, "KAFKA_CFG_SASL_ENABLED_MECHANISMS", "_FILE") != NULL)
        give_variable(x, "KAFKA_CFG_SASL_ENABLED_MECHANISMS", MECHANISMS);
    if ((u.client_count > 0 || u.broker.password != NULL) && find_key(x, MECHANISMS) == NULL)
        (void)give(x, "KAFKA_CLIENT_USERS", MECHANISMS, "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512");
    give_first_users(x, &u);
    if (config_is_set(x->s.c, "java.security.auth.login.config")) return;

    for (uint32_t i = 0; i < x->own_count; i++) {
        if (!uses(x, x->listeners[i], "SASL")) continue;
        x->s.listener = x->listeners[i];
        if (node_is_controller_listener(x->s.c, x->s.listener))
            give_controller_listener(x, &u);
        else
            give_broker_listener(x, &u);
    }
    x->s.listener = NULL;
}

/* ---- All variables. ---- */

static bool has_variables(char *const *environment)
{
    for (char *const *v = environment; *v != NULL; v++) {
        if (config_is_image_variable(slice_of(*v, strcspn(*v, "=")))) return true;
    }
    return false;
}

int image_variables_resolve(struct server_config *c, char *const *environment)
{
    providers_resolve(c, environment);
    if (!has_variables(environment)) return 0;

    struct image x = {.s = {.c = c}, .environment = environment};
    add_listeners(&x, "listeners");
    add_listeners(&x, "controller.listener.names");
    x.own_count = x.listener_count;
    add_listeners(&x, "listener.security.protocol.map");
    give_tls(&x);
    give_sasl(&x);
    if (x.s.rc == 0 && x.set_count > 0) providers_resolve(c, environment);
    return x.s.rc;
}
