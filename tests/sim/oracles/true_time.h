/* true_time.h -- says what may have expired by the true time. One clock that is far ahead changes
 * none of the answers. The skew of the other clocks does. */
#ifndef TESTS_SIM_ORACLES_TRUE_TIME_H
#define TESTS_SIM_ORACLES_TRUE_TIME_H

#include "tests/sim/cluster/cluster.h"

/* Converts a time that any host's clock has given. The result has only that host's skew. */
int64_t true_time_of(const struct cluster *c, int64_t wall_ms);

/* True if a node may take this time for past. */
bool true_time_is_past(const struct cluster *c, int64_t wall_ms);

/* True if a period that a node has begun at or after `since_us` may be over. */
bool true_time_has_passed(const struct cluster *c, uint64_t since_us, uint64_t period_ms);

/* True if the clocks of most hosts may have jumped, or by too little to be doubted. The answers
 * above do not allow for that. */
bool true_time_has_jumped(const struct cluster *c);

/* Whether the timers of groups are short enough to expire in a run. A mirror's target may have such
 * timers without absences of its own. */
bool true_time_expires_groups(const struct cluster *c);

/* True if the group's offsets that were in use at `since_us` may have expired, also by a jump. */
bool true_time_expires_offsets(const struct cluster *c, const char *group, uint64_t since_us);

#endif
