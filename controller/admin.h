/* admin.h -- handles administrative requests of clients, which brokers forward as Kafka messages.
 *
 * sessions.c calls it on the active controller, on the controller's thread.
 */
#ifndef CONTROLLER_ADMIN_H
#define CONTROLLER_ADMIN_H

#include "controller/internal.h"

/* Authorizes the client, makes the decision, and sends the reply when all brokers have applied it
 * (waiters.h). */
void admin_on_request(struct controller *c, struct conn *conn, const struct rpc_msg *msg);

#endif
