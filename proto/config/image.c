#include "proto/config/image.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "common/base/check.h"
#include "common/text/strbuf.h"
#include "proto/config/node_config.h"
#include "proto/config/properties.h"

#define ALLOW_OPEN "allow.unauthenticated.listeners"
#define ADVERTISED "advertised.listeners"
#define VOTERS "controller.quorum.voters"
#define BOOTSTRAP "controller.quorum.bootstrap.servers"
#define JAAS_FILE "java.security.auth.login.config"
#define CONTROLLER_PORT 29093 /* As in confluent-local. */
#define LIST_SIZE (NODE_LISTENERS_MAX * (NODE_NAME_SIZE + ENV_HOST_MAX + 16))
#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

void image_path(const struct image_node *n, struct slice directory, const char *name,
                char path[IMAGE_PATH_SIZE])
{
    (void)snprintf(path, IMAGE_PATH_SIZE, "%s%.*s/%s", n->root, (int)directory.size,
                   (const char *)directory.data, name);
}

bool image_has_file(const struct image_node *n, const char *directory, const char *name)
{
    char path[IMAGE_PATH_SIZE];
    image_path(n, slice_of_text(directory), name, path);
    return access(path, F_OK) == 0;
}

void image_set(const struct image_node *n, const char *key, const char *value)
{
    int rc = config_set_from(n->c, IMAGE_ORIGIN, key, value);
    CHECK(rc == 0);
}

static void set_and_note(const struct image_node *n, const char *key, const char *value)
{
    image_set(n, key, value);
    config_note(n->c, "using %s=%s", key, value);
}

/* Returns "" if the variable is not set. */
static const char *variable(const struct image_node *n, const char *name)
{
    size_t size = strlen(name);
    for (char *const *v = n->environment; *v != NULL; v++) {
        if (strncmp(*v, name, size) == 0 && (*v)[size] == '=') return *v + size + 1;
    }
    return "";
}

static bool is_yes(const char *text)
{
    struct slice word = config_trim(slice_of_text(text));
    static const char *const words[] = {"yes", "true", "1"};
    for (size_t i = 0; i < COUNT(words); i++) {
        if (word.size == strlen(words[i]) &&
            strncasecmp((const char *)word.data, words[i], word.size) == 0)
            return true;
    }
    return false;
}

static bool is_given(const struct image_node *n, const char *key)
{
    return config_find(n->c, NULL, NULL, key) != NULL;
}

static bool asks_for_plaintext(const struct image_node *n)
{
    return !is_given(n, ALLOW_OPEN) && is_yes(variable(n, "ALLOW_PLAINTEXT_LISTENER"));
}

static bool allows_open(const struct image_node *n)
{
    return asks_for_plaintext(n) || strcasecmp(config_text(n->c, ALLOW_OPEN), "true") == 0;
}

int32_t image_node_id(const struct image_node *n)
{
    const char *key = config_is_set(n->c, "node.id") ? "node.id" : "broker.id";
    return config_is_set(n->c, key) ? (int32_t)config_number_of(n->c, key) : -1;
}

/* ---- Lists of addresses. An invalid list ends early, and the daemons refuse it. ---- */

static bool next_listener(const char **rest, struct node_listener *l)
{
    if (*rest == NULL || config_next_address(rest, "://", l->name, sizeof l->name, l->host,
                                             sizeof l->host, &l->port) != 1)
        return false;
    node_normalize_listener(l->name);
    return true;
}

static bool find_listener(const char *list, const char *name, struct node_listener *l)
{
    while (next_listener(&list, l)) {
        if (strcasecmp(l->name, name) == 0) return true;
    }
    return false;
}

static bool find_controller_listener(const struct image_node *n, struct node_listener *l)
{
    for (const char *rest = config_text(n->c, "listeners"); next_listener(&rest, l);) {
        if (node_is_controller_listener(n->c, l->name)) return true;
    }
    return false;
}

static void print_address(struct strbuf *to, const char *host, uint16_t port)
{
    strbuf_printf(to, strchr(host, ':') != NULL ? "[%s]:%u" : "%s:%u", host, port);
}

static void print_listener(struct strbuf *to, const char *name, const char *host, uint16_t port)
{
    strbuf_printf(to, "%s%s://", to->used > 0 ? "," : "", name);
    print_address(to, host, port);
}

struct quorum {
    struct node_voter own; /* Port 0: this node is not listed. */
    bool has_network_host;
};

