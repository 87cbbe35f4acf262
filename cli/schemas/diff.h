/* diff.h -- the differences between the lines of two texts. Pure. */
#ifndef CLI_SCHEMAS_DIFF_H
#define CLI_SCHEMAS_DIFF_H

#include "cli/base/text.h"

/* If more lines differ, all from the first to the last difference count as replaced. */
#define DIFF_EDITS_MAX 2000

/* Adds the hunks of a unified diff, with three lines of context. Equal texts have none. */
void diff_lines(const struct strings *old, const struct strings *new, struct strings *out);

#endif
