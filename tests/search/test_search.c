#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "tests/search/search.h"

/* Two counters. Each test chooses what is wrong with them. */
struct pair {
    uint8_t a, b, is_broken;
};

enum { STEP, JUMP, BREAK };
static const struct search_kind KINDS[] = {{"step", false}, {"jump", true}, {"break", true}, {0}};

static struct {
    int bound, goal, forbidden, checked, breaks_at, end;
    bool jumps, is_symmetric;
} rules;
static struct search_result result;
static char *text;

static void initial(void *state)
{
    (void)state;
}

static void end_step(struct search *s, const struct pair *p)
{
    CHECK(rules.checked == 0 || p->a != rules.checked);
    if (p->a > rules.bound || p->b > rules.bound) {
        search_cut(s);
    } else {
        search_end(s);
    }
}

static void successors(struct search *s, const void *state)
{
    const struct pair *p = state;
    struct pair *next;
    if (!p->is_broken && p->a < rules.end && (next = search_begin(s, STEP, "a")) != NULL) {
        search_note(s, " becomes %d", ++next->a);
        end_step(s, next);
    }
    if (p->b < rules.end && (next = search_begin(s, STEP, "b")) != NULL) {
        next->b++;
        end_step(s, next);
    }
    if (rules.jumps && (next = search_begin(s, JUMP, "a jumps from %d", p->a)) != NULL) {
        next->a += 3;
        end_step(s, next);
    }
    if (p->a == rules.breaks_at && p->a > 0 && (next = search_begin(s, BREAK, "breaks")) != NULL) {
        next->is_broken = 1;
        end_step(s, next);
    }
}

static const char *check(const void *state)
{
    const struct pair *p = state;
    return rules.forbidden != 0 && p->a == rules.forbidden ? "forbidden" : NULL;
}

static size_t project(const void *state, uint8_t *out)
{
    const struct pair *p = state;
    bool swaps = rules.is_symmetric && p->a > p->b;
    memcpy(out, &(struct pair){swaps ? p->b : p->a, swaps ? p->a : p->b, p->is_broken}, sizeof *p);
    return sizeof *p;
}

static unsigned distance(const void *state)
{
    const struct pair *p = state;
    return p->a >= rules.goal ? 0 : rules.goal - p->a;
}

static void run(int bound)
{
    static const struct search_model model = {.state_size = sizeof(struct pair),
                                              .kinds = KINDS,
                                              .initial = initial,
                                              .successors = successors,
                                              .check = check,
                                              .project = project,
                                              .distance = distance,
                                              .goal = "a is large"};
    rules.bound = bound;
    rules.end = 120;
    size_t size;
    FILE *out = open_memstream(&text, &size);
    search_run(&model, out, &result);
    fclose(out);
    memset(&rules, 0, sizeof rules);
}

static void expect(const char *expected)
{
    cr_assert(strcmp(text, expected) == 0, "%s", text);
    free(text);
}

Test(search, visits_each_state_once)
{
    run(99);
    expect("");
    cr_assert_eq(result.state_count, 100 * 100);
    cr_assert_eq(result.kind_counts[STEP], 2 * 99 * 100);
    cr_assert_eq(result.cut_count, 2 * 100);
    cr_assert_eq(result.depth, 2 * 99);
}

Test(search, equal_projections_are_one_state)
{
    rules.is_symmetric = true;
    run(9);
    expect("");
    cr_assert_eq(result.state_count, 55);
}

Test(search, prints_the_shortest_trace)
{
    rules.jumps = true;
    rules.forbidden = 7;
    run(9);
    expect("trace:\n   1. a becomes 1\n   2. a jumps from 1\n   3. a jumps from 4\n"
           "violation: forbidden\n");
}

Test(search, a_failed_check_has_a_trace)
{
    rules.checked = 2;
    run(9);
    cr_assert(strstr(result.violation, "CHECK(rules.checked == 0") != NULL);
    cr_assert(strstr(text, "   2. a becomes 2\nviolation: ") != NULL);
    free(text);
}

Test(search, a_goal_beyond_the_bounds_raises_no_alarm)
{
    rules.goal = 20;
    run(5);
    expect("");
    cr_assert_eq(result.state_count, 36);
    cr_assert(result.beyond_count > 0);
}

Test(search, neither_a_cut_nor_a_fault_hides_a_dead_end)
{
    rules.goal = 4;
    rules.breaks_at = 1;
    rules.jumps = true;
    run(5);
    expect("trace:\n   1. a becomes 1\n   2. breaks\n"
           "violation: steps without faults cannot reach a state in which a is large\n");
}

Test(search, a_violation_beyond_the_bounds_has_a_trace)
{
    rules.goal = 9;
    rules.forbidden = 3;
    run(1);
    expect("trace:\n   1. a becomes 1\n   2. b\n   3. a becomes 2\n   4. a becomes 3\n"
           "violation: forbidden\n");
}
