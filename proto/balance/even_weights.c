/* even_weights.c -- evens out bytes and traffic. A shift takes load from one broker to another: it
 * moves a replica or a leadership, and a lighter one back if the counts need that. */
#include <stdlib.h>

#include "common/base/check.h"
#include "proto/balance/goals.h"
#include "proto/balance/shares.h"

/* The search for a broker ends after this many partners that did not help, that for a pair of
 * brokers after this many replicas, and that for a replica after this many to swap it with. */
#define PARTNER_FAILURES_MAX 8
#define SHIFT_FAILURES_MAX 64
#define SWAP_TRIES_MAX 32

struct pass {
    struct draft *d;
    enum measure m;
    bool is_reorder; /* It moves leaderships, not replicas. */
    bool is_free;    /* It only changes the plan's copies, and adds no bytes to them. */
    uint32_t from;
    uint32_t to;
    int64_t gain_min; /* Of a shift. */
    int64_t gain_max;
};

struct offer {
    uint32_t count;
    struct draft_candidate *items; /* The heaviest first. */
};

/* ---- One shift. ---- */

/* Returns the slot that changes if `from` gives the partition to `to`, or DRAFT_NONE. */
static uint32_t slot_of(const struct pass *s, const struct draft_partition *p, uint32_t from,
                        uint32_t to)
{
    uint32_t slot = draft_slot(p, s->is_reorder ? to : from);
    if (slot == DRAFT_NONE) return DRAFT_NONE;
    if (s->is_reorder)
        return p->brokers[0] == from && draft_may_lead(s->d, p, slot) ? slot : DRAFT_NONE;
    return draft_may_move(s->d, p, slot, to) ? slot : DRAFT_NONE;
}

static struct weight weight_of(const struct pass *s, const struct draft_partition *p, uint32_t slot)
{
    return s->is_reorder ? draft_leader_weight(p) : draft_weight(p, slot);
}

/* Whether an earlier measure allows that `load`, and `total` with giants, go from `a` to `b`. */
static bool is_harmless(const struct draft_broker *a, const struct draft_broker *b, enum measure m,
                        int64_t load, int64_t total)
{
    if (load != total) {
        int64_t gap = a->total.of[m] - b->total.of[m];
        if (llabs(gap - 2 * total) > llabs(gap) + shares_floor(m)) return false;
    }
    if (load == 0) return true;

    /* At the edge of the outer band, noise would start the next move. */
    enum band band = m == MEASURE_BYTES ? BAND_INNER : BAND_OUTER;
    int sign = load > 0 ? 1 : -1;
    return shares_slack(a, m, band, -sign) >= llabs(load) &&
           shares_slack(b, m, band, sign) >= llabs(load);
}

/* Returns the bytes by which the plan grows. */
static int64_t cost_of(const struct draft_partition *p, uint32_t from, uint32_t to)
{
    if (p == NULL) return 0;
    return p->size_bytes *
           ((draft_origin_slot(p, to) == DRAFT_NONE) - (draft_origin_slot(p, from) == DRAFT_NONE));
}

static void carry_out(struct pass *s, struct draft_partition *p, uint32_t slot, uint32_t to)
{
    enum meta_move_reason reason = s->m == MEASURE_BYTES ? META_MOVE_BYTES : META_MOVE_TRAFFIC;
    if (s->is_reorder)
        draft_promote(s->d, p, slot, 0, reason);
    else
        draft_replace(s->d, p, slot, to, reason);
}

/* Moves `p`, and `back` the other way unless it is NULL. */
static bool maybe_shift(struct pass *s, struct draft_partition *p, struct draft_partition *back)
{
    s->d->plan->step_count++;
    if (s->is_free && cost_of(p, s->from, s->to) + cost_of(back, s->to, s->from) > 0) return false;

    uint32_t slot = slot_of(s, p, s->from, s->to);
    uint32_t back_slot = back == NULL ? 0 : slot_of(s, back, s->to, s->from);
    if (slot == DRAFT_NONE || back_slot == DRAFT_NONE) return false;

    struct weight out = weight_of(s, p, slot);
    struct weight in = back == NULL ? (struct weight){{0}} : weight_of(s, back, back_slot);
    int64_t gain = out.of[s->m] - in.of[s->m];
    /* A swap of similar weights copies much and changes little. */
    if (gain < s->gain_min || gain > s->gain_max || gain < out.of[s->m] / 3) return false;

    for (enum measure m = 0; m < s->m; m++) {
        int64_t load = draft_is_giant(p, m) ? 0 : out.of[m];
        if (back != NULL && !draft_is_giant(back, m)) load -= in.of[m];
        if (!is_harmless(&s->d->brokers[s->from], &s->d->brokers[s->to], m, load,
                         out.of[m] - in.of[m]))
            return false;
    }
    carry_out(s, p, slot, s->to);
    if (back != NULL) carry_out(s, back, back_slot, s->from);
    return true;
}

