#include "cli/schemas/diff.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"

#define CONTEXT_LINES 3

/* The lines of a text between the common start and the common end. */
struct side {
    char *const *lines;
    bool *is_changed;
    int count;
};

/* `row` has, for each diagonal k, how many old lines a path with d - 1 edits has passed. */
static bool follows_addition(const int *row, int d, int k)
{
    return k == -d || (k != d && row[k - 1] < row[k + 1]);
}

/* Myers, "An O(ND) difference algorithm", section 3. Row d has its diagonal 0 at d * d + d. */
static void mark_changes(struct side a, struct side b)
{
    int d_max = a.count + b.count < DIFF_EDITS_MAX ? a.count + b.count : DIFF_EDITS_MAX;
    int *rows = get_memory((size_t)((d_max + 1) * (d_max + 1)) * sizeof *rows);
    int d = 0, end = a.count - b.count;
    for (; d <= d_max; d++) {
        int *row = rows + d * d + d, *before = row - 2 * d;
        for (int k = -d; k <= d; k += 2) {
            int x = 0;
            if (d > 0) x = follows_addition(before, d, k) ? before[k + 1] : before[k - 1] + 1;
            while (x < a.count && x - k < b.count && strcmp(a.lines[x], b.lines[x - k]) == 0) x++;
            row[k] = x;
        }
        if (abs(end) <= d && (d + end) % 2 == 0 && row[end] >= a.count) break;
    }
    if (d > d_max) {
        memset(a.is_changed, true, (size_t)a.count);
        memset(b.is_changed, true, (size_t)b.count);
        d = 0;
    }
    for (int k = end; d > 0; d--) {
        const int *before = rows + d * d - d;
        bool is_addition = follows_addition(before, d, k);
        k += is_addition ? 1 : -1;
        if (is_addition)
            b.is_changed[before[k] - k] = true;
        else
            a.is_changed[before[k]] = true;
    }
    free(rows);
}

/* One line of the whole comparison, and the lines of each text before it. */
struct step {
    char mark;
    size_t old_index, new_index;
};

static void add_and_free(struct strings *out, char *line)
{
    strings_add(out, line);
    free(line);
}

static void add_hunk(const struct strings *old, const struct strings *new, const struct step *from,
                     const struct step *to, struct strings *out)
{
    size_t old_count = to->old_index - from->old_index, new_count = to->new_index - from->new_index;
    add_and_free(out, format_text("@@ -%zu,%zu +%zu,%zu @@", from->old_index + (old_count > 0),
                                  old_count, from->new_index + (new_count > 0), new_count));
    for (const struct step *s = from; s < to; s++) {
        const char *line = s->mark == '+' ? new->items[s->new_index] : old->items[s->old_index];
        add_and_free(out, format_text("%c%s", s->mark, line));
    }
}

static void add_hunks(const struct strings *old, const struct strings *new,
                      const struct step *steps, size_t count, struct strings *out)
{
    for (size_t i = 0; i < count; i++) {
        if (steps[i].mark == ' ') continue;
        size_t from = i > CONTEXT_LINES ? i - CONTEXT_LINES : 0, last = i;
        for (; i < count && i <= last + 2 * CONTEXT_LINES + 1; i++) {
            if (steps[i].mark != ' ') last = i;
        }
        i = last + CONTEXT_LINES < count ? last + CONTEXT_LINES : count - 1;
        add_hunk(old, new, &steps[from], &steps[i + 1], out);
    }
}

void diff_lines(const struct strings *old, const struct strings *new, struct strings *out)
{
    size_t n = old->count, m = new->count, head = 0, tail = 0, count = 0;
    CHECK(n + m <= INT32_MAX);

    while (head < n && head < m && strcmp(old->items[head], new->items[head]) == 0) head++;
    while (head + tail < n && head + tail < m &&
           strcmp(old->items[n - 1 - tail], new->items[m - 1 - tail]) == 0)
        tail++;
    bool *is_removed = get_memory(n + 1), *is_added = get_memory(m + 1);
    mark_changes(
        (struct side){n > 0 ? old->items + head : NULL, is_removed + head, (int)(n - head - tail)},
        (struct side){m > 0 ? new->items + head : NULL, is_added + head, (int)(m - head - tail)});

    struct step *steps = get_memory((n + m + 1) * sizeof *steps);
    for (size_t x = 0, y = 0; x < n || y < m; count++) {
        char mark = is_removed[x] ? '-' : is_added[y] ? '+' : ' ';
        steps[count] = (struct step){mark, x, y};
        x += mark != '+';
        y += mark != '-';
    }
    steps[count] = (struct step){' ', n, m};
    add_hunks(old, new, steps, count, out);
    free(steps);
    free(is_added);
    free(is_removed);
}
