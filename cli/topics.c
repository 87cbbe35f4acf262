#include "cli/topics.h"

#include <stdlib.h>

#include "cli/args.h"
#include "cli/reach.h"
#include "cli/verbs.h"

struct subcommand {
    const char *name;
    int (*run)(const struct topics_options *o, const char *bootstrap, char **names, size_t count);
    size_t name_count_min;
};

static const struct subcommand subcommands[] = {
    {"list", topics_list, 0},       {"describe", topics_describe, 0}, {"create", topics_create, 1},
    {"delete", topics_delete, 1},   {"undelete", topics_undelete, 1}, {"purge", topics_purge, 1},
    {"partitions", topics_grow, 1}, {"elect", topics_elect, 0},
};

static int dispatch(struct topics_options *o, const struct strings *operands)
{
    const char *name = operands->count > 0 ? operands->items[0] : (o->watch ? "describe" : "list");
    const struct subcommand *verb = SUBCOMMAND_OF("topics", name, subcommands);
    if (verb == NULL) return EXIT_USAGE;
    size_t count = operands->count > 0 ? operands->count - 1 : 0;
    if (count < verb->name_count_min) return usage_error("topics %s: expected a topic name", name);

    bool validates = verb->run == topics_create || verb->run == topics_grow;
    bool is_read_only = verb->run == topics_list || verb->run == topics_describe;
    if (o->validate_only && !validates && !is_read_only)
        return usage_error("topics %s: --validate-only requires create or partitions", name);
    if (o->watch && verb->run != topics_describe)
        return usage_error("topics %s: --watch requires describe", verb->name);
    if (o->watch && o->json)
        return usage_error("topics describe: --watch cannot be used with --json");
    char *bootstrap = reach_bootstrap(&o->where, o->timeout_s, REACH_STARTING);
    if (bootstrap == NULL) return EXIT_FAILED;
    char **topics = count > 0 ? operands->items + 1 : NULL;
    int status = verb->run(o, bootstrap, topics, count);
    free(bootstrap);
    return status;
}

static const char summary[] =
    "Creates, describes and deletes topics.\n\n"
    "  list [--deleted]     list topic names (default)\n"
    "  describe [TOPIC...]  show leader, leader epoch, replicas, in-sync and eligible replicas\n"
    "  create TOPIC...      create topics and wait until every broker knows them\n"
    "  delete TOPIC...      delete topics; final after file.delete.delay.ms (default: 1 minute)\n"
    "  undelete TOPIC...    restore deleted topics with their IDs, configuration and records\n"
    "  purge TOPIC...       remove deleted topics permanently and free their space now\n"
    "  partitions TOPIC...  increase the partition count to --partitions N\n"
    "  elect [TOPIC...]     elect the preferred leaders, if they are in sync";

int verb_topics(int argc, char **argv)
{
    struct topics_options o = {
        .partitions = -1, .replication_factor = -1, .partition = -1, .timeout_s = 30};
    o.where.properties = &o.extra;
    const struct option_row rows[] = {
        ROW_BOOTSTRAP(&o.where),
        ROW_WHERE_DIR(&o.where),
        ROW_COMMAND_CONFIG(&o.where),
        OPT_NUMBER("partitions", 'p', &o.partitions, "N", 1, 100000,
                   "create: partition count (default: the cluster's); partitions: the new total"),
        OPT_NUMBER("replication-factor", 'r', &o.replication_factor, "N", 1, 1000,
                   "create: replicas per partition (default: the cluster's)"),
        OPT_LIST("config", 'c', &o.configs, "KEY=VALUE",
                 "create: a setting of the topic; may be repeated"),
        OPT_TEXT("assignment", 0, &o.assignment, "1:2:3,2:3:1",
                 "create: replicas of each partition, the preferred leader first"),
        OPT_FLAG("if-not-exists", 0, &o.if_not_exists,
                 "create: succeed if the topic already exists"),
        OPT_FLAG("validate-only", 0, &o.validate_only,
                 "create, partitions: validate the request without applying it"),
        OPT_NUMBER("partition", 0, &o.partition, "N", 0, INT32_MAX,
                   "elect: only this partition (default: all)"),
        OPT_FLAG("unclean", 0, &o.unclean,
                 "elect: allow an out-of-sync replica as a last resort; records may be lost"),
        OPT_FLAG("deleted", 0, &o.deleted,
                 "list: show restorable deleted topics and the time left"),
        OPT_FLAG("id", 0, &o.by_id, "undelete, purge: the arguments are topic IDs"),
        OPT_FLAG("replace", 0, &o.replaces, "undelete: delete a newer topic with the same name"),
        OPT_FLAG("watch", 'w', &o.watch,
                 "describe: refresh on every change; in a pipe, print one line per change"),
        OPT_NUMBER("for", 0, &o.for_s, "SECONDS", 1, 1000000,
                   "duration of --watch (default: until interrupted)"),
        OPT_NUMBER("timeout", 0, &o.timeout_s, "SECONDS", 1, 3600, "request timeout (default: 30)"),
        OPT_FLAG("json", 0, &o.json, "list, describe: print JSON"),
        OPT_LIST("property", 'X', &o.extra, "KEY=VALUE",
                 "a property of librdkafka; may be repeated"),
    };
    const struct usage usage = {
        .verb = "topics",
        .operands = "[list|describe|create|delete|undelete|purge|partitions|elect] [TOPIC...]",
        .operand_max = SIZE_MAX,
        .summary = summary,
        ROWS(rows),
        .example = "jackdaw topics create orders --partitions 6 --config min.insync.replicas=2\n"
                   "  jackdaw topics describe orders --watch",
        .statuses = "0 success, 1 rejected, no such topic or no response, 2 usage error",
    };
    struct strings operands = {0};
    enum args_result result = args_parse(&usage, argc, argv, &operands);
    int status = result == ARGS_RUN ? dispatch(&o, &operands) : args_status(result);
    strings_close(&operands);
    strings_close(&o.configs);
    strings_close(&o.extra);
    return status;
}
