#include <criterion/criterion.h>

#include "broker/partition/replica/throttle.h"

static struct throttle of_rate(uint64_t rate)
{
    struct throttle t = {.rate = THROTTLE_NONE};
    throttle_set(&t, rate, 1000);
    return t;
}

Test(throttle, without_a_rate_it_is_always_open)
{
    struct throttle t = of_rate(THROTTLE_NONE);
    throttle_spend(&t, 1u << 30, 1000);
    cr_expect(throttle_is_open(&t, 1000));
    cr_expect_eq(throttle_opens_ms(&t, 1000), 1000);
    t = of_rate(INT64_MAX);
    cr_expect_eq(t.rate, THROTTLE_NONE, "Kafka's default means the same");
}

Test(throttle, the_budget_refills_at_the_rate)
{
    struct throttle t = of_rate(500);
    cr_expect_not(throttle_is_open(&t, 1000), "the initial budget is empty");
    cr_expect(throttle_is_open(&t, 1002));
    throttle_spend(&t, 1001, 1002);
    cr_expect_eq(throttle_opens_ms(&t, 1002), 1002 + 2001, "a thousand bytes and a bit");
    cr_expect_not(throttle_is_open(&t, 3002));
    cr_expect(throttle_is_open(&t, 3003));
}

Test(throttle, throughput_never_exceeds_the_rate)
{
    struct throttle t = of_rate(1000);
    uint64_t spent = 0;
    for (uint64_t now_ms = 1000; now_ms < 101000; now_ms += 7) {
        if (!throttle_is_open(&t, now_ms)) continue;
        throttle_spend(&t, 333, now_ms);
        spent += 333;
    }
    cr_expect_leq(spent, 100 * 1000 + 333);
    cr_expect_geq(spent, 99 * 1000);
}

Test(throttle, the_budget_accumulates_for_at_most_one_second)
{
    struct throttle t = of_rate(1000);
    cr_expect(throttle_is_open(&t, 3600 * 1000));
    throttle_spend(&t, 1001, 3600 * 1000);
    cr_expect_not(throttle_is_open(&t, 3600 * 1000 + 1));
    cr_expect(throttle_is_open(&t, 3600 * 1000 + 2));
}

Test(throttle, a_slow_rate_loses_nothing_to_rounding)
{
    struct throttle t = of_rate(1);
    throttle_spend(&t, 1, 1000);
    for (uint64_t now_ms = 1000; now_ms <= 2000; now_ms++) {
        cr_expect_not(throttle_is_open(&t, now_ms), "%llu", (unsigned long long)now_ms);
    }
    cr_expect(throttle_is_open(&t, 2001));
}

Test(throttle, a_rate_of_zero_allows_nothing)
{
    struct throttle t = of_rate(0);
    cr_expect_eq(throttle_opens_ms(&t, 5000), UINT64_MAX);
    cr_expect_not(throttle_is_open(&t, UINT64_MAX / 2));
}

Test(throttle, a_deficit_of_any_size_is_repaid)
{
    struct throttle t = of_rate(3);
    throttle_spend(&t, (uint64_t)1 << 40, 1000);
    uint64_t opens_ms = throttle_opens_ms(&t, 1000);
    cr_expect_not(throttle_is_open(&t, opens_ms - 1));
    cr_expect(throttle_is_open(&t, opens_ms));
}

Test(throttle, a_deficit_is_repaid_at_the_new_rate)
{
    struct throttle t = of_rate(10);
    throttle_spend(&t, 1000, 1000);
    throttle_set(&t, 1000, 1000);
    cr_expect_not(throttle_is_open(&t, 2000));
    cr_expect(throttle_is_open(&t, 2001));
    throttle_spend(&t, 1000000, 2001);
    throttle_set(&t, THROTTLE_NONE, 2001);
    cr_expect(throttle_is_open(&t, 2001));
}

#define SHARDS 3

static void open_pool(struct throttle t[SHARDS], struct throttle_pool *pool, uint64_t rate)
{
    for (int i = 0; i < SHARDS; i++) {
        t[i] = (struct throttle){.rate = THROTTLE_NONE, .pool = pool};
        throttle_set(&t[i], rate, 1000);
    }
}

Test(throttle, the_shards_of_a_pool_share_its_rate_and_none_starves)
{
    for (uint64_t busy_count = 1; busy_count <= SHARDS; busy_count++) {
        struct throttle_pool pool = {0};
        struct throttle t[SHARDS];
        open_pool(t, &pool, 100000);
        uint64_t sent[SHARDS] = {0}, retry_ms[SHARDS] = {0};
        for (uint64_t now_ms = 1000; now_ms < 61000; now_ms++) {
            for (uint64_t i = 0; i < busy_count; i++) {
                if (retry_ms[i] > now_ms) continue;
                uint64_t bytes = throttle_allowance(&t[i], now_ms);
                throttle_spend(&t[i], bytes, now_ms);
                sent[i] += bytes;
                retry_ms[i] = throttle_retry_ms(&t[i], i, now_ms);
            }
        }
        uint64_t sum = sent[0] + sent[1] + sent[2];
        cr_expect(sum > 5980000 && sum <= 6000001, "%llu", (unsigned long long)sum);
        for (uint64_t i = 0; i < busy_count; i++) cr_expect_gt(sent[i], sum / busy_count * 2 / 3);
    }
}

Test(throttle, a_pool_saves_a_quarter_of_a_second_and_takes_back_unsent_bytes)
{
    struct throttle_pool pool = {0};
    struct throttle t[SHARDS];
    open_pool(t, &pool, 1000);
    cr_expect_eq(throttle_allowance(&t[0], 9000), 250);
    throttle_spend(&t[0], 250, 9000);
    cr_expect_eq(throttle_opens_ms(&t[1], 8999), 9000 + THROTTLE_STEP_MS, "its clock is behind");
    throttle_refund(&t[2], 100, 9000);
    cr_expect_eq(throttle_allowance(&t[1], 9000), 100);
}

Test(throttle, bytes_that_are_sent_while_the_pool_is_in_use_count_later)
{
    struct throttle_pool pool = {0};
    struct throttle t[SHARDS];
    open_pool(t, &pool, 1000);
    count_set(&pool.users, 1);
    cr_expect_eq(throttle_allowance(&t[0], 1200), 200);
    throttle_spend(&t[0], 200, 1200);
    cr_expect_not(throttle_is_open(&t[0], 1200));
    count_set(&pool.users, 0);
    cr_expect_not(throttle_is_open(&t[0], 1200));
    cr_expect_not(throttle_is_open(&t[1], 1200));
}
