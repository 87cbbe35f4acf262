/* rebalance.h -- explains the last rebalance of a group. */
#ifndef CLI_WHY_REBALANCE_H
#define CLI_WHY_REBALANCE_H

#include "cli/why/report.h"

struct rebalance {
    struct slice why;
    int64_t age_ms;  /* -1: there was none. */
    int64_t took_ms; /* -1: unknown. */
    bool is_in_progress;
};

void explain_rebalance(struct why_report *r, struct rebalance last);

static inline json_t *json_slice(struct slice text)
{
    return json_readable((const char *)slice_or_empty(text).data, text.size);
}

#endif
