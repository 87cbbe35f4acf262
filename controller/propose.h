/* propose.h -- creates decisions that use the controller's scratch memory. */
#ifndef CONTROLLER_PROPOSE_H
#define CONTROLLER_PROPOSE_H

#include "controller/decide/decision.h"
#include "controller/inside.h"

/* Returns an empty decision, whose arena is the work scratch with at least `arena_bytes`. Only one
 * can be in use at a time. */
struct decision decision_begin(struct controller *c, size_t arena_bytes);

#endif
