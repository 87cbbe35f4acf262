#include "proto/balance/shares.h"

#include <stdlib.h>

#include "common/base/check.h"

__extension__ typedef __int128 wide;

/* 1 as a fixed-point number. */
#define WHOLE (INT64_C(1) << 40)

/* Bytes and traffic are noisy, so their tolerance is never less. */
#define NOISE_PERCENTAGE 5

#define CLASS_COUNT (META_REPLICAS_MAX + 1)

int64_t shares_floor(enum measure m)
{
    return m == MEASURE_BYTES ? 64 << 20 : m == MEASURE_TRAFFIC ? 1 << 20 : 0;
}

/* ---- Giants. ---- */

/* Returns the weight above which a partition is a giant: a quarter of the mean load of a broker.
 * Without the giants that mean is lower, so it looks again. */
static int64_t giant_limit(struct draft *d, enum measure m)
{
    int64_t limit = INT64_MAX;
    for (uint32_t round = 0; round < 3; round++) {
        int64_t sum = 0, largest = 0;
        for (uint32_t i = 0; i < d->input->partition_count; i++) {
            const struct draft_partition *p = &d->partitions[i];
            int64_t weight = draft_weight(p, 0).of[m];
            if (weight > limit) continue;
            sum += weight + draft_weight(p, 1).of[m] * (p->count - 1);
            if (weight > largest) largest = weight;
        }
        limit = sum / d->active_count / 4;
        if (largest <= limit) break;
    }
    return limit;
}

static void mark_giants(struct draft *d)
{
    int64_t bytes = giant_limit(d, MEASURE_BYTES), traffic = giant_limit(d, MEASURE_TRAFFIC);
    for (uint32_t i = 0; i < d->input->partition_count; i++) {
        struct draft_partition *p = &d->partitions[i];
        struct weight w = draft_weight(p, 0);
        int mask = (w.of[MEASURE_BYTES] > bytes) << MEASURE_BYTES |
                   (w.of[MEASURE_TRAFFIC] > traffic) << MEASURE_TRAFFIC;
        if (mask == p->giant_mask) continue;
        draft_count(d, p, -1);
        p->giant_mask = (uint8_t)mask;
        draft_count(d, p, 1);
    }
}

/* ---- Shares. ---- */

/* The partitions whose leaders are bound to one rack, or to none. */
struct group {
    struct weight leaders;
    struct weight replicas[CLASS_COUNT]; /* One of each partition, by its active replicas. */
};

struct sums {
    wide of[MEASURE_COUNT];
};

static uint32_t least(uint32_t a, uint32_t b)
{
    return a < b ? a : b;
}

/* Returns a partition's mean number of replicas in a rack, if each broker has `part` of one as far
 * as the racks allow. Each rack has `level` replicas or one more. */
static int64_t rack_part(const struct draft *d, uint32_t rack, uint32_t bound, uint32_t level,
                         int64_t part)
{
    uint32_t size = d->racks[rack].size;
    int64_t low = WHOLE * least(size, level == 0 && rack == bound ? 1 : level);
    int64_t high = WHOLE * least(size, level + 1);
    return part * size < low ? low : part * size > high ? high : part * size;
}

/* Spreads partitions with `count` replicas as evenly over the brokers as the racks allow. */
static void spread(const struct draft *d, uint32_t bound, uint32_t count, const struct weight *w,
                   struct sums *racks)
{
    CHECK(count <= d->active_count);

    uint32_t level = 0;
    for (; level < count; level++) {
        uint32_t filled = 0;
        for (uint32_t r = 0; r < d->rack_count; r++) filled += least(d->racks[r].size, level + 1);
        if (filled > count) break;
    }
    int64_t low = 0, high = WHOLE;
    while (low < high) {
        int64_t middle = low + (high - low) / 2, sum = 0;
        for (uint32_t r = 0; r < d->rack_count; r++) sum += rack_part(d, r, bound, level, middle);
        if (sum < WHOLE * count)
            low = middle + 1;
        else
            high = middle;
    }
    for (uint32_t r = 0; r < d->rack_count; r++) {
        for (enum measure m = 0; m < MEASURE_COUNT; m++)
            racks[r].of[m] += (wide)w->of[m] * rack_part(d, r, bound, level, low);
    }
}

static void add_to_group(const struct draft *d, const struct draft_partition *p,
                         struct group *groups)
{
    uint32_t count = 0;
    for (uint32_t slot = 0; slot < p->count; slot++)
        count += d->brokers[p->brokers[slot]].state == PLANNER_ACTIVE;
    if (count == 0) return;

