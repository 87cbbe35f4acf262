#include "cli/balance/show.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/table.h"
#include "cli/client/view.h"
#include "cli/client/where.h"
#include "cli/topics/progress.h"
#include "proto/config/key_names.h"

#define CELL_SIZE (2 * VALUE_TEXT_SIZE + 8)

static const char *plural(long long count)
{
    return count == 1 ? "" : "s";
}

static bool is(const json_t *state, const char *key, const char *value)
{
    return strcmp(text_in(state, key), value) == 0;
}

void balance_print_sums(const json_t *state)
{
    char size[VALUE_TEXT_SIZE], rate[VALUE_TEXT_SIZE], span[VALUE_TEXT_SIZE];
    long long running = number_in(state, "running_count") + number_in(state, "running_dir_count");
    long long planned = number_in(state, "planned_count");
    long long bytes = number_in(state, "running_bytes") + number_in(state, "planned_bytes");
    if (running + planned == 0) {
        puts(number_in(state, "planned_ms") > 0 ? "There is nothing to move."
                                                : "There is no plan yet.");
        return;
    }
    printf("%lld move%s in progress, %lld planned: %s", running, plural(running), planned,
           bytes > 0 ? value_of_size(bytes, size) : "nothing to copy");
    if (number_in(state, "estimate_ms") > 0)
        printf(", about %s at %s/s for each broker",
               progress_time(number_in(state, "estimate_ms") / 1000, span),
               value_of_size(number_in(state, "rate"), rate));
    puts(".");
}

void balance_print_unsolved(const json_t *state)
{
    size_t i = 0;
    const json_t *row = NULL;
    json_array_foreach(json_object_get(state, "unsolved"), i, row)
    {
        if (i == 0) puts("\nNo move can repair this:");
        table_printf("  %s\n", text_in(row, "text"));
    }
    long long slow = number_in(state, "too_slow_count");
    if (slow > 0)
        printf("\n%lld move%s cannot catch up with the producers at this rate: raise " BALANCER_RATE
               ", or use `jackdaw balance%s apply --throttle SIZE`.\n",
               slow, plural(slow), where_options());
}

static void print_reasons(const json_t *state)
{
    size_t i = 0;
    const json_t *row = NULL;
    json_array_foreach(json_object_get(state, "reasons"), i, row)
    {
        char size[VALUE_TEXT_SIZE];
        if (i == 0) puts("\nREASON       RUNNING  PLANNED  SIZE        CAUSE");
        table_printf(
            "%-12s %-8lld %-8lld %-11s %s\n", text_in(row, "reason"),
            number_in(row, "running_count"), number_in(row, "planned_count"),
            value_of_size(number_in(row, "running_bytes") + number_in(row, "planned_bytes"), size),
            text_in(row, "text"));
    }
}

static const char *measure_text(const char *key, long long value, char out[VALUE_TEXT_SIZE])
{
    if (value < 0) return "-";
    if (strcmp(key, "bytes") == 0 || strcmp(key, "traffic") == 0) return value_of_size(value, out);
    (void)snprintf(out, VALUE_TEXT_SIZE, "%lld%s", value,
                   strcmp(key, "disk_percentage") == 0 ? " %" : "");
    return out;
}

/* "12 -> 9", or "12" if it stays. */
static const char *change_text(const json_t *broker, const char *key, char out[CELL_SIZE])
{
    char texts[2][VALUE_TEXT_SIZE];
    const char *now = measure_text(key, number_in(json_object_get(broker, "now"), key), texts[0]);
    const char *after =
        measure_text(key, number_in(json_object_get(broker, "after"), key), texts[1]);
    bool stays = strcmp(now, after) == 0;
    (void)snprintf(out, CELL_SIZE, "%s%s%s", now, stays ? "" : " -> ", stays ? "" : after);
    return out;
}

static void print_brokers(const json_t *state)
{
    size_t i = 0;
    const json_t *b = NULL;
    json_array_foreach(json_object_get(state, "brokers"), i, b)
    {
        char cells[5][CELL_SIZE];
        if (i == 0)
            puts("\nBROKER RACK        STATE    REPLICAS     LEADERS      SIZE                   "
                 "DISK         TRAFFIC/S");
        table_printf("%-6lld %-11s %-8s %-12s %-12s %-22s %-12s %s\n", number_in(b, "broker_id"),
                     is(b, "rack", "") ? "-" : text_in(b, "rack"), text_in(b, "state"),
                     change_text(b, "replicas", cells[0]), change_text(b, "leaders", cells[1]),
                     change_text(b, "bytes", cells[2]), change_text(b, "disk_percentage", cells[3]),
                     change_text(b, "traffic", cells[4]));
    }
}

static void print_move(const json_t *move, const char *progress)
{
    char from[IDS_SIZE], to[IDS_SIZE], size[VALUE_TEXT_SIZE];
    char *name = format_text("%s-%lld", text_in(move, "topic"), number_in(move, "partition"));
    char *way =
        number_in(move, "to_dir") >= 0
            ? format_text("%s: disk %lld -> %lld", ids_text(move, "to", to),
                          number_in(move, "from_dir") + 1, number_in(move, "to_dir") + 1)
            : format_text("%s -> %s", ids_text(move, "from", from), ids_text(move, "to", to));
    table_printf("%-28s %-22s %-12s %-11s %s%s\n", name, way, text_in(move, "reason"),
                 value_of_size(number_in(move, "bytes"), size), progress,
                 flag_in(move, "is_too_slow") ? "; producers write faster than the rate" : "");
    free(way);
    free(name);
}

static void print_moves(const json_t *state)
{
    const json_t *running = json_object_get(state, "running"), *move = NULL;
    const json_t *planned = json_object_get(state, "planned");
    long long shown = (long long)(json_array_size(running) + json_array_size(planned));
    long long all =
        number_in(state, "running_match_count") + number_in(state, "planned_match_count");
    if (shown == 0) return;

    puts("\nPARTITION                    MOVE                   REASON       SIZE        PROGRESS");
    size_t i = 0;
    json_array_foreach(running, i, move)
    {
        char percent[32] = "running";
        double bytes = (double)number_in(move, "bytes");
        if (bytes > 0)
            (void)snprintf(percent, sizeof percent, "%d %%",
                           (int)((double)number_in(move, "copied_bytes") * 100 / bytes));
        print_move(move, percent);
    }
    json_array_foreach(planned, i, move) print_move(move, "planned");
    if (all > shown) printf("... and %lld more (--limit N)\n", all - shown);
}

static void print_next_step(const json_t *state)
{
    bool has_plan = number_in(state, "planned_count") > 0;
    bool runs_alone = is(state, "mode", "on") || flag_in(state, "is_applying");
    if (flag_in(state, "is_paused"))
        printf("\nNo move begins until `jackdaw balance%s resume`.\n", where_options());
    else if (has_plan && !runs_alone)
        printf("\nNothing moves by itself in this mode. `jackdaw balance%s apply --wait` carries "
               "out the plan.\n",
               where_options());
}

void balance_print(const json_t *state)
{
    table_printf("Mode: %s%s. State: %s%s%s\n", text_in(state, "mode"),
                 flag_in(state, "is_applying") ? ", and a user applies the plan" : "",
                 text_in(state, "state"), is(state, "why", "") ? "." : ": ", text_in(state, "why"));
    balance_print_sums(state);
    print_reasons(state);
    print_brokers(state);
    print_moves(state);
    balance_print_unsolved(state);
    print_next_step(state);
}
