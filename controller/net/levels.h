/* levels.h -- the metadata.version that each node supports.
 *
 * A node reports it in the hello of each connection. A broker's registration stores it, too, so it
 * is known while the broker is down. That of a controller is known only while it is connected.
 *
 * It runs on the controller's thread. */
#ifndef CONTROLLER_NET_LEVELS_H
#define CONTROLLER_NET_LEVELS_H

#include "controller/decide/decision.h"
#include "controller/state/internal.h"
#include "proto/msg/admin/describe_features.h"

/* Lists all members of the quorum and all registered brokers as `struct feature_node`, in the
 * decision's arena. Only for the active controller. Returns 0 or -ERR_LIMIT. */
MUST_USE int levels_of_nodes(struct controller *c, struct decision *d,
                             struct feature_node_array *out);

/* Checks the hello of a controller. False: it is too old and was refused; `conn` is freed. */
bool levels_admit_controller(struct controller *c, struct controller_conn *conn);

/* Releases before d5b0371d cannot run beside this one. The first function refuses the message of
 * such a broker, and then returns false; `conn` is freed. The second one halts this controller if
 * the sender of a Raft message is such a controller, and is active. */
bool levels_admit_broker(struct controller *c, struct controller_conn *conn,
                         const struct rpc_msg *msg);
void levels_check_leader(struct controller *c, const struct controller_conn *conn);

#endif
