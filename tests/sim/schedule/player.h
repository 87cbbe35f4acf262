/* player.h -- carries out the steps of a schedule, beside the phases of a run. run.c owns it.
 *
 *   [schedule]  Each step without `try` is carried out before the run ends.
 */
#ifndef TESTS_SIM_SCHEDULE_PLAYER_H
#define TESTS_SIM_SCHEDULE_PLAYER_H

#include "tests/sim/schedule/schedule.h"

#define PLAYER_ORACLE "[schedule]"

struct player;
struct run;

/* `record` gets the steps that take effect, or is NULL. */
struct player *player_open(struct run *r, const struct schedule *s, struct schedule *record);

/* These accept NULL. */

/* Begins with the first step. The nemesis must be open. */
void player_begin(struct player *p);
void player_after_turn(struct player *p);
/* Returns whether the safety phase may end. */
bool player_is_done(const struct player *p);
/* At the end of a run without a violation. */
void player_conclude(struct player *p);
/* Prints the last steps, for the failure report. */
void player_print(const struct player *p, FILE *to);
void player_close(struct player *p); /* After the world. */

/* The mistakes phase carries out its own steps. Returns NULL after the last one. */
const struct step *player_next_mistake(struct player *p);
/* `why` is NULL if the mistake was made. */
void player_on_mistake(struct player *p, const struct step *step, const char *why);

#endif
