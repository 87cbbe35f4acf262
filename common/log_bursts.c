#include "common/log_bursts.h"

#include <stdarg.h>
#include <stdio.h>

#define PAUSE_MS 1000
#define LENGTH_MAX_MS 10000

/* Returns NULL if the actor does not summarize, or has too many kinds at once. */
static struct log_burst *burst_of(struct env *env, enum log_level level, const char *format)
{
    struct log_bursts *all = env->bursts;
    struct log_burst *unused = NULL;
    for (uint32_t i = 0; all != NULL && i < LOG_BURST_KINDS_MAX; i++) {
        if (all->kinds[i].format == format) return &all->kinds[i];
        if (all->kinds[i].format == NULL && unused == NULL) unused = &all->kinds[i];
    }
    if (unused == NULL) return NULL;
    *unused = (struct log_burst){.format = format, .level = level, .first_ms = env_now_ms(env)};
    all->open_count++;
    return unused;
}

void log_burst(struct env *env, enum log_level level, const char *format, ...)
{
    char text[1024];
    va_list args;
    va_start(args, format);
    (void)vsnprintf(text, sizeof text, format, args);
    va_end(args);

    struct log_burst *b = burst_of(env, level, format);
    if (b != NULL) {
        if (b->count == env->bursts->example_count)
            (void)snprintf(b->example, sizeof b->example, "%.255s", text);
        if (b->count >= env->bursts->example_count) level = LOG_DEBUG;
        b->count++;
        b->last_ms = env_now_ms(env);
    }
    env_log(env, level, "%s", text);
}

static void end_burst(struct env *env, struct log_burst *b)
{
    struct log_bursts *all = env->bursts;
    uint64_t more = b->count > all->example_count ? b->count - all->example_count : 0;
    if (more == 1) env_log(env, b->level, "%s", b->example);
    if (more > 1) {
        env_log(env, b->level, "%llu more partitions in %llu ms, such as %s",
                (unsigned long long)more, (unsigned long long)(b->last_ms - b->first_ms),
                b->example);
    }
    b->format = NULL;
    all->open_count--;
}

uint64_t log_bursts_turn(struct env *env, uint64_t now_ms)
{
    struct log_bursts *all = env->bursts;
    uint64_t next_ms = ENV_NEVER;
    for (uint32_t i = 0; all->open_count > 0 && i < LOG_BURST_KINDS_MAX; i++) {
        struct log_burst *b = &all->kinds[i];
        if (b->format == NULL) continue;
        uint64_t end_ms = b->last_ms + PAUSE_MS;
        if (end_ms > b->first_ms + LENGTH_MAX_MS) end_ms = b->first_ms + LENGTH_MAX_MS;
        if (end_ms <= now_ms) {
            end_burst(env, b);
        } else if (b->count > all->example_count && end_ms < next_ms) {
            next_ms = end_ms;
        }
    }
    return next_ms;
}
