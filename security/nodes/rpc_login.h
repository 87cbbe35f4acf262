/* rpc_login.h -- SCRAM and GSSAPI in the frames of the controller protocol (RPC_AUTHENTICATE).
 *
 * The client sends two frames and the server responds to each. Both contribute a nonce, so a
 * recording is of no use, and both prove that they know the password. A server that refuses sends
 * RPC_REFUSED instead. Only users of the configuration are accepted, and no step hashes a password.
 *
 * GSSAPI has three such rounds. Its first token tells the server which mechanism the client uses.
 */
#ifndef SECURITY_NODES_RPC_LOGIN_H
#define SECURITY_NODES_RPC_LOGIN_H

#include "proto/rpc.h"
#include "security/nodes/dial.h"
#include "security/sasl/sasl_server.h"

/* ---- The client. After NODE_DONE it sends its hello. ---- */

MUST_USE enum node_step rpc_login_on_connected(struct node_auth *a, struct node_dial *d);

/* Handles any message while the dial is pending. */
MUST_USE enum node_step rpc_login_on_response(struct node_auth *a, struct node_dial *d,
                                              const struct rpc_msg *msg);

/* Whether an RPC_REFUSED has an error of authentication. */
bool rpc_login_is_refusal(const struct rpc_msg *msg);

/* ---- The server. ---- */

bool rpc_login_is_kerberos(struct slice first_input);
struct sasl_server *rpc_login_new(const struct node_auth *a, const struct listener_security *l,
                                  bool is_kerberos);

/* Handles a message of the client and sends the response. After SASL_DONE, `s` has the principal.
 * After SASL_FAILED nothing is sent, and `s` has the cause. After SASL_NEEDS_JOB, the caller passes
 * `s` to node_jobs.h, and then to rpc_login_respond(). */
MUST_USE enum sasl_state rpc_login_on_request(struct node_auth *a, struct sasl_server *s,
                                              uint64_t conn, struct slice input);
MUST_USE enum sasl_state rpc_login_respond(struct node_auth *a, const struct sasl_server *s,
                                           uint64_t conn);

void rpc_login_free(struct sasl_server *s); /* NULL is allowed. */

#endif
