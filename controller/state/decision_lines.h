/* decision_lines.h -- writes the decisions of the active controller to the process log, so that one
 * event is one line.
 *
 * Decisions with the same `series` text (decision.h) that follow each other within a second belong
 * to one event. Their first few changes are logged at once. The others are counted, and logged as
 * one line when the series ends. Level DEBUG has every decision.
 *
 * quorum.c and turn.c call it on the controller's thread. */
#ifndef CONTROLLER_STATE_DECISION_LINES_H
#define CONTROLLER_STATE_DECISION_LINES_H

#include "common/env.h"
#include "controller/decide/decision.h"

/* Zeroed is empty. */
struct decision_lines {
    struct series *all; /* uthash, by text. */
    uint64_t due_ms;    /* No series ends before this. */
};

/* `image` includes the decision, as its last one. */
void decision_lines_add(struct decision_lines *log, struct env *env, const struct meta_image *image,
                        const struct decision *d);

/* Logs the series that have ended. Returns the time of the next call. */
uint64_t decision_lines_turn(struct decision_lines *log, struct env *env);

/* Logs and ends all series. */
void decision_lines_close(struct decision_lines *log, struct env *env);

#endif
