#include "cli/where.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "cli/command_config.h"
#include "cli/local_layout.h"

static const char *variable(const char *name)
{
    const char *value = getenv(name);
    return value != NULL && *value != 0 ? value : NULL;
}

static bool are_local(const struct cluster *c, const char *bootstrap)
{
    struct strings servers = {0};
    size_t count = 0;
    strings_list(&servers, bootstrap);
    for (size_t i = 0; i < servers.count; i++) {
        const char *server = servers.items[i];
        bool is_named = strncasecmp(server, "localhost:", 10) == 0;
        char *address = is_named ? format_text("127.0.0.1:%s", server + 10) : copy_text(server);
        bool is_local = false;
        for (int64_t k = 0; k < c->layout.brokers; k++)
            is_local |= strcmp(address, c->nodes[k].address) == 0;
        count += is_local;
        free(address);
    }
    bool are_all = count == servers.count;
    strings_close(&servers);
    return are_all;
}

/* librdkafka also takes addresses from -X. */
static bool stays_local(const struct where *w, const struct cluster *c)
{
    static const char *const keys[] = {"bootstrap.servers=", "metadata.broker.list="};
    bool is_local = w->bootstrap == NULL || are_local(c, w->bootstrap);
    for (size_t i = 0; w->properties != NULL && i < w->properties->count; i++) {
        const char *pair = w->properties->items[i];
        for (size_t k = 0; k < 2; k++) {
            if (strncmp(pair, keys[k], strlen(keys[k])) == 0)
                is_local &= are_local(c, pair + strlen(keys[k]));
        }
    }
    return is_local;
}

static int load_config(const struct where *w, const struct cluster *c)
{
    static bool is_loaded; /* librdkafka's threads may be using it. */
    char local[LOCAL_PATH_SIZE];
    const char *path = w->command_config;
    if (is_loaded) return EXIT_OK;
    if (path == NULL) path = variable("JACKDAW_COMMAND_CONFIG");
    if (path == NULL && c->layout.is_secure && stays_local(w, c)) {
        path_of(local, "%s/" LOCAL_CLIENT_FILE, c->dir);
        path = local;
    }
    int status = command_config_load(path, w->properties);
    is_loaded = status == EXIT_OK;
    return status;
}

static char *choose_bootstrap(const struct where *w, const struct cluster *c)
{
    const char *of_file = command_config()->bootstrap, *named = variable("JACKDAW_BOOTSTRAP");
    if (w->bootstrap != NULL) return copy_text(w->bootstrap);
    if (w->dir == NULL && w->command_config != NULL && of_file != NULL) return copy_text(of_file);
    if (c->node_count > 0) return cluster_bootstrap(c);
    if (w->dir != NULL) {
        bool is_denied = access(w->dir, X_OK) != 0 && errno == EACCES;
        fail(is_denied ? "%s: permission denied; use --bootstrap-server" : "no cluster in %s",
             w->dir);
        return NULL;
    }
    return copy_text(named != NULL ? named : of_file != NULL ? of_file : "127.0.0.1:9092");
}

char *where_bootstrap(const struct where *w)
{
    struct cluster c = {0};
    (void)!cluster_open(&c, w->dir != NULL ? w->dir : LOCAL_DIR_DEFAULT);
    char *bootstrap = load_config(w, &c) == EXIT_OK ? choose_bootstrap(w, &c) : NULL;
    cluster_close(&c);
    return bootstrap;
}

static struct http_node *nodes_of_list(const char *list, size_t *count)
{
    struct strings parts = {0};
    strings_list(&parts, list);
    struct http_node *nodes = get_memory((parts.count + 1) * sizeof *nodes);
    for (size_t i = 0; i < parts.count; i++) {
        snprintf(nodes[i].name, sizeof nodes[i].name, "%.31s", parts.items[i]);
        snprintf(nodes[i].address, sizeof nodes[i].address, "%.287s", parts.items[i]);
    }
    *count = parts.count;
    strings_close(&parts);
    return nodes;
}

struct http_node *where_http(const char *list, const char *dir, size_t *count)
{
    if (list != NULL) return nodes_of_list(list, count);

    struct cluster c = {0};
    const char *named = getenv("JACKDAW_HTTP");
    bool is_default = dir == NULL;
    if (is_default) dir = LOCAL_DIR_DEFAULT;
    if (cluster_open(&c, dir) != 0) {
        if (is_default && named != NULL && *named != 0) return nodes_of_list(named, count);
        fail("no cluster in %s; specify the nodes with --http host:port,... (their http.listeners)",
             dir);
        return NULL;
    }
    struct http_node *nodes = get_memory(c.node_count * sizeof *nodes);
    *count = 0;
    for (size_t i = 0; i < c.node_count; i++) {
        if (c.nodes[i].http_address[0] == 0) continue;
        struct http_node *n = &nodes[(*count)++];
        snprintf(n->name, sizeof n->name, "%s", c.nodes[i].name);
        snprintf(n->address, sizeof n->address, "%s", c.nodes[i].http_address);
    }
    cluster_close(&c);
    return nodes;
}
