/* The rows that --json prints keep their old keys and values beside the new ones. */
#include <criterion/criterion.h>

#include "cli/client/view.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/cluster/describe_log_dirs.h"

Test(view, a_log_directory_has_the_old_and_the_new_keys)
{
    static const struct {
        bool is_full;
        int16_t error;
        const char *state, *health;
    } cases[] = {{false, KAFKA_NONE, "well", "healthy"},
                 {true, KAFKA_NONE, "full", "full"},
                 {true, KAFKA_KAFKA_STORAGE_ERROR, "KAFKA_STORAGE_ERROR", "offline"}};
    struct describe_log_dirs_response_partition p = {.is_future_key = true,
                                                     .waits_for_space = true};
    struct describe_log_dirs_response_topic t = {.name = slice_of_text("t"), .partitions = {&p, 1}};
    struct describe_log_dirs_response_result d = {.log_dir = slice_of_text("/d"),
                                                  .topics = {&t, 1}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        d.is_full = cases[i].is_full;
        d.error_code = cases[i].error;
        json_t *row = log_dir_row(1, &d);
        const json_t *move = json_array_get(json_object_get(row, "moving_here"), 0);
        cr_expect_str_eq(text_in(row, "state"), cases[i].state);
        cr_expect_str_eq(text_in(row, "health"), cases[i].health);
        cr_expect_str_eq(text_in(row, "folder"), "/d");
        cr_expect_str_eq(text_in(row, "directory"), "/d");
        cr_expect(flag_in(move, "waits_for_room") && flag_in(move, "waits_for_space"));
        json_decref(row);
    }
}

Test(view, a_broker_counts_under_replicated_partitions_under_both_keys)
{
    struct view v = {.partitions = json_pack("[{s:i, s:[ii], s:[i]}, {s:i, s:[ii], s:[i], s:[i]}]",
                                             "leader", 1, "replicas", 1, 2, "isr", 1, "leader", 1,
                                             "replicas", 1, 2, "isr", 1, "adding", 2)};
    json_t *broker = json_pack("{s:i}", "id", 1);
    view_count_partitions(&v, broker);
    cr_expect_eq(number_in(broker, "isr_short"), 1);
    cr_expect_eq(number_in(broker, "under_replicated"), 1);
    json_decref(broker);
    view_close(&v);
}
