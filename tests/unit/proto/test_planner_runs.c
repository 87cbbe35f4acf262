/* Properties of the planner on random clusters. A failure names its seed. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/proto/balance_fixture.h"

#ifndef SEED_COUNT
#define SEED_COUNT 200
#endif

static uint32_t pick(struct prng *r, uint32_t min, uint32_t max)
{
    return (uint32_t)prng_range(r, min, max);
}

static void join_some(struct planner_input *c, struct prng *r, uint32_t count, uint32_t rack_count)
{
    for (uint32_t i = 0; i < count; i++)
        cluster_join(c, (char[]){rack_count == 0 ? '-' : (char)('a' + pick(r, 1, rack_count)), 0});
}

/* Topics differ in size and traffic by a factor of up to 100, their partitions by 2. */
static void add_topics(struct planner_input *c, struct prng *r, uint32_t count, bool has_pins)
{
    for (uint32_t t = 0; t < count; t++) {
        uint32_t partitions = pick(r, 1, 30), factor = prng_chance(r, 2, 3) ? 3 : pick(r, 1, 3);
        int64_t size = MIB * 20 * pick(r, 1, 10) * pick(r, 1, 10);
        int64_t rate = INT64_C(10000) * pick(r, 1, 10) * pick(r, 1, 10);
        const char *racks = has_pins && prng_chance(r, 1, 6) ? "b, c" : NULL;
        struct planner_partition *p = cluster_topic(c, partitions, factor, 0, racks);
        for (uint32_t i = 0; i < partitions; i++) {
            p[i].size_bytes = size * pick(r, 100, 200) / 100;
            p[i].in_rate = rate * pick(r, 100, 200) / 100;
            p[i].out_rate = p[i].in_rate * (t % 4);
        }
    }
}

static void disturb(struct planner_input *c, struct prng *r, struct planner_partition *p)
{
    if (prng_chance(r, 1, 4)) {
        uint32_t count = p->replicas.count;
        for (p->replicas.count = 0; p->replicas.count < count;)
            (void)id_set_add(&p->replicas, (int32_t)pick(r, 1, c->broker_count));
        p->leader = p->replicas.ids[0];
    }
    p->is_fixed = prng_chance(r, 1, 30);
    p->is_held = prng_chance(r, 1, 30);
    if (prng_chance(r, 1, 200)) p->in_rate = c->move_rate;
    if (prng_chance(r, 1, 200)) p->size_bytes *= 100;
    if (prng_chance(r, 1, 30)) p->wanted_count = (uint8_t)pick(r, 1, 4);
    if (p->replicas.count == 1 || !prng_chance(r, 1, 20)) return;
    p->in_sync_mask &= (uint16_t)~2U;
    p->lost_mask = prng_chance(r, 1, 2) ? 2 : 0;
}

/* Anything can be wrong with it. With `is_tight`, disks and memory are scarce. */
static struct planner_input troubled(struct prng *r, bool is_tight)
{
    struct planner_input c = cluster_of("");
    uint32_t rack_count = pick(r, 0, 4);
    join_some(&c, r, pick(r, 3, 9), rack_count);
    add_topics(&c, r, pick(r, 1, 12), true);
    for (uint32_t i = 0; i < c.partition_count; i++) disturb(&c, r, &c.partitions[i]);
    int64_t bytes = cluster_load(&c, 1).bytes + GIB;
    join_some(&c, r, pick(r, 0, 3), rack_count);
    for (int32_t id = 1; id <= (int32_t)c.broker_count; id++) {
        struct cluster_load load = cluster_load(&c, id);
        if (prng_chance(r, 1, 8)) cluster_set_state(&c, id, pick(r, 1, PLANNER_LEAVING));
        if (!is_tight) continue;
        cluster_disk(&c, id, (load.bytes > 0 ? load.bytes : bytes) * pick(r, 105, 250) / 100, 0);
        if (prng_chance(r, 1, 4)) cluster_disk(&c, id, bytes / 2, 0);
        if (prng_chance(r, 1, 4)) c.brokers[id - 1].replicas_max = (uint32_t)load.replicas + 5;
    }
    c.tolerance_percentage = prng_chance(r, 1, 4) ? pick(r, 0, 30) : 10;
    return c;
}

