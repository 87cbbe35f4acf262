/* shell_line.h -- the words of an unfinished command line of bash. It knows quotes and backslashes,
 * and expands nothing. Pure. */
#ifndef CLI_BASE_SHELL_LINE_H
#define CLI_BASE_SHELL_LINE_H

#include "cli/base/text.h"

/* Adds the words without their quotes. The last one is the word at the end of the line, which may
 * be empty. Returns the quote that is still open there, or 0. */
char shell_line_split(struct strings *words, const char *line);

/* Returns what must be typed to continue a word with `text`, while `quote` (or 0) is open. The text
 * has no line end. The caller frees the result. */
char *shell_line_quote(const char *text, char quote);

#endif
