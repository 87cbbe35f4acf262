/* trim_file.h -- parses the JSON file of Apache's kafka-delete-records. It does no I/O. */
#ifndef CLI_TOPICS_TRIM_FILE_H
#define CLI_TOPICS_TRIM_FILE_H

#include "cli/base/json.h"

#define TRIM_TO_END (-1) /* As an offset: the high watermark. */

/* Parses {"version": 1, "partitions": [{"topic": "a", "partition": 0, "offset": 5}]} into
 * {topic: {partition: offset}}. NULL: *why has the cause. The caller frees either. */
json_t *trim_file_parse(const char *text, char **why);

#endif
