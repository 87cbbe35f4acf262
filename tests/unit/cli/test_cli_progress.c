/* The line of the progress bar. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "cli/topics/progress.h"

#define MIB (1 << 20)

Test(progress, the_estimate_follows_the_speed_and_restarts_when_work_is_added)
{
    static const struct {
        uint64_t now_ms;
        int percent;
        int64_t left_bytes;
        const char *wanted;
    } rows[] = {
        {1000, 0, 100 * MIB, "[------------] 0 %  x, 100 MiB left"},
        {2000, 1, 99 * MIB, "[------------] 1 %  x, 99 MiB left"},
        {51000, 50, 50 * MIB, "[######------] 50 %  x, 50 MiB left, about 50s"},
        {52000, -3, 200 * MIB, "[------------] 0 %  x, 200 MiB left"},
        {62000, 0, 200 * MIB, "[------------] 0 %  x, 200 MiB left"},
        {72000, 0, 199 * MIB, "[------------] 0 %  x, 199 MiB left, about 1h6m"},
        {73000, 100, 0, "[############] 100 %  x"},
    };
    struct progress_bar bar = {0};
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char *line = progress_line(
            &bar, (struct progress){"x", rows[i].percent, rows[i].left_bytes}, rows[i].now_ms);
        cr_expect_str_eq(line, rows[i].wanted);
        free(line);
    }
}

Test(progress, times_are_rounded_and_bounded)
{
    char text[VALUE_TEXT_SIZE];
    cr_expect_str_eq(progress_time(0, text), "1s");
    cr_expect_str_eq(progress_time(314, text), "5m10s");
    cr_expect_str_eq(progress_time(INT64_MAX, text), "999d");
}
