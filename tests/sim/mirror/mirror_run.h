/* mirror_run.h -- runs one seed with two clusters in one world, for main.c.
 *
 *   create -> copy -> promote, or fail over -> write at the target [-> one side rewinds, and
 * copies]
 *
 * Both clusters and the link between them have faults in each phase. Each cluster ends with the
 * liveness phase and the final check of run.h. */
#ifndef TESTS_SIM_MIRROR_MIRROR_RUN_H
#define TESTS_SIM_MIRROR_MIRROR_RUN_H

#include "tests/sim/run.h"

/* The options are those of the source. */
struct run_result mirror_run_seed(const struct cluster_options *options,
                                  const struct run_print *print);

#endif
