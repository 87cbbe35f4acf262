/* steps.h -- the initial state and the steps of the Raft model. network.c has those of messages. */
#ifndef TESTS_SEARCH_RAFT_STEPS_H
#define TESTS_SEARCH_RAFT_STEPS_H

#include "tests/search/search.h"

enum start {
    START_NEW,      /* All disks are empty, and may vote. */
    START_SETTLED,  /* Node 1 leads term 1. All voters have its log, which names their disks. */
    START_REPLACED, /* And then the last voter has become a voter again, on a second disk. */
};

void steps_initial(void *state);
void steps_successors(struct search *s, const void *state);

#endif
