/* groups.h -- sets the offsets of groups in the target. */
#ifndef CLI_RESTORE_GROUPS_H
#define CLI_RESTORE_GROUPS_H

#include "cli/restore/restore.h"

/* Sets each offset of a restored topic, limited to the partition's end, unless the group has one.
 * Returns an exit status; a refusal by one group is only added to the report. */
MUST_USE int groups_restore(struct restore *r);

#endif
