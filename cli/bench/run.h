/* run.h -- starts the producers and consumers of `jackdaw bench`, watches them, and ends them. */
#ifndef CLI_BENCH_RUN_H
#define CLI_BENCH_RUN_H

#include "cli/bench/types.h"

/* Prints the result, and returns the exit status. */
int bench_run(const struct bench_options *o, const char *bootstrap);

#endif
