/* run_phases.h -- the phases of one cluster. run.c calls them for each cluster of a run, and
 * mirror/mirror_run.c between the steps of a mirror. They return false on a violation.
 *
 *   run_start_cluster -> run_begin_faults [-> suspend -> resume ...] -> run_finish_cluster
 */
#ifndef TESTS_SIM_RUN_PHASES_H
#define TESTS_SIM_RUN_PHASES_H

#include "tests/sim/run_state.h"

/* Starts the nodes and the clients. The target of a mirror gets only those that read. */
bool run_start_cluster(struct run *r);

/* Starts all kinds of faults, and the clients and brokers that come with them. */
void run_begin_faults(struct run *r);
/* Only in a run with two clusters. The first also heals all links of the world. */
void run_suspend_faults(struct run *r);
void run_resume_faults(struct run *r);

/* Runs the restore of a topic, if one is due. */
void run_maybe_restore(struct run *r);

/* Ends the faults, waits for convergence, stops the writers, and checks the logs. */
bool run_finish_cluster(struct run *r);
/* Waits for run_is_healthy(). */
bool run_await_health(struct run *r);
bool run_await_repairs(struct run *r); /* For run_is_repaired(). */
/* Returns what that would wait for now, or NULL. */
const char *run_find_unhealthy(struct run *r);
/* Returns the time that a consumer may need for all records. */
uint64_t run_reading_max_ms(const struct run *r);

/* The other clients of a target, after its promotion. The second call needs run_has_settings(). */
void run_open_writers(struct run *r);
void run_open_groups(struct run *r);

#endif
