/* Histories, and their comparison (DESIGN 6.18). */
#include <criterion/criterion.h>
#include <string.h>

#include "common/base/prng.h"
#include "proto/meta/history.h"

static struct log_history fork_of(uint64_t id, int32_t epoch, int64_t offset, int32_t cause)
{
    return (struct log_history){id, offset, epoch, cause};
}

static const struct log_history FIRST = {.id = 1};

Test(history, the_common_end_is_the_lowest_fork_since_the_common_ancestor)
{
    const struct log_history a = fork_of(2, 5, 100, HISTORY_ELECTION);
    const struct log_history b = fork_of(3, 9, 200, HISTORY_ELECTION);
    const struct log_history lost = fork_of(4, 9, 150, HISTORY_ELECTION);
    const struct histories partition = {3, {FIRST, a, b}};
    cr_expect_eq(history_common_end(&partition, &b), HISTORY_SAME);
    cr_expect_eq(history_common_end(&partition, &a), 200);
    cr_expect_eq(history_common_end(&partition, &FIRST), 100);
    cr_expect_eq(history_common_end(&partition, &lost), 0, "its epoch alone proves nothing");

    struct history_match m = history_compare(&partition, &(struct histories){3, {FIRST, a, lost}});
    cr_expect(m.common_end == 150 && m.comparable_epoch_end == 9 && m.comparable_end == INT64_MAX);
}

Test(history, an_import_is_one_loss)
{
    struct histories h = {3,
                          {{.first_epoch = 4},
                           fork_of(0, 4, 0, HISTORY_UNKNOWN),
                           fork_of(2, 5, 100, HISTORY_ELECTION)}};
    cr_expect_not(history_may_have_two_losses(&h, 3));

    history_fork(&h, fork_of(3, 7, 100, HISTORY_ELECTION));
    cr_expect(history_may_have_two_losses(&h, 3));
    cr_expect_not(history_may_have_two_losses(&h, 5));
}

Test(history, epochs_are_not_compared_above_a_rewind)
{
    const struct histories log = {1, {FIRST}};
    const struct histories partition = {
        3, {FIRST, fork_of(2, 5, 70, HISTORY_REWIND), fork_of(3, 9, 20, HISTORY_ELECTION)}};
    struct history_match m = history_compare(&partition, &log);
    cr_expect(m.common_end == 20 && m.comparable_end == 70 && m.comparable_epoch_end == 5);
}

