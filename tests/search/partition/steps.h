/* steps.h -- lists the steps that the bounds allow in a state. */
#ifndef TESTS_SEARCH_PARTITION_STEPS_H
#define TESTS_SEARCH_PARTITION_STEPS_H

#include "tests/search/search.h"

void steps_take_all(struct search *s, const void *world);

#endif
