/* The text of schedules. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/prng.h"
#include "tests/sim/schedule/dense.h"

static struct schedule given, parsed;

static char *print(const struct schedule *s)
{
    char *text;
    size_t size;
    FILE *to = open_memstream(&text, &size);
    schedule_print(s, to);
    cr_assert_eq(fclose(to), 0);
    return text;
}

static void expect_same_step(const struct step *a, const struct step *b)
{
    cr_assert(a->verb == b->verb && a->is_try == b->is_try);
    cr_assert(a->draw == b->draw && a->time_us == b->time_us);
    for (size_t i = 0; i < STEP_ARGS_MAX; i++) cr_assert_str_eq(a->args[i], b->args[i]);
}

static void expect_round_trip(void)
{
    char why[SCHEDULE_WHY_SIZE], *text = print(&given);
    cr_assert(schedule_parse(slice_of_text(text), &parsed, why), "%s\n%s", why, text);
    free(text);
    cr_assert_str_eq(parsed.claim, given.claim);
    cr_assert_str_eq(parsed.canary, given.canary);
    cr_assert_str_eq(parsed.scenario, given.scenario);
    cr_assert(parsed.seed == given.seed && parsed.is_drawn == given.is_drawn);
    cr_assert(parsed.first_timing == given.first_timing);
    cr_assert_eq(parsed.timing_count, given.timing_count);
    cr_assert_eq(parsed.feature_count, given.feature_count);
    cr_assert_eq(parsed.setting_count, given.setting_count);
    cr_assert_eq(parsed.step_count, given.step_count);
    for (uint32_t i = 0; i < given.feature_count; i++)
        cr_assert_str_eq(parsed.features[i], given.features[i]);
    for (uint32_t i = 0; i < given.setting_count; i++)
        cr_assert_str_eq(schedule_get(&parsed, given.settings[i].name), given.settings[i].value);
    for (uint32_t i = 0; i < given.step_count; i++)
        expect_same_step(&parsed.steps[i], &given.steps[i]);
}

static struct step draw_step(struct prng *p, enum verb verb)
{
    static const char *const words[] = {
        ['n'] = "leader:t0-1", ['g'] = "all", ['v'] = "Z",     ['p'] = "a-b-7",
        ['t'] = "v0",          ['d'] = "0s",  ['i'] = "12",    ['o'] = "end",
        ['l'] = "5,1",         ['w'] = "for", ['k'] = "acks=1"};
    static const uint64_t units_us[] = {1, 1000, 1000000};
    struct step step = {.verb = verb, .is_try = prng_chance(p, 1, 2)};
    for (size_t i = 0; verb_arguments(verb)[i] != '\0'; i++)
        snprintf(step.args[i], sizeof step.args[i], "%s", words[(int)verb_arguments(verb)[i]]);
    if (prng_chance(p, 1, 2)) step.draw = prng_range(p, 0, 999999);
    if (verb_time(verb) == TIME_LASTS || (verb_time(verb) != TIME_NONE && prng_chance(p, 1, 2))) {
        step.time_us = units_us[prng_range(p, 0, 2)];
        step.time_us *= prng_range(p, 1000, 86400);
    }
    return step;
}

Test(schedule, every_step_and_header_is_read_as_it_was_printed)
{
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct prng p = prng_from_seed(seed);
        schedule_clear(&given);
        if (seed % 2 == 0) snprintf(given.claim, sizeof given.claim, "# One.\n#\n# Two # 2.\n");
        if (seed % 3 == 0) schedule_add(&given, "canary c%d", (int)seed);
        if (seed % 5 < 2) schedule_add(&given, "drawn %s", seed % 5 == 0 ? "" : "c");
        for (uint64_t i = 0; i < seed % 33; i++) schedule_add(&given, "features f%d", (int)i);
        given.seed = seed % 4 == 0 ? 0 : prng_next(&p);
        given.timing_count = seed % 7;
        given.first_timing = given.timing_count == 0 ? 0 : UINT64_MAX - 6;
        for (enum verb verb = 0; verb < VERB_COUNT; verb++) {
            struct step step = draw_step(&p, verb);
            cr_assert(schedule_append(&given, &step));
        }
        expect_round_trip();
    }
}

Test(schedule, a_dense_run_is_read_as_it_was_printed)
{
    for (uint64_t seed = 1; seed <= 200; seed++) {
        dense_draw(seed, &given);
        cr_assert_gt(given.step_count, 30);
        expect_round_trip();
    }
}

Test(schedule, a_byte_order_mark_blanks_comments_and_crlf_change_nothing)
{
    char why[SCHEDULE_WHY_SIZE];
    const char *text =
        "\xef\xbb\xbf\r\n # Caf\xc3\xa9. \r\n\r\n\tset  brokers\t4 \r\n# No claim.\r\n"
        "kill broker-1 for 2000ms# why\r\n  wait  healthy";
    cr_assert(schedule_parse(slice_of_text(text), &parsed, why), "%s", why);
    char *printed = print(&parsed);
    cr_expect_str_eq(printed,
                     "# Caf\xc3\xa9.\nset brokers 4\n\nkill broker-1 for 2s\nwait healthy\n");
    cr_expect_eq(parsed.steps[1].line, 7);
    free(printed);
}

Test(schedule, a_refusal_names_the_line_and_the_cause)
{
    static const char *const cases[][2] = {
        {"\n\nkil broker-1", "line 3: unknown step \"kil\""},
        {"wait kill", "line 1: unknown condition \"kill\""},
        {"kill", "line 1: kill needs nodes"},
        {"kill broker-0", "line 1: kill needs nodes"},
        {"kill leader:t0", "line 1: kill needs nodes"},
        {"wipe brokers", "line 1: wipe needs one node"},
        {"kill all 2s", "line 1: unexpected \"2s\""},
        {"kill all for 2", "line 1: for needs a time"},
        {"kill all for 0s", "line 1: for needs at least 1ms"},
        {"sleep 1.5s", "line 1: sleep needs a time"},
        {"sleep 86401s", "line 1: sleep needs a time"},
        {"stall_disk all", "line 1: stall_disk needs \"for TIME\""},
        {"move t0-0 1,1", "line 1: move needs distinct broker IDs"},
        {"move t0-0 1,2,", "line 1: move needs distinct broker IDs"},
        {"produce t0-0 1 acks=2", "line 1: produce needs idempotent, acks=all"},
        {"seed 18446744073709551616", "line 1: seed needs a number"},
        {"timings 5 to 4", "line 1: a schedule has 1 to 1000 timings"},
        {"set a 1\nset a 2", "line 2: a is already set"},
        {"set a", "line 1: set needs a name and a value"},
        {"canary a\ncanary b", "line 2: a schedule has at most one canary"},
        {"kill\xc2\xa0"
         "all",
         "line 1: byte 0xc2 is not printable ASCII"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char why[SCHEDULE_WHY_SIZE];
        cr_expect(!schedule_parse(slice_of_text(cases[i][0]), &parsed, why), "%s", cases[i][0]);
        cr_expect(strncmp(why, cases[i][1], strlen(cases[i][1])) == 0, "%s", why);
    }
}