Test(history, only_a_history_without_an_id_is_derived_from_an_epoch)
{
    const struct log_history old = fork_of(0, 5, 10, HISTORY_UNKNOWN);
    const struct log_history later = fork_of(0, 7, 20, HISTORY_ELECTION);
    const struct log_history named = fork_of(3, 9, 30, HISTORY_ELECTION);
    const struct histories partition = {4, {{0}, old, later, named}};
    const struct {
        const char *claim;
        struct histories recorded;
        int32_t last_epoch;
        int64_t common_end;
    } cases[] = {
        {"an empty log is of the first history", {0}, -1, 10},
        {"a record shows a fork without an ID", {0}, 5, 20},
        {"but none with an ID", {0}, 9, 30},
        {"a file shows a fork without a record", {2, {{0}, old}}, 2, 20},
        {"an earlier release has continued the log", {2, {{0}, old}}, 8, 30},
        {"the file is newer than the metadata", {2, {{0}, {.first_epoch = 13}}}, 2, 10},
        {"an ID is proof", {4, {{0}, old, later, named}}, 2, HISTORY_SAME},
        {"the records are newer than the metadata", {4, {{0}, old, later, named}}, 13, 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct histories log =
            history_of_log(&partition, 12, &cases[i].recorded, cases[i].last_epoch);
        cr_expect_eq(history_compare(&partition, &log).common_end, cases[i].common_end, "%s",
                     cases[i].claim);
    }
}

Test(history, no_log_is_of_a_recovery)
{
    const struct histories partition = {2, {{0}, fork_of(0, 70000, 0, HISTORY_RECOVERY)}};
    cr_expect_eq(history_of_log(&partition, 70000, &(struct histories){0}, 70000).count, 1);
    cr_expect_eq(history_unclean_epoch(&partition), 0);
}

#define FORKS 20
#define RECORDS_MAX (4 * FORKS)

/* Each record has the number of the history that wrote it. */
struct branch {
    struct histories histories;
    uint8_t records[RECORDS_MAX];
    int64_t end;
    int32_t unclean_epoch;
    int64_t rewinds[FORKS]; /* By the number of an ancestor that began with one; -1: none. */
};

static void grow_tree(struct branch *tree, struct prng *prng)
{
    static const int32_t causes[] = {HISTORY_ELECTION, HISTORY_REWIND, HISTORY_PROMOTION};
    tree[0] = (struct branch){.histories = {1, {FIRST}}, .end = 3};
    memset(tree[0].rewinds, 0xff, sizeof tree[0].rewinds);
    for (uint8_t i = 1; i < FORKS; i++) {
        struct branch *b = &tree[i];
        *b = tree[prng_range(prng, 0, 3) > 0 ? i - 1u : prng_range(prng, 0, i - 1u)];
        b->end -= (int64_t)prng_range(prng, 0, 3);
        int32_t cause = causes[prng_range(prng, 0, 2)];
        history_fork(&b->histories, fork_of(i + 1u, i, b->end, cause));
        if (cause == HISTORY_ELECTION) b->unclean_epoch = i;
        if (cause == HISTORY_REWIND) b->rewinds[i] = b->end;
        for (int j = 0; j < 3; j++) b->records[b->end++] = i;
    }
}

Test(history, no_comparison_claims_too_much_however_many_ancestors_are_forgotten)
{
    uint32_t exact_count = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct prng prng = prng_from_seed(seed);
        struct branch tree[FORKS];
        grow_tree(tree, &prng);
        for (uint32_t i = 0; i < FORKS * FORKS; i++) {
            const struct branch *a = &tree[i / FORKS], *b = &tree[i % FORKS];
            struct history_match m = history_compare(&a->histories, &b->histories);
            struct history_match back = history_compare(&b->histories, &a->histories);
            cr_assert(m.common_end == back.common_end && m.comparable_end == back.comparable_end);
            cr_assert_eq(m.common_end == HISTORY_SAME, a == b);
            cr_assert_geq(history_unclean_epoch(&a->histories), a->unclean_epoch);
            if (a == b) continue;

            int64_t equal = 0;
            while (equal < a->end && equal < b->end && a->records[equal] == b->records[equal])
                equal++;
            cr_assert_leq(m.common_end, equal, "seed %d", (int)seed);
            exact_count += m.common_end == equal && equal > 0;
            for (int j = 0; j < FORKS; j++) {
                if (a->rewinds[j] > b->rewinds[j]) cr_assert_leq(m.comparable_end, a->rewinds[j]);
            }
        }
    }
    cr_expect_gt(exact_count, 10000);
}

Test(history, a_new_copy_leaves_nothing_comparable_also_when_it_is_forgotten)
{
    const struct histories before = {1, {FIRST}};
    for (int32_t cause = HISTORY_ELECTION; cause < HISTORY_CAUSE_COUNT; cause++) {
        struct histories h = before;
        history_fork(&h, fork_of(2, 1, 60, cause));
        history_fork(&h, fork_of(3, 2, 50, HISTORY_RECOPY));
        cr_expect_eq(history_compare(&h, &before).common_end, 50);
        for (int32_t i = 3; i < 3 * HISTORIES_MAX; i++) {
            cr_assert_eq(history_compare(&h, &before).comparable_end, 0, "%d, %d", cause, i);
            history_fork(&h, fork_of((uint64_t)i + 1, i, 70, HISTORY_PROMOTION));
        }
    }
}

Test(history, elections_without_records_are_forgotten_first)
{
    struct histories log = {1, {FIRST}};
    history_fork(&log, fork_of(2, 4, 1, HISTORY_ELECTION));
    struct histories h = log;
    for (int32_t i = 3; i < 3 * HISTORIES_MAX; i++) {
        history_fork(&h, fork_of((uint64_t)i, 2 * i, 14, HISTORY_ELECTION));
        struct history_match m = history_compare(&h, &log);
        cr_assert(m.common_end == 14 && m.comparable_epoch_end > 4, "after %d forks", i - 1);
    }
}

Test(history, an_epoch_keeps_what_is_below_all_later_forks)
{
    const struct histories h = {
        3, {FIRST, fork_of(2, 5, 20, HISTORY_ELECTION), fork_of(3, 9, 70, HISTORY_TAKEOVER)}};
    cr_expect(history_kept_end(&h, 4) == 20 && history_kept_end(&h, 5) == 70);
    cr_expect_eq(history_kept_end(&h, 9), INT64_MAX);
}

