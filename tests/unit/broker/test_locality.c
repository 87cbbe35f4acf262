/* Tests how the assignors use racks, on seeded random groups. Small ones are compared with all
 * possible assignments. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/groups/consumer/assignor.h"
#include "common/base/prng.h"

#define NOBODY UINT32_MAX
#define TOPICS_MAX 3
#define PARTITIONS_MAX 60
#define MEMBERS_MAX 12
#define RACKS 3

static struct assign_topic topics[TOPICS_MAX];
static uint64_t near[TOPICS_MAX][PARTITIONS_MAX];
static struct assign_member members[MEMBERS_MAX];
static uint32_t subscriptions[MEMBERS_MAX][TOPICS_MAX];
static struct part_set before[MEMBERS_MAX];
static struct assign_spec spec;

/* By topic and partition: a member. */
struct owners {
    uint32_t of[TOPICS_MAX][PARTITIONS_MAX];
};

struct score {
    uint32_t far_count;
    uint32_t move_count;
};

static void reset(void)
{
    for (uint32_t m = 0; m < MEMBERS_MAX; m++) part_set_close(&before[m]);
    spec = (struct assign_spec){.topics = topics, .members = members};
}

static void add_topic(uint32_t count)
{
    uint32_t t = spec.topic_count++;
    topics[t] = (struct assign_topic){{{(uint8_t)(t + 1)}}, count, near[t]};
}

static void add_member(uint64_t rack, uint32_t topic_bits)
{
    uint32_t m = spec.member_count++;
    members[m] = (struct assign_member){.id = slice_of(&"abcdefghijkl"[m], 1),
                                        .rack = rack,
                                        .topics = subscriptions[m],
                                        .before = &before[m]};
    for (uint32_t t = 0; t < spec.topic_count; t++) {
        if (topic_bits >> t & 1) subscriptions[m][members[m].topic_count++] = t;
    }
    spec.racks |= rack;
}

static struct part part_of(uint32_t t, uint32_t p)
{
    return (struct part){topics[t].id, (int32_t)p};
}

static bool subscribes(uint32_t m, uint32_t t)
{
    for (uint32_t i = 0; i < members[m].topic_count; i++) {
        if (members[m].topics[i] == t) return true;
    }
    return false;
}

/* Checks that each partition of a subscribed topic has one owner, which subscribes to it. */
static struct owners run(enum assignor_kind kind, bool with_racks)
{
    struct owners o = {0};
    struct assign_spec copy = spec;
    if (!with_racks) copy.racks = 0;
    assign(kind, &copy);
    for (uint32_t t = 0; t < spec.topic_count; t++) {
        for (uint32_t p = 0; p < topics[t].partition_count; p++) {
            uint32_t count = 0;
            bool is_subscribed = false;
            o.of[t][p] = NOBODY;
            for (uint32_t m = 0; m < spec.member_count; m++) {
                is_subscribed |= subscribes(m, t);
                if (!part_set_has(&members[m].after, part_of(t, p))) continue;
                count += subscribes(m, t) ? 1 : 2;
                o.of[t][p] = m;
            }
            if (count != is_subscribed) cr_assert_fail("partition %u of topic %u", p, t);
        }
    }
    for (uint32_t m = 0; m < spec.member_count; m++) part_set_close(&members[m].after);
    return o;
}

static void settle(const struct owners *o)
{
    for (uint32_t m = 0; m < MEMBERS_MAX; m++) part_set_clear(&before[m]);
    for (uint32_t t = 0; t < spec.topic_count; t++) {
        for (uint32_t p = 0; p < topics[t].partition_count; p++) {
            if (o->of[t][p] != NOBODY) (void)part_set_add(&before[o->of[t][p]], part_of(t, p));
        }
    }
}

static struct score score_of(const struct owners *o)
{
    struct score s = {0};
    for (uint32_t t = 0; t < spec.topic_count; t++) {
        for (uint32_t p = 0; p < topics[t].partition_count; p++) {
            uint32_t m = o->of[t][p];
            if (m == NOBODY) continue;
            s.far_count += (near[t][p] & members[m].rack) == 0;
            s.move_count += !part_set_has(&before[m], part_of(t, p));
        }
    }
    return s;
}

/* The sum of the squares of the members' counts: the less, the more even. */
static uint32_t imbalance(const struct owners *o)
{
    uint32_t counts[MEMBERS_MAX] = {0}, sum = 0;
    for (uint32_t t = 0; t < spec.topic_count; t++) {
        for (uint32_t p = 0; p < topics[t].partition_count; p++) {
            if (o->of[t][p] != NOBODY) sum += 2 * counts[o->of[t][p]]++ + 1;
        }
    }
    return sum;
}

static uint32_t below(struct prng *prng, uint32_t end)
{
    return (uint32_t)prng_range(prng, 0, end - 1);
}

static void draw(uint64_t seed, uint32_t size_max, uint32_t member_max, bool are_alike)
{
    struct prng prng = prng_from_seed(seed);
    reset();
    spec.may_trade = below(&prng, 2) == 0;
    for (uint32_t t = 1 + below(&prng, 2); t > 0; t--) add_topic(1 + below(&prng, size_max));
    if (!are_alike) add_topic(topics[0].partition_count);
    for (uint32_t m = 1 + below(&prng, member_max); m > 0; m--)
        add_member(1u << below(&prng, RACKS + 1) >> 1, are_alike ? ~0u : below(&prng, 16) | 5);
    for (uint32_t t = 0; t < spec.topic_count; t++) {
        for (uint32_t p = 0; p < topics[t].partition_count; p++) {
            near[t][p] = (1u << below(&prng, RACKS) | 1u << below(&prng, 2 * RACKS)) & spec.racks;
            uint32_t m = below(&prng, spec.member_count + 1);
            if (m < spec.member_count) (void)part_set_add(&before[m], part_of(t, p));
        }
    }
}

