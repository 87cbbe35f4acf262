/* final_check.h -- checks all logs against the guarantees (README.md). run.c calls it at the end of
 * a run. */
#ifndef TESTS_SIM_ORACLES_FINAL_CHECK_H
#define TESTS_SIM_ORACLES_FINAL_CHECK_H

#include "tests/sim/faults/nemesis.h"

void final_check(struct cluster *cluster, struct history *history, struct oracles *oracles,
                 const struct nemesis *nemesis);

#endif
