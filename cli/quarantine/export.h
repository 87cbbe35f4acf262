/* export.h -- `jackdaw quarantine export`: prints the records of an entry as lines of JSON.
 *
 * The records of aborted transactions and those below a trim are left out. So are those of
 * transactions whose outcome is not in the entry, unless they are requested. */
#ifndef CLI_QUARANTINE_EXPORT_H
#define CLI_QUARANTINE_EXPORT_H

#include "cli/client/admin.h"
#include "cli/health/copies.h"

/* Returns an exit status. It is a failure if corrupt data or an open transaction was left out. */
int quarantine_export(struct admin *a, const struct set_aside *entry, bool includes_open);

#endif
