/* schema_keys.h -- the keys for schemas among those of topics (topic_configs.h). */
#ifndef PROTO_CONFIG_SCHEMA_KEYS_H
#define PROTO_CONFIG_SCHEMA_KEYS_H

#include <stdbool.h>
#include <string.h>

#define TOPIC_SCHEMA_CONTEXT "confluent.schema.validation.context.name"

/* Only _schemas has it, after a loss of its records (DESIGN 18.4). It is listed only if it is set.
 */
#define TOPIC_REGISTRY_LOSS "registry.loss.time.ms"

static inline bool is_schema_key(const char *name)
{
    return strstr(name, ".schema.") != NULL || strstr(name, ".subject.") != NULL ||
           strcmp(name, TOPIC_REGISTRY_LOSS) == 0;
}

#endif
