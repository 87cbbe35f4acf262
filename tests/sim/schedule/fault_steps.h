/* fault_steps.h -- turns the steps of a schedule into faults, and drawn faults into steps. */
#ifndef TESTS_SIM_SCHEDULE_FAULT_STEPS_H
#define TESTS_SIM_SCHEDULE_FAULT_STEPS_H

#include "tests/sim/schedule/targets.h"

/* Injects the fault into each target that may have it within the guarantees. Returns NULL if there
 * was one, and otherwise the reason. */
const char *fault_steps_inject(const struct scope *scope, const struct step *step,
                               bool has_second_copies);
/* The step `end`. */
const char *fault_steps_end(const struct scope *scope, const struct step *step);

/* Returns whether every acknowledged record has two copies throughout the schedule. */
bool fault_steps_have_second_copies(const struct schedule *s, const struct cluster_options *o);

#endif
