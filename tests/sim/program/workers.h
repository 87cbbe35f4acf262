/* workers.h -- runs the seed of some flags, in this process or in a child. In both, a crash of the
 * code under test is a result. */
#ifndef TESTS_SIM_PROGRAM_WORKERS_H
#define TESTS_SIM_PROGRAM_WORKERS_H

#include <sys/types.h>

#include "tests/sim/program/flags.h"
#include "tests/sim/run.h"

#define REPORT_MAX_BYTES 32768 /* Fits into a pipe, after the result. */
#define WORKERS_MAX 512u       /* With those whose result waits. Each has a descriptor. */

struct worker {
    pid_t pid;
    int from; /* A pipe. */
    bool is_running;
    struct flags flags;
};

void worker_start(const struct flags *f, struct worker *w);
/* Waits until a running worker has its result, and returns how many have. One must be running. */
uint32_t workers_await_any(struct worker workers[WORKERS_MAX]);
/* `failure_report` holds REPORT_MAX_BYTES + 1 bytes, or is NULL. */
struct run_result worker_wait(struct worker *w, char *failure_report);

/* Runs in this process, and prints the options and the result. Returns the exit status. */
int worker_run_here(const struct flags *f);

#endif
