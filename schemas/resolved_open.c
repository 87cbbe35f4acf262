/* The part of resolved.h that links the parsers. A controller has only the rest. */
#include <stdio.h>

#include "schemas/base/json_tree.h"
#include "schemas/parse.h"
#include "schemas/resolved.h"

static bool read_source(struct region *region, const struct json_node *root,
                        struct schema_source *out)
{
    const struct json_node *list = json_node_get(root, "imports");
    if (!json_node_is(list, JSON_KIND_ARRAY)) return false;

    struct schema_import *imports = region_take(region, list->count, sizeof *imports);
    for (uint32_t i = 0; i < list->count; i++) {
        imports[i].name = json_node_string(json_node_get(&list->items[i], "name"));
        imports[i].text = json_node_string(json_node_get(&list->items[i], "schema"));
        if (imports[i].name.data == NULL || imports[i].text.data == NULL) return false;
    }
    *out = (struct schema_source){.text = json_node_string(json_node_get(root, "schema")),
                                  .imports = imports,
                                  .import_count = list->count,
                                  .is_stored = true};
    return out->text.data != NULL &&
           schema_type_of_name(json_node_string(json_node_get(root, "schemaType")), &out->type);
}

int resolved_open(struct resolved_schema *s, struct slice body, char why[SCHEMA_WHY_SIZE])
{
    struct region region = {0};
    struct schema_source source;
    int64_t id = 0;
    int rc = -ERR_MALFORMED;
    *s = (struct resolved_schema){0};
    const struct json_node *root = json_tree_parse(&region, body, 0, why);
    if (json_node_integer(json_node_get(root, "id"), &id) && id >= 0 && id <= INT32_MAX &&
        guid_from_text(json_node_string(json_node_get(root, "guid")), &s->guid) &&
        read_source(&region, root, &source)) {
        s->id = (int32_t)id;
        rc = parsed_schema_open(&source, &s->parsed, why);
    } else {
        (void)snprintf(why, SCHEMA_WHY_SIZE, "the response of the registry is malformed");
    }
    region_close(&region);
    return rc;
}

void resolved_close(struct resolved_schema *s)
{
    parsed_schema_close(s->parsed);
    *s = (struct resolved_schema){0};
}
