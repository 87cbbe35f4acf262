/* run.h -- one run of `jackdaw demo`: sends, reads back and reports. */
#ifndef CLI_DEMO_RUN_H
#define CLI_DEMO_RUN_H

#include "cli/demo/types.h"

/* Returns an exit status. */
int demo_run(const struct demo_options *o);

#endif
