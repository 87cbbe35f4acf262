/* peers.h -- connections to the other voters.
 *
 * Each voter dials all others and sends its messages on the connection that it dialled. So two
 * voters share two connections, one per direction. A broken connection shows at once that the
 * process at its other end is gone.
 *
 * If the configuration has other addresses for all voters than the log, it is either outdated, or
 * this is a moved cluster or a copy (members.c). The *self-check* tells them apart: the controller
 * dials its own two addresses in turn, until a hello with a random token arrives at its listener.
 * The configured address is first, because a cloned host may resolve its old name to itself. For
 * that reason, a name that leads to a loopback address proves nothing. The token is in place of the
 * cluster ID, so that no member of any release admits the sender.
 *
 * turn.c and quorum.c call it on the controller's thread. */
#ifndef CONTROLLER_NET_PEERS_H
#define CONTROLLER_NET_PEERS_H

#include "controller/state/internal.h"

void peers_open(struct controller *c);
struct peer *peers_find(struct controller *c, uint32_t id);

/* After the self-check has found the configuration outdated: returns a connection to a configured
 * address, which the caller closes. When none is left, the addresses in the log apply. */
struct controller_conn *peers_next_outdated(struct controller *c);

/* Dials the peers whose next attempt is due. */
void peers_dial(struct controller *c);
uint64_t peers_deadline_ms(const struct controller *c);

/* A connection that we dialled is authenticated; sends the hello. Returns the peer's id, or 0 for
 * the self-check. */
uint32_t peers_on_connected(struct controller *c, struct controller_conn *conn);

/* A connection that we dialled is closed. Returns the peer's id if it was established, else 0.
 * Frees `conn`. */
uint32_t peers_on_closed(struct controller *c, struct controller_conn *conn,
                         enum env_reason reason);

/* Handles the hello of a voter. False: it was refused, and the connection is closed. */
bool peers_on_hello(struct controller *c, struct controller_conn *conn, const struct rpc_msg *msg);
/* Notes the address from which a voter has connected. If it has changed, returns our connection to
 * the voter, which the caller closes: a host that has vanished leaves it open for many minutes. */
struct controller_conn *peers_on_source(struct controller *c, const struct controller_conn *in);
/* The cluster id is known now: closes connections that were accepted before and are of another
 * cluster. */
void peers_on_cluster(struct controller *c);

/* Handles a refusal by the peer. */
void peers_on_refused(struct controller *c, struct controller_conn *conn,
                      const struct rpc_msg *msg);

/* Sends a Raft message with the entries that it names. Drops it if there is no connection. */
void peers_send(struct controller *c, const struct raft_msg *m);

/* Decodes the Raft message of a frame. False: it is invalid, or not addressed to this node. */
bool peers_decode(struct controller *c, const struct rpc_msg *from, struct raft_msg *out);

/* The last decision that the sender of a hello has applied. */
struct meta_position peers_position_in(const struct rpc_msg *hello);

/* Call it before a Raft frame is processed. Raft assumes that a leader has all committed entries,
 * but a majority that was restored from copies can elect one that does not (DESIGN 6.19). A
 * follower with such entries is refused: this returns false, and `conn` is freed. */
bool peers_admit_reply(struct controller *c, struct controller_conn *conn,
                       const struct rpc_msg *msg);

#endif
