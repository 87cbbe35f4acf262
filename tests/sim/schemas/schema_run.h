/* schema_run.h -- the schema registry in the phases of a run. Each function does nothing, and
 * succeeds, in a run without it. */
#ifndef TESTS_SIM_SCHEMAS_SCHEMA_RUN_H
#define TESTS_SIM_SCHEMAS_SCHEMA_RUN_H

#include "tests/sim/schemas/schema_history.h"

struct run;
struct schema_run;

/* Starts the clients. Those of a mirror's target only look up the source's IDs. */
void schema_run_open(struct run *r);
/* The target is promoted, and gets all clients. */
void schema_run_take_over(struct run *r);
/* The cluster has all records of `origin`, and gets one client. */
void schema_run_open_restored(struct run *r, const struct schema_history *origin);
const struct schema_history *schema_run_history(const struct schema_run *s);
void schema_run_after_turn(struct run *r, struct sim_node *node, uint32_t actor);
void schema_run_close(struct schema_run *s);
struct schema_counts schema_run_counts(const struct schema_run *s);

void schema_run_set_slow(struct run *r);
void schema_run_set_quiet(struct run *r);

/* These return what is still missing, or NULL. */
const char *schema_run_lacks_topics(const struct run *r);
const char *schema_run_lacks_progress(const struct run *r); /* Since r->settled_us. */
const char *schema_run_lacks_responses(const struct run *r);

/* At the end of a tiered run without a mirror or mistakes: restores _schemas in a new cluster,
 * whose registry must continue the history. Returns false on a violation. */
bool schema_run_restore(struct run *r);

#endif
