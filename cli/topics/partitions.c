/* `jackdaw partitions`: shows and reassigns the replicas of partitions. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cli/base/args.h"
#include "cli/base/json.h"
#include "cli/base/partition_name.h"
#include "cli/base/table.h"
#include "cli/client/reach.h"
#include "cli/client/where.h"
#include "cli/topics/moves.h"
#include "cli/topics/recover.h"
#include "cli/verbs.h"

#define SIZES_TIMEOUT_MS 2000

struct partitions_options {
    struct where where;
    const char *to;
    bool wait;
    bool all;
    bool fewer;
    bool json;
    bool yes;
    const char *plan;
    int64_t timeout_s;
};

/* Finds the row of "orders-3". NULL: an error has been printed. */
static const json_t *find_partition(const struct view *v, const char *text)
{
    char *name = copy_text(text);
    const json_t *row = NULL;
    int32_t partition = 0;
    if (!partition_name_cut(name, &partition)) {
        fail("%s is not a partition: expected a topic and a number, as in orders-0", text);
    } else if ((row = view_partition(v, name, partition)) == NULL) {
        if (view_partition(v, text, 0) != NULL)
            fail("%s is a topic: expected one of its partitions, such as %s-0", text, text);
        else
            fail("there is no partition %s-%d; see `jackdaw topics describe`", name, partition);
    }
    free(name);
    return row;
}

static json_t *parse_ids(const char *text)
{
    struct strings parts = {0};
    json_t *ids = json_array();
    strings_list(&parts, text);
    size_t places = 1; /* An empty entry is an error and is not skipped. */
    for (const char *at = text; (at = strchr(at, ',')) != NULL; at++) places++;
    if (parts.count != places) {
        json_decref(ids);
        ids = NULL;
    }
    for (size_t i = 0; i < parts.count && ids != NULL; i++) {
        int64_t id = 0;
        if (number_of(parts.items[i], 0, INT32_MAX, &id)) {
            json_array_append_new(ids, json_integer(id));
            continue;
        }
        json_decref(ids);
        ids = NULL;
    }
    strings_close(&parts);
    return ids;
}

/* Submits the plan, waits if requested, and prints the result. Takes ownership of the plan. */
static int execute(const struct partitions_options *o, struct wire *w, json_t *plan)
{
    int status = moves_submit(w, plan, (uint32_t)o->timeout_s * 1000);
    if (status == EXIT_OK) print_plan(plan);
    if (status == EXIT_OK && o->wait) status = moves_wait(w, plan, o->timeout_s);
    if (status == EXIT_OK && o->wait) status = moves_check(w, plan);
    json_decref(plan);
    return status;
}

/* "--to 4" may be meant to replace only one of three replicas. */
static bool keeps_enough(const struct partitions_options *o, const json_t *row, const json_t *to)
{
    size_t now = json_array_size(json_object_get(row, "replicas")) -
                 json_array_size(json_object_get(row, "removing"));
    size_t then = json_array_size(to);
    if (o->fewer || then >= now) return true;
    fail("%s-%lld has %zu replicas and would have %zu: list all replicas in --to, or add --fewer "
         "to reduce the replication factor",
         text_in(row, "topic"), number_in(row, "partition"), now, then);
    return false;
}

static int move(const struct partitions_options *o, struct wire *w, const struct view *v,
                char **names, size_t count)
{
    json_t *to = o->to == NULL ? NULL : parse_ids(o->to), *plan = json_array();
    int status = EXIT_OK;
    if (to == NULL) {
        status = usage_error("partitions move: expected --to with broker IDs such as 1,2,3, the "
                             "preferred leader first");
    }
    for (size_t i = 0; i < count && status == EXIT_OK; i++) {
        const json_t *row = find_partition(v, names[i]);
        if (row == NULL || !keeps_enough(o, row, to)) status = EXIT_FAILED;
        if (row != NULL) json_array_append_new(plan, move_row(row, json_deep_copy(to)));
    }
    json_decref(to);
    if (status == EXIT_OK) return execute(o, w, plan);
    json_decref(plan);
    return status;
}

