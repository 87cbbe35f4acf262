/* The table of `jackdaw mirror switch`. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "cli/mirror/switch/table.h"
#include "common/base/canary.h"

#define SIDE_COUNT 5
#define FLAG_COUNT 10

static struct switch_state usual(enum switch_side from, enum switch_side to)
{
    return (struct switch_state){.from = from,
                                 .to = to,
                                 .to_mirror_runs = to == SIDE_FOLLOWS || to == SIDE_STOPPED,
                                 .can_fence = true,
                                 .is_prepared = true};
}

static enum switch_step next(struct switch_state s)
{
    return switch_next(&s).step;
}

/* Returns the names of the steps until the command ends. */
static const char *walk(struct switch_state s)
{
    static char text[128];
    size_t size = 0;
    for (enum switch_step step = next(s);; step = next(s)) {
        size += (size_t)snprintf(text + size, sizeof text - size, "%s%s", size > 0 ? " " : "",
                                 switch_step_name(step));
        cr_assert_lt(size, sizeof text, "the steps do not end: %s", text);
        if (step == STEP_REFUSE || step >= STEP_WAIT) return text;
        s = switch_after(s, step);
    }
}

static struct switch_state state_at(unsigned number)
{
    unsigned sides = number >> FLAG_COUNT;
    return (struct switch_state){.from = (enum switch_side)(sides / SIDE_COUNT),
                                 .to = (enum switch_side)(sides % SIDE_COUNT),
                                 .has_third = (number & 1) != 0,
                                 .is_unrelated = (number & 2) != 0,
                                 .is_unselected = (number & 4) != 0,
                                 .is_from_later = (number & 8) != 0,
                                 .needs_rewind = (number & 16) != 0,
                                 .to_mirror_runs = (number & 32) != 0,
                                 .can_fence = (number & 64) != 0,
                                 .is_prepared = (number & 128) != 0,
                                 .force = (number & 256) != 0,
                                 .is_old_fence = (number & 512) != 0};
}

Test(switch_table, each_pair_has_its_step)
{
    /* clang-format off */
    static const enum switch_step steps[SIDE_COUNT][SIDE_COUNT] = {
        /* TO:             away         writable      fenced       follows        stopped */
        [SIDE_AWAY] =     {STEP_REFUSE, STEP_DONE,    STEP_LIFT,   STEP_FAILOVER, STEP_FAILOVER},
        [SIDE_WRITABLE] = {STEP_REFUSE, STEP_REVERSE, STEP_REFUSE, STEP_FENCE,    STEP_REFUSE},
        [SIDE_FENCED] =   {STEP_REFUSE, STEP_REVERSE, STEP_REFUSE, STEP_PROMOTE,  STEP_REFUSE},
        [SIDE_FOLLOWS] =  {STEP_REFUSE, STEP_WAIT,    STEP_LIFT,   STEP_CYCLE,    STEP_CYCLE},
        [SIDE_STOPPED] =  {STEP_REFUSE, STEP_REFUSE,  STEP_LIFT,   STEP_CYCLE,    STEP_CYCLE},
    };
    /* clang-format on */
    for (enum switch_side from = 0; from < SIDE_COUNT; from++) {
        for (enum switch_side to = 0; to < SIDE_COUNT; to++)
            cr_expect_eq(next(usual(from, to)), steps[from][to], "%d, %d", from, to);
    }
}

Test(switch_table, a_planned_switch_fences_before_it_promotes)
{
    struct switch_state s = usual(SIDE_WRITABLE, SIDE_FOLLOWS);
    s.is_prepared = false;
    cr_expect_str_eq(walk(s), "prepare fence promote reverse wait");
    s.can_fence = false;
    s.is_from_later = true;
    cr_expect_str_eq(walk(s), "prepare promote reverse wait");
}

Test(switch_table, a_repeated_switch_renews_the_fence)
{
    struct switch_state s = usual(SIDE_FENCED, SIDE_FOLLOWS);
    s.is_old_fence = true;
    cr_expect_str_eq(walk(s), "fence promote reverse wait");
}

Test(switch_table, canary_a_switch_skips_the_fence)
{
    canary_active = CANARY_switch_skips_fence;
    cr_expect_str_eq(walk(usual(SIDE_WRITABLE, SIDE_FOLLOWS)), "promote reverse wait");
}

Test(switch_table, the_opposite_command_cancels_only_before_the_promotion)
{
    cr_expect_str_eq(walk(usual(SIDE_FOLLOWS, SIDE_FENCED)), "lift wait");
    cr_expect_str_eq(walk(usual(SIDE_WRITABLE, SIDE_FENCED)), "refuse");
}

Test(switch_table, a_mirror_ends_before_the_way_back_begins)
{
    struct switch_state s = usual(SIDE_FENCED, SIDE_WRITABLE);
    s.to_mirror_runs = true;
    cr_expect_str_eq(walk(s), "finish reverse wait");
    cr_expect_str_eq(walk(usual(SIDE_FOLLOWS, SIDE_FOLLOWS)), "cycle finish wait");
}

Test(switch_table, the_records_of_the_last_promotion_are_cut_only_with_force)
{
    struct switch_state s = usual(SIDE_WRITABLE, SIDE_WRITABLE);
    s.is_from_later = true;
    cr_expect_str_eq(walk(s), "refuse");
    s.force = true;
    cr_expect_str_eq(walk(s), "reverse wait");
    s.is_unrelated = true;
    cr_expect_str_eq(walk(s), "refuse");
}

Test(switch_table, a_topic_that_the_way_back_would_leave_out_is_refused)
{
    struct switch_state states[] = {usual(SIDE_WRITABLE, SIDE_FOLLOWS),
                                    usual(SIDE_FENCED, SIDE_WRITABLE),
                                    usual(SIDE_WRITABLE, SIDE_WRITABLE)};
    for (size_t i = 0; i < sizeof states / sizeof states[0]; i++) {
        states[i].is_unselected = true;
        cr_expect_str_eq(walk(states[i]), "refuse");
    }
}

Test(switch_table, a_way_back_that_has_stopped_for_a_cut_is_rewound)
{
    struct switch_state s = usual(SIDE_STOPPED, SIDE_WRITABLE);
    s.needs_rewind = true;
    cr_expect_str_eq(walk(s), "rewind wait");
}

Test(switch_table, the_steps_of_any_state_ascend_and_keep_one_writable_side)
{
    for (unsigned number = 0; number < (SIDE_COUNT * SIDE_COUNT) << FLAG_COUNT; number++) {
        struct switch_state s = state_at(number);
        struct switch_choice choice = switch_next(&s);
        if (choice.step == STEP_REFUSE)
            cr_assert(choice.refusal != NULL || s.from == SIDE_STOPPED || s.to == SIDE_STOPPED);
        if (choice.step == STEP_REFUSE || choice.step >= STEP_WAIT) continue;

        struct switch_state after = switch_after(s, choice.step);
        if (next(after) != STEP_REFUSE && next(after) <= choice.step && after.from != SIDE_AWAY)
            cr_assert_fail("state %u does not ascend", number);
        if (s.to != SIDE_WRITABLE && after.to == SIDE_WRITABLE && after.from == SIDE_WRITABLE &&
            s.can_fence)
            cr_assert_fail("state %u makes both sides writable", number);
    }
}
