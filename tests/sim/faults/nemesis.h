/* nemesis.h -- the fault injector. It draws the type, time and duration of each fault from the
 * seed. It records them, because the acks=1 guarantee depends on them. run.c owns and calls it. */
#ifndef TESTS_SIM_FAULTS_NEMESIS_H
#define TESTS_SIM_FAULTS_NEMESIS_H

#include "tests/sim/faults/nemesis_state.h"

/* Starts injecting faults. */
void nemesis_open(struct nemesis *n, struct cluster *cluster, struct oracles *oracles);
/* Ends all faults and starts every process. */
void nemesis_end(struct nemesis *n);
/* Injects faults again. `may_resume` must be set. */
void nemesis_resume(struct nemesis *n);
void nemesis_close(struct nemesis *n);

/* After each turn: injects the faults whose trigger condition holds. */
void nemesis_after_turn(struct nemesis *n, struct sim_node *node, uint32_t actor);

/* Delays some verifications and markers between brokers, so that later ones overtake them. */
struct sim_delay nemesis_on_request(struct nemesis *n, struct sim_node *node, struct slice frame);

/* True if a fault affected this broker or any controller during the interval. */
bool nemesis_had_fault(const struct nemesis *n, int32_t broker, uint64_t from_us, uint64_t to_us);

#endif
