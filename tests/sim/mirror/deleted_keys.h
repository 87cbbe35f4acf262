/* deleted_keys.h -- reads the compacted copies of a cluster from its disks.
 *
 *   [proved] No in-sync replica has passed a tombstone of the source and kept the value, unless the
 *            metadata say that the partition is unproved (DESIGN 17.9). A record that an abort
 *            hides here does not count, even if the source has committed it (17.10).
 */
#ifndef TESTS_SIM_MIRROR_DELETED_KEYS_H
#define TESTS_SIM_MIRROR_DELETED_KEYS_H

#include "tests/sim/mirror/mirror_history_state.h"

/* It holds at any time between two turns. */
void deleted_keys_check(struct mirror_history *m);

/* Returns whether the record at `offset` is of a copy that is reported as unproved, here or at the
 * source, and then uses the exception. */
bool deleted_keys_excuse(struct mirror_history *m, uint32_t part, int64_t offset);

#endif