static struct quorum read_quorum(const struct image_node *n)
{
    struct quorum q = {0};
    struct node_voter v = {0};
    bool has_ids = config_is_set(n->c, VOTERS);
    const char *rest = config_text(n->c, has_ids ? VOTERS : BOOTSTRAP);
    char id[32] = "";
    while (rest != NULL && config_next_address(&rest, has_ids ? "@" : "", id, sizeof id, v.host,
                                               sizeof v.host, &v.port) == 1) {
        if (has_ids && atoll(id) == image_node_id(n)) q.own = v;
        q.has_network_host |= !node_host_is_loopback(v.host) && !node_host_is_any(v.host);
    }
    return q;
}

/* ---- The quorum. ---- */

/* Returns whether anything suggests other controllers, even an empty or a misspelt variable. */
static bool mentions_quorum(const struct image_node *n)
{
    static const char *const words[] = {"VOTER", "QUORUM_BOOT", "INITIAL_CONTROLLERS"};
    if (is_given(n, VOTERS) || is_given(n, BOOTSTRAP)) return true;
    for (char *const *v = n->environment; *v != NULL; v++) {
        for (size_t i = 0; i < COUNT(words); i++) {
            if (memmem(*v, strcspn(*v, "="), words[i], strlen(words[i])) != NULL) return true;
        }
    }
    return false;
}

static bool needs_replicas(const struct image_node *n)
{
    static const char *const keys[] = {"default.replication.factor",
                                       "offsets.topic.replication.factor",
                                       "transaction.state.log.replication.factor"};
    for (size_t i = 0; i < COUNT(keys); i++) {
        if (config_is_set(n->c, keys[i]) && atoll(config_text(n->c, keys[i])) > 1) return true;
    }
    return false;
}

struct founders {
    int32_t id;
    bool has_cluster, has_other;
};

static int take_property(void *arg, const char *key, const char *value)
{
    static const char prefix[] = "initial.directory.";
    struct founders *f = arg;
    f->has_cluster |= strcmp(key, "cluster.id") == 0 && value[0] != '\0';
    if (strncmp(key, prefix, sizeof prefix - 1) == 0)
        f->has_other |= atoll(key + sizeof prefix - 1) != f->id;
    return 0;
}

/* A controller records which voters have created its cluster (controller/state/files.h). One that
 * has joined later has the voters in its log, and these override the configuration. */
static bool has_data_of_a_quorum(const struct image_node *n)
{
    bool is_own = config_is_set(n->c, "metadata.log.dir");
    const char *rest = config_text(n->c, is_own ? "metadata.log.dir" : node_directories_key(n->c));
    char path[IMAGE_PATH_SIZE], why[PROPERTIES_WHY_SIZE];
    struct founders f = {.id = image_node_id(n)};
    struct slice directory;
    uint32_t line;
    if (!config_next_word(&rest, &directory)) return false;

    image_path(n, directory, is_own ? "meta.properties" : "controller/meta.properties", path);
    int rc = properties_read(path, take_property, &f, &line, why);
    if (rc != -ERR_ABSENT) return rc != 0 || f.has_other;
    /* A broker whose controllers are elsewhere. */
    image_path(n, directory, "meta.properties", path);
    return properties_read(path, take_property, &f, &line, why) == 0 && f.has_cluster;
}

static int maybe_become_only_voter(const struct image_node *n)
{
    struct node_listener l;
    if (!node_is_combined(n->c) || image_node_id(n) < 0 || mentions_quorum(n) ||
        needs_replicas(n) || !find_controller_listener(n, &l))
        return 0;
    if (has_data_of_a_quorum(n))
        return config_refuse(n->c, VOTERS " is not set, but this node has the data of a cluster "
                                          "with other controllers; list them as id@host:port,...");
    char text[LIST_SIZE];
    struct strbuf to = {.to = text, .size = sizeof text};
    strbuf_printf(&to, "%d@", image_node_id(n));
    print_address(&to, node_host_is_any(l.host) ? "127.0.0.1" : l.host, l.port);
    set_and_note(n, VOTERS, text);
    return 0;
}

/* Bitnami's list for a dynamic quorum has the form id@host:port:directory,... */
static void maybe_take_initial_controllers(const struct image_node *n)
{
    const char *rest = variable(n, "KAFKA_INITIAL_CONTROLLERS");
    char text[LIST_SIZE];
    struct strbuf to = {.to = text, .size = sizeof text};
    struct slice word;
    if (config_is_set(n->c, VOTERS)) return;

    while (config_next_word(&rest, &word)) {
        const uint8_t *colon = memrchr(word.data, ':', word.size);
        int size = (int)(colon != NULL ? (size_t)(colon - word.data) : word.size);
        strbuf_printf(&to, "%s%.*s", to.used > 0 ? "," : "", size, (const char *)word.data);
    }
    if (to.used > 0) set_and_note(n, VOTERS, text);
}

