/* balancer.h -- runs the balancer on the active controller: it requests load reports, plans in a
 * job, and begins the moves that the settings and tracker.h allow. The controller's thread calls
 * it.
 */
#ifndef CONTROLLER_BALANCER_BALANCER_H
#define CONTROLLER_BALANCER_BALANCER_H

#include "controller/state/internal.h"

/* Leadership begins and ends. */
void balancer_begin(struct controller *c);
void balancer_end(struct controller *c);

/* False: a decision could not be proposed, because too much is in flight. */
bool balancer_run(struct controller *c);
uint64_t balancer_deadline_ms(const struct controller *c);

/* Returns the `wants_loads` of a heartbeat's reply. */
uint64_t balancer_wanted_loads(const struct controller *c);
void balancer_on_loads(struct controller *c, const struct rpc_msg *msg);
void balancer_on_session_end(struct controller *c, int32_t id);

void balancer_on_job(struct controller *c, struct job *job);
bool balancer_is_idle(const struct controller *c); /* No job runs. */
void balancer_close(struct controller *c);

#endif
