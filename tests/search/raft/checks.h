/* checks.h -- the invariants and the goal of the Raft model. */
#ifndef TESTS_SEARCH_RAFT_CHECKS_H
#define TESTS_SEARCH_RAFT_CHECKS_H

#include "tests/search/raft/world.h"

const char *checks_find_violation(const void *state);
unsigned checks_distance(const void *state);

/* Do most voters of the set run on the disks that it names? */
bool checks_has_majority(const struct world *w, const struct raft_members *set);

#endif