Test(history, two_clusters_agree_only_through_a_link_to_a_known_id)
{
    struct history_side a = {.list = {1, {FIRST}}}, b = {.list = {1, {{.id = 9}}}};
    cr_expect_eq(history_agreed_end(&a, &b), -1);
    b.copied = (struct history_link){7, INT64_MAX};
    cr_expect_eq(history_agreed_end(&a, &b), 0, "two creations are not the same");
    b.copied.id = FIRST.id;
    cr_expect_eq(history_agreed_end(&a, &b), INT64_MAX);
    history_fork(&a.list, fork_of(2, 5, 30, HISTORY_ELECTION));
    cr_expect_eq(history_agreed_end(&b, &a), 30);
    history_fork(&a.list, fork_of(0, 6, 40, HISTORY_UNKNOWN));
    cr_expect_eq(history_agreed_end(&a, &b), -1);
}

/* A partition in one of two clusters. No two writes have the same record. */
struct cluster_log {
    struct history_side side;
    uint32_t records[400];
    int64_t end;
};

static int64_t equal_end(const struct cluster_log *a, const struct cluster_log *b)
{
    int64_t end = 0;
    while (end < a->end && end < b->end && a->records[end] == b->records[end]) end++;
    return end;
}

/* As the controller and meta_apply() do it. */
static void fork_log(struct cluster_log *x, uint32_t step, int64_t offset)
{
    x->end = offset;
    history_fork(&x->side.list, fork_of(step + 10, (int32_t)step, offset, HISTORY_ELECTION));
    if (offset < x->side.copied.end) x->side.copied.end = offset;
}

Test(history, no_sequence_of_forks_copies_and_reversals_overstates_the_agreed_end)
{
    uint32_t exact_count = 0;
    for (uint64_t seed = 0; seed < 200; seed++) {
        struct prng prng = prng_from_seed(seed);
        struct cluster_log logs[2] = {{.side.list = {1, {FIRST}}}, {.side.list = {1, {{.id = 2}}}}};
        for (uint32_t step = 1; step < 100; step++) {
            uint64_t which = prng_range(&prng, 0, 1), action = prng_range(&prng, 0, 5);
            struct cluster_log *x = &logs[which], *y = &logs[1 - which];
            bool is_mirrored = x->side.copied.end == INT64_MAX;
            if (action == 0) {
                fork_log(x, step, (int64_t)prng_range(&prng, 0, (uint64_t)x->end));
            } else if (action <= 3) {
                if (is_mirrored) fork_log(x, step, x->end); /* A promotion. */
                x->records[x->end++] = step;
            } else if (y->side.copied.end != INT64_MAX) {
                if (equal_end(x, y) < x->end) fork_log(x, step, equal_end(x, y)); /* A rewind. */
                x->side.copied = (struct history_link){history_last(&y->side.list)->id, INT64_MAX};
                for (; x->end < y->end; x->end++) x->records[x->end] = y->records[x->end];
            }
            int64_t agreed = history_agreed_end(&x->side, &y->side), equal = equal_end(x, y);
            cr_assert_eq(agreed, history_agreed_end(&y->side, &x->side));
            if (equal == x->end || equal == y->end) continue;

            cr_assert_leq(agreed, equal, "seed %d, step %u", (int)seed, step);
            exact_count += agreed == equal && equal > 0;
        }
    }
    cr_expect_gt(exact_count, 200);
}

Test(history, the_text_has_the_largest_values)
{
    struct histories h = {0}, read;
    for (; h.count < HISTORIES_MAX; h.count++)
        h.list[h.count] = fork_of(UINT64_MAX, INT32_MAX, INT64_MAX, HISTORY_AFTER_RECOVERY);
    h.list[0] = fork_of(0xc0ffee, 7, 0, HISTORY_CREATION);
    char text[HISTORY_TEXT_MAX];
    size_t size = history_format(&h, text);
    cr_expect_eq(strncmp(text, "0000000000c0ffee 7 0 creation\nffff", 34), 0);
    cr_assert_eq(history_parse(slice_of(text, size), &read), 0);
    cr_expect(read.count == h.count && memcmp(read.list, h.list, sizeof h.list) == 0);
}

Test(history, invalid_text_gives_no_history)
{
    static const char *const texts[] = {"",
                                        "0000000000000001 0 0 creation",
                                        "1 0 0 creation\n",
                                        "000000000000000g 0 0 creation\n",
                                        "0000000000000001 -1 0 creation\n",
                                        "0000000000000001 2147483648 0 creation\n",
                                        "0000000000000001 0 -1 creation\n",
                                        "0000000000000001 0 0 \n",
                                        "0000000000000001 0 0 creation\n\n"};
    struct histories h;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        cr_expect(history_parse(slice_of_text(texts[i]), &h) != 0 && h.count == 0, "%s", texts[i]);
    cr_expect_eq(history_parse(slice_of_text("0000000000000001 0 0 later\n"), &h), 0);
    cr_expect_eq(h.list[0].cause, HISTORY_UNKNOWN);
}