/* Returns what `from` can give to `to`, without giants. */
static struct offer offer_of(const struct pass *s, uint32_t from, uint32_t to, int64_t weight_min)
{
    const struct draft_broker *a = &s->d->brokers[from];
    const struct draft_list *list =
        s->is_reorder || a->rack == s->d->brokers[to].rack ? &a->all : &a->loose;
    struct offer offer = {.items = draft_alloc(list->count, sizeof *offer.items)};
    for (uint32_t i = 0; i < list->count; i++) {
        const struct draft_partition *p = &s->d->partitions[list->items[i]];
        if (draft_is_giant(p, s->m) || draft_weight(p, 0).of[s->m] < weight_min) continue;

        uint32_t slot = slot_of(s, p, from, to);
        if (slot == DRAFT_NONE) continue;
        int64_t weight = weight_of(s, p, slot).of[s->m];
        if (weight >= weight_min)
            offer.items[offer.count++] = (struct draft_candidate){weight, list->items[i]};
    }
    s->d->plan->step_count += list->count;
    draft_sort(offer.items, offer.count);
    return offer;
}

/* Swaps `p` with the lightest of `backs` that does not make the gain too large. */
static bool maybe_swap(struct pass *s, struct draft_partition *p, int64_t weight,
                       struct offer *backs)
{
    while (backs->count > 0 &&
           slot_of(s, &s->d->partitions[backs->items[backs->count - 1].partition], s->to,
                   s->from) == DRAFT_NONE)
        backs->count--;

    uint32_t end = 0;
    for (uint32_t high = backs->count; end < high;) {
        uint32_t middle = end + (high - end) / 2;
        if (weight - backs->items[middle].weight <= s->gain_max)
            end = middle + 1;
        else
            high = middle;
    }
    for (uint32_t i = end; i > 0 && end - i < SWAP_TRIES_MAX; i--) {
        if (weight - backs->items[i - 1].weight < weight / 3) break;
        if (maybe_shift(s, p, &s->d->partitions[backs->items[i - 1].partition])) return true;
    }
    return false;
}

/* ---- A broker beyond its band, and a partner. ---- */

