/* dense.h -- draws the schedule of a dense run: a small cluster, a few records and many faults. */
#ifndef TESTS_SIM_SCHEDULE_DENSE_H
#define TESTS_SIM_SCHEDULE_DENSE_H

#include "tests/sim/schedule/schedule.h"

void dense_draw(uint64_t seed, struct schedule *out);

#endif
