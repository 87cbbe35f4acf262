#include "cli/schemas/cache.h"

#include <string.h>

#include "cli/base/clock.h"
#include "common/base/hash_table.h"

#define MEMORY_MAX_BYTES (256u << 20)
#define REFUSAL_MS 5000  /* A mirror may copy a schema after its first records. */
#define SUBJECT_SIZE 272 /* A topic's name, and "-value". */

struct schemas_cache_entry {
    struct entry_key {
        struct schema_id id;
        char subject[SUBJECT_SIZE];
    } key;
    struct resolved_schema schema; /* Without `parsed`, the registry has refused it. */
    int status;
    uint64_t retry_ms;
    char why[SCHEMA_WHY_SIZE];
    UT_hash_handle hh;
};

static void clear(struct schemas_cache *c)
{
    struct schemas_cache_entry *e = c->entries;
    HASH_CLEAR(hh, c->entries);
    for (struct schemas_cache_entry *next = NULL; e != NULL; e = next) {
        next = e->hh.next;
        resolved_close(&e->schema);
        free(e);
    }
    c->memory_bytes = 0;
}

static struct schemas_cache_entry *entry_of(struct schemas_cache *c, const struct schema_id *id,
                                            const char *subject)
{
    struct entry_key key = {.id = *id};
    struct schemas_cache_entry *e = NULL;
    size_t size = strnlen(subject, sizeof key.subject - 1);
    memcpy(key.subject, subject, size);
    size += sizeof key.id;
    HASH_FIND(hh, c->entries, &key, size, e);
    if (e == NULL) {
        if (c->memory_bytes > MEMORY_MAX_BYTES) clear(c);
        e = get_memory(sizeof *e);
        e->key = key;
        HASH_ADD(hh, c->entries, key, size, e);
        c->memory_bytes += sizeof *e;
    }
    return e;
}

const struct resolved_schema *schemas_cache_get(struct schemas_cache *c, const struct schema_id *id,
                                                const char *subject)
{
    const struct schemas_cache_entry *e = entry_of(c, id, subject);
    return e->schema.parsed != NULL ? &e->schema : NULL;
}

const struct resolved_schema *schemas_cache_find(struct schemas_cache *c,
                                                 const struct schema_id *id, const char *subject,
                                                 char why[SCHEMA_WHY_SIZE])
{
    struct schemas_cache_entry *e = entry_of(c, id, subject);
    if (e->schema.parsed != NULL) return &e->schema;
    if (clock_ms() >= e->retry_ms) {
        if (schemas_resolve(&c->client, id, subject, 0, &e->schema)) {
            c->memory_bytes += e->schema.parsed->memory_bytes;
            return &e->schema;
        }
        /* A wrong URL says nothing about the ID. Some registries lack the route for GUIDs. */
        bool is_no_route = c->client.status == 404 && c->client.code / 100 != 404 && !id->has_guid;
        e->status = is_no_route ? 0 : c->client.status;
        e->retry_ms = clock_ms() + REFUSAL_MS;
        (void)snprintf(e->why, sizeof e->why, "%s", c->client.cause);
    }
    c->client.status = e->status;
    memcpy(why, e->why, sizeof e->why);
    return NULL;
}

void schemas_cache_close(struct schemas_cache *c)
{
    clear(c);
    schemas_close(&c->client);
}
