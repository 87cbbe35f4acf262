/* progress.h -- shows how far a copy of replicas is: on a terminal as a bar with an estimate, and
 * elsewhere as one line for each change of its text. */
#ifndef CLI_TOPICS_PROGRESS_H
#define CLI_TOPICS_PROGRESS_H

#include "cli/configs/values.h"

/* Zeroed memory is a bar that has not been shown. */
struct progress_bar {
    char *text;          /* The last one. */
    uint64_t since_ms;   /* The estimate is from the speed since this time. 0: not yet known. */
    int64_t since_bytes; /* What was left then. */
};

struct progress {
    const char *text; /* "3 of 8 partitions moved" */
    int percent;
    int64_t left_bytes; /* 0: none, or unknown. */
};

void progress_show(struct progress_bar *bar, struct progress now);

/* Ends the line of the bar, so that other output may follow. The bar can be shown again. */
void progress_close(struct progress_bar *bar);

/* Whether the bar is drawn. Otherwise, only the text of a progress matters. */
bool progress_is_drawn(void);

/* Returns the line for a terminal, which the caller frees. It does no I/O. */
char *progress_line(struct progress_bar *bar, struct progress now, uint64_t now_ms);

/* Returns a rounded length of time, such as "40s", "5m10s" or "2h15m". */
const char *progress_time(int64_t seconds, char out[VALUE_TEXT_SIZE]);

#endif
