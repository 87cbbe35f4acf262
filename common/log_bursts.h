/* log_bursts.h -- summarizes the log lines that one event causes for many partitions.
 *
 * Lines with the same format are of one kind. A burst of a kind ends after a second without such a
 * line, or after ten seconds. Its first lines are logged. One more line counts the others, which
 * have the level DEBUG. */
#ifndef COMMON_LOG_BURSTS_H
#define COMMON_LOG_BURSTS_H

#include "common/env.h"

#define LOG_BURST_KINDS_MAX 16

struct log_burst {
    const char *format; /* NULL: unused. */
    enum log_level level;
    uint64_t first_ms;
    uint64_t last_ms;
    uint64_t count;
    char example[256]; /* The first line that was left out. */
};

/* An actor puts this into env->bursts, and calls log_bursts_turn() in each turn. */
struct log_bursts {
    uint32_t example_count; /* The lines of a burst that are logged. */
    uint32_t open_count;
    struct log_burst kinds[LOG_BURST_KINDS_MAX];
};

/* Like env_log(). `format` must be a literal. */
void log_burst(struct env *env, enum log_level level, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Logs the counts of the bursts that have ended by `now_ms`. Returns the time of the next call. */
uint64_t log_bursts_turn(struct env *env, uint64_t now_ms);

#endif
