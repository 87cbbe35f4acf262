/* `jackdaw log`: shows the files of partitions, and removes corrupt batches. */
#include <string.h>

#include "cli/args.h"
#include "cli/log_dump.h"
#include "cli/log_repair.h"
#include "cli/verbs.h"
#include "common/check.h"

static int dump(const struct strings *paths, bool summary_only, bool prints_records)
{
    struct log_dump d = {.prints_batches = !summary_only || prints_records,
                         .prints_records = prints_records};
    int status = EXIT_OK;
    for (size_t i = 1; i < paths->count; i++) {
        if (log_dump_path(&d, paths->items[i])) continue;
        status = fail("%s: not a partition file or directory", paths->items[i]);
    }
    return d.error_count > 0 ? EXIT_FAILED : status;
}

int verb_log(int argc, char **argv)
{
    bool summary_only = false, prints_records = false, yes = false;
    const struct option_row rows[] = {
        OPT_FLAG("records", 'r', &prints_records,
                 "dump: also print the records of uncompressed batches"),
        OPT_FLAG("summary", 's', &summary_only, "dump: print only errors and one line per file"),
        OPT_FLAG("yes", 0, &yes, "repair: apply the changes"),
    };
    const struct usage usage = {
        .verb = "log",
        .operands = "dump FILE|DIR... | repair DIR",
        .operand_min = 2,
        .operand_max = SIZE_MAX,
        .summary =
            "Inspects and repairs the files of a partition.\n\n"
            "  dump FILE|DIR...  Print and verify segments (.log), truncated data (.kept),\n"
            "                    indexes (.index, .timeindex, .txnindex), producer snapshots\n"
            "                    (.snapshot) and leader-epoch-checkpoint. Read-only; the broker\n"
            "                    may run.\n"
            "  repair DIR        Repair a partition that is offline because of corrupt batches\n"
            "                    or missing segments. Prints what would be lost; --yes removes\n"
            "                    the corrupt batches. Other records keep their offsets. Stop\n"
            "                    the broker first. If another replica is in sync, the broker\n"
            "                    repairs the log automatically and this is not needed.",
        ROWS(rows),
        .example = "jackdaw log dump --summary jackdaw-data/broker-1/data/orders-0",
        .statuses = "0 the log is valid or was repaired, 1 errors found, 2 usage error",
    };
    struct strings operands = {0};
    enum args_result result = args_parse(&usage, argc, argv, &operands);
    int status = result == ARGS_RUN ? EXIT_USAGE : args_status(result);
    static const char *const subcommands[] = {"dump", "repair"};
    if (result != ARGS_RUN || SUBCOMMAND_OF("log", operands.items[0], subcommands) == NULL) {
        MAYBE(result == ARGS_RUN);
    } else if (strcmp(operands.items[0], "dump") == 0) {
        status = dump(&operands, summary_only, prints_records);
    } else if (operands.count > 2) {
        status = usage_error("log repair: expected exactly one directory");
    } else {
        status = log_repair(operands.items[1], yes);
    }
    strings_close(&operands);
    return status;
}
