/* node_auth.h -- what one actor needs to authenticate other nodes, and itself to them.
 *
 * Each controller, controller link and shard owns one. Without security options, as in the
 * simulator, it authenticates nobody and logs nothing.
 *
 *   (1) Only node_auth_open() and node_auth_derive_users() read files or hash passwords.
 *   (2) Every refusal is counted. A few per cause and interval are logged.
 */
#ifndef SECURITY_NODES_NODE_AUTH_H
#define SECURITY_NODES_NODE_AUTH_H

#include "common/base/log_limit.h"
#include "common/env.h"
#include "security/nodes/node_jobs.h"
#include "security/options.h"
#include "security/sasl/sasl_client.h"

/* On controller listeners, for every configured mechanism but GSSAPI. */
#define NODE_RPC_MECHANISM SASL_SCRAM_SHA_256
#define NODE_WHY_SIZE 900

/* clang-format off */
#define NODE_REFUSALS(X)                                                                       \
    X(CREDENTIALS, "credentials") /* SASL is missing or has failed. */                         \
    X(PRINCIPAL,   "principal")   /* The principal may not act as that node. */                \
    X(NODE_ID,     "node_id")     /* A frame names another node than its connection. */        \
    X(SECRET,      "secret")      /* ReplicaHello has a wrong or outdated secret. */           \
    X(PROTOCOL,    "protocol")    /* An invalid or unexpected frame. */                        \
    X(TIMEOUT,     "timeout")                                                                  \
    X(LIMIT,       "limit")       /* Too many connections have not authenticated. */           \
    X(SERVER,      "server")      /* A node that this one dialled has not proved who it is. */ \
    X(BY_SERVER,   "by_server")   /* A node that this one dialled has refused it. */

enum node_refusal {
#define X(name, label) NODE_REFUSAL_##name,
    NODE_REFUSALS(X)
#undef X
    /* Must be last. */
    NODE_REFUSAL_COUNT
};
/* clang-format on */

enum node_role { NODE_BROKER, NODE_CONTROLLER };

struct node_user {
    const char *name;
    uint8_t salt[SCRAM_MADE_SALT_MAX];
    uint32_t salt_size;
    struct scram_keys keys;
};

/* This node's credentials on one listener. */
struct node_credentials {
    char principal[PRINCIPAL_MAX]; /* Its own; "": it has none. */
    enum sasl_mechanism mechanism; /* As a client. */
    struct scram_cache cache;
    uint32_t user_count; /* Those that a controller accepts. */
    struct node_user *users;
};

struct node_auth {
    struct env *env;
    const struct security_options *options;
    struct node_credentials *credentials; /* In the order of options->listeners. */
    uint64_t refusals[NODE_REFUSAL_COUNT];
    struct log_limit log_limits[NODE_REFUSAL_COUNT];
    struct node_jobs jobs;
};

/* Prepares for connections with nodes of the role `peers`. It blocks: call it at startup. */
void node_auth_open(struct node_auth *a, struct env *env, const struct security_options *options,
                    enum node_role peers);

/* Derives the keys of the users of a controller's listeners. It blocks: call it at startup. */
void node_auth_derive_users(struct node_auth *a);

void node_auth_close(struct node_auth *a);

/* `l` is one of a->options->listeners. */
const struct node_credentials *node_auth_credentials(const struct node_auth *a,
                                                     const struct listener_security *l);

/* Counts a refusal, and logs it unless there are too many. */
void node_auth_refuse(struct node_auth *a, enum node_refusal cause, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Maps the subject of a certificate. Returns false if no rule matches, if the subject or the name
 * is empty, or if the name is too long. */
bool node_auth_map_subject(const struct listener_security *l, const char *subject,
                           char principal[PRINCIPAL_MAX]);

/* The same, for clients too. Returns NULL, or why the subject gives no principal. */
const char *node_auth_subject_problem(const struct listener_security *l, const char *subject,
                                      char principal[PRINCIPAL_MAX]);

/* The salt of a user of the configuration depends only on the name, so that clients can hash the
 * password at startup. Returns a slice of `out`. */
struct slice node_auth_salt(enum sasl_mechanism m, const char *name,
                            uint8_t out[SCRAM_MADE_SALT_MAX]);

#endif
