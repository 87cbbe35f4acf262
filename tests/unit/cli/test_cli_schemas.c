/* The pure parts of `jackdaw schemas`: the diff, and the order of a copy. */
#include <criterion/criterion.h>

#include "cli/schemas/diff.h"
#include "cli/schemas/versions.h"
#include "common/base/prng.h"

#define LINES_MAX 14

/* Each letter is a line. */
static struct strings lines_of(const char *letters)
{
    struct strings lines = {0};
    for (; *letters != 0; letters++) strings_add_sized(&lines, letters, 1);
    return lines;
}

static struct strings diff_of(const char *old, const char *new)
{
    struct strings a = lines_of(old), b = lines_of(new), hunks = {0};
    diff_lines(&a, &b, &hunks);
    strings_close(&a);
    strings_close(&b);
    return hunks;
}

Test(diff, hunks_have_three_lines_of_context)
{
    static const char *const rows[][3] = {
        {"", "", ""},
        {"abc", "abc", ""},
        {"", "a", "@@ -0,0 +1,1 @@|+a|"},
        {"a", "", "@@ -1,1 +0,0 @@|-a|"},
        {"abcdefghi", "abcdXfghi", "@@ -2,7 +2,7 @@| b| c| d|-e|+X| f| g| h|"},
        {"XabcdefY", "abcdef", "@@ -1,8 +1,6 @@|-X| a| b| c| d| e| f|-Y|"},
        {"XabcdefgY", "abcdefg", "@@ -1,4 +1,3 @@|-X| a| b| c|@@ -6,4 +5,3 @@| e| f| g|-Y|"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct strings hunks = diff_of(rows[i][0], rows[i][1]);
        char text[200] = "", *to = text;
        EACH (line, hunks) to = stpcpy(stpcpy(to, *line), "|");
        cr_expect_str_eq(text, rows[i][2]);
        strings_close(&hunks);
    }
}

/* Checks that the hunks turn the old text into the new one. Returns the changed lines. */
static size_t apply(const char *old, const char *new)
{
    struct strings hunks = diff_of(old, new);
    char *result = get_memory(strlen(old) + strlen(new) + 1), *to = result;
    size_t at = 0, change_count = 0;
    EACH (line, hunks) {
        const char *text = *line;
        size_t first = text[0] == '@' ? strtoul(text + strlen("@@ -"), NULL, 10) : 0;
        while (at + 1 < first) *to++ = old[at++];
        if (text[0] == '@') continue;
        if (text[0] != '+' && old[at++] != text[1]) cr_assert_fail("%s to %s", old, new);
        if (text[0] != '-') *to++ = text[1];
        change_count += text[0] != ' ';
    }
    memcpy(to, old + at, strlen(old + at));
    if (strcmp(result, new) != 0) cr_assert_fail("%s becomes %s, not %s", old, result, new);
    free(result);
    strings_close(&hunks);
    return change_count;
}

static size_t common_count(const char *a, const char *b)
{
    size_t table[LINES_MAX + 1][LINES_MAX + 1] = {0}, n = strlen(a), m = strlen(b);
    for (size_t i = 1; i <= n; i++) {
        for (size_t k = 1; k <= m; k++) {
            size_t best = table[i - 1][k] > table[i][k - 1] ? table[i - 1][k] : table[i][k - 1];
            table[i][k] = a[i - 1] == b[k - 1] ? table[i - 1][k - 1] + 1 : best;
        }
    }
    return table[n][m];
}

Test(diff, it_is_correct_and_shortest)
{
    struct prng prng = prng_from_seed(58);
    for (int round = 0; round < 3000; round++) {
        char texts[2][LINES_MAX + 1] = {0};
        for (size_t i = 0; i < 2; i++) {
            for (size_t k = prng_range(&prng, 0, LINES_MAX); k > 0; k--)
                texts[i][k - 1] = (char)('a' + prng_range(&prng, 0, 2));
        }
        size_t least = strlen(texts[0]) + strlen(texts[1]) - 2 * common_count(texts[0], texts[1]);
        if (apply(texts[0], texts[1]) != least) cr_assert_fail("%s to %s", texts[0], texts[1]);
    }
}

Test(diff, beyond_the_limit_it_is_still_correct)
{
    static char old[DIFF_EDITS_MAX + 1], new[DIFF_EDITS_MAX + 1];
    memset(old, 'a', DIFF_EDITS_MAX);
    memset(new, 'b', DIFF_EDITS_MAX);
    old[0] = new[0] = old[9] = new[9] = 'c';
    cr_expect_eq(apply(old, new), 2 * (DIFF_EDITS_MAX - 1));
}

static void add(struct versions *all, const char *subject, int number, const char *other,
                int other_number)
{
    json_t *json = other == NULL ? json_object()
                                 : json_pack("{s:[{s:s, s:i}]}", "references", "subject", other,
                                             "version", other_number);
    *POOL_ADD(&all->pool, *all) = (struct version){subject, number, .json = json};
}

Test(copy_order, references_come_first_in_their_own_context)
{
    struct versions all = {0};
    add(&all, ":.x:a", 1, "b", 1);
    add(&all, ":.x:b", 1, ":.:z", 2);
    add(&all, "a", 1, NULL, 0);
    add(&all, "a", 2, "b", 1);
    add(&all, "b", 1, "missing", 1);
    add(&all, "c", 1, "d", 1);
    add(&all, "d", 1, "c", 1);
    add(&all, "z", 1, NULL, 0);
    add(&all, "z", 2, "z", 1);
    const size_t wanted[] = {7, 8, 1, 0, 2, 4, 3, 6, 5};
    cr_expect_arr_eq(versions_order(&all), wanted, sizeof wanted);
    versions_close(&all);
}

Test(copy_order, a_long_chain_needs_no_recursion)
{
    struct versions all = {0};
    for (int number = 1; number <= 50000; number++) add(&all, "a", number, "a", number + 1);
    const size_t *order = versions_order(&all);
    cr_expect_eq(order[0], 49999);
    cr_expect_eq(order[49999], 0);
    versions_close(&all);
}
