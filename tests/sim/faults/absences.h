/* absences.h -- keeps brokers, racks, controllers, the bucket and clients away for longer than all
 * timers, and puts one host's clock far ahead. It has its own generator. run.c owns
 * it. In a run without absences, its functions do nothing.
 *
 * Absences come in *rounds*. Those of a round begin within a few seconds, and overlap. The first
 * round may have an *idle time*, in which all clients are away and no other fault begins.
 */
#ifndef TESTS_SIM_FAULTS_ABSENCES_H
#define TESTS_SIM_FAULTS_ABSENCES_H

#include <stdio.h>

#include "tests/sim/faults/absences_state.h"
#include "tests/sim/schedule/schedule.h"

/* Before the nodes start. */
void absences_open(struct absences *a, struct run *r);
/* After the nemesis has been opened. */
void absences_begin(struct absences *a);
/* Carries out a step `absence` or `clock`. Returns NULL, or the reason why it cannot. */
const char *absences_order(struct absences *a, const struct step *step);
/* Runs the world until the current round is over, and may correct the clock. Returns false on a
 * violation. */
bool absences_end(struct absences *a);
void absences_print(const struct absences *a, FILE *to);
/* After the world has been closed. */
void absences_close(struct absences *a);

#endif