static int cancel(const struct partitions_options *o, struct wire *w, const struct view *v,
                  char **names, size_t count)
{
    json_t *plan = json_array();
    const json_t *row = NULL;
    size_t i = 0;
    int status = EXIT_OK;
    if (count == 0 && !o->all) {
        status = usage_error("partitions cancel: expected " PARTITION_EXPECTED ", or --all");
    }
    json_array_foreach(v->partitions, i, row)
    {
        if (o->all && is_moving(row)) json_array_append_new(plan, move_row(row, json_null()));
    }
    for (i = 0; i < count && status == EXIT_OK; i++) {
        row = find_partition(v, names[i]);
        if (row == NULL) status = EXIT_FAILED;
        if (row != NULL) json_array_append_new(plan, move_row(row, json_null()));
    }
    if (status == EXIT_OK) status = moves_submit(w, plan, (uint32_t)o->timeout_s * 1000);
    json_array_foreach(plan, i, row)
    {
        if (status != EXIT_OK) break;
        table_printf("%s-%lld: reassignment cancelled\n", text_in(row, "topic"),
                     number_in(row, "partition"));
    }
    if (status == EXIT_OK && i == 0) puts("no reassignments in progress");
    json_decref(plan);
    return status;
}

static void print_move(const json_t *row, int percent)
{
    char replicas[IDS_SIZE], isr[IDS_SIZE], adding[IDS_SIZE], removing[IDS_SIZE], next[IDS_SIZE];
    char progress[16] = "-";
    if (percent >= 0) snprintf(progress, sizeof progress, "%d %%", percent);
    table_printf("%-24s %-9lld %-6lld %-14s %-12s %-8s %-8s %-9s %s\n", text_in(row, "topic"),
                 number_in(row, "partition"), number_in(row, "leader"),
                 ids_text(row, "replicas", replicas), ids_text(row, "isr", isr),
                 ids_text(row, "adding", adding), ids_text(row, "removing", removing),
                 ids_text(row, "successor", next), progress);
}

/* Lists the running reassignments. */
static int moves(const struct partitions_options *o, struct wire *w, const struct view *v)
{
    json_t *brokers = NULL, *list = json_array();
    int rc = view_brokers(v, w, &brokers);
    json_t *sizes = view_sizes(brokers, SIZES_TIMEOUT_MS);
    size_t i = 0;
    json_t *row = NULL;
    json_array_foreach(v->partitions, i, row)
    {
        if (!is_moving(row)) continue;
        if (!o->json && json_array_size(list) == 0) {
            puts("TOPIC                    PARTITION LEADER REPLICAS       ISR          ADDING   "
                 "REMOVING SUCCESSOR PROGRESS");
        }
        int percent = move_percent(row, sizes);
        json_object_set_new(row, "percent", percent < 0 ? json_null() : json_integer(percent));
        json_array_append(list, row);
        if (!o->json) print_move(row, percent);
    }
    if (o->json) json_print(list);
    if (!o->json && json_array_size(list) == 0) puts("no reassignments in progress");
    json_decref(sizes);
    json_decref(brokers);
    json_decref(list);
    return rc == 0 ? EXIT_OK : fail("no broker answers: %s", wire_error_text(rc));
}

static int show_or_recover(const struct partitions_options *o, struct wire *w, const struct view *v,
                           char **names, size_t count)
{
    struct recover_options recover_options = {.yes = o->yes,
                                              .plan = o->plan,
                                              .json = o->json,
                                              .timeout_ms = (uint32_t)o->timeout_s * 1000};
    return recover(&recover_options, w, v, names, count);
}

enum action { MOVE, MOVES, CANCEL, RECOVER };

static const struct subcommand_row subcommands[] = {
    [MOVE] = {"move", 1, SIZE_MAX, PARTITION_EXPECTED},
    [MOVES] = {"moves", 0, 0, "no partition; `jackdaw partitions move` starts a reassignment"},
    [CANCEL] = {"cancel", 0, SIZE_MAX, PARTITION_EXPECTED},
    [RECOVER] = {"recover", 1, SIZE_MAX, "a topic or " PARTITION_EXPECTED},
};

