#include "cli/topics/progress.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "cli/base/clock.h"
#include "cli/base/text.h"

#define BAR_WIDTH 12
#define COLUMNS_DEFAULT 80
#define ESTIMATE_AFTER_MS 2000
#define SECONDS_MAX (999LL * 86400)

const char *progress_time(int64_t seconds, char out[VALUE_TEXT_SIZE])
{
    seconds = seconds < 1 ? 1 : seconds > SECONDS_MAX ? SECONDS_MAX : seconds;
    int64_t step = seconds < 60 ? 1 : seconds < 600 ? 10 : seconds < 86400 ? 60 : 3600;
    char *ms = format_text("%lld", (long long)((seconds + step / 2) / step * step * 1000));
    (void)value_with_unit("left.ms", ms, out);
    free(ms);
    return out;
}

/* Returns the seconds that are left. -1: unknown. */
static int64_t estimate(struct progress_bar *bar, int64_t left_bytes, uint64_t now_ms)
{
    if (bar->since_ms == 0 || left_bytes > bar->since_bytes) {
        bar->since_ms = now_ms;
        bar->since_bytes = left_bytes;
    }
    uint64_t passed_ms = now_ms - bar->since_ms;
    int64_t copied = bar->since_bytes - left_bytes;
    if (passed_ms < ESTIMATE_AFTER_MS || copied == 0) return -1;

    double seconds = (double)left_bytes / (double)copied * (double)passed_ms / 1000;
    return seconds < (double)SECONDS_MAX ? (int64_t)seconds : SECONDS_MAX;
}

char *progress_line(struct progress_bar *bar, struct progress now, uint64_t now_ms)
{
    char cells[BAR_WIDTH + 1] = "", size[VALUE_TEXT_SIZE], span[VALUE_TEXT_SIZE];
    int percent = now.percent < 0 ? 0 : now.percent > 100 ? 100 : now.percent;
    for (int i = 0; i < BAR_WIDTH; i++) cells[i] = i < percent * BAR_WIDTH / 100 ? '#' : '-';
    if (now.left_bytes <= 0) return format_text("[%s] %d %%  %s", cells, percent, now.text);

    int64_t seconds = estimate(bar, now.left_bytes, now_ms);
    return format_text("[%s] %d %%  %s, %s left%s%s", cells, percent, now.text,
                       value_of_size(now.left_bytes, size), seconds >= 0 ? ", about " : "",
                       seconds >= 0 ? progress_time(seconds, span) : "");
}

bool progress_is_drawn(void)
{
    return isatty(STDOUT_FILENO) == 1;
}

void progress_show(struct progress_bar *bar, struct progress now)
{
    if (progress_is_drawn()) {
        /* A line that wraps cannot be overwritten. */
        struct winsize window = {0};
        bool is_known = ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col > 1;
        char *line = progress_line(bar, now, clock_ms());
        printf("\r%.*s\033[K", (is_known ? window.ws_col : COLUMNS_DEFAULT) - 1, line);
        free(line);
    } else if (bar->text == NULL || strcmp(bar->text, now.text) != 0) {
        puts(now.text);
    }
    (void)fflush(stdout);
    free(bar->text);
    bar->text = copy_text(now.text);
}

void progress_close(struct progress_bar *bar)
{
    if (bar->text != NULL && progress_is_drawn()) putchar('\n');
    (void)fflush(stdout);
    free(bar->text);
    *bar = (struct progress_bar){0};
}
