/* The order in which the jobs of users run. A lane is a list here, and a job's time a number. */
#include <criterion/criterion.h>

#include "common/base/fair_queue.h"
#include "common/base/prng.h"

#define USERS 4
#define JOBS 200 /* Of each. */
#define LONG_US (10 * FAIR_QUEUE_SHORT_US)

struct work {
    struct fair_item item;
    uint32_t user;
    uint32_t index;
    uint64_t took_us;
};

static struct fair_queue queue;
static struct work jobs[USERS][JOBS];
static struct work *lane[FAIR_QUEUE_OUT_MAX];
static uint32_t lane_count;

static void end(void)
{
    fair_queue_close(&queue);
}

TestSuite(fair_queue, .fini = end);

static void fill_lane(void)
{
    struct fair_item *next;
    while ((next = fair_queue_take(&queue)) != NULL) {
        cr_assert_lt(lane_count, FAIR_QUEUE_OUT_MAX);
        lane[lane_count++] = FAIR_ITEM_OWNER(next, struct work, item);
    }
}

static void add(uint32_t user, uint32_t index, uint64_t took_us)
{
    jobs[user][index] = (struct work){.user = user, .index = index, .took_us = took_us};
    fair_queue_add(&queue, &jobs[user][index].item, user);
    fill_lane();
}

static const struct work *run_one(void)
{
    cr_assert_gt(lane_count, 0, "the lane is idle");
    struct work *done = lane[0];
    memmove(lane, lane + 1, --lane_count * sizeof *lane);
    fair_queue_on_done(&queue, &done->item, done->took_us);
    fill_lane();
    return done;
}

Test(fair_queue, a_calm_user_waits_for_one_job_of_a_busy_one)
{
    for (uint32_t i = 0; i < JOBS; i++) add(0, i, LONG_US);
    for (uint32_t i = 0; i < JOBS / 2; i++) {
        add(1, i, 50);
        cr_assert_eq(run_one()->user, 0);
        cr_assert_eq(run_one()->user, 1);
    }
}

Test(fair_queue, a_stream_of_new_users_does_not_starve_an_old_one)
{
    add(0, 0, 1000);
    add(0, 1, 1000);
    uint32_t count = 0, old_count = 0;
    for (uint32_t round = 0; old_count < 2; round++) {
        for (; count < round + 4; count++) {
            cr_assert_lt(count, JOBS, "it starves");
            jobs[1][count] = (struct work){.user = 1, .took_us = 100};
            fair_queue_add(&queue, &jobs[1][count].item, USERS + count);
        }
        old_count += run_one()->user == 0;
    }
}

Test(fair_queue, the_long_job_of_one_new_user_does_not_delay_the_next_one)
{
    for (uint32_t i = 0; i < JOBS; i++) add(0, i, 1000);
    add(1, 0, LONG_US);
    while (run_one()->user != 1) continue;

    add(2, 0, 1000);
    uint32_t count = 0;
    while (run_one()->user != 2) count++;
    cr_expect_lt(count, 2 * FAIR_QUEUE_SHORT_US / 1000);
}

Test(fair_queue, short_jobs_of_one_user_keep_the_lane_full)
{
    for (uint32_t i = 0; i < JOBS; i++) add(0, i, 50);
    (void)run_one();
    cr_expect_eq(lane_count, FAIR_QUEUE_OUT_MAX);
}

Test(fair_queue, users_get_equal_time_and_keep_their_order)
{
    for (uint64_t seed = 1; seed <= 200; seed++) {
        struct prng prng = prng_from_seed(seed);
        uint64_t used_us[USERS] = {0};
        uint32_t done_counts[USERS] = {0}, finished_count = 0;
        for (uint32_t user = 0; user < USERS; user++) {
            uint64_t most_us = prng_range(&prng, 1, LONG_US);
            for (uint32_t i = 0; i < JOBS; i++) add(user, i, prng_range(&prng, 0, most_us));
        }
        while (finished_count < USERS) {
            const struct work *done = run_one();
            cr_assert_eq(done->index, done_counts[done->user]++, "seed %lu", seed);
            used_us[done->user] += done->took_us;
            finished_count += done_counts[done->user] == JOBS;
            for (uint32_t other = 0; other < USERS; other++) {
                bool is_behind = used_us[other] + 20 * LONG_US < used_us[done->user];
                cr_assert(done_counts[other] == JOBS || !is_behind, "seed %lu", seed);
            }
        }
        cr_assert_null(queue.users, "idle users take no memory");
        fair_queue_close(&queue);
    }
}
