/* leader_check.h -- asks leaders whether they still have their logs, before this broker deletes a
 * log of theirs (DESIGN 6.18).
 *
 * The metadata are no proof of that: a dead leader stays in them until it is fenced, and for as
 * long as the controllers are away. An answer counts only if it comes from the leader of the epoch
 * in the shard's image, and to a request that was sent after the owner began to wait for it.
 *
 *   leader_check_may_begin() -> leader_check_want()... -> leader_check_step()... ->
 *   leader_check_has_answer()... -> leader_check_end()
 *
 * The shard's thread uses it.
 */
#ifndef BROKER_MAINTENANCE_LEADER_CHECK_H
#define BROKER_MAINTENANCE_LEADER_CHECK_H

#include "broker/calls/end_offsets.h"
#include "broker/state/state.h"

struct leader_check {
    struct end_offsets ends;
    uint64_t due_ms; /* The next round begins no earlier. */
};

void leader_check_init(struct leader_check *c, struct shard *s);

/* Returns whether a round is in progress. */
static inline bool leader_check_is_busy(const struct leader_check *c)
{
    return c->ends.topics != NULL;
}

/* Returns whether no round is in progress, and the pause after the last one is over. */
bool leader_check_may_begin(const struct leader_check *c);
/* Adds a partition, which the image must have, to the round. */
void leader_check_want(struct leader_check *c, struct partition_key key);
/* Returns true when all leaders of a round have answered or failed. */
bool leader_check_step(struct leader_check *c);
bool leader_check_has_answer(const struct leader_check *c, struct partition_key key);
/* Returns the answer: the first offset on the leader's disk. -1: there is none. */
int64_t leader_check_local_start(const struct leader_check *c, struct partition_key key);
void leader_check_end(struct leader_check *c); /* In any state. */

/* Returns the time of the next step, or of the next round if there is none. */
uint64_t leader_check_deadline(const struct leader_check *c);

void leader_check_close(struct leader_check *c); /* Before the shard's calls. */

#endif