/* ---- Listeners. ---- */

/* As in the images of Apache and Confluent, each advertised port is opened on all addresses. */
static void maybe_derive_listeners(const struct image_node *n, struct strbuf *to)
{
    const char *rest = config_text(n->c, ADVERTISED);
    struct node_listener l;
    if (!allows_open(n)) {
        if (config_is_set(n->c, ADVERTISED))
            config_note(n->c, "warning: listeners is not set, so only this container reaches the "
                              "broker; set KAFKA_LISTENERS or, on a trusted network, "
                              "KAFKA_ALLOW_UNAUTHENTICATED_LISTENERS=true");
        return;
    }
    while (next_listener(&rest, &l)) print_listener(to, l.name, "0.0.0.0", l.port);
    if (to->used == 0) print_listener(to, "PLAINTEXT", "0.0.0.0", 9092);
}

static void complete_listeners(const struct image_node *n)
{
    struct server_config *c = n->c;
    const char *names = config_text(c, "controller.listener.names");
    char text[LIST_SIZE], name[NODE_NAME_SIZE];
    struct strbuf to = {.to = text, .size = sizeof text};
    struct node_listener l;
    struct slice first;
    if (!config_is_set(c, "process.roles") || config_is_secret(c, "listeners") ||
        config_is_secret(c, ADVERTISED) ||
        strcmp(config_text(c, "process.roles"), "controller") == 0)
        return;

    if (!config_is_set(c, "listeners")) maybe_derive_listeners(n, &to);
    if (to.used > 0) image_set(n, "listeners", text);
    struct quorum q = read_quorum(n);
    bool is_derived = to.used > 0, is_alone = !mentions_quorum(n);
    bool lacks_controller = node_is_combined(c) && !find_controller_listener(n, &l) &&
                            (is_alone || (config_is_set(c, "listeners") && q.own.port != 0));
    if (lacks_controller && config_next_word(&names, &first)) {
        if (!is_derived) strbuf_printf(&to, "%s", config_text(c, "listeners"));
        (void)snprintf(name, sizeof name, "%.*s", SLICE_TEXT(first));
        print_listener(&to, name, is_alone ? "127.0.0.1" : q.own.host,
                       is_alone ? CONTROLLER_PORT : q.own.port);
    }
    if (to.used > 0) set_and_note(n, "listeners", text);
}

static bool lacks_host(const struct image_node *n, const struct node_listener *l, uint16_t *port)
{
    struct node_listener advertised;
    bool is_advertised = find_listener(config_text(n->c, ADVERTISED), l->name, &advertised);
    *port = is_advertised ? advertised.port : l->port;
    return !node_is_controller_listener(n->c, l->name) &&
           (is_advertised ? advertised.host[0] == '\0' : node_host_is_any(l->host));
}

/* Kafka advertises the name of its host. Here a listener without a host gives a client the address
 * that it has connected to, which is not enough for other nodes. */
static void maybe_advertise_host(const struct image_node *n)
{
    struct server_config *c = n->c;
    struct quorum q = read_quorum(n);
    bool is_named = q.own.port != 0 && node_is_combined(c) && !node_host_is_loopback(q.own.host);
    const char *host = is_named ? q.own.host : variable(n, "HOSTNAME");
    const char *link = config_text(c, "inter.broker.listener.name"), *rest;
    struct node_listener l;
    uint16_t port;
    if (!q.has_network_host || host[0] == '\0' || config_is_secret(c, ADVERTISED)) return;

    bool has_link = false;
    for (rest = config_text(c, "listeners"); !has_link && next_listener(&rest, &l);)
        has_link =
            link != NULL ? strcasecmp(link, l.name) == 0 : !node_is_controller_listener(c, l.name);
    if (!has_link || !lacks_host(n, &l, &port)) return;

    char text[LIST_SIZE], name[NODE_NAME_SIZE];
    struct strbuf to = {.to = text, .size = sizeof text};
    memcpy(name, l.name, sizeof name);
    for (rest = config_text(c, ADVERTISED); next_listener(&rest, &l);) {
        if (strcmp(l.name, name) != 0) print_listener(&to, l.name, l.host, l.port);
    }
    if (rest != NULL && rest[0] != '\0') return;
    print_listener(&to, name, host, port);
    set_and_note(n, ADVERTISED, text);
}

