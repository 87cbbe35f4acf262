/* move_file.h -- the reassignment file of Apache Kafka's tool. It has no state.
 *
 *   {"version": 1, "partitions": [{"topic": "orders", "partition": 0, "replicas": [1, 2]}]} */
#ifndef CLI_TOPICS_MOVE_FILE_H
#define CLI_TOPICS_MOVE_FILE_H

#include "cli/base/json.h"
#include "common/base/bytes.h"

/* Returns the entries of "partitions": each partition once, each with broker IDs. The
 * caller owns them. NULL: the text is invalid, and the caller frees *why. */
json_t *move_file_parse(struct slice text, char **why);

/* Returns the file for a plan of moves.h. The caller owns it. */
json_t *move_file_of(const json_t *plan);

#endif