    const struct draft_broker *leader = &d->brokers[p->brokers[0]];
    bool is_led = leader->state == PLANNER_ACTIVE;
    bool is_bound = is_led && draft_choice(d, p, p->brokers[0]) != RANK_UNLISTED;
    struct group *group = &groups[is_bound ? leader->rack : d->rack_count];
    struct weight replica = draft_weight(p, 1), lead = draft_leader_weight(p);
    for (enum measure m = 0; m < MEASURE_COUNT; m++) {
        if (draft_is_giant(p, m)) continue;
        group->replicas[count].of[m] += replica.of[m];
        if (is_led) group->leaders.of[m] += lead.of[m];
    }
}

static void set_bands(const struct draft *d, struct draft_broker *b, enum measure m)
{
    int64_t share = b->share.of[m], percentage = d->input->tolerance_percentage;
    bool is_count = m == MEASURE_REPLICAS || m == MEASURE_LEADERS;
    if (!is_count && percentage < NOISE_PERCENTAGE) percentage = NOISE_PERCENTAGE;

    int64_t outer = (int64_t)((wide)share * percentage / 100);
    if (outer < shares_floor(m)) outer = shares_floor(m);
    for (enum band band = 0; band < BAND_COUNT; band++) {
        int64_t width = band == BAND_OUTER ? outer : outer / 2;
        /* A band of counts includes the whole numbers on both sides of the share. */
        if (is_count && width < DRAFT_ONE - 1) width = DRAFT_ONE - 1;
        b->low[band].of[m] = share - width;
        b->high[band].of[m] = share + width;
    }
}

void shares_compute(struct draft *d)
{
    CHECK(d->active_count > 0);

    mark_giants(d);
    struct group *groups = draft_alloc(d->rack_count + 1, sizeof *groups);
    struct sums *racks = draft_alloc(d->rack_count, sizeof *racks);
    for (uint32_t i = 0; i < d->input->partition_count; i++)
        add_to_group(d, &d->partitions[i], groups);
    for (uint32_t g = 0; g <= d->rack_count; g++) {
        for (uint32_t count = 1; count < CLASS_COUNT; count++) {
            const struct weight *w = &groups[g].replicas[count];
            if (w->of[MEASURE_REPLICAS] > 0) spread(d, g, count, w, racks);
        }
    }
    for (struct draft_broker *b = d->brokers; b < d->brokers + d->broker_count; b++) {
        if (b->state != PLANNER_ACTIVE) continue;

        struct draft_rack *rack = &d->racks[b->rack];
        for (enum measure m = 0; m < MEASURE_COUNT; m++) {
            wide sum =
                (racks[b->rack].of[m] + (wide)groups[b->rack].leaders.of[m] * WHOLE) / rack->size +
                (wide)groups[d->rack_count].leaders.of[m] * WHOLE / d->active_count;
            b->share.of[m] = (int64_t)((sum + WHOLE / 2) / WHOLE);
            rack->share.of[m] = (int64_t)((sum * rack->size + WHOLE / 2) / WHOLE);
            set_bands(d, b, m);
        }
    }
    d->plan->step_count += d->input->partition_count;
    free(groups);
    free(racks);
}

/* ---- For the passes. ---- */

bool shares_mark(struct draft *d, enum measure m)
{
    bool has_marks = false;
    for (struct draft_broker *b = d->brokers; b < d->brokers + d->broker_count; b++) {
        b->sign = b->state != PLANNER_ACTIVE               ? 0
                  : shares_slack(b, m, BAND_OUTER, 1) < 0  ? 1
                  : shares_slack(b, m, BAND_OUTER, -1) < 0 ? -1
                                                           : 0;
        has_marks |= b->sign != 0;
    }
    return has_marks;
}

uint32_t shares_worst(struct draft *d, enum measure m)
{
    uint32_t worst = DRAFT_NONE;
    int64_t distance = 0;
    for (uint32_t i = 0; i < d->broker_count; i++) {
        struct draft_broker *b = &d->brokers[i];
        if (b->sign == 0) continue;

        if (shares_slack(b, m, BAND_INNER, b->sign) >= 0) {
            b->sign = 0;
        } else if (b->sign * shares_surplus(b, m) > distance) {
            distance = b->sign * shares_surplus(b, m);
            worst = i;
        }
    }
    return worst;
}

/* Within a rack, each replica can move. Between racks there is less choice, and a move that does
 * not even out the racks needs another one back. */
int64_t shares_partner_key(const struct draft *d, uint32_t worst, uint32_t partner, enum measure m)
{
    const int64_t tier = INT64_MAX / 4;
    const struct draft_broker *w = &d->brokers[worst], *b = &d->brokers[partner];
    int64_t key = w->sign * shares_surplus(b, m);
    if (w->rack == b->rack) return key <= -DRAFT_ONE ? key : key + tier;

    const struct draft_rack *here = &d->racks[w->rack], *there = &d->racks[b->rack];
    bool evens_racks = w->sign * (here->load.of[m] - here->share.of[m]) > 0 &&
                       w->sign * (there->load.of[m] - there->share.of[m]) < 0;
    return key + (evens_racks ? tier : 2 * tier);
}
