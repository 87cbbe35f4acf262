/* apply.h -- sends the ACLs, users, quotas, settings and topics to the target. */
#ifndef CLI_RESTORE_APPLY_H
#define CLI_RESTORE_APPLY_H

#include "cli/restore/restore.h"

/* Returns an exit status. An entry that the cluster refuses is only added to the report. */
MUST_USE int apply_backup(struct restore *r);

#endif
