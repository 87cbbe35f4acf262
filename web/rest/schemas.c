/* Parsed schemas for exchanges. The key of the cache is the hash of the registry's response, so a
 * user gets only what the registry has just sent for that user, and no entry becomes stale. */
#include <stdio.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "schemas/base/json_tree.h"
#include "web/rest/rest.h"

#define CACHE_MAX_BYTES (16u * 1024 * 1024)   /* Entries that are in use stay beyond it. */
#define LOOKUPS_MAX_BYTES (64u * 1024 * 1024) /* Of one exchange. */
#define KEY_SIZE 32

struct cached_schema {
    UT_hash_handle hh;
    uint8_t key[KEY_SIZE];
    const struct web_applications *parsers;
    uint32_t user_count;
    size_t size_bytes;
    struct region region;
    struct slice body; /* In the region. */
    struct schema_lookup result;
    struct resolved_schema schema;
};

struct lookup_entry {
    struct slice target;
    const struct schema_lookup *result;
    struct cached_schema *cached; /* NULL: the registry has refused. */
};

struct schema_lookups {
    struct exchange_part part;
    struct region region;
    size_t size_bytes;
    uint32_t count; /* The entry after them may be in progress. */
    struct lookup_entry entries[SCHEMA_LOOKUPS_MAX];
    struct cached_schema *parsing;
    exchange_fn *then;
};

/* ---- The cache. ---- */

static void free_cached(struct cached_schema *s)
{
    if (s == NULL) return;

    s->parsers->close_schema(&s->schema);
    region_close(&s->region);
    free(s);
}

static void shrink(struct web *w, size_t size_max)
{
    for (struct cached_schema *s = w->schemas, *next; s != NULL && w->schema_bytes > size_max;
         s = next) {
        next = s->hh.next;
        if (s->user_count > 0) continue;
        w->schema_bytes -= s->size_bytes;
        HASH_DEL(w->schemas, s);
        free_cached(s);
    }
}

void rest_close_schemas(struct web *w)
{
    shrink(w, 0);
    CHECK(w->schemas == NULL);
}

static void close_lookups(struct web *w, struct exchange_part *part)
{
    struct schema_lookups *l = (struct schema_lookups *)(void *)part;
    for (uint32_t i = 0; i < l->count; i++) {
        if (l->entries[i].cached != NULL) l->entries[i].cached->user_count--;
    }
    free_cached(l->parsing);
    region_close(&l->region);
    shrink(w, CACHE_MAX_BYTES);
}

/* Completes the lookup if the cache has the key. */
static bool take_cached(struct web *w, struct schema_lookups *l, const uint8_t key[KEY_SIZE])
{
    struct cached_schema *s;
    HASH_FIND(hh, w->schemas, key, KEY_SIZE, s);
    if (s == NULL) return false;

    HASH_DEL(w->schemas, s);
    HASH_ADD(hh, w->schemas, key, KEY_SIZE, s);
    s->user_count++;
    l->size_bytes += s->size_bytes;
    l->entries[l->count].cached = s;
    l->entries[l->count++].result = &s->result;
    return true;
}

/* ---- Lookups. ---- */

static void parse(struct exchange *x)
{
    struct cached_schema *s = x->lookups->parsing;
    char why[JSON_TREE_WHY_SIZE];
    s->result.code = 42201; /* Confluent's code for an invalid schema. */
    if (s->parsers->open_schema(&s->schema, s->body, s->result.why) == 0) {
        const struct json_node *root = json_tree_parse(&s->region, s->body, 0, why);
        s->result = (struct schema_lookup){.schema = &s->schema,
                                           .subjects = json_node_get(root, "subjects")};
        s->size_bytes = s->schema.parsed->memory_bytes;
    }
    s->size_bytes += sizeof *s + s->region.size_bytes;
}

static void on_parsed(struct web *w, struct exchange *x)
{
    struct schema_lookups *l = x->lookups;
    struct cached_schema *s = l->parsing;
    l->parsing = NULL;
    if (take_cached(w, l, s->key)) {
        free_cached(s); /* Another exchange was faster. */
    } else {
        HASH_ADD(hh, w->schemas, key, KEY_SIZE, s);
        w->schema_bytes += s->size_bytes;
        CHECK(take_cached(w, l, s->key));
    }
    l->then(w, x);
}

static void add_refusal(struct schema_lookups *l, int status, struct slice body)
{
    struct schema_lookup *result = region_take(&l->region, 1, sizeof *result);
    json_t *json = json_loadb((const char *)body.data, body.size, 0, NULL);
    json_int_t code = json_integer_value(json_object_get(json, "error_code"));
    const char *message = json_string_value(json_object_get(json, "message"));
    result->code = code / 100 == status ? (int)code : status;
    (void)snprintf(result->why, sizeof result->why, "%s",
                   message != NULL ? message : http_status_text(status));
    json_decref(json);
    l->entries[l->count++].result = result;
}

static void on_resolved(struct web *w, struct exchange *x, int status, struct slice body)
{
    struct schema_lookups *l = x->lookups;
    if (status != 200) {
        add_refusal(l, status, body);
        l->then(w, x);
        return;
    }
    uint8_t key[KEY_SIZE];
    crypto_digest(CRYPTO_SHA_256, body, key);
    if (take_cached(w, l, key)) {
        l->then(w, x);
        return;
    }
    struct cached_schema *s = l->parsing = zeroed(sizeof *s);
    memcpy(s->key, key, sizeof key);
    s->parsers = w->options->applications;
    s->body = region_copy(&s->region, body);
    exchange_run_job(w, x, parse, on_parsed);
}

const struct schema_lookup *web_schema_of(const struct exchange *x, struct slice target)
{
    static const struct schema_lookup too_many = {
        .code = 413, .why = "the request needs too many schemas, or too large ones"};
    const struct schema_lookups *l = x->lookups;
    if (l == NULL) return NULL;

    for (uint32_t i = 0; i < l->count; i++) {
        if (slice_equal(l->entries[i].target, target)) return l->entries[i].result;
    }
    return l->count == SCHEMA_LOOKUPS_MAX || l->size_bytes > LOOKUPS_MAX_BYTES ? &too_many : NULL;
}

void web_schema_look_up(struct web *w, struct exchange *x, struct slice target, exchange_fn *then)
{
    static const struct schema_lookup no_parser = {
        .code = 404, .why = "a controller decodes no records; open the page of a broker"};
    CHECK(web_schema_of(x, target) == NULL);

    if (x->lookups == NULL) x->lookups = exchange_add_part(x, sizeof *x->lookups, close_lookups);
    struct schema_lookups *l = x->lookups;
    l->entries[l->count].target = region_copy(&l->region, target);
    l->then = then;
    if (w->options->applications != NULL) {
        web_registry_call(w, x, HTTP_GET, target, (struct slice){0}, on_resolved);
    } else {
        l->entries[l->count++].result = &no_parser;
        then(w, x);
    }
}
