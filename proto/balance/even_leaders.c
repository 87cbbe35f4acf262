/* even_leaders.c -- evens out the numbers of preferred leaders. It only reorders replicas. */
#include <stdlib.h>

#include "common/base/check.h"
#include "proto/balance/goals.h"
#include "proto/balance/shares.h"

/* ---- Direct changes. ---- */

/* How much a change helps the broker that is not marked. */
enum help { HELP_BOTH, HELP_SOME, HELP_NONE, HELP_COUNT };

static bool needs(const struct draft_broker *b, int sign)
{
    return b->sign == sign && shares_slack(b, MEASURE_LEADERS, BAND_INNER, sign) < 0;
}

static bool is_gain(const struct draft_broker *from, const struct draft_broker *to)
{
    return from->load.of[MEASURE_LEADERS] - to->load.of[MEASURE_LEADERS] >= 2 * DRAFT_ONE;
}

static bool helps(const struct draft_broker *from, const struct draft_broker *to, enum help help)
{
    bool sheds = needs(from, 1), takes = needs(to, -1);
    if (!(sheds || takes) || !is_gain(from, to)) return false;
    if (sheds && takes) return true;

    const struct draft_broker *other = sheds ? to : from;
    int sign = sheds ? 1 : -1;
    if (help == HELP_BOTH || shares_slack(other, MEASURE_LEADERS, BAND_INNER, sign) < DRAFT_ONE)
        return false;
    return help == HELP_NONE || sign * shares_surplus(other, MEASURE_LEADERS) < 0;
}

/* `gain_min` is for the partition's topic, as in draft_topic_gain(). */
static void maybe_reorder(struct draft *d, struct draft_partition *p, enum help help,
                          int64_t gain_min)
{
    uint32_t best = 0;
    for (uint32_t slot = 1; slot < p->count; slot++) {
        const struct draft_broker *to = &d->brokers[p->brokers[slot]];
        if (!helps(&d->brokers[p->brokers[0]], to, help) || !draft_may_lead(d, p, slot)) continue;
        if (draft_topic_gain(d, p->topic, p->brokers[0], p->brokers[slot], true) < gain_min)
            continue;
        if (best == 0 || shares_surplus(to, MEASURE_LEADERS) <
                             shares_surplus(&d->brokers[p->brokers[best]], MEASURE_LEADERS))
            best = slot;
    }
    if (best != 0) draft_promote(d, p, best, 0, META_MOVE_LEADERS);
}

/* Partitions that move anyway come first, since their new order needs no further move. */
static void sweep(struct draft *d, enum help help, int64_t gain_min)
{
    uint32_t count = d->input->partition_count;
    for (int moves = d->change_count > 0; moves >= 0; moves--) {
        if (shares_worst(d, MEASURE_LEADERS) == DRAFT_NONE) return;

        for (uint32_t i = 0, at = 0; i < count; i++, at = draft_scattered(d, at)) {
            struct draft_partition *p = &d->partitions[at];
            if ((p->sequence != 0) == moves) maybe_reorder(d, p, help, gain_min);
        }
        d->plan->step_count += count;
    }
}

/* ---- Chains: each broker passes a leadership to the next, so only the two ends change. ---- */

struct graph {
    struct draft *d;
    uint32_t *edges;    /* By from and to: the partitions whose leadership can go that way. */
    uint32_t *previous; /* By broker: from where the search has reached it. */
    uint32_t *queue;
};

static void count_edges(struct graph *g, const struct draft_partition *p, int sign)
{
    for (uint32_t slot = 1; slot < p->count; slot++) {
        size_t edge = (size_t)p->brokers[0] * g->d->broker_count + p->brokers[slot];
        if (draft_may_lead(g->d, p, slot)) g->edges[edge] += (uint32_t)sign;
    }
}