static void check_move(const struct planner_input *c, const struct planner_move *m, uint32_t seed)
{
    const struct planner_partition *p = &c->partitions[m->partition];
    bool is_repair = m->reason == META_MOVE_HEAL || m->reason == META_MOVE_REQUESTED;
    uint32_t copies = cluster_copies(c, m);
    cr_assert(!p->is_fixed && p->leader != META_NOBODY, "seed %u", seed);
    cr_assert(!p->is_held || is_repair || m->reason == META_MOVE_DISK, "seed %u", seed);
    cr_assert_eq(m->bytes, copies * p->size_bytes, "seed %u", seed);
    cr_assert(m->to.count == p->replicas.count || p->wanted_count > 0, "seed %u", seed);

    struct id_set seen = {0};
    for (uint32_t i = 0; i < m->to.count; i++) {
        int32_t id = m->to.ids[i];
        cr_assert(id_set_add(&seen, id), "seed %u", seed);
        cr_assert(id_set_has(&p->replicas, id) || c->brokers[id - 1].state == PLANNER_ACTIVE,
                  "seed %u", seed);
    }
    if (is_repair) return;
    cr_assert_eq(p->in_sync_mask, (1U << p->replicas.count) - 1, "seed %u", seed);
    cr_assert(copies == 0 || p->in_rate <= c->move_rate / 2, "seed %u", seed);
    cr_assert_geq(cluster_racks(c, &m->to), cluster_racks(c, &p->replicas), "seed %u", seed);
}

/* Holds in any order of the moves, because nothing that leaves is subtracted. */
static void check_capacity(const struct planner_input *c, const struct planner_plan *plan,
                           const struct planner_broker *b, uint32_t seed)
{
    int64_t bytes = 0, count = 0;
    bool has_repair = false;
    for (uint32_t i = 0; i < plan->move_count; i++) {
        const struct planner_move *m = &plan->moves[i];
        const struct planner_partition *p = &c->partitions[m->partition];
        if (!id_set_has(&m->to, b->id) || id_set_has(&p->replicas, b->id)) continue;
        bytes += p->size_bytes;
        count++;
        has_repair |= m->reason == META_MOVE_HEAL || m->reason == META_MOVE_REQUESTED;
    }
    if (count > 0 && b->replicas_max > 0)
        cr_assert_leq(cluster_load(c, b->id).replicas + count, b->replicas_max, "seed %u", seed);
    if (count == 0 || b->dir_count != 1) return;

    int64_t used = b->dirs[0].used_bytes, limit = (used + b->dirs[0].free_bytes) * 80 / 100;
    cr_assert_leq(bytes, b->dirs[0].free_bytes, "seed %u", seed);
    cr_assert(has_repair || used > limit || used + bytes <= limit, "seed %u", seed);
}

static void plan_checked(const struct planner_input *c, struct planner_plan *plan, uint32_t seed)
{
    planner_run(c, plan);
    bool *has_move = calloc(c->partition_count, sizeof *has_move);
    for (uint32_t i = 0; i < plan->move_count; i++) {
        cr_assert(!has_move[plan->moves[i].partition], "seed %u", seed);
        has_move[plan->moves[i].partition] = true;
        check_move(c, &plan->moves[i], seed);
    }
    for (uint32_t i = 0; i < c->broker_count; i++) check_capacity(c, plan, &c->brokers[i], seed);
    free(has_move);
}

/* Plans and carries out the plan. Returns the number of its moves. */
static uint32_t run(struct planner_input *c, uint32_t seed)
{
    struct planner_plan plan;
    plan_checked(c, &plan, seed);
    cluster_carry_out(c, &plan);
    uint32_t count = plan.move_count + plan.dir_move_count;
    planner_plan_close(&plan);
    return count;
}

Test(planner_runs, after_a_plan_the_next_one_is_empty)
{
    uint32_t moves = 0;
    for (uint32_t seed = 0; seed < SEED_COUNT; seed++) {
        struct prng r = prng_from_seed(seed);
        struct planner_input c = troubled(&r, false);
        /* Once a lost replica is gone, its broker can get the partition again. */
        for (uint32_t i = 0; i < c.partition_count; i++) c.partitions[i].lost_mask = 0;
        moves += run(&c, seed);
        cr_expect_eq(run(&c, seed), 0, "seed %u", seed);
        planner_input_close(&c);
    }
    cr_assert_gt(moves, 10 * SEED_COUNT);
}

Test(planner_runs, plans_end_when_space_is_scarce)
{
    for (uint32_t seed = 0; seed < SEED_COUNT; seed++) {
        struct prng r = prng_from_seed(seed);
        struct planner_input c = troubled(&r, true);
        uint32_t plans = 0;
        while (plans < 20 && run(&c, seed) > 0) plans++;
        cr_expect_lt(plans, 20, "seed %u", seed);
        planner_input_close(&c);
    }
}

