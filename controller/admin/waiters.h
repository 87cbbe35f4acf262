/* waiters.h -- replies that wait for their decision.
 *
 * A reply waits until the decision is committed, or until all unfenced brokers have applied it
 * ("done means done everywhere", DESIGN 5), or until leadership is lost.
 *
 * admin.c and sessions.c add replies, and turn.c completes them, on the controller's thread. */
#ifndef CONTROLLER_ADMIN_WAITERS_H
#define CONTROLLER_ADMIN_WAITERS_H

#include "controller/state/internal.h"

/* Sends `msg` on the connection when the decision at `index` is committed. */
void wait_for_commit(struct controller *c, const struct controller_conn *conn, uint64_t index,
                     const struct rpc_msg *msg);

/* Sends `msg` when all unfenced brokers have applied the decision, or after `wait_ms`. */
void wait_for_all_brokers(struct controller *c, const struct controller_conn *conn, uint64_t index,
                          uint64_t wait_ms, const struct rpc_msg *msg);

/* Like wait_for_all_brokers(), for a change of access: `msg` is sent only if all unfenced brokers
 * have applied the decision. After `wait_ms` the reply is REQUEST_TIMED_OUT. */
void wait_for_all_brokers_strictly(struct controller *c, const struct controller_conn *conn,
                                   uint64_t index, uint64_t wait_ms, const struct rpc_msg *msg);

/* Like wait_for_all_brokers(), but also waits for the handovers that the decision requests. If they
 * time out, the reply is REQUEST_TIMED_OUT. */
void wait_for_handovers(struct controller *c, const struct controller_conn *conn, uint64_t index,
                        uint64_t wait_ms, const struct rpc_msg *msg);

/* Sends `msg` when the decision is committed and that learner has become a voter. The reply is
 * VOTER_NOT_FOUND if it is removed instead, and REQUEST_TIMED_OUT after `wait_ms`. */
void wait_for_learner(struct controller *c, const struct controller_conn *conn, uint64_t index,
                      uint64_t wait_ms, uint32_t learner, const struct rpc_msg *msg);

/* Sends the replies that no longer have to wait. */
void waiters_complete(struct controller *c);
uint64_t waiters_deadline_ms(const struct controller *c);

/* Ends all waiting when leadership is lost. Requests whose decision is committed get their reply.
 * The others get an error, because the next leader determines whether their decisions survive. So
 * do strict ones: the broker repeats them, and the next leader waits. */
void waiters_fail(struct controller *c);
void waiters_close(struct controller *c);

#endif