/* Returns the nearest broker that can make up for `start`, or DRAFT_NONE. */
static uint32_t search(struct graph *g, uint32_t start, enum band band)
{
    struct draft *d = g->d;
    const struct draft_broker *s = &d->brokers[start];
    size_t n = d->broker_count;
    for (uint32_t i = 0; i < n; i++) g->previous[i] = DRAFT_NONE;
    g->previous[start] = g->queue[0] = start;
    for (uint32_t head = 0, tail = 1; head < tail; head++) {
        uint32_t at = g->queue[head];
        d->plan->step_count += n;
        for (uint32_t i = 0; i < n; i++) {
            if (g->previous[i] != DRAFT_NONE) continue;
            if (g->edges[s->sign > 0 ? at * n + i : i * n + at] == 0) continue;

            const struct draft_broker *b = &d->brokers[i];
            g->previous[i] = at;
            g->queue[tail++] = i;
            if (shares_slack(b, MEASURE_LEADERS, band, s->sign) >= DRAFT_ONE &&
                (s->sign > 0 ? is_gain(s, b) : is_gain(b, s)))
                return i;
        }
    }
    return DRAFT_NONE;
}

static void pass_on(struct graph *g, uint32_t from, uint32_t to)
{
    struct draft *d = g->d;
    struct draft_list *list = &d->brokers[from].all;
    for (uint32_t seen = 0; seen < list->count; seen++, list->cursor++) {
        if (list->cursor >= list->count) list->cursor = 0;
        struct draft_partition *p = &d->partitions[list->items[list->cursor]];
        uint32_t slot = draft_slot(p, to);
        d->plan->step_count++;
        if (p->brokers[0] != from || slot == DRAFT_NONE || !draft_may_lead(d, p, slot)) continue;

        count_edges(g, p, -1);
        draft_promote(d, p, slot, 0, META_MOVE_LEADERS);
        count_edges(g, p, 1);
        return;
    }
    UNREACHABLE();
}

/* A chain costs several elections, so it only brings a broker into the outer band. */
static void use_chains(struct draft *d)
{
    size_t n = d->broker_count;
    struct graph g = {.d = d,
                      .edges = draft_alloc(n * n, sizeof *g.edges),
                      .previous = draft_alloc(n, sizeof *g.previous),
                      .queue = draft_alloc(n, sizeof *g.queue)};
    draft_list(d);
    for (uint32_t i = 0; i < d->input->partition_count; i++) count_edges(&g, &d->partitions[i], 1);
    for (uint32_t worst; (worst = shares_worst(d, MEASURE_LEADERS)) != DRAFT_NONE;) {
        struct draft_broker *w = &d->brokers[worst];
        uint32_t end = DRAFT_NONE;
        if (shares_slack(w, MEASURE_LEADERS, BAND_OUTER, w->sign) < 0) {
            end = search(&g, worst, BAND_INNER);
            if (end == DRAFT_NONE) end = search(&g, worst, BAND_OUTER);
        }
        if (end == DRAFT_NONE) w->sign = 0;
        for (uint32_t at = end; at != DRAFT_NONE && at != worst; at = g.previous[at])
            pass_on(&g, w->sign > 0 ? g.previous[at] : at, w->sign > 0 ? at : g.previous[at]);
    }
    free(g.edges);
    free(g.previous);
    free(g.queue);
}

void even_leaders(struct draft *d)
{
    if (!shares_mark(d, MEASURE_LEADERS)) return;

    for (enum help help = 0; help < HELP_COUNT; help++) {
        /* The topics that are least even come first. */
        for (int64_t gain = DRAFT_ONE / 2; gain >= DRAFT_ONE / 16; gain /= 2) sweep(d, help, gain);
        sweep(d, help, 1);
        sweep(d, help, 0);
        if (!d->input->keeps_topics) sweep(d, help, INT64_MIN);
    }
    if (!d->input->keeps_topics && shares_mark(d, MEASURE_LEADERS)) use_chains(d);
}
