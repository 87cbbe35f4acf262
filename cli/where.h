/* where.h -- finds the cluster that a verb connects to, from the options, the local cluster or the
 * environment. */
#ifndef CLI_WHERE_H
#define CLI_WHERE_H

#include "cli/args.h"

struct where {
    const char *bootstrap; /* --bootstrap-server */
    const char *dir;       /* --dir */
};

#define ROW_BOOTSTRAP(w)                                                \
    OPT_TEXT("bootstrap-server", 'b', &(w)->bootstrap, "HOST:PORT,...", \
             "broker addresses (default: --dir, $JACKDAW_BOOTSTRAP, 127.0.0.1:9092)")
#define ROW_WHERE_DIR(w)                 \
    OPT_TEXT("dir", 0, &(w)->dir, "DIR", \
             "directory of a local cluster (default: jackdaw-data, if it exists)")

/* Returns the brokers' addresses: from --bootstrap-server, else from the local cluster in --dir or
 * ./jackdaw-data, else from JACKDAW_BOOTSTRAP, else 127.0.0.1:9092. The caller frees them. NULL:
 * --dir has no cluster, and an error has been printed. */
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