/* `true` would also show records on the page, which that variable does not ask for. */
static void maybe_allow_plaintext(const struct image_node *n)
{
    char text[LIST_SIZE];
    struct strbuf to = {.to = text, .size = sizeof text};
    struct node_listener l;
    if (!asks_for_plaintext(n) || config_is_secret(n->c, "listeners")) return;

    strbuf_printf(&to, "%s", config_text(n->c, "controller.listener.names"));
    for (const char *rest = config_text(n->c, "listeners"); next_listener(&rest, &l);) {
        if (!node_is_controller_listener(n->c, l.name)) strbuf_printf(&to, ",%s", l.name);
    }
    image_set(n, ALLOW_OPEN, text);
}

/* ---- Files of Bitnami's image. ---- */

static void take_jaas_file(const struct image_node *n)
{
    static const char *const paths[] = {"/opt/bitnami/kafka/config/kafka_jaas.conf",
                                        "/bitnami/kafka/config/kafka_jaas.conf"};
    const char *mounted = NULL, *named = config_text(n->c, JAAS_FILE);
    for (size_t i = 0; i < COUNT(paths); i++) {
        if (image_has_file(n, "", paths[i])) mounted = paths[i];
    }
    bool has_users = variable(n, "KAFKA_CLIENT_USERS")[0] != '\0' ||
                     variable(n, "KAFKA_CLIENT_USERS_FILE")[0] != '\0';
    /* That image copies the mounted file to the first path, or writes the users there. */
    bool is_made = named != NULL && strcmp(named, paths[0]) == 0 && !image_has_file(n, "", named);
    if (mounted != NULL && (is_made || (named == NULL && !has_users)))
        set_and_note(n, JAAS_FILE, mounted);
    else if (is_made && has_users)
        image_set(n, JAAS_FILE, "");
    else if (mounted != NULL && named == NULL)
        config_note(n->c, "warning: %s has no effect: KAFKA_CLIENT_USERS names the users", mounted);
}

int image_complete(const struct image_node *n)
{
    struct server_config *c = n->c;
    bool has_roles = config_is_set(c, "process.roles");
    if (!has_roles && !mentions_quorum(n) && config_is_set(c, "zookeeper.*"))
        return config_refuse(
            c, "this file is for ZooKeeper, which is not used. Remove that service and the "
               "ZOOKEEPER variables, and add KAFKA_PROCESS_ROLES=broker,controller, a "
               "KAFKA_NODE_ID (the broker ID, or 1) and, on a trusted network, "
               "KAFKA_ALLOW_UNAUTHENTICATED_LISTENERS=true. With several brokers, also add "
               "KAFKA_CONTROLLER_QUORUM_VOTERS=1@HOST1:29093,2@HOST2:29093,... to each");

    /* The defaults of confluent-local, for a node that has nothing of a cluster's settings. */
    bool is_test_node = !is_given(n, "process.roles") && !is_given(n, "node.id") &&
                        !is_given(n, "broker.id") && !mentions_quorum(n) && !needs_replicas(n) &&
                        allows_open(n);
    if (is_test_node) {
        image_set(n, "process.roles", "broker,controller");
        image_set(n, "node.id", "1");
        config_note(c, "the container has neither roles nor a node ID, so it is a single node");
    }
    if (image_choose_volume(n, is_test_node) != 0) return -ERR_INVALID;

    maybe_take_initial_controllers(n);
    complete_listeners(n);
    if (maybe_become_only_voter(n) != 0) return -ERR_INVALID;
    maybe_advertise_host(n);
    maybe_allow_plaintext(n);
    take_jaas_file(n);
    if (image_has_file(n, "/docker-entrypoint-initdb.d", "."))
        config_note(c, "warning: the scripts in /docker-entrypoint-initdb.d are not run");
    return 0;
}

int image_print(struct server_config *c, int argc, char **argv, char *const *environment)
{
    if (config_load_command_line(c, argc, argv, environment, NULL) != 0) return -ERR_INVALID;
    uint32_t first_note = c->notes.count; /* The daemons print the earlier ones. */
    if (image_complete(&(struct image_node){c, environment, ""}) != 0) return -ERR_INVALID;

    for (uint32_t i = first_note; i < c->notes.count; i++)
        (void)fprintf(stderr, "jackdaw: %s\n", c->notes.items[i]);
    (void)printf("%s\n", config_is_set(c, "process.roles") ? config_text(c, "process.roles") : "");
    for (uint32_t i = 0; i < c->count; i++) {
        const struct server_value *v = &c->values[i];
        if (strcmp(v->origin, IMAGE_ORIGIN) == 0) (void)printf("%s=%s\n", v->name, v->text);
    }
    return 0;
}
