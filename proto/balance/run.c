/* run.c -- runs the passes of the planner, and lists the moves. */
#include "proto/balance/planner.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "proto/balance/goals.h"
#include "proto/balance/shares.h"

/* A later goal can open a way for an earlier one, so the passes repeat. Few plans need four. */
#define ROUNDS_MAX 16

/* Less is more urgent. */
static const uint8_t URGENCY[META_MOVE_REASON_COUNT] = {
    [META_MOVE_HEAL] = 0,    [META_MOVE_REQUESTED] = 1, [META_MOVE_RACK] = 2,
    [META_MOVE_DISK] = 3,    [META_MOVE_REPLICAS] = 4,  [META_MOVE_LEADER_RACK] = 5,
    [META_MOVE_LEADERS] = 6, [META_MOVE_BYTES] = 7,     [META_MOVE_TRAFFIC] = 8,
};

static struct planner_move move_of(const struct draft *d, uint32_t index)
{
    const struct draft_partition *p = &d->partitions[index];
    struct planner_move move = {.partition = index, .to = {.count = p->count}};
    uint32_t added = 0;
    for (uint32_t slot = 0; slot < p->count; slot++) {
        move.to.ids[slot] = d->brokers[p->brokers[slot]].id;
        added += draft_is_added(p, slot);
    }
    bool is_reorder = added == 0 && p->count == p->origin_count;
    move.reason = is_reorder && p->order_reason != 0 ? p->order_reason : p->copy_reason;
    move.bytes = p->size_bytes * added;
    return move;
}

/* Changes can cancel each other, and the order of followers matters only for leader.racks. */
static bool has_move(const struct draft *d, const struct draft_partition *p)
{
    if (p->sequence == 0) return false;
    if (p->count != p->origin_count || p->brokers[0] != p->origin[0]) return true;

    for (uint32_t slot = 1; slot < p->count; slot++) {
        if (draft_is_added(p, slot)) return true;
        if (draft_choice(d, p, p->brokers[slot]) != draft_choice(d, p, p->origin[slot]))
            return true;
    }
    return false;
}

/* Moves of one reason keep the order in which they were planned. In it, the brokers take turns. */
static void list_moves(const struct draft *d, struct planner_plan *plan)
{
    if (d->change_count == 0) return;

    struct draft_candidate *order = draft_alloc(d->input->partition_count, sizeof *order);
    for (uint32_t i = 0; i < d->input->partition_count; i++) {
        if (!has_move(d, &d->partitions[i])) continue;
        int64_t key = (int64_t)URGENCY[move_of(d, i).reason] << 32 | d->partitions[i].sequence;
        order[plan->move_count++] = (struct draft_candidate){-key, i};
    }
    draft_sort(order, plan->move_count);
    plan->moves = draft_alloc(plan->move_count, sizeof *plan->moves);
    for (uint32_t i = 0; i < plan->move_count; i++) {
        plan->moves[i] = move_of(d, order[i].partition);
        plan->bytes += plan->moves[i].bytes;
        CHECK(plan->moves[i].reason != META_MOVE_NONE);
    }
    free(order);
}

static void count_unsolved(struct draft *d, struct planner_unsolved *unsolved)
{
    bool is_uneven = false;
    for (enum measure m = 0; m < MEASURE_COUNT; m++) is_uneven |= shares_mark(d, m);
    for (uint32_t i = 0; i < d->input->partition_count; i++) {
        const struct draft_partition *p = &d->partitions[i];
        bool lacks_rack = repair_lacks_rack(d, p);
        if (!p->is_held && p->is_hot && (is_uneven || lacks_rack))
            unsolved->too_busy++;
        else if (!p->is_held)
            unsolved->same_rack += lacks_rack;
        else if (is_uneven || lacks_rack ||
                 draft_choice(d, p, p->brokers[0]) > d->topics[p->topic].best_choice)
            unsolved->held++;
    }
    for (const struct draft_broker *b = d->brokers; b < d->brokers + d->broker_count; b++) {
        if (b->state != PLANNER_ACTIVE && b->state != PLANNER_CORDONED) continue;
        for (uint32_t i = 0; i < b->dir_count; i++)
            unsolved->full_dirs += space_is_over(&b->dirs[i]);
    }
}

/* Each round begins as a new plan would. So after a round without a change, the next plan is
 * empty. */
static void balance(struct draft *d)
{
    for (uint32_t round = 0; round < ROUNDS_MAX; round++) {
        uint32_t before = d->change_count;
        d->has_lists = false;
        repair_racks(d);
        relieve_disks(d);
        if (d->active_count == 0) return;

        repair_leader_racks(d);
        shares_compute(d);
        even_replicas(d);
        even_leaders(d);
        even_bytes(d);
        even_traffic(d);
        if (d->change_count == before) return;
    }
}

void planner_run(const struct planner_input *input, struct planner_plan *out)
{
    struct draft d;
    *out = (struct planner_plan){0};
    draft_init(&d, input, out);
    repair_replicas(&d);
    if (!input->is_repair_only) {
        balance(&d);
        count_unsolved(&d, &out->unsolved);
    }
    list_moves(&d, out);
    draft_close(&d);
}

void planner_plan_close(struct planner_plan *plan)
{
    free(plan->moves);
    free(plan->dir_moves);
    *plan = (struct planner_plan){0};
}

void planner_input_close(struct planner_input *input)
{
    for (uint32_t i = 0; i < input->broker_count; i++) free(input->brokers[i].dirs);
    for (uint32_t i = 0; i < input->topic_count; i++) {
        free(input->topics[i].name);
        free(input->topics[i].leader_racks);
    }
    free(input->brokers);
    free(input->topics);
    free(input->partitions);
    *input = (struct planner_input){0};
}
