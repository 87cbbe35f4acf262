/* The number of threads follows their load (common/thread_load.h). */
#include <criterion/criterion.h>

#include "common/bit_set.h"
#include "common/prng.h"
#include "common/thread_load.h"

#define INTERVAL_US 50000

/* Returns after how many milliseconds at these loads thread 2 merges into thread 1; 0: never. */
static uint64_t merge_ms(struct thread_loads *l, uint64_t first, uint64_t second)
{
    for (uint64_t us = INTERVAL_US; us < 60000000; us += INTERVAL_US) {
        (void)thread_load_report(l, 1, INTERVAL_US * first / THREAD_LOAD_FULL, INTERVAL_US);
        (void)thread_load_report(l, 2, INTERVAL_US * second / THREAD_LOAD_FULL, INTERVAL_US);
        cr_assert_eq(thread_load_maybe_merge(l, 1), -1);
        if (thread_load_maybe_merge(l, 2) == 1) return us / 1000;
    }
    return 0;
}

static struct thread_loads after_split(uint32_t count_min)
{
    struct thread_loads l = {.count_min = count_min, .cpu_count = 2, .running = 1 << 1};
    cr_assert_eq(thread_load_spare(&l), 1);
    cr_assert_eq(thread_load_report(&l, 1, 2 * INTERVAL_US, INTERVAL_US), THREAD_LOAD_FULL);
    thread_load_start(&l, 2);
    cr_assert_eq(thread_load_spare(&l), 0);
    return l;
}

Test(thread_load, two_threads_merge_only_after_a_second_of_little_work)
{
    struct thread_loads l = after_split(1);
    uint64_t ms = merge_ms(&l, 100, 100);
    cr_expect(ms > 1000 && ms <= THREAD_LOAD_DECAY_MS, "%llu ms", (unsigned long long)ms);
    cr_expect_eq(l.running, 1 << 1);
    cr_expect_geq(l.peaks[1], 200);
    cr_expect_eq(thread_load_spare(&l), 1);
}

Test(thread_load, the_sum_of_their_loads_decides)
{
    struct thread_loads l = after_split(1);
    cr_expect_eq(merge_ms(&l, 200, 200), 0);
    cr_expect_eq(merge_ms(&l, 400, 0), 0);
    cr_expect_eq(merge_ms(&l, 0, 400), 0);
    cr_expect_neq(merge_ms(&l, 0, 200), 0);
}

Test(thread_load, a_thread_splits_if_it_is_busy_and_a_cpu_has_time)
{
    static const struct {
        uint32_t cpu_count, load, other_load;
        bool splits;
    } cases[] = {{3, 400, 900, false}, {3, 600, 900, true},  {2, 600, 100, false},
                 {2, 950, 330, true},  {2, 950, 900, false}, {1, 900, 0, false}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct thread_loads l = {.cpu_count = cases[i].cpu_count,
                                 .running = 3,
                                 .peaks = {cases[i].load, cases[i].other_load}};
        cr_expect_eq(thread_load_should_split(&l, cases[i].load), cases[i].splits, "case %zu", i);
    }
}

Test(thread_load, the_minimum_number_of_threads_stays)
{
    struct thread_loads l = after_split(2);
    cr_expect_eq(merge_ms(&l, 0, 0), 0);
}

Test(thread_load, a_thread_that_does_not_run_gets_no_actors)
{
    struct thread_loads l = {.count_min = 1, .cpu_count = 4, .running = 1 << 3 | 1ull << 63};
    cr_expect_eq(thread_load_maybe_merge(&l, 63), 3);
}

Test(thread_load, a_split_divides_the_work_as_evenly_as_the_busiest_actor_allows)
{
    struct prng prng = prng_from_seed(1);
    for (int round = 0; round < 2000; round++) {
        uint64_t actors = 0, busy_us[ENV_ACTORS_MAX], sums_us[2] = {0}, most_us = 0;
        uint64_t count = prng_range(&prng, 2, round % 2 ? 4 : ENV_ACTORS_MAX);
        while (bit_set_count(actors) < count) actors |= 1ull << prng_range(&prng, 0, 63);
        for (int i = 0; i < ENV_ACTORS_MAX; i++)
            busy_us[i] = prng_range(&prng, 0, 1) * prng_range(&prng, 0, INTERVAL_US);

        uint64_t given = thread_load_split(actors, bit_set_first(actors), busy_us);
        cr_assert(given != 0 && (given & ~actors) == 0 && (given & actors & -actors) == 0);
        BIT_SET_EACH (i, actors) {
            sums_us[given >> i & 1] += busy_us[i] + 1;
            if (busy_us[i] + 1 > most_us) most_us = busy_us[i] + 1;
        }
        cr_assert(sums_us[0] <= sums_us[1] + most_us && sums_us[1] <= sums_us[0] + most_us);
    }
}

Test(thread_load, parts_take_the_actors_in_turn)
{
    uint64_t actors = 0x16 | 1ull << 63;
    cr_expect_eq(thread_load_part(actors, 0, 3), 0x02 | 1ull << 63);
    cr_expect_eq(thread_load_part(actors, 1, 3), 0x04);
    cr_expect_eq(thread_load_part(actors, 2, 3), 0x10);
    cr_expect_eq(thread_load_part(actors, 4, 5), 0);
}
