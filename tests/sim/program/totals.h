/* totals.h -- adds up, prints and checks the counters of runs. */
#ifndef TESTS_SIM_PROGRAM_TOTALS_H
#define TESTS_SIM_PROGRAM_TOTALS_H

#include "tests/sim/program/features.h"
#include "tests/sim/run.h"

void totals_add(struct run_result *sum, const struct run_result *r);
void totals_print(const struct run_result *r, FILE *to);

/* Prints each fault and event that never occurred, although `choice` allows its feature. Returns
 * true if there is none. */
bool totals_have_all(const struct run_result *sum, struct feature_choice choice, FILE *to);

/* The same for "TITLE:NAME", or for all events of the line "TITLE". Prints nothing. */
bool totals_have_event(const struct run_result *sum, struct feature_choice choice,
                       const char *event);
bool totals_is_event(const char *event);

/* Returns false, with a message, if `kinds` (--mistake) has mistakes and none of them was made. */
bool totals_have_mistake(const struct run_result *sum, uint64_t kinds, FILE *to);

#endif
