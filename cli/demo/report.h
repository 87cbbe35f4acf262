/* report.h -- the result of a run, as a table with its explanation or as JSON.
 *
 * A record is lost only if everything was read back without it. Until then, a count of lost records
 * is known only if it is 0. */
#ifndef CLI_DEMO_REPORT_H
#define CLI_DEMO_REPORT_H

#include "cli/demo/types.h"

void demo_report(struct demo *d);

#endif
