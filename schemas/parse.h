/* parse.h -- parses a schema of any language. Pure: any thread but a shard's. */
#ifndef SCHEMAS_PARSE_H
#define SCHEMAS_PARSE_H

#include "schemas/base/format.h"

/* Checks the limits of format.h. Returns 0, or -ERR_INVALID or -ERR_LIMIT with `why`. */
MUST_USE int parsed_schema_open(const struct schema_source *source, struct parsed_schema **out,
                                char why[SCHEMA_WHY_SIZE]);
void parsed_schema_close(struct parsed_schema *s); /* NULL is allowed. */

/* "AVRO", "JSON" and "PROTOBUF". An absent name is AVRO. */
const char *schema_type_name(enum schema_type type);
bool schema_type_of_name(struct slice name, enum schema_type *out);

#endif
