#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/partition_name.h"
#include "cli/base/text.h"
#include "common/base/prng.h"

/* Each topic in the list has two partitions. The lookup of "silent-0" fails. */
static int32_t count_in(void *list, const char *topic)
{
    return strcmp(topic, "silent-0") == 0 ? -1 : strings_have(list, topic) ? 2 : 0;
}

Test(cli_partition_name, a_partition_has_three_spellings)
{
    static const struct {
        const char *text, *topic;
        int32_t number; /* -1: refused. */
    } rows[] = {
        {"orders-0", "orders", 0},
        {"orders/1", "orders", 1},
        {"orders:2", "orders", 2},
        {"orders: +2\r", "orders", 2},
        {"logs-2026-3", "logs-2026", 3},
        {"logs-2026/3", "logs-2026", 3},
        {"a--1", "a-", 1},
        {"-a-2147483647", "-a", INT32_MAX},
        {"a-2147483648", NULL, -1},
        {"", NULL, -1},
        {"a", NULL, -1},
        {"a-", NULL, -1},
        {"a:", NULL, -1},
        {"-1", NULL, -1},
        {"/1", NULL, -1},
        {"a/-1", NULL, -1},
        {"a-+1", NULL, -1},
        {"a/b-1", NULL, -1},
        {"a:1:2", NULL, -1},
        {"a-1x", NULL, -1},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char *text = copy_text(rows[i].text);
        int32_t number = -1;
        cr_expect_eq(partition_name_cut(text, &number), rows[i].number >= 0, "%s", rows[i].text);
        cr_expect_eq(number, rows[i].number, "%s", rows[i].text);
        cr_expect_str_eq(text, rows[i].topic != NULL ? rows[i].topic : rows[i].text);
        free(text);
    }
}

Test(cli_partition_name, a_topic_of_exactly_that_name_wins, .init = cr_redirect_stderr)
{
    static const struct {
        const char *text, *topic;
        int32_t number; /* -1: a topic. */
    } rows[] = {
        {"orders", "orders", -1},     {"orders-0", "orders-0", -1},  {"orders/0", "orders", 0},
        {"orders-1", "orders", 1},    {"orders-0-1", "orders-0", 1}, {"orders-7", "orders-7", -1},
        {"orders-8", "orders", 8},    {"none-1", "none-1", -1},      {"none:1", "none", 1},
        {"silent-0", "silent-0", -1},
    };
    struct strings list = {0};
    strings_list(&list, "orders,orders-0,orders-7,silent");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char *text = copy_text(rows[i].text);
        int32_t number = -1;
        bool is_cut = partition_name_resolve(text, (struct topic_lookup){count_in, &list}, &number);
        cr_expect_eq(is_cut, rows[i].number >= 0, "%s", rows[i].text);
        cr_expect_eq(number, rows[i].number, "%s", rows[i].text);
        cr_expect_str_eq(text, rows[i].topic);
        free(text);
    }
    strings_close(&list);
    fflush(stderr);
    cr_assert_stderr_eq_str("jackdaw: warning: orders-0 is read as the topic of that name; for the "
                            "partition, write orders/0\n");
}

Test(cli_partition_name, a_suggested_operand_is_read_as_its_partition)
{
    struct prng prng = prng_from_seed(1);
    size_t slashes = 0;
    for (int round = 0; round < 200; round++) {
        struct strings list = {0};
        const struct topic_lookup topics = {count_in, &list};
        for (int i = 0; i < 30; i++) {
            char name[6] = {0};
            for (uint64_t size = prng_range(&prng, 1, 4); size > 0; size--)
                name[size - 1] = "a-01"[prng_range(&prng, 0, 3)];
            strings_add(&list, name);
        }
        for (size_t i = 0; i < list.count * 2; i++) {
            int32_t number = -1;
            char *text = partition_name_operand(list.items[i / 2], (int64_t)(i % 2), topics);
            slashes += strchr(text, '/') != NULL;
            cr_assert(partition_name_resolve(text, topics, &number), "%s", text);
            cr_assert_str_eq(text, list.items[i / 2]);
            cr_assert_eq(number, (int32_t)(i % 2));
            free(text);
        }
        strings_close(&list);
    }
    cr_assert_gt(slashes, 0);
}
