/* slices.h -- spreads decisions on many partitions over turns (decide/decision.h), so that
 * heartbeats and other requests are served in between.
 *
 * A fencing continues through liveness.h, a registration through its retry, and a balancing through
 * its timer. The others continue here: controlled shutdowns, drains, and elections from the ELR.
 *
 * Only the active controller uses it. */
#ifndef CONTROLLER_BROKERS_SLICES_H
#define CONTROLLER_BROKERS_SLICES_H

#include "controller/decide/decision.h"
#include "controller/state/internal.h"

/* Proposes the next slice, if a decision was partial or the leadership is new. False: too much is
 * in flight. */
bool slices_continue(struct controller *c);

/* Call it before a decision that visits all partitions. False: this turn has done enough of that,
 * and another turn follows at once. */
bool slices_may_begin(struct controller *c);

#endif
