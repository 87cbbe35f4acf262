/* regex.h -- the regular expressions of a schema. One thread at a time.
 *
 * A schema may have any expression that Java compiles. RE2 compiles one when it is first needed in
 * a comparison or validation, so a parsed schema stays small and immutable.
 */
#ifndef SCHEMAS_JSON_REGEX_H
#define SCHEMAS_JSON_REGEX_H

#include "common/base/bytes.h"

struct json_regex_cache {
    struct json_regex *table;
    const char *why; /* Of the last JSON_REGEX_UNSUPPORTED. */
};

enum json_regex_result { JSON_REGEX_NOT_FOUND, JSON_REGEX_FOUND, JSON_REGEX_UNSUPPORTED };

/* Adds the cost to `steps`, and does not search if they then exceed `steps_max`. The expression's
 * bytes must outlive the cache. */
enum json_regex_result json_regex_search(struct json_regex_cache *cache, struct slice expression,
                                         struct slice text, uint64_t *steps, uint64_t steps_max);
void json_regex_cache_close(struct json_regex_cache *cache);

/* Finds the usual errors of syntax. An expression that fails is invalid in Java, too. */
bool json_regex_is_valid(struct slice expression);

#endif
