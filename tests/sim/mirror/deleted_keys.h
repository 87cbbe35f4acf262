/* deleted_keys.h -- reads the compacted copies of a cluster from its disks.
 *
 *   [proved] No in-sync replica has passed a tombstone of the source and kept the value, unless the
 *            metadata say that the partition is unproved (DESIGN 17.9).
 */
#ifndef TESTS_SIM_MIRROR_DELETED_KEYS_H
#define TESTS_SIM_MIRROR_DELETED_KEYS_H

#include "tests/sim/mirror/mirror_history_state.h"

/* It holds at any time between two turns. */
void deleted_keys_check(struct mirror_history *m);

#endif
