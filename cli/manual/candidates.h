/* candidates.h -- `jackdaw completion --candidates`: what may be typed at the cursor. The scripts
 * of completion.h call it in one of two forms:
 *
 *     line BEFORE WORD AFTER   bash: the text on both sides of the cursor, and the end of BEFORE
 *                              that a candidate replaces. Candidates are filtered and quoted.
 *     words INDEX WORD...      zsh and fish: the cursor is in the word at INDEX, from 0. The shell
 *                              filters and quotes. A tab and a description may follow a candidate.
 *
 * It prints one candidate per line, or a tab with "files" or "directories". It ends the process
 * after two seconds. Main thread only. */
#ifndef CLI_MANUAL_CANDIDATES_H
#define CLI_MANUAL_CANDIDATES_H

#include <stddef.h>

#include "cli/verbs.h"

/* argv[0] is "line" or "words". Returns an exit status. */
int candidates_print(const struct verb *verbs, size_t count, int argc, char **argv);

#endif
