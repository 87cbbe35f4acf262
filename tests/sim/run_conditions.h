/* run_conditions.h -- the conditions for which the phases of a cluster wait. If one does not hold,
 * it says why in `waits_for`. */
#ifndef TESTS_SIM_RUN_CONDITIONS_H
#define TESTS_SIM_RUN_CONDITIONS_H

#include "tests/sim/run_state.h"

/* Runs until the condition holds. Returns false on a violation; a timeout is one. `what` begins
 * with the name of the oracle. */
bool run_until(struct run *r, bool (*condition)(struct run *), uint64_t max_ms, const char *what);

/* ---- At the start. ---- */

bool run_has_brokers(struct run *r);  /* All but those that join later. */
bool run_has_settings(struct run *r); /* Of the users and the share groups. */
bool run_has_schema_topics(struct run *r);
bool run_has_started(struct run *r); /* It also has its topics, and has acknowledged a record. */

/* ---- After the faults. ---- */

/* All partitions have all replicas in sync, and all images are equal. */
bool run_is_healthy(struct run *r);
bool run_is_repaired(struct run *r); /* It is healthy, and the scrub has found all flipped bits. */
/* It has been healthy, and has served every kind of client since. */
bool run_has_converged(struct run *r);
bool run_has_failed_over(struct run *r);        /* From a full disk. */
bool run_has_read_local_records(struct run *r); /* Those that need no store. */
bool run_have_txn_producers_stopped(struct run *r);
bool run_have_transactions_ended(struct run *r);
bool run_have_transactions_ended_or_moved(struct run *r); /* To a new coordinator. */
bool run_is_drained(struct run *r); /* The writers are done, and the readers have all records. */
bool run_have_workers_left(struct run *r);
bool run_is_restored(struct run *r);

#endif