static uint32_t rank(struct score s)
{
    return spec.may_trade ? s.far_count * 1000 + s.move_count : s.move_count * 1000 + s.far_count;
}

/* Counts through all assignments. False: that was the last. */
static bool advance(struct owners *o)
{
    for (uint32_t t = 0; t < spec.topic_count; t++) {
        for (uint32_t p = 0; p < topics[t].partition_count; p++) {
            if (++o->of[t][p] < spec.member_count) return true;
            o->of[t][p] = 0;
        }
    }
    return false;
}

static bool is_everywhere_alike(void)
{
    for (uint32_t t = 0; t < spec.topic_count; t++) {
        for (uint32_t p = 0; p < topics[t].partition_count; p++) {
            if (near[t][p] != near[0][0]) return false;
        }
    }
    return near[0][0] == 0 || near[0][0] == spec.racks;
}

Test(locality, no_balanced_assignment_is_better_than_that_of_uniform)
{
    uint32_t improved = 0;
    for (uint64_t seed = 1; seed <= 1000; seed++) {
        draw(seed, 3, 4, true);
        if (is_everywhere_alike()) continue;
        struct owners plain = run(ASSIGNOR_UNIFORM, false), got = run(ASSIGNOR_UNIFORM, true);
        struct owners other = {0};
        uint32_t best = UINT32_MAX, even = imbalance(&plain);
        do {
            if (imbalance(&other) == even && rank(score_of(&other)) < best)
                best = rank(score_of(&other));
        } while (advance(&other));
        cr_assert_eq(imbalance(&got), even, "seed %d", (int)seed);
        cr_assert_eq(rank(score_of(&got)), best, "seed %d", (int)seed);
        improved += score_of(&got).far_count < score_of(&plain).far_count;
    }
    cr_expect_gt(improved, 100);
    reset();
}

Test(locality, racks_cost_no_balance_and_the_result_is_stable)
{
    for (uint64_t seed = 1; seed <= 500; seed++) {
        draw(seed, PARTITIONS_MAX, MEMBERS_MAX, seed % 2 == 0);
        struct owners plain = run(ASSIGNOR_UNIFORM, false), got = run(ASSIGNOR_UNIFORM, true);
        cr_assert_eq(imbalance(&got), imbalance(&plain), "seed %d", (int)seed);
        cr_assert_leq(rank(score_of(&got)), rank(score_of(&plain)), "seed %d", (int)seed);
        settle(&got);
        got = run(ASSIGNOR_UNIFORM, true);
        cr_assert_eq(score_of(&got).move_count, 0, "seed %d", (int)seed);
    }
    reset();
}

Test(locality, range_keeps_the_partitions_of_a_number_together)
{
    uint32_t far_plain = 0, far_got = 0;
    for (uint64_t seed = 1; seed <= 500; seed++) {
        draw(seed, PARTITIONS_MAX, MEMBERS_MAX, false);
        /* The first and the last topic have one size, and the same subscribers if it is the third.
         */
        if (spec.topic_count < 3) continue;
        struct owners plain = run(ASSIGNOR_RANGE, false), got = run(ASSIGNOR_RANGE, true);
        uint32_t counts[MEMBERS_MAX] = {0}, size = topics[0].partition_count;
        for (uint32_t p = 0; p < size; p++) {
            cr_assert_eq(got.of[0][p], got.of[2][p], "seed %d", (int)seed);
            counts[got.of[0][p]]++;
        }
        for (uint32_t m = 0; m < spec.member_count; m++)
            cr_assert_leq(counts[m] - size / spec.member_count, 1, "seed %d", (int)seed);
        far_plain += score_of(&plain).far_count;
        far_got += score_of(&got).far_count;
        settle(&got);
        got = run(ASSIGNOR_RANGE, true);
        cr_assert_eq(score_of(&got).move_count, 0, "seed %d", (int)seed);
    }
    cr_expect_lt(far_got, far_plain * 3 / 4);
    reset();
}

Test(locality, partitions_that_are_near_everywhere_change_nothing)
{
    for (uint64_t seed = 1; seed <= 200; seed++) {
        draw(seed, PARTITIONS_MAX, MEMBERS_MAX, false);
        for (uint32_t i = 0; i < TOPICS_MAX * PARTITIONS_MAX; i++)
            near[i / PARTITIONS_MAX][i % PARTITIONS_MAX] = spec.racks;
        enum assignor_kind kind = seed % 2 == 0 ? ASSIGNOR_RANGE : ASSIGNOR_UNIFORM;
        struct owners plain = run(kind, false), got = run(kind, true);
        cr_assert_arr_eq(&plain, &got, sizeof got, "seed %d", (int)seed);
    }
    reset();
}

/* Returns the far partitions after six members in three racks have joined one by one. */
static uint32_t far_after_joins(bool may_trade)
{
    struct owners o;
    reset();
    add_topic(PARTITIONS_MAX);
    spec.may_trade = may_trade;
    for (uint32_t m = 0; m < 2 * RACKS; m++) {
        add_member(1u << m % RACKS, 1);
        for (uint32_t p = 0; p < PARTITIONS_MAX; p++) near[0][p] = 1u << p % RACKS & spec.racks;
        o = run(ASSIGNOR_UNIFORM, true);
        settle(&o);
    }
    uint32_t count = score_of(&o).far_count;
    reset();
    return count;
}

Test(locality, members_that_join_one_by_one_need_trades)
{
    cr_expect_eq(far_after_joins(true), 0);
    cr_expect_gt(far_after_joins(false), PARTITIONS_MAX / 10);
}
