#include <criterion/criterion.h>

#include "cli/base/times.h"

#define DAY_MS 86400000LL

Test(cli_times, a_time_is_read_as_kafkas_tools_read_it)
{
    static const struct {
        const char *text;
        int64_t ms; /* -1: refused. */
    } rows[] = {
        {"1970-01-02T00:00:00Z", DAY_MS},
        {"1970-01-02T00:00:00", DAY_MS},
        {"1970-01-02T00:00:00.000", DAY_MS},
        {"1970-01-02T00:00:00.250", DAY_MS + 250},
        {"1970-01-02T00:00:00.250Z", DAY_MS + 250},
        {"1970-01-02T00:00:00,5", DAY_MS + 500},
        {"1970-01-02T00:00:00.123456789Z", DAY_MS + 123},
        {"1970-01-02T01:00:00.000+01", DAY_MS},
        {"1970-01-02T01:00:00.000+0100", DAY_MS},
        {"1970-01-02T01:00:00.000+01:00", DAY_MS},
        {"1970-01-01T22:30:00-01:30", DAY_MS},
        {" 1970-01-02 00:00 ", DAY_MS},
        {"1970-01-02t00:00z", DAY_MS},
        {"1970-01-02", DAY_MS},
        {"1970-01-02\r", DAY_MS},
        {"2026-12-24T09:00:00.000", 1798102800000},
        {"2026-1-4T9:00:00.000", 1767517200000},
        {"1970-1-2T0:1:2", DAY_MS + 62000},
        {"1970-001-02", -1},
        {"1970-1-", -1},
        {"+5", -1},
        {"1798102800000", 1798102800000},
        {"0", 0},
        {"2026-02-30T00:00:00Z", -1},
        {"2026-13-01T00:00:00Z", -1},
        {"2026-12-24T24:00:00Z", -1},
        {"2026-12-24T09:00:60Z", -1},
        {"2026-12-24T09:00:00.", -1},
        {"2026-12-24T09:00:00.000 CET", -1},
        {"2026-12-24T", -1},
        {"24.12.2026", -1},
        {"12/24/2026 09:00", -1},
        {"1969-12-31", -1},
        {"-5", -1},
        {"", -1},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int64_t ms = -1;
        bool good = time_of(rows[i].text, &ms);
        cr_assert_eq(good, rows[i].ms >= 0, "%s", rows[i].text);
        if (good) cr_assert_eq(ms, rows[i].ms, "%s: %lld", rows[i].text, (long long)ms);
    }
}

Test(cli_times, seconds_are_not_taken_for_milliseconds)
{
    cr_assert(time_looks_like_seconds("1798102800"));
    cr_assert_not(time_looks_like_seconds("1798102800000"));
    cr_assert_not(time_looks_like_seconds("5000"));
    cr_assert_not(time_looks_like_seconds("2026-12-24"));
}

Test(cli_times, a_duration_is_read_as_java_reads_it)
{
    static const struct {
        const char *text;
        int64_t ms; /* -1: refused. */
    } rows[] = {
        {"P1D", DAY_MS},
        {"P1DT2H30M", DAY_MS + 9000000},
        {"PT0.5S", 500},
        {"pt10m", 600000},
        {"PT1H1S", 3601000},
        {"PT-1H90M", 1800000},
        {"P0D", 0},
        {"P", -1},
        {"PT", -1},
        {"P1DT", -1},
        {"PT1M1H", -1},
        {"PT0.5M", -1},
        {"P1M", -1},
        {"1D", -1},
        {"PT1", -1},
        {"PT1 S", -1},
        {"P1 T1S", -1},
        {"PT1 1 1S", -1},
        {"PT99999999999999999999S", -1},
        {"", -1},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int64_t ms = -1;
        bool good = duration_of(rows[i].text, &ms);
        cr_assert_eq(good, rows[i].ms >= 0, "%s", rows[i].text);
        if (good) cr_assert_eq(ms, rows[i].ms, "%s: %lld", rows[i].text, (long long)ms);
    }
}

Test(cli_times, a_span_has_units)
{
    static const struct {
        const char *text;
        int64_t ms; /* -1: refused. */
    } rows[] = {
        {"7d", 7 * DAY_MS}, {" 7 Days\r", 7 * DAY_MS},
        {"1h30m", 5400000}, {"1.5 h", 5400000},
        {"250MS", 250},     {"2w", 14 * DAY_MS},
        {"PT10M", 600000},  {"0s", 0},
        {"1M", -1},         {"1mo", -1},
        {"7", -1},          {"-7d", -1},
        {"-P1D", -1},       {"1,500s", -1},
        {"0.5ms", -1},      {"0.0001d", -1},
        {"1h30", -1},       {"999999999999999w", -1},
        {"", -1},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int64_t ms = -1;
        bool good = span_of(rows[i].text, &ms);
        cr_assert_eq(good, rows[i].ms >= 0, "%s", rows[i].text);
        if (good) cr_assert_eq(ms, rows[i].ms, "%s: %lld", rows[i].text, (long long)ms);
    }
}

Test(cli_times, a_moment_may_be_relative)
{
    int64_t ms = -1;
    cr_assert(moment_of("-15m", DAY_MS, &ms) && ms == DAY_MS - 900000);
    cr_assert(moment_of("Now", DAY_MS, &ms) && ms == DAY_MS);
    cr_assert(moment_of("-2d", DAY_MS, &ms) && ms == 0);
    cr_assert(moment_of("1970-01-03", DAY_MS, &ms) && ms == 2 * DAY_MS);
    cr_assert(moment_of("@-15m", DAY_MS, &ms) && ms == DAY_MS - 900000);
    cr_assert(moment_of(" @1970-01-03", DAY_MS, &ms) && ms == 2 * DAY_MS);
    cr_assert_not(moment_of("@", DAY_MS, &ms));
    cr_assert_not(moment_of("15m", DAY_MS, &ms));
    cr_assert_not(moment_of("-15", DAY_MS, &ms));
}
