/* rewinds.h -- follows the rewind of a partition in its committed log. For mirror_history.c.
 *
 *   [tail] The rewind offset is where the two committed logs diverge. When the rewind is done, a
 *          broker has saved the diverged tail in a file or in the bucket. One that stays in a log
 *          violates [prefix].
 */
#ifndef TESTS_SIM_MIRROR_REWINDS_H
#define TESTS_SIM_MIRROR_REWINDS_H

#include "tests/sim/mirror/mirror_history_state.h"

/* `offset` is the partition's rewind offset in the committed metadata. */
void rewinds_follow(struct mirror_history *m, uint32_t part, int64_t offset);

/* Sets part_copy.lost_end if the leader calls a batch lost, and a fault explains that.
 * Also sets part_copy.agreed_end. */
void rewinds_note_lost_batch(struct mirror_history *m, uint32_t part, const struct partition *p);

/* Returns whether the source's committed metadata have forgotten the history that the link names.
 * In a rewind, the source's link to this cluster counts, too. */
bool rewinds_has_forgotten_link(const struct mirror_history *m, uint32_t part, bool is_rewind);

/* See mirror_history_is_rewinding(). */
bool rewinds_may_have_tail(struct mirror_history *m, uint32_t part, const struct partition *p,
                           uint32_t broker);

#endif
