/* operands.h -- reads the changes of `configs set` and `configs delete` from operands and files. No
 * message has a value. */
#ifndef CLI_CONFIGS_OPERANDS_H
#define CLI_CONFIGS_OPERANDS_H

#include "cli/base/json.h"
#include "cli/base/text.h"
#include "common/base/err.h"

/* Each adds {key: value} to `changes`, and returns an exit status. The value of a deletion is null.
 * `path` may be NULL, or "-" for standard input. */
MUST_USE int operands_to_set(const struct strings *operands, const char *path, json_t *changes);
MUST_USE int operands_to_delete(const struct strings *operands, json_t *changes);

#endif
