/* balancer.h -- checks the balancer's decisions, and whether the cluster is in balance. It shares
 * no code with the planner. */
#ifndef TESTS_SIM_ORACLES_BALANCER_H
#define TESTS_SIM_ORACLES_BALANCER_H

#include "tests/sim/oracles/oracles_state.h"

/* Call it after each turn of a controller, before its decisions are checked. */
void balancer_note_proposals(struct oracles *o, const struct cluster_node *n);

/* Call it before a committed decision is applied to the oracles' image. */
void balancer_check_decision(struct oracles *o, uint64_t term, const struct meta_batch *batch);

/* Returns NULL if no partition moves, each has all replicas in sync and in as many racks as
 * possible, and the brokers' shares are even. Else it returns what is missing. */
const char *balancer_what_is_left(const struct meta_image *image, char *text, size_t size);

#endif