static int64_t least(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

/* Sets the limits of the next shift. False: the pair needs or allows none. */
static bool aim(struct pass *s, const struct draft_broker *worst)
{
    const struct draft_broker *a = &s->d->brokers[s->from], *b = &s->d->brokers[s->to];
    int64_t need = -shares_slack(worst, s->m, BAND_INNER, worst->sign);
    if (need <= 0) return false;

    /* With smaller gains, half of its replicas would not be enough. */
    s->gain_min = 1 + need / (2 + a->load.of[MEASURE_REPLICAS] / DRAFT_ONE / 2);
    s->gain_max = least(llabs(shares_surplus(worst, s->m)),
                        shares_slack(worst == a ? b : a, s->m, BAND_INNER, worst->sign));
    /* The real loads, with giants, come closer too. So no two plans disagree on the direction. */
    s->gain_max = least(s->gain_max, (a->total.of[s->m] - b->total.of[s->m]) / 3 * 2);
    return s->gain_max >= s->gain_min;
}

static bool even_pair(struct pass *s, const struct draft_broker *worst)
{
    uint32_t before = s->d->change_count;
    struct offer offer = offer_of(s, s->from, s->to, s->gain_min), backs = {0};
    for (uint32_t i = 0; i < offer.count && aim(s, worst); i++) {
        if (offer.items[i].weight <= s->gain_max)
            (void)maybe_shift(s, &s->d->partitions[offer.items[i].partition], NULL);
    }
    for (uint32_t i = 0, failures = 0;
         i < offer.count && failures < SHIFT_FAILURES_MAX && aim(s, worst); i++) {
        struct draft_partition *p = &s->d->partitions[offer.items[i].partition];
        if (offer.items[i].weight / 3 > s->gain_max) continue;
        if (slot_of(s, p, s->from, s->to) == DRAFT_NONE) continue;
        if (backs.items == NULL) backs = offer_of(s, s->to, s->from, 0);
        failures += !maybe_swap(s, p, offer.items[i].weight, &backs);
    }
    free(offer.items);
    free(backs.items);
    return s->d->change_count != before;
}

static void set_pair(struct pass *s, uint32_t worst, uint32_t partner)
{
    bool sheds = s->d->brokers[worst].sign > 0;
    s->from = sheds ? worst : partner;
    s->to = sheds ? partner : worst;
}

static uint32_t partner_of(struct pass *s, uint32_t worst, const bool *is_tried)
{
    const struct draft_broker *w = &s->d->brokers[worst];
    uint32_t best = DRAFT_NONE;
    int64_t best_key = INT64_MAX;
    for (uint32_t i = 0; i < s->d->broker_count; i++) {
        const struct draft_broker *b = &s->d->brokers[i];
        if (is_tried[i] || b->state != PLANNER_ACTIVE) continue;
        set_pair(s, worst, i);
        if (!aim(s, w)) continue;

        if (!s->is_reorder && b->rack != w->rack && s->d->brokers[s->from].loose.count == 0)
            continue;

        int64_t key = s->is_reorder ? w->sign * shares_surplus(b, s->m)
                                    : shares_partner_key(s->d, worst, i, s->m);
        if (key >= best_key || !(s->is_reorder || space_may_pass(s->d, s->from, s->to))) continue;
        best = i;
        best_key = key;
    }
    s->d->plan->step_count += s->d->broker_count;
    return best;
}

static void even_broker(struct pass *s, uint32_t worst)
{
    struct draft_broker *w = &s->d->brokers[worst];
    bool *is_tried = draft_alloc(s->d->broker_count, sizeof *is_tried);
    for (uint32_t failures = 0; failures < PARTNER_FAILURES_MAX;) {
        uint32_t partner = partner_of(s, worst, is_tried);
        if (partner == DRAFT_NONE) break;

        is_tried[partner] = true;
        set_pair(s, worst, partner);
        failures += !aim(s, w) || !even_pair(s, w);
    }
    free(is_tried);
}

/* ---- Giants. They move only if a broker has much more than one of them above another. ---- */

static bool maybe_move_giant(struct pass *s, struct draft_partition *p)
{
    uint32_t slot = slot_of(s, p, s->from, s->to);
    if (slot == DRAFT_NONE) return false;

    int64_t weight = weight_of(s, p, slot).of[s->m], low = s->d->brokers[s->to].total.of[s->m];
    int64_t gap = s->d->brokers[s->from].total.of[s->m] - low;
    int64_t tolerance = low / 100 * s->d->input->tolerance_percentage;
    if (gap < weight + weight / 2 || gap < 2 * tolerance || gap < 2 * shares_floor(s->m))
        return false;

    s->gain_min = 1 + gap / 16;
    s->gain_max = weight;
    if (weight < s->gain_min) return false;
    if (maybe_shift(s, p, NULL)) return true;

    draft_list(s->d);
    struct offer backs = offer_of(s, s->to, s->from, 0);
    bool is_swapped = maybe_swap(s, p, weight, &backs);
    free(backs.items);
    return is_swapped;
}

static void part_giants(struct pass *s)
{
    struct draft *d = s->d;
    for (uint32_t i = 0; i < d->input->partition_count; i++) {
        struct draft_partition *p = &d->partitions[i];
        if (!draft_is_giant(p, s->m)) continue;

        for (uint32_t slot = 0; slot < (s->is_reorder ? 1U : p->count); slot++) {
            uint32_t from = p->brokers[slot], best = DRAFT_NONE;
            if (d->brokers[from].state != PLANNER_ACTIVE) continue;
            for (uint32_t to = 0; to < d->broker_count; to++) {
                int64_t total = d->brokers[to].total.of[s->m];
                if (total < d->brokers[best == DRAFT_NONE ? from : best].total.of[s->m] &&
                    slot_of(s, p, from, to) != DRAFT_NONE)
                    best = to;
            }
            d->plan->step_count += d->broker_count;
            s->from = from;
            s->to = best;
            if (best != DRAFT_NONE) (void)maybe_move_giant(s, p);
        }
    }
}

/* ---- The passes. ---- */

static void even(struct draft *d, enum measure m, bool is_reorder)
{
    CHECK(m == MEASURE_BYTES || m == MEASURE_TRAFFIC);

    struct pass s = {.d = d, .m = m, .is_reorder = is_reorder};
    part_giants(&s);
    if (!shares_mark(d, m)) return;

    /* Traffic changes by the hour, so it causes copies only beyond twice the tolerance. */
    for (struct draft_broker *b = d->brokers; b < d->brokers + d->broker_count; b++) {
        int64_t width = b->high[BAND_OUTER].of[m] - b->share.of[m];
        if (m == MEASURE_TRAFFIC && !is_reorder && llabs(shares_surplus(b, m)) <= 2 * width)
            b->sign = 0;
    }
    for (uint32_t worst; (worst = shares_worst(d, m)) != DRAFT_NONE;) {
        draft_list(d);
        s.is_free = !is_reorder && d->change_count > 0;
        if (s.is_free) even_broker(&s, worst);
        s.is_free = false;
        even_broker(&s, worst);
        d->brokers[worst].sign = 0;
    }
}

void even_bytes(struct draft *d)
{
    even(d, MEASURE_BYTES, false);
}

void even_traffic(struct draft *d)
{
    even(d, MEASURE_TRAFFIC, true);
    even(d, MEASURE_TRAFFIC, false);
}
