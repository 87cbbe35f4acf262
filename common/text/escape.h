/* escape.h -- makes text from peers safe for a terminal or a log. Pure: any thread.
 *
 *    \n \r \t   line feed, carriage return, tab
 *    \x1b       other control characters of ASCII, and each byte that is not valid UTF-8
 *    \u202e     C1 controls, line separators, and characters that are invisible or reorder text
 *
 * All other text is unchanged. */
#ifndef COMMON_TEXT_ESCAPE_H
#define COMMON_TEXT_ESCAPE_H

#include "common/base/bytes.h"

/* The escaped text is at most this many times as long. */
#define ESCAPE_GROWTH_MAX 4

enum escape_mode {
    /* Different names stay different: a backslash that would begin an escape is doubled. */
    ESCAPE_NAME,
    /* Backslashes are unchanged, so the line may contain names that are already escaped. */
    ESCAPE_LINE,
    /* The line is JSON: all escapes have the form \u007f. */
    ESCAPE_JSON,
};

/* Writes whole characters while they fit into `size` bytes, and a terminating zero. Returns the
 * length. With ESCAPE_JSON, the text is valid UTF-8 without C0 controls, and grows up to 6 times.
 */
size_t escape_text(struct slice text, enum escape_mode mode, char *to, size_t size);

/* Appends the value of a query parameter or a form field, percent-encoded. */
void escape_for_url(struct writer *w, const char *text);

#endif
