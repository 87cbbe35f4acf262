#include "controller/state/decision_lines.h"

#include <inttypes.h>
#include <stdio.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "common/text/strbuf.h"

#define CHANGES_AT_ONCE 8
#define QUIET_MS 1000
#define DELAY_MAX_MS 10000
#define EXAMPLES_MAX 3

/* Decisions for one line. */
struct line {
    enum log_level level;
    uint64_t first_index;
    uint64_t last_index;
    uint32_t decision_count;
    uint64_t change_count;
    uint32_t example_count;
    char examples[EXAMPLES_MAX * (META_NAME_MAX + 16)];
    char cause[sizeof((struct decision *)0)->cause]; /* Of the last one. */
};

struct series {
    char text[sizeof((struct decision *)0)->series];
    uint64_t change_count; /* Also those that have been logged. */
    bool is_partial;       /* Its last decision is. */
    uint64_t began_ms;     /* Of the line. */
    uint64_t due_ms;
    struct line line;
    UT_hash_handle hh;
};

static void add_to_line(struct line *line, const struct meta_image *image, const struct decision *d)
{
    if (line->decision_count++ == 0) line->first_index = image->index;
    line->last_index = image->index;
    line->level = d->may_lose_data ? LOG_WARN : d->is_routine ? LOG_DEBUG : LOG_INFO;
    line->change_count += d->count;
    (void)snprintf(line->cause, sizeof line->cause, "%s", d->cause);
    if (d->records[0].kind == META_TOPIC) return;

    struct strbuf out = {line->examples, sizeof line->examples, strlen(line->examples)};
    for (uint32_t i = 0; i < d->count && line->example_count < EXAMPLES_MAX; i++) {
        const struct meta_record *r = &d->records[i];
        const struct meta_topic *topic =
            r->kind == META_PARTITION ? meta_topic_by_id(image, r->partition.topic_id) : NULL;
        if (topic == NULL) continue;
        strbuf_printf(&out, "%s%s-%d", line->example_count++ == 0 ? ", for example " : ", ",
                      topic->name, r->partition.partition);
    }
}

static void print_line(struct env *env, const struct line *line, const char *series)
{
    const char *examples = line->change_count > 1 ? line->examples : "";
    if (line->decision_count == 1)
        env_log(env, line->level, "decision %" PRIu64 ": %s (%" PRIu64 " change%s)%s",
                line->first_index, line->cause, line->change_count,
                line->change_count == 1 ? "" : "s", examples);
    if (line->decision_count > 1)
        env_log(env, line->level,
                "decisions %" PRIu64 " to %" PRIu64 ": %s (%" PRIu64 " changes in %u decisions)%s",
                line->first_index, line->last_index, series, line->change_count,
                line->decision_count, examples);
}

static void end_series(struct decision_lines *log, struct env *env, struct series *s)
{
    print_line(env, &s->line, s->text);
    HASH_DEL(log->all, s);
    free(s);
}

static struct series *find_or_add(struct decision_lines *log, const char *text)
{
    struct series *s = NULL;
    HASH_FIND_STR(log->all, text, s);
    if (s != NULL) return s;

    s = zeroed(sizeof *s);
    (void)snprintf(s->text, sizeof s->text, "%s", text);
    HASH_ADD_STR(log->all, text, s);
    return s;
}

uint64_t decision_lines_turn(struct decision_lines *log, struct env *env)
{
    uint64_t now_ms = env_now_ms(env);
    if (log->all == NULL) return ENV_NEVER;
    if (now_ms < log->due_ms) return log->due_ms;

    log->due_ms = ENV_NEVER;
    struct series *s, *next;
    HASH_ITER(hh, log->all, s, next)
    {
        if (now_ms >= s->due_ms)
            end_series(log, env, s);
        else if (s->due_ms < log->due_ms)
            log->due_ms = s->due_ms;
    }
    return log->due_ms;
}

void decision_lines_close(struct decision_lines *log, struct env *env)
{
    while (log->all != NULL) end_series(log, env, log->all);
}

void decision_lines_add(struct decision_lines *log, struct env *env, const struct meta_image *image,
                        const struct decision *d)
{
    CHECK(d->count > 0);
    uint64_t now_ms = env_now_ms(env);
    struct line own = {0};
    add_to_line(&own, image, d);
    if (d->series[0] == 0) {
        print_line(env, &own, "");
        return;
    }
    struct series *s = find_or_add(log, d->series);
    bool is_last_slice = s->is_partial && !d->is_partial;
    s->is_partial = d->is_partial;
    s->change_count += d->count;
    if (s->line.decision_count == 0) s->began_ms = now_ms;
    s->due_ms = now_ms + QUIET_MS;
    if (s->due_ms > s->began_ms + DELAY_MAX_MS) s->due_ms = s->began_ms + DELAY_MAX_MS;
    if (s->due_ms < log->due_ms) log->due_ms = s->due_ms;

    if (s->line.decision_count > 0 || s->change_count > CHANGES_AT_ONCE || d->is_partial) {
        add_to_line(&s->line, image, d);
        own.level = LOG_DEBUG;
    }
    print_line(env, &own, "");
    if (is_last_slice) end_series(log, env, s);
}
