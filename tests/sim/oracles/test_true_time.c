/* Tests when the exception clock_jump applies, and that it ends. */
#include <criterion/criterion.h>

#include "common/wall_clock.h"
#include "tests/sim/oracles/true_time.h"

#define HALF_HOUR_MS 1800000

static struct exceptions exceptions;
static struct cluster cluster;
static struct cluster_node nodes[2];
static struct cluster_node *const a = &nodes[0], *const b = &nodes[1];

static void open_world(void)
{
    cluster.options.world = sim_options_default(1);
    cluster.options.world.wall_skew_max_ms = 0;
    cluster.options.broker.groups.retention_minutes = 1;
    cluster.sim = sim_open(&cluster.options.world);
    cluster.exceptions = &exceptions;
    a->cluster = b->cluster = &cluster;
    a->node = sim_node_add(cluster.sim, "a", "a");
    b->node = sim_node_add(cluster.sim, "b", "b");
}

static void close_world(void)
{
    sim_close(cluster.sim);
    exceptions_close(&exceptions);
}

TestSuite(true_time, .init = open_world, .fini = close_world);

/* Returns the new time. */
static uint64_t pass_second(void)
{
    cr_assert(sim_run_for_ms(cluster.sim, 1000));
    return sim_now_us(cluster.sim);
}

static void jump_for_second(const struct cluster_node *n, int64_t ms)
{
    true_time_jump(n, ms);
    (void)pass_second();
    true_time_jump(n, -ms);
}

static bool excuses(enum period_kind kind, uint64_t since_us, int64_t error_ms)
{
    return true_time_excuses(kind, since_us, error_ms, (struct excused){&cluster, "t", .from = 7});
}

Test(true_time, a_period_after_the_jump_is_checked_again)
{
    uint64_t before_us = pass_second();
    cr_assert_not(true_time_expires_offsets(&cluster, "g", before_us));
    cr_assert_eq(exceptions.counts.records[EXCEPTION_clock_jump], 0);

    true_time_jump(a, WALL_TOLERANCE_MS);
    uint64_t during_us = pass_second();
    cr_assert(true_time_expires_offsets(&cluster, "g", during_us));
    true_time_jump(a, -WALL_TOLERANCE_MS);
    uint64_t after_us = pass_second();

    cr_assert(true_time_expires_offsets(&cluster, "g", before_us));
    cr_assert_not(true_time_expires_offsets(&cluster, "g", after_us));
    for (enum period_kind kind = PERIOD_GUARDED; kind <= PERIOD_DOUBTED; kind++)
        cr_assert_not(excuses(kind, after_us, 1));
    cr_assert_eq(exceptions.counts.records[EXCEPTION_clock_jump], 2);
}

Test(true_time, jumps_explain_only_their_sizes)
{
    jump_for_second(a, 3000);
    jump_for_second(a, 2000);
    cr_assert(excuses(PERIOD_GUARDED, 0, 3000));
    cr_assert_not(excuses(PERIOD_GUARDED, 0, 3001));

    jump_for_second(b, -500);
    cr_assert(excuses(PERIOD_GUARDED, 0, 3500));
    cr_assert_not(excuses(PERIOD_GUARDED, 0, 3501));
}

Test(true_time, the_jumps_of_one_host_add_up_until_all_are_undone)
{
    true_time_jump(a, 3000);
    jump_for_second(a, 2000);
    cr_assert(excuses(PERIOD_PLAIN, 0, 5000));

    uint64_t later_us = pass_second();
    cr_assert(excuses(PERIOD_PLAIN, later_us, 3000));
    cr_assert_not(excuses(PERIOD_PLAIN, later_us, 3001));
}

Test(true_time, one_large_jump_at_a_time_lets_nothing_expire)
{
    jump_for_second(a, HALF_HOUR_MS);
    (void)pass_second();
    jump_for_second(b, -HALF_HOUR_MS);
    cr_assert_not(excuses(PERIOD_GUARDED, 0, 1));
    cr_assert(excuses(PERIOD_PLAIN, 0, HALF_HOUR_MS));

    uint64_t both_us = pass_second();
    true_time_jump(a, HALF_HOUR_MS);
    jump_for_second(b, HALF_HOUR_MS);
    cr_assert(excuses(PERIOD_GUARDED, both_us, HALF_HOUR_MS));
}
