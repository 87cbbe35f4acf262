/* relief.c -- moves replicas off the log directories that are above their limit. */
#include <stdlib.h>

#include "proto/balance/goals.h"

struct relief {
    struct draft *d;
    uint32_t broker;
    uint8_t dir;
    uint32_t count;
    struct draft_candidate *candidates; /* The largest first. */
};

static void maybe_move_within(struct relief *r, struct draft_partition *p, uint32_t slot)
{
    struct draft_broker *b = &r->d->brokers[r->broker];
    uint32_t origin = draft_origin_slot(p, r->broker);
    uint8_t to = space_best_dir(b);
    if (origin == DRAFT_NONE || (p->dir_move_mask >> origin & 1) != 0) return;
    if (to == PLANNER_NO_DIR || b->dirs[to].capacity_bytes == 0) return;
    if (space_room(&b->dirs[to]) - p->size_bytes < b->dirs[to].margin_bytes) return;

    repair_move_within(r->d, p, slot, to, META_MOVE_DISK);
}

static void maybe_move(struct relief *r, const struct draft_candidate *c, bool is_within)
{
    struct draft_partition *p = &r->d->partitions[c->partition];
    uint32_t slot = draft_slot(p, r->broker);
    if (slot == DRAFT_NONE || p->dirs[slot] != r->dir) return;

    if (is_within) {
        maybe_move_within(r, p, slot);
    } else if (p->is_steady && !p->is_hot) {
        uint32_t others = draft_rack_used(r->d, p, r->broker, slot);
        uint32_t to = repair_target(r->d, p, slot, SPACE_RELIEVES, others);
        if (to != DRAFT_NONE) draft_replace(r->d, p, slot, to, META_MOVE_DISK);
    }
}

/* Takes the largest replicas that are not more than is needed. A larger one moves only if the
 * smaller ones do not bring the directory below its limit. */
static void shed(struct relief *r, bool is_within)
{
    const struct draft_dir *dir = &r->d->brokers[r->broker].dirs[r->dir];
    int64_t goal = dir->limit_bytes - dir->margin_bytes, spare = dir->margin_bytes / 4;
    int64_t small_bytes = 0;
    uint32_t large = r->count;
    while (large > 0 && r->candidates[large - 1].weight <= space_level(dir) - goal + spare)
        small_bytes += r->candidates[--large].weight;

    for (uint32_t i = large; i > 0 && space_level(dir) - small_bytes > dir->limit_bytes; i--)
        maybe_move(r, &r->candidates[i - 1], is_within);
    for (uint32_t i = large; i < r->count && space_level(dir) > goal + spare; i++) {
        if (r->candidates[i].weight <= space_level(dir) - goal + spare)
            maybe_move(r, &r->candidates[i], is_within);
    }
    for (uint32_t i = r->count; i > 0 && space_level(dir) > dir->limit_bytes; i--)
        maybe_move(r, &r->candidates[i - 1], is_within);
}

static void relieve(struct draft *d, uint32_t broker, uint8_t index)
{
    const struct draft_broker *b = &d->brokers[broker];
    const struct draft_dir *dir = &b->dirs[index];
    struct relief r = {.d = d, .broker = broker, .dir = index};
    draft_list(d);
    r.candidates = draft_alloc(b->all.count, sizeof *r.candidates);
    int64_t bytes = 0;
    for (uint32_t i = 0; i < b->all.count; i++) {
        const struct draft_partition *p = &d->partitions[b->all.items[i]];
        uint32_t slot = draft_slot(p, broker);
        if (slot == DRAFT_NONE || p->dirs[slot] != index || draft_given(d, p)->is_fixed) continue;
        /* All replicas as small as this one would not free a thousandth of the disk. */
        if (p->size_bytes <=
            dir->capacity_bytes / 1000 / (b->load.of[MEASURE_REPLICAS] / DRAFT_ONE))
            continue;
        r.candidates[r.count++] = (struct draft_candidate){p->size_bytes, b->all.items[i]};
        bytes += p->size_bytes;
    }
    d->plan->step_count += b->all.count;

    /* Otherwise, other files fill the disk. */
    if (bytes >= space_level(dir) - dir->limit_bytes || bytes >= dir->capacity_bytes / 100) {
        draft_sort(r.candidates, r.count);
        shed(&r, true);
        if (space_level(dir) > dir->limit_bytes) shed(&r, false);
    }
    free(r.candidates);
}

static bool has_room(const struct draft *d)
{
    for (const struct draft_broker *b = d->brokers; b < d->brokers + d->broker_count; b++) {
        uint8_t best = space_best_dir(b);
        if (best != PLANNER_NO_DIR && space_room(&b->dirs[best]) > b->dirs[best].margin_bytes)
            return true;
    }
    return false;
}

void relieve_disks(struct draft *d)
{
    for (uint32_t i = 0; i < d->broker_count; i++) {
        const struct draft_broker *b = &d->brokers[i];
        if (b->state != PLANNER_ACTIVE && b->state != PLANNER_CORDONED) continue;

        for (uint8_t dir = 0; dir < b->dir_count; dir++) {
            if (space_is_over(&b->dirs[dir]) && has_room(d)) relieve(d, i, dir);
        }
    }
}
