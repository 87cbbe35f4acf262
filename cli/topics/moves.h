/* moves.h -- partition reassignments: starts them, cancels them and waits for them.
 *
 * A plan is an array of rows {topic, partition, from, to}: the current and the new replicas of a
 * partition, in order of preference. `to` null cancels a reassignment. */
#ifndef CLI_TOPICS_MOVES_H
#define CLI_TOPICS_MOVES_H

#include "cli/client/view.h"

/* Like view_open() of all topics, but has the reassignments of Apache Kafka, too. */
MUST_USE int moves_view(struct view *v, struct wire *w);

/* Returns a plan row for a partition of a view. Takes ownership of `to`. */
json_t *move_row(const json_t *partition, json_t *to);

/* Submits the plan to the cluster. Returns an exit status. An error is printed for each partition
 * that is refused. */
int moves_submit(struct wire *w, const json_t *plan, uint32_t timeout_ms);

/* Waits until no partition of the plan is being reassigned. Shows progress on a terminal, and
 * otherwise prints a line for each partition that is done. Returns EXIT_FAILED after the
 * timeout. */
int moves_wait(struct wire *w, const json_t *plan, int64_t timeout_s);

/* Checks, after moves_wait(), that each partition has its new replicas: a reassignment may have
 * been cancelled, or the topic deleted. Prints those that do not. Returns an exit status. */
int moves_check(struct wire *w, const json_t *plan);

/* Returns the progress in percent: the bytes of the new replicas compared to those of the leader.
 * -1: unknown. */
int move_percent(const json_t *partition, const json_t *sizes);

void print_plan(const json_t *plan);

#endif
