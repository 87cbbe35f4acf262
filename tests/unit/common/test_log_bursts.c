#include <criterion/criterion.h>
#include <stdio.h>

#include "common/log_bursts.h"

static uint32_t line_count;
static char last_line[1024];

static void take_line(struct env *env, enum log_level level, const char *text)
{
    (void)env;
    (void)level;
    line_count++;
    (void)snprintf(last_line, sizeof last_line, "%s", text);
}

static const struct env_ops ops = {.log = take_line};
static struct log_bursts bursts = {.example_count = 3};
static struct env env = {.ops = &ops, .log_min = LOG_INFO, .bursts = &bursts};

static void log_leads(int first, int count)
{
    for (int i = first; i < first + count; i++) log_burst(&env, LOG_INFO, "t-%d: leads", i);
}

Test(log_bursts, one_line_counts_the_lines_after_the_examples)
{
    log_leads(0, 1000);
    env.now_ms = 200;
    log_leads(1000, 3);
    log_burst(&env, LOG_INFO, "t-%d: follows", 0);
    cr_expect_eq(line_count, 4);
    cr_expect_eq(log_bursts_turn(&env, 1199), 1200);

    cr_expect_eq(log_bursts_turn(&env, 1200), ENV_NEVER);

    cr_expect_eq(line_count, 5);
    cr_expect_str_eq(last_line, "1000 more partitions in 200 ms, such as t-3: leads");
    log_leads(7, 1);
    cr_expect_str_eq(last_line, "t-7: leads");
}

Test(log_bursts, a_burst_without_an_end_is_counted_every_ten_seconds)
{
    for (env.now_ms = 0; env.now_ms <= 30000; env.now_ms += 100) {
        (void)log_bursts_turn(&env, env.now_ms);
        log_leads(0, 1);
    }
    cr_expect_eq(line_count, 3 * 4 + 1);
}

Test(log_bursts, a_few_lines_need_no_timer_and_no_count)
{
    log_leads(0, 3);
    cr_expect_eq(log_bursts_turn(&env, 0), ENV_NEVER);
    log_leads(3, 1);
    (void)log_bursts_turn(&env, ENV_NEVER);
    cr_expect_str_eq(last_line, "t-3: leads");
}

Test(log_bursts, the_level_debug_shows_every_line)
{
    env.log_min = LOG_DEBUG;
    log_leads(0, 100);
    cr_expect_eq(line_count, 100);
}