Test(planner_runs, the_order_of_the_brokers_does_not_matter)
{
    for (uint32_t seed = 0; seed < SEED_COUNT / 4; seed++) {
        struct prng r = prng_from_seed(seed);
        struct planner_input c = troubled(&r, true);
        struct planner_plan a, b;
        planner_run(&c, &a);
        struct planner_broker first = c.brokers[0];
        c.brokers[0] = c.brokers[c.broker_count - 1];
        c.brokers[c.broker_count - 1] = first;
        planner_run(&c, &b);
        cr_assert_eq(a.step_count, b.step_count, "seed %u", seed);
        cr_assert_eq(a.move_count, b.move_count, "seed %u", seed);
        for (uint32_t i = 0; i < a.move_count; i++)
            cr_assert(id_set_equal(&a.moves[i].to, &b.moves[i].to), "seed %u", seed);
        planner_plan_close(&a);
        planner_plan_close(&b);
        planner_input_close(&c);
    }
}

/* With so few replicas, each broker has to end at the mean, rounded up or down. */
Test(planner_runs, even_counts_take_the_fewest_possible_copies)
{
    for (uint32_t seed = 0; seed < SEED_COUNT; seed++) {
        struct prng r = prng_from_seed(seed);
        struct planner_input c = cluster_of("");
        uint32_t n = pick(&r, 2, 9), count = pick(&r, 1, 8 * n), used = pick(&r, 1, n);
        join_some(&c, &r, n, pick(&r, 0, 3));
        for (uint32_t i = 0; i < count; i++)
            cluster_assign(&c, (char[]){(char)('0' + pick(&r, 1, used)), 0}, 0);

        int64_t excess = 0, lack = 0, low = count / n, high = (count + n - 1) / n;
        for (int32_t id = 1; id <= (int32_t)n; id++) {
            int64_t replicas = cluster_load(&c, id).replicas;
            excess += replicas > high ? replicas - high : 0;
            lack += replicas < low ? low - replicas : 0;
        }
        cr_expect_leq(run(&c, seed), excess > lack ? excess : lack, "seed %u", seed);
        planner_input_close(&c);
    }
}

/* ---- Brokers join a cluster that is in balance. ---- */

static struct planner_input grown(struct prng *r, uint32_t seed, uint32_t *old_count)
{
    static const char *const CASES[][2] = {
        {"----", "--"}, {"---", "-"}, {"abc", "abc"}, {"aabbcc", "abc"}, {"------", "---"}};
    struct planner_input c = cluster_of(CASES[seed % 5][0]);
    while (c.partition_count < 20 * c.broker_count) add_topics(&c, r, 1, false);
    (void)run(&c, seed);
    *old_count = c.broker_count;
    cluster_join(&c, CASES[seed % 5][1]);
    return c;
}

static struct cluster_load total_of(const struct planner_input *c)
{
    struct cluster_load total = {.leaders = c->partition_count};
    for (uint32_t i = 0; i < c->partition_count; i++) {
        total.replicas += c->partitions[i].replicas.count;
        total.bytes += c->partitions[i].replicas.count * c->partitions[i].size_bytes;
    }
    return total;
}

static void expect_even(const struct planner_input *c, uint32_t seed)
{
    struct cluster_load total = total_of(c);
    int64_t n = c->broker_count, bytes_max = total.bytes / 10;
    /* No plan can split a partition. */
    for (uint32_t i = 0; i < c->partition_count; i++) {
        if (c->partitions[i].size_bytes * n > bytes_max)
            bytes_max = c->partitions[i].size_bytes * n;
    }
    for (int32_t id = 1; id <= n; id++) {
        struct cluster_load load = cluster_load(c, id);
        cr_expect_leq(llabs(load.replicas * n - total.replicas), total.replicas / 10, "seed %u",
                      seed);
        cr_expect_leq(llabs(load.leaders * n - total.leaders), total.leaders / 10, "seed %u", seed);
        cr_expect_leq(llabs(load.bytes * n - total.bytes), bytes_max, "seed %u", seed);
    }
}

/* Each plan is carried out in part, unless `step` is 1. */
static void expect_few_moves(uint32_t seed, uint32_t step)
{
    struct prng r = prng_from_seed(seed);
    uint32_t old_count;
    struct planner_input c = grown(&r, seed, &old_count);
    int64_t bytes = 0, copies = 0;
    for (uint32_t left = 1, plans = 0; left > 0; plans++) {
        cr_assert_lt(plans, 200, "seed %u", seed);
        struct planner_plan plan;
        plan_checked(&c, &plan, seed);
        left = plan.move_count;
        for (uint32_t i = 0; i < plan.move_count; i++) {
            if (i > 0 && !prng_chance(&r, 1, step)) continue;
            bytes += plan.moves[i].bytes;
            copies += cluster_copies(&c, &plan.moves[i]);
            cluster_move(&c, &plan.moves[i]);
        }
        planner_plan_close(&plan);
    }
    expect_even(&c, seed);

    struct cluster_load total = total_of(&c);
    int64_t n = c.broker_count, joined = n - old_count;
    cr_expect_leq(bytes * n * 10, total.bytes * joined * 12, "seed %u: %lld %% of the bytes", seed,
                  (long long)(bytes * n * 100 / total.bytes / joined));
    cr_expect_leq(copies * n * 10, total.replicas * joined * 12, "seed %u: %lld %% of the copies",
                  seed, (long long)(copies * n * 100 / total.replicas / joined));
    planner_input_close(&c);
}

