/* where.h -- finds the cluster that a verb connects to, from the options, the local cluster or the
 * environment. */
#ifndef CLI_WHERE_H
#define CLI_WHERE_H

#include "cli/args.h"

struct where {
    const char *bootstrap; /* --bootstrap-server */
    const char *dir;       /* --dir */
    const char *command_config;
    const struct strings *properties; /* -X; NULL if the verb has no such option. */
};

/* The rows for some subcommands; the others ignore them with a warning. */
#define ROW_BOOTSTRAP_OF(w, names)                                                                 \
    OPT_TEXT("bootstrap-server", 'b', &(w)->bootstrap, "HOST:PORT,...",                            \
             "broker addresses (default: --dir, $JACKDAW_BOOTSTRAP, 127.0.0.1:9092)", .of = names, \
             .harmless = EVERY)
#define ROW_WHERE_DIR_OF(w, names)                                                              \
    OPT_TEXT("dir", 0, &(w)->dir, "DIR",                                                        \
             "directory of a local cluster (default: jackdaw-data, if it exists)", .of = names, \
             .harmless = EVERY)
#define ROW_COMMAND_CONFIG_OF(w, names)                                                            \
    OPT_TEXT("command-config", 0, &(w)->command_config, "FILE",                                    \
             "client.properties for TLS and SASL (default: $JACKDAW_COMMAND_CONFIG)", .of = names, \
             .harmless = EVERY)

#define ROW_BOOTSTRAP(w) ROW_BOOTSTRAP_OF(w, EVERY)
#define ROW_WHERE_DIR(w) ROW_WHERE_DIR_OF(w, EVERY)
#define ROW_COMMAND_CONFIG(w) ROW_COMMAND_CONFIG_OF(w, EVERY)

/* Returns the brokers' addresses, which the caller frees. NULL: an error has been printed. They are
 * the first of: --bootstrap-server, the cluster in --dir, bootstrap.servers of --command-config,
 * the cluster in ./jackdaw-data, JACKDAW_BOOTSTRAP, bootstrap.servers of JACKDAW_COMMAND_CONFIG,
 * 127.0.0.1:9092.
 *
 * The first call loads command_config(): from --command-config, else JACKDAW_COMMAND_CONFIG, else
 * from the local cluster, if that is secure and all addresses are those of its brokers. */
char *where_bootstrap(const struct where *w);

/* A node with an HTTP address. */
struct http_node {
    char name[32]; /* The name of a local node, or the address. */
    char address[288];
};

/* Returns the nodes in `list` ("host:port,..."). If it is NULL, returns those of the local cluster
 * in `dir` or ./jackdaw-data, else those in JACKDAW_HTTP. The caller frees them. NULL: there are
 * none, and an error has been printed. */
struct http_node *where_http(const char *list, const char *dir, size_t *count);

#endif