static int run(struct partitions_options *o, size_t action, char **names, size_t count)
{
    if (action == MOVE || action == CANCEL || (action == RECOVER && o->yes))
        where_set_destructive(&o->where, "partitions", subcommands[action].name);
    char *bootstrap = reach_bootstrap(&o->where, o->timeout_s, REACH_RUNNING);
    if (bootstrap == NULL) return EXIT_FAILED;

    struct wire w;
    struct view v = {0};
    int status = EXIT_FAILED;
    wire_init(&w, bootstrap, (uint32_t)o->timeout_s * 1000);
    int rc = view_open(&v, &w, NULL, 0);
    if (rc != 0) {
        status = fail("no broker at %s answers: %s", bootstrap, wire_error_text(rc));
    } else if (action == MOVE) {
        status = move(o, &w, &v, names, count);
    } else if (action == CANCEL) {
        status = cancel(o, &w, &v, names, count);
    } else if (action == RECOVER) {
        status = show_or_recover(o, &w, &v, names, count);
    } else {
        status = moves(o, &w, &v);
    }
    view_close(&v);
    wire_close(&w);
    free(bootstrap);
    return status;
}

int verb_partitions(int argc, char **argv)
{
    struct partitions_options o = {.timeout_s = 600};
    const struct option_row rows[] = {
        ROW_BOOTSTRAP(&o.where),
        ROW_WHERE_DIR(&o.where),
        ROW_COMMAND_CONFIG(&o.where),
        OPT_TEXT("to", 0, &o.to, "1,2,3", "move: the new replicas, the preferred leader first",
                 .of = "move", .harmless = "moves"),
        OPT_FLAG("fewer", 0, &o.fewer, "move: allow a lower replication factor", .of = "move",
                 .harmless = EVERY),
        OPT_FLAG("wait", 0, &o.wait, "move: wait for completion and show progress", .of = "move",
                 .harmless = "cancel recover"),
        OPT_FLAG("all", 0, &o.all, "cancel: all reassignments in progress", .of = "cancel",
                 .harmless = "moves"),
        OPT_NUMBER("timeout", 0, &o.timeout_s, "SECONDS", 1, 1000000,
                   "timeout of requests and of --wait (default: 600)", .of = EVERY),
        OPT_FLAG("yes", 0, &o.yes, "recover: run the election (default: dry run)", .of = "recover",
                 .harmless = EVERY),
        OPT_TEXT("plan", 0, &o.plan, "PLAN",
                 "recover: fail if the state has changed since this plan was shown",
                 .of = "recover", .harmless = "moves"),
        OPT_FLAG("json", 0, &o.json, "moves, recover: print JSON", .of = "moves recover",
                 .harmless = EVERY),
    };
    size_t chosen = 0;
    const struct usage usage = {
        .verb = "partitions",
        .operands = "[move|moves|cancel|recover] [PARTITION...]",
        SUBCOMMANDS(subcommands, &chosen),
        .defaults = "moves",
        .summary =
            "Reassigns partitions to other brokers. The old replicas are removed when all new\n"
            "ones are in sync. Leadership moves without losing records.\n\n"
            "  moves                      list reassignments and their progress (default)\n"
            "  move PARTITION... --to 1,2,3\n"
            "                             start a reassignment\n"
            "  cancel PARTITION...        cancel it and keep the original replicas\n"
            "  recover TOPIC|PARTITION...\n"
            "                             show the replicas of leaderless partitions and the\n"
            "                             offsets at risk; with --yes, elect the replica with\n"
            "                             the most up-to-date log (an unclean election)\n\n"
            "A PARTITION is a topic and a number, such as orders-3.",
        ROWS(rows),
        .example = "jackdaw partitions move orders-3 --to 4,2,3 --wait",
        .statuses = "0 success, 1 rejected, cancelled or timed out, 2 usage error",
    };
    struct strings operands = {0};
    enum args_result result = args_parse(&usage, argc, argv, &operands);
    int status =
        result == ARGS_RUN ? run(&o, chosen, operands.items, operands.count) : args_status(result);
    strings_close(&operands);
    return status;
}
