/* local_layout.h -- the layout of a local cluster: its directory, nodes, ports and files. Verbs use
 * it on the main thread. A cluster owns its nodes until cluster_close().
 *
 *     DIR/cluster.properties       the options of `up`; marks a directory of jackdaw
 *     DIR/secrets/                 with --secure: the files of secrets.h
 *     DIR/client.properties        with --secure: the login of the administrator; kcat.conf, too
 *     DIR/NAME/server.properties   the configuration of a node
 *     DIR/NAME/log                 its standard output and error
 *     DIR/NAME/pid                 its process (local_process.h)
 *     DIR/NAME/data/               its data
 *     DIR-bucket/                  with --tiered: the bucket, which outlives the cluster
 *
 * Broker i listens on port + i - first id, controller i on port + 100 + i. Brokers connect to each
 * other on port + 200 + i. Health, status and metrics are served on port + 300 + i and port + 400 +
 * i. */
#ifndef CLI_BASE_LOCAL_LAYOUT_H
#define CLI_BASE_LOCAL_LAYOUT_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/base/text.h"
#include "common/base/err.h"

#define LOCAL_DIR_DEFAULT "jackdaw-data"
#define LOCAL_BUCKET_SUFFIX "-bucket"
#define LOCAL_SECRETS "secrets"
#define LOCAL_CLIENT_FILE "client.properties"
#define LOCAL_KCAT_FILE "kcat.conf"
#define LOCAL_NODES_MAX 90 /* Of each kind: the port ranges are 100 apart. */
#define LOCAL_PATH_SIZE 2048
#define LOCAL_ADDRESS_SIZE 288

/* The names in the directory of secrets.h. */
#define SECRETS_CA "ca.pem"
#define SECRETS_NODE "node-%d.pem"
#define SECRETS_USERS "users.txt"
#define SECRETS_ADMIN "admin"
#define SECRETS_NODE_PRINCIPAL "%d=User:CN=node-%d" /* An entry of node.principals. */

struct layout {
    int64_t brokers;
    int64_t first_brokers; /* Their number at creation, if it has changed; otherwise 0. */
    /* By ID minus `first_id`: brokers that have left. `brokers` does not count them. Their
     * directories may remain. */
    bool is_removed[LOCAL_NODES_MAX];
    int64_t controllers;
    int64_t port;
    int64_t first_id;
    bool made_dir; /* `up` created the directory, so --wipe may remove it. */
    bool is_secure;
    bool is_tiered;
    bool is_private; /* Only the owner may read the files: `sets` may contain secrets. */
    /* The directory for which the files were written (local_location.h); empty: not recorded. */
    char location[LOCAL_PATH_SIZE];
    struct strings sets;
    struct strings racks; /* The brokers get them in turn. */
};

struct node {
    char name[32];
    bool is_broker;
    int id;
    char home[LOCAL_PATH_SIZE];
    char address[LOCAL_ADDRESS_SIZE];      /* For clients (of a controller: for its peers). */
    char http_address[LOCAL_ADDRESS_SIZE]; /* "host:port"; empty if it has none. */
};

struct cluster {
    char dir[LOCAL_PATH_SIZE]; /* Absolute. */
    struct layout layout;
    struct node *nodes; /* Brokers first. */
    size_t node_count;
};

/* Reads the cluster in `dir`. -ERR_ABSENT: there is none (the directory is missing, empty, or was
 * not created by jackdaw). -ERR_CORRUPT: cluster.properties is invalid. -ERR_DENIED: this user
 * may not enter the directory. */
MUST_USE int cluster_open(struct cluster *c, const char *dir);

/* Creates the directories and files of a cluster. Existing files of nodes are not changed. */
MUST_USE int cluster_create(struct cluster *c, const char *dir, const struct layout *layout);

/* Creates missing directories and files of nodes, after an interrupted cluster_create(). */
MUST_USE int cluster_repair(struct cluster *c);

/* Writes cluster.properties, atomically. */
MUST_USE int cluster_write_layout(const struct cluster *c);

/* Returns a value of the node's server.properties, which the caller frees. NULL: there is none. */
char *node_get(const struct node *n, const char *key);

/* Replaces a file atomically, and keeps its mode. */
MUST_USE int local_rewrite(const char *path, const char *text);

/* Replaces the line KEY=OLD in the node's server.properties, and keeps the other lines as they are.
 * -ERR_ABSENT: there is no such line. */
MUST_USE int node_replace(const struct node *n, const char *key, const char *old,
                          const char *value);

/* Returns `principals` with entries for the ids of brokers that `up` may add later. The caller
 * frees it. */
char *with_spare_principals(const char *principals, const struct layout *s);

/* The number of brokers that the ports and ids of a layout allow. */
int64_t layout_brokers_max(const struct layout *s);

/* Takes a broker out of the cluster, or back in. It changes no file. Pointers to nodes become
 * invalid. False: the layout has no such broker, or it is the only one. */
bool cluster_set_removed(struct cluster *c, int64_t id, bool is_removed);

/* Takes removed brokers back in, the lowest IDs first, until the cluster has `count`. */
void cluster_readmit(struct cluster *c, int64_t count);

void layout_close(struct layout *s);

/* Adds the node's log.dirs from its server.properties to `out`. Relative paths start at the node's
 * directory. */
void node_dirs(const struct node *n, struct strings *out);

/* Changes a key in the node's server.properties. */
MUST_USE int node_set(const struct node *n, const char *key, const char *value);

void cluster_close(struct cluster *c);

/* NULL: there is no node of this name. */
const struct node *cluster_find(const struct cluster *c, const char *name);

/* Like cluster_open() and cluster_find(), but print an error and return an exit status. */
MUST_USE int cluster_require(struct cluster *c, const char *dir);
MUST_USE int cluster_require_node(const struct cluster *c, const char *name,
                                  const struct node **out);

/* Returns "127.0.0.1:9092,127.0.0.1:9093": the addresses of all brokers, running or not. The caller
 * frees it. */
char *cluster_bootstrap(const struct cluster *c);

/* Computes the nodes of a layout without creating them. */
void cluster_plan(struct cluster *c, const char *dir, const struct layout *layout);

/* Writes the TCP ports that the node listens on (3 at most) to `out`, and returns their number. */
size_t node_ports(const struct cluster *c, const struct node *n, uint16_t out[3]);

/* Like `mkdir -p`. `mode` is that of the last directory. */
MUST_USE int make_dirs(const char *dir, unsigned mode);

/* Formats a path. If it is too long, the program exits with an error message: names of directories
 * come from the user. */
void path_of(char out[LOCAL_PATH_SIZE], const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
