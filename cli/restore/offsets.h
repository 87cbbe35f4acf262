/* offsets.h -- reads the offsets of groups from the copies of __consumer_offsets and
 * __share_group_state in the bucket. */
#ifndef CLI_RESTORE_OFFSETS_H
#define CLI_RESTORE_OFFSETS_H

#include "cli/restore/restore.h"

/* Sets r->offsets for the planned topics. Returns an exit status. */
MUST_USE int offsets_load(struct restore *r);

#endif
