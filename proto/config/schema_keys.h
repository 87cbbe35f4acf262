/* schema_keys.h -- the keys of schema validation among those of topics (topic_configs.h). */
#ifndef PROTO_CONFIG_SCHEMA_KEYS_H
#define PROTO_CONFIG_SCHEMA_KEYS_H

#include <stdbool.h>
#include <string.h>

#define TOPIC_SCHEMA_CONTEXT "confluent.schema.validation.context.name"

static inline bool is_schema_key(const char *name)
{
    return strstr(name, ".schema.") != NULL || strstr(name, ".subject.") != NULL;
}

#endif
