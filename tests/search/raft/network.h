/* network.h -- the messages of the Raft model. README.md describes which orders it tries. */
#ifndef TESTS_SEARCH_RAFT_NETWORK_H
#define TESTS_SEARCH_RAFT_NETWORK_H

#include "tests/search/raft/world.h"

/* Emits the steps that deliver, delay or lose messages. Returns whether other steps may occur. */
bool network_successors(struct search *s, const struct world *w);

/* Makes the state canonical, and ends the step. Every step of the model ends with this. */
void network_end_step(struct search *s, struct world *w, bool is_beyond_bounds);

/* Delivers all messages, and those that they cause, without a fault. */
void network_drain(struct world *w);

#endif
