/* balance_phase.h -- the end of a run with --balancer. The cluster must reach a balance and then
 * make no move: with all brokers, after one is gone, and after it has returned. */
#ifndef TESTS_SIM_BALANCE_PHASE_H
#define TESTS_SIM_BALANCE_PHASE_H

#include "tests/sim/faults/nemesis.h"

/* Starts the brokers that join later, at random times of the safety phase. */
void balance_phase_add_brokers(struct nemesis *n);

/* Call it when the faults have ended and the cluster has converged. False: a violation. */
bool balance_phase_run(struct nemesis *n);

#endif
