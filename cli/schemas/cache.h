/* cache.h -- the schemas with which `consume` decodes and `produce` encodes, by their IDs. Only for
 * the main thread. */
#ifndef CLI_SCHEMAS_CACHE_H
#define CLI_SCHEMAS_CACHE_H

#include "cli/schemas/queries.h"

/* Zeroed memory is an empty cache. The caller opens the client. */
struct schemas_cache {
    struct schemas_client client;
    struct schemas_cache_entry *entries; /* By ID and subject. */
    size_t memory_bytes;
};

/* The schema is valid until the next call. NULL: see `why`, and client.status for whether the
 * registry has answered. `subject` selects the context of the ID. */
const struct resolved_schema *schemas_cache_find(struct schemas_cache *c,
                                                 const struct schema_id *id, const char *subject,
                                                 char why[SCHEMA_WHY_SIZE]);

/* The same without a request. NULL: the cache does not have it. */
const struct resolved_schema *schemas_cache_get(struct schemas_cache *c, const struct schema_id *id,
                                                const char *subject);

void schemas_cache_close(struct schemas_cache *c);

#endif