Test(planner_runs, new_brokers_take_their_share_and_little_else_moves)
{
    for (uint32_t seed = 0; seed < SEED_COUNT; seed++) expect_few_moves(seed, 1);
}

Test(planner_runs, a_plan_that_is_carried_out_in_part_is_not_undone)
{
    for (uint32_t seed = 0; seed < SEED_COUNT / 2; seed++) expect_few_moves(seed, 3);
}

Test(planner_runs, moves_stop_although_the_loads_are_noisy)
{
    uint32_t late_moves = 0;
    for (uint32_t seed = 0; seed < SEED_COUNT / 4; seed++) {
        struct prng r = prng_from_seed(seed);
        uint32_t old_count;
        struct planner_input c = grown(&r, seed, &old_count);
        struct planner_partition *real = calloc(c.partition_count, sizeof *real);
        memcpy(real, c.partitions, c.partition_count * sizeof *real);
        for (uint32_t round = 0; round < 40; round++) {
            for (uint32_t i = 0; i < c.partition_count; i++) {
                c.partitions[i].size_bytes = real[i].size_bytes * pick(&r, 95, 105) / 100;
                c.partitions[i].in_rate = real[i].in_rate * pick(&r, 90, 110) / 100;
                c.partitions[i].out_rate = real[i].out_rate * pick(&r, 90, 110) / 100;
            }
            uint32_t moves = run(&c, seed);
            if (round >= 20) late_moves += moves;
        }
        free(real);
        planner_input_close(&c);
    }
    /* A broker near the edge of its band crosses it once. */
    cr_expect_leq(late_moves, SEED_COUNT / 8, "%u moves", late_moves);
}

/* ---- New partitions. ---- */

static void create_some(struct planner_input *c, struct prng *r, uint32_t seed)
{
    for (uint32_t step = pick(r, 1, 25); step > 0; step--) {
        uint32_t count = prng_chance(r, 1, 2) ? pick(r, 1, 3) : pick(r, 1, 20);
        if (c->topic_count > 0 && prng_chance(r, 1, 5))
            cluster_grow(c, pick(r, 0, c->topic_count - 1), count);
        else
            cluster_topic(c, count, pick(r, 1, c->broker_count < 5 ? c->broker_count : 5), 0, NULL);

        struct planner_plan plan;
        planner_run(c, &plan);
        uint32_t copies = 0;
        for (uint32_t i = 0; i < plan.move_count; i++) copies += cluster_copies(c, &plan.moves[i]);
        planner_plan_close(&plan);
        cr_expect_eq(copies, 0, "seed %u", seed);
        if (copies > 0) return;
    }
}

Test(planner_runs, new_partitions_need_no_copy)
{
    static const char *const EVEN[] = {"abc", "aabbcc", "abcabcabc", "aaabbb", "aabbccdd"};
    for (uint32_t seed = 0; seed < SEED_COUNT; seed++) {
        struct prng r = prng_from_seed(seed);
        struct planner_input c = cluster_of(seed % 3 == 0 ? EVEN[seed % 5] : "");
        if (seed % 3 != 0) join_some(&c, &r, pick(&r, 1, 12), seed % 3 == 1 ? 0 : pick(&r, 1, 4));
        create_some(&c, &r, seed);
        planner_input_close(&c);
    }
}

/* ---- Cost. ---- */

static uint64_t steps_of(uint32_t topic_count, bool has_joined)
{
    struct prng r = prng_from_seed(1);
    struct planner_input c = cluster_of("abcabcabcabc");
    for (uint32_t t = 0; t < topic_count; t++) {
        struct planner_partition *p = cluster_topic(&c, 1000, 3 - t % 2, 0, NULL);
        for (uint32_t i = 0; i < 1000; i++) p[i].size_bytes = MIB * pick(&r, 1, 1000);
    }
    if (has_joined) cluster_join(&c, "abcabc");
    struct planner_plan plan;
    planner_run(&c, &plan);
    cr_assert_eq(plan.move_count > 0, has_joined);
    uint64_t steps = plan.step_count;
    planner_plan_close(&plan);
    planner_input_close(&c);
    return steps;
}

Test(planner_runs, the_cost_grows_as_the_partitions_do)
{
    cr_expect_leq(steps_of(20, true), 5 * steps_of(4, true));
    cr_expect_leq(steps_of(20, false), 20 * 1000 * 5);
}
