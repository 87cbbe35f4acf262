/* options.h -- the options of the run of a schedule: the plain or the drawn ones, its features,
 * and its settings. */
#ifndef TESTS_SIM_SCHEDULE_OPTIONS_H
#define TESTS_SIM_SCHEDULE_OPTIONS_H

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/schedule/schedule.h"

/* Returns false, and sets `why`, if a name is unknown or the options contradict each other. */
bool schedule_check(const struct schedule *s, char why[SCHEDULE_WHY_SIZE]);

/* The schedule must have passed that check. `timing` seeds the world and the clients. */
struct cluster_options schedule_options(const struct schedule *s, uint64_t timing);

/* Replaces `drawn` by settings. Options that have no setting become plain. */
void schedule_spell_out(struct schedule *s);

/* Sets the number of each kind of client that runs on its own. The run stays the same. */
void schedule_name_clients(struct schedule *s);

/* Gives the index-th setting that decides the size of a run a smaller value. Returns false if
 * there is no such setting. The schedule stays as it is if the value is the smallest. */
bool schedule_reduce(struct schedule *s, uint32_t index);

/* Lists the settings with their plain values. */
void schedule_print_settings(FILE *to);

#endif
