/* true_time.h -- says what may have expired by the true time. One clock that is far ahead changes
 * none of the answers. The skew of the other clocks does.
 *
 * It also records when clocks were wrong, and decides on the exception clock_jump (README.md). */
#ifndef TESTS_SIM_ORACLES_TRUE_TIME_H
#define TESTS_SIM_ORACLES_TRUE_TIME_H

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/oracles/exceptions.h"

/* Converts a time that any host's clock has given. The result has only that host's skew. */
int64_t true_time_of(const struct cluster *c, int64_t wall_ms);

/* Returns how long it takes until a node may take this time for past; 0 or less: it may now. */
int64_t true_time_left_ms(const struct cluster *c, int64_t wall_ms);

/* The same for the end of a period that a node has begun at or after `since_us`. */
int64_t true_time_period_left_ms(const struct cluster *c, uint64_t since_us, uint64_t period_ms);

/* What can make a period wrong. Each includes the earlier ones. */
enum period_kind {
    PERIOD_GUARDED, /* It ends early despite wall_clock.h: by small jumps, or those of two hosts. */
    PERIOD_PLAIN,   /* A wall clock is taken as it is: by any jump. */
    PERIOD_DOUBTED, /* It ends late: also by a node's doubt, which can outlast a jump. */
};

/* Returns whether the clocks since `since_us` explain that a period is wrong by `error_ms`, and
 * then uses the exception. The caller has subtracted what the hosts' skew explains. */
bool true_time_excuses(enum period_kind kind, uint64_t since_us, int64_t error_ms,
                       struct excused what);

/* Returns the most by which jumps have put a clock ahead so far. */
int64_t true_time_ahead_ms(const struct cluster *c);

/* Sets the node's wall clock forward or back, and records that. */
void true_time_jump(const struct cluster_node *n, int64_t ms);

/* Records the doubt of the actor that has just had a turn. */
void true_time_after_turn(const struct cluster *c, struct sim_node *node, uint32_t actor);

/* Whether the timers of groups are short enough to expire in a run. A mirror's target may have such
 * timers without absences of its own. */
bool true_time_expires_groups(const struct cluster *c);

/* True if the group's offsets that were in use at `since_us` may have expired, also by a jump. */
bool true_time_expires_offsets(const struct cluster *c, const char *group, uint64_t since_us);

#endif
