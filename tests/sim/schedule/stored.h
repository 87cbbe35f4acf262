/* stored.h -- reads the files of schedules, and checks each in all its timings. */
#ifndef TESTS_SIM_SCHEDULE_STORED_H
#define TESTS_SIM_SCHEDULE_STORED_H

#include "tests/sim/program/flags.h"

/* Prints what is wrong, and returns false. */
bool stored_read(const char *path, struct schedule *out);

/* Checks f->schedule_path: a file, or the files below a directory, except pages and those in a
 * subdirectory `open`. Returns the exit status. */
int stored_check(const struct flags *f);

#endif
