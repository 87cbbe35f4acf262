#include "cli/demo/screen.h"

#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/base/display.h"

#define REDRAW_NS (100 * MS)
#define WAITING_NS (300 * MS)

/* The cursor rests on the empty line above the status. Keys that the user types then leave nothing
 * behind. Lines are cut instead of wrapped, so that their number is known. */
#define ERASE_BELOW "\r\033[J"
#define WRAP_OFF "\033[?7l"
#define WRAP_ON "\033[?7h"

static FILE *output(const struct demo *d)
{
    return d->options->json ? stderr : stdout;
}

static bool is_live(const struct demo *d)
{
    const char *terminal = getenv("TERM");
    return d->end_ns == 0 && tcgetpgrp(fileno(output(d))) == getpgrp() &&
           (terminal == NULL || strcmp(terminal, "dumb") != 0);
}

const char *screen_span(struct demo *d, uint64_t ns)
{
    if (ns < 10000 * MS) return pool_format(&d->pool, "%" PRIu64 " ms", (ns + MS / 2) / MS);
    return pool_format(&d->pool, "%.1f s", (double)ns / 1e9);
}

const char *screen_join(struct demo *d, const char *list, const char *item, size_t index,
                        size_t count)
{
    const char *separator = index + 1 < count ? ", " : " and ";
    return pool_format(&d->pool, "%s%s%s", list, index > 0 ? separator : "", item);
}

const char *screen_brokers(struct demo *d, const int32_t *ids, int32_t count)
{
    const char *text = count == 1 ? "broker " : "brokers ";
    for (int32_t i = 0; i < count; i++)
        text = screen_join(d, text, pool_format(&d->pool, "%d", ids[i]), (size_t)i, (size_t)count);
    return count > 0 ? text : "no broker";
}

static void draw_level(FILE *to, const struct level *l, uint64_t now_ns)
{
    fprintf(to, "\n  acks=%-3s %9" PRIu64 " sent", l->name, l->producer.sent);
    if (l->acks != ACKS_0) fprintf(to, " %9" PRIu64 " acknowledged", l->producer.delivered);
    if (l->waiting_ns != 0 && now_ns - l->waiting_ns >= WAITING_NS)
        fprintf(to, "   %s for %.1f s", l->refusal != 0 ? "refused" : "paused",
                (double)(now_ns - l->waiting_ns) / 1e9);
}

static void draw(struct demo *d, uint64_t now_ns)
{
    FILE *to = output(d);
    fputs(ERASE_BELOW WRAP_OFF "\n  ", to);
    if (d->has_reported_leaderless) {
        fputs("no leader", to);
    } else {
        fprintf(to, "leader: broker %d   in sync:", d->view.leader);
        for (int32_t i = 0; i < d->view.isr_count; i++)
            fprintf(to, "%s %d", i > 0 ? "," : "", d->view.isr[i]);
    }
    EACH_LEVEL (d, l) draw_level(to, l, now_ns);
    fprintf(to, WRAP_ON "\r\033[%zuA", d->level_count + 1);
    d->drawn_ns = now_ns;
}

void screen_clear(struct demo *d)
{
    if (d->drawn_ns != 0) fputs(ERASE_BELOW, output(d));
    d->drawn_ns = 0;
    fflush(output(d));
}

static const char *suggestion(struct demo *d, const struct watched_broker *leader)
{
    const char *dir = d->options->where.dir;
    if (d->local.node_count > 0)
        return pool_format(&d->pool, "jackdaw kill broker-%d%s%s", leader->id,
                           dir != NULL ? " --dir " : "",
                           dir != NULL ? pool_word(&d->pool, slice_of_text(dir)) : "");
    /* Compose names a host like its service. */
    bool is_service = strcmp(leader->host, pool_format(&d->pool, "broker-%d", leader->id)) == 0;
    if (is_service && access("/.dockerenv", F_OK) == 0)
        return pool_format(&d->pool, "docker compose kill %s", leader->host);
    return pool_format(&d->pool, "kill the broker at %s", leader->address);
}

void screen_introduce(struct demo *d, bool is_created)
{
    const struct demo_options *o = d->options;
    FILE *to = output(d);
    const char *levels = "";
    const struct watched_broker *leader = NULL;
    int32_t ids[WATCH_BROKERS_MAX];
    for (uint32_t i = 0; i < d->watch.count; i++) {
        ids[i] = d->watch.brokers[i].id;
        if (ids[i] == d->view.leader) leader = &d->watch.brokers[i];
    }
    EACH_LEVEL (d, l)
        levels = screen_join(d, levels, pool_format(&d->pool, "acks=%s", l->name),
                             (size_t)(l - d->levels), d->level_count);

    display_line(to, "%s %s %s one partition on %s. Broker %d leads.",
                 is_created ? "Created the topic" : "The topic", o->topic,
                 is_created ? "with" : "has", screen_brokers(d, ids, (int32_t)d->watch.count),
                 d->view.leader);
    display_line(to, "Sending %" PRId64 " numbered records per second with %s%s.", o->rate,
                 d->level_count > 1 ? "each of " : "", levels);
    if (!o->kills && leader != NULL)
        display_line(to, "Try this in another terminal: %s", suggestion(d, leader));
    if (!o->kills && o->duration_ms == 0)
        display_line(to, "Press Ctrl-C to stop, and to see what was lost.");
    fputc('\n', to);
    fflush(to);
}

void screen_update(struct demo *d)
{
    uint64_t now_ns = clock_ns();
    for (; d->printed_count < d->events.count; d->printed_count++) {
        const struct event *e = &d->events.items[d->printed_count];
        if (e->kind == NULL) continue;
        if (e->text == NULL) break;
        screen_clear(d);
        display_line(output(d), "%7.3f s  %s", (double)(e->at_ns - d->start_ns) / 1e9, e->text);
    }
    if (now_ns - d->drawn_ns >= REDRAW_NS && is_live(d)) draw(d, now_ns);
    fflush(output(d));
}

struct event *screen_event(struct demo *d, uint64_t at_ns, const char *kind, int32_t broker,
                           const char *text)
{
    /* The observations of different processes may arrive slightly out of order. */
    uint64_t last_ns = d->start_ns;
    if (d->events.count > 0) last_ns = d->events.items[d->events.count - 1].at_ns;
    struct event *e = POOL_ADD(&d->pool, d->events);
    *e = (struct event){at_ns > last_ns ? at_ns : last_ns, kind, broker, text};
    return e;
}
