/* group_types.h -- explains share groups and streams groups. */
#ifndef CLI_WHY_GROUP_TYPES_H
#define CLI_WHY_GROUP_TYPES_H

#include "cli/why/report.h"

/* Sets *is_explained if the group has one of these types. Returns an exit status. The lag of a
 * streams group is left to lag_explain(). */
int explain_newer_group(struct why_report *r, const char *group, bool *is_explained);

#endif
