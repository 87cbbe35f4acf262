/* reset_plan.h -- reads the partitions of a reset from operands, or their offsets from a CSV file.
 * The file comes from kafka-consumer-groups --export or from a spreadsheet. `groups` calls it on
 * the main thread and owns the plan.
 *
 * A line is TOPIC,PARTITION,OFFSET or GROUP,TOPIC,PARTITION,OFFSET. The first line may name the
 * columns, which then have that order. Unknown names stand for the columns that remain. If a
 * partition occurs more than once, the last line counts. */
#ifndef CLI_GROUPS_RESET_PLAN_H
#define CLI_GROUPS_RESET_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#include "cli/base/partition_name.h"
#include "common/base/hash_table.h"

#define RESET_PARTITIONS_MAX 100000
#define RESET_LINE_MAX_BYTES (128u << 10)
#define RESET_FILE_MAX_BYTES (64u << 20)

struct reset_row {
    char *topic;
    int32_t partition;
    int64_t offset;
    UT_hash_handle hh;
    char key[]; /* "PARTITION TOPIC" */
};

/* A uthash, in the order in which the partitions first occur. NULL is empty. */
struct reset_plan {
    struct reset_row *rows;
};

/* Reads the lines for `group` from a file. `name` is its name in messages. False: it is invalid or
 * exceeds a limit, and an error has been printed. */
bool reset_plan_read(struct reset_plan *p, int fd, const char *name, const char *group);

/* Adds the partitions of a topic, or those that the operand names, with an offset of -1. False: an
 * error has been printed. */
bool reset_plan_add_operand(struct reset_plan *p, const char *operand, struct topic_lookup topics);

/* Orders the rows by topic and partition. */
void reset_plan_sort(struct reset_plan *p);

/* Adds a partition, or changes its offset. */
void reset_plan_set(struct reset_plan *p, const char *topic, int32_t partition, int64_t offset);

void reset_plan_close(struct reset_plan *p);

#endif
