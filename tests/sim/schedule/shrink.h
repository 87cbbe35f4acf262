/* shrink.h -- records a run as a schedule, and shrinks a failing one by delta debugging. Each run
 * is a child process. Both functions return the exit status. */
#ifndef TESTS_SIM_SCHEDULE_SHRINK_H
#define TESTS_SIM_SCHEDULE_SHRINK_H

#include "tests/sim/program/flags.h"

/* Writes the schedule of the run of f->seed to f->record_file. */
int shrink_record(const struct flags *f);

/* Writes the shortest schedule that it finds to f->shrink_file, and each better one as soon as it
 * has it. The same oracle fails in it. */
int shrink(const struct flags *f);

#endif
