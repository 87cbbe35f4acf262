/* dial.h -- an outgoing connection to another node, until both sides have authenticated.
 *
 * It checks the server's certificate and runs the client's side of SASL. The caller transports the
 * messages of SASL: rpc_login.h to controllers, broker/base/peers.h to brokers.
 *
 *   open -> on_connected -> CONTINUE --on_sasl--> CONTINUE, DONE or FAILED
 *                        -> DONE or FAILED
 *
 * With GSSAPI, the first on_connected returns CONTINUE without a session. It is called again when a
 * job has got the ticket (node_jobs.h).
 *
 *   (1) While `is_pending` is set, the caller sends nothing else and believes no message.
 *   (2) A failure is logged and counted. The caller closes the connection.
 */
#ifndef SECURITY_NODES_DIAL_H
#define SECURITY_NODES_DIAL_H

#include "security/nodes/identity.h"

#define NODE_LOGIN_FRAME_MAX_BYTES (64u * 1024)

enum node_step { NODE_CONTINUE, NODE_DONE, NODE_FAILED };

struct node_dial {
    uint64_t conn;
    const struct listener_security *listener; /* The client's settings; NULL: plaintext. */
    enum node_role role;                      /* Of the server. */
    int64_t id;                               /* Or NODE_ID_UNKNOWN. */
    bool is_pending;                          /* Never set for plaintext. */
    uint32_t frame_max_bytes;                 /* After authentication. */
    struct sasl_client *sasl; /* After NODE_CONTINUE, send its output, unless it is NULL. */
    uint32_t tag;
    char host[ENV_HOST_MAX];
    char name[ENV_HOST_MAX + 48]; /* "broker 1 at host:9092" */
};

/* Connects to `to`, with the protocol of `listener`. Returns the connection. */
uint64_t node_dial_open(struct node_auth *a, struct node_dial *d,
                        const struct listener_security *listener, enum node_role role, int64_t id,
                        struct env_endpoint to);

/* Call it in the turn of ENV_CONNECTED. */
MUST_USE enum node_step node_dial_on_connected(struct node_auth *a, struct node_dial *d);

MUST_USE enum node_step node_dial_on_sasl(struct node_auth *a, struct node_dial *d,
                                          struct slice input);
/* The same, if the caller has passed the input to `sasl`. */
MUST_USE enum node_step node_dial_on_state(struct node_auth *a, struct node_dial *d,
                                           enum sasl_state state);

/* The server has refused this node, for the reason `why`. Returns NODE_FAILED. */
enum node_step node_dial_on_refused(struct node_auth *a, const struct node_dial *d,
                                    struct slice why);

/* The server has not proved who it is. Returns NODE_FAILED. */
enum node_step node_dial_fail(struct node_auth *a, const struct node_dial *d, const char *why);

/* It does not close the connection. */
void node_dial_close(struct node_dial *d);

#endif
