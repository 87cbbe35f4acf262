/* Writes a schema like Schema.toString() of Apache Avro.
 *
 * The normalized form sorts aliases, properties and the members of their values. A valid logical
 * type comes before the other properties. A default takes the form of its type. Empty docs of
 * named types are left out, and "error" becomes "record".
 */
#include <stdlib.h>

#include "common/base/check.h"
#include "common/text/text.h"
#include "schemas/avro/types.h"
#include "schemas/base/numbers.h"

struct printer {
    struct writer *out;
    bool normalizes;
    bool resolves;
    bool *is_written; /* By the ID of a name's first definition. */
    uint32_t depth;
};

static void write_key(struct printer *p, const char *key)
{
    write_text(p->out, ",\"");
    write_text(p->out, key);
    write_text(p->out, "\":");
}

static void write_string_member(struct printer *p, const char *key, struct slice value)
{
    if (value.data == NULL) return;

    write_key(p, key);
    json_tree_write_string(p->out, value);
}

/* ---- Properties. ---- */

static bool is_valid_decimal(const struct avro_type *t, int64_t *scale)
{
    int64_t precision, precision_max = INT32_MAX;
    const struct json_node *given = json_node_get(t->json, "scale");
    if (!json_node_integer(json_node_get(t->json, "precision"), &precision)) return false;
    if (given != NULL && !json_node_integer(given, scale)) return false;

    if (t->kind == AVRO_FIXED) /* log10(2) digits for each bit but the sign. */
        precision_max = ((int64_t)t->size_bytes * 8 - 1) * 301029995 / 1000000000;
    return precision > 0 && precision <= precision_max && *scale >= 0 && *scale <= precision;
}

/* Returns how many of "logicalType", "precision" and "scale" describe a valid logical type. */
static uint32_t count_logical_properties(const struct avro_type *t)
{
    /* clang-format off */
    static const struct {
        const char *name;
        enum avro_kind kind;
        uint32_t size_bytes; /* 0: any. */
    } TYPES[] = {
        {"decimal", AVRO_BYTES, 0},         {"decimal", AVRO_FIXED, 0},
        {"big-decimal", AVRO_BYTES, 0},     {"duration", AVRO_FIXED, 12},
        {"uuid", AVRO_STRING, 0},           {"uuid", AVRO_FIXED, 16},
        {"date", AVRO_INT, 0},              {"time-millis", AVRO_INT, 0},
        {"time-micros", AVRO_LONG, 0},
        {"timestamp-millis", AVRO_LONG, 0}, {"local-timestamp-millis", AVRO_LONG, 0},
        {"timestamp-micros", AVRO_LONG, 0}, {"local-timestamp-micros", AVRO_LONG, 0},
        {"timestamp-nanos", AVRO_LONG, 0},  {"local-timestamp-nanos", AVRO_LONG, 0},
    };
    /* clang-format on */
    static const char *const CONFLICTS[] = {"avro.java.string", "java-class", "java-key-class",
                                            "java-element-class"};
    struct slice name = json_node_string(json_node_get(t->json, "logicalType"));
    for (size_t i = 0; i < sizeof CONFLICTS / sizeof *CONFLICTS; i++) {
        if (json_node_is(json_node_get(t->json, CONFLICTS[i]), JSON_KIND_STRING)) return 0;
    }
    for (size_t i = 0; i < sizeof TYPES / sizeof *TYPES; i++) {
        if (TYPES[i].kind != t->kind || !json_text_is(name, TYPES[i].name)) continue;
        if (!json_text_is(name, "decimal"))
            return TYPES[i].size_bytes == 0 || TYPES[i].size_bytes == t->size_bytes;

        int64_t scale = 0;
        if (is_valid_decimal(t, &scale)) return scale != 0 ? 3 : 2;
    }
    return 0;
}

static void write_property(struct printer *p, const struct json_node *property)
{
    write_u8(p->out, ',');
    json_tree_write_string(p->out, property->name);
    write_u8(p->out, ':');
    json_node_write(property, p->normalizes, p->out);
}

/* `t` is NULL for a field. */
static void write_properties(struct printer *p, const struct avro_type *t,
                             const struct json_node *json)
{
    static const char *const LOGICAL[] = {"logicalType", "precision", "scale"};
    uint32_t logical_count = p->normalizes && t != NULL ? count_logical_properties(t) : 0;
    for (uint32_t k = 0; k < logical_count; k++) write_property(p, json_node_get(json, LOGICAL[k]));

    for (uint32_t i = 0; i < json->count; i++) {
        const struct json_node *item = &json->items[p->normalizes ? json->sorted[i] : i];
        bool is_due = avro_is_property(t, item->name);
        for (uint32_t k = 0; k < logical_count; k++)
            is_due &= !json_text_is(item->name, LOGICAL[k]);
        if (is_due) write_property(p, item);
    }
}

static bool has_properties(const struct avro_type *t)
{
    for (uint32_t i = 0; i < t->json->count; i++) {
        if (avro_is_property(t, t->json->items[i].name)) return true;
    }
    return false;
}

/* ---- Normalized defaults. ---- */

static bool has_form_of(const struct avro_type *t, const struct json_node *value)
{
    enum avro_kind kind = t->kind;
    switch (value->kind) {
    case JSON_KIND_NUMBER:
        if (kind == AVRO_INT || kind == AVRO_LONG) return number_is_integer(value->text);
        return kind == AVRO_FLOAT || kind == AVRO_DOUBLE;
    case JSON_KIND_STRING:
        return kind == AVRO_STRING || kind == AVRO_ENUM || kind == AVRO_BYTES || kind == AVRO_FIXED;
    case JSON_KIND_ARRAY: return kind == AVRO_ARRAY;
    case JSON_KIND_OBJECT: return kind == AVRO_MAP || kind == AVRO_RECORD;
    case JSON_KIND_NULL:
    case JSON_KIND_FALSE:
    case JSON_KIND_TRUE: break;
    }
    return false;
}

/* Returns the type or its first branch that has values of this form, or NULL. */
static const struct avro_type *type_of_value(const struct avro_type *t,
                                             const struct json_node *value)
{
    if (t == NULL || t->kind != AVRO_UNION) return t != NULL && has_form_of(t, value) ? t : NULL;

    const struct avro_candidates *c = t->candidates;
    for (uint32_t i = 0; i < (c != NULL ? c->first_count : t->count); i++) {
        const struct avro_type *branch = c != NULL ? c->firsts[i] : t->children[i];
        if (has_form_of(branch, value)) return branch;
    }
    return NULL;
}

/* A character that is no byte becomes "?". */
static void write_bytes_default(struct printer *p, struct slice text)
{
    struct writer copy = writer_with(text.size + 1);
    for (const uint8_t *at = text.data, *end = at + text.size; at < end;) {
        const uint8_t *start = at;
        bool is_byte = text_next_character(&at, end) <= 0xff;
        write_slice(&copy, is_byte ? slice_of(start, (size_t)(at - start)) : slice_of_text("?"));
    }
    json_tree_write_string(p->out, slice_or_empty(writer_slice(&copy)));
    writer_close(&copy);
}

static void write_value(struct printer *p, const struct avro_type *t,
                        const struct json_node *value);

static void write_items(struct printer *p, const struct avro_type *t, const struct json_node *value)
{
    bool is_array = t->kind == AVRO_ARRAY;
    write_u8(p->out, is_array ? '[' : '{');
    for (uint32_t i = 0; i < value->count; i++) {
        const struct json_node *item = &value->items[is_array ? i : value->sorted[i]];
        uint32_t child = t->kind == AVRO_RECORD ? name_list_find(&t->members, item->name) : 0;
        if (i > 0) write_u8(p->out, ',');
        if (!is_array) {
            json_tree_write_string(p->out, item->name);
            write_u8(p->out, ':');
        }
        write_value(p, child != NAME_LIST_NONE ? t->children[child] : NULL, item);
    }
    write_u8(p->out, is_array ? ']' : '}');
}

static void write_value(struct printer *p, const struct avro_type *t, const struct json_node *value)
{
    t = type_of_value(t, value);
    enum avro_kind kind = t != NULL ? t->kind : AVRO_NULL;
    if (kind == AVRO_ARRAY || kind == AVRO_MAP || kind == AVRO_RECORD) {
        write_items(p, t, value);
    } else if (kind == AVRO_BYTES || kind == AVRO_FIXED) {
        write_bytes_default(p, value->text);
    } else if (kind == AVRO_FLOAT || kind == AVRO_DOUBLE) {
        char buffer[NUMBER_TEXT_SIZE];
        double number;
        CHECK(number_from_text(value->text, false, &number));
        if (kind == AVRO_FLOAT) number = (float)number;
        write_slice(p->out, number_to_text(number, kind == AVRO_FLOAT, buffer));
    } else {
        json_node_write(value, true, p->out);
    }
}

static void write_default(struct printer *p, const struct avro_type *t,
                          const struct json_node *value)
{
    if (value == NULL) return;
    bool is_scalar = value->kind == JSON_KIND_NUMBER || value->kind == JSON_KIND_STRING;
    if (p->normalizes && is_scalar && type_of_value(t, value) == NULL) return;

    write_key(p, "default");
    if (p->normalizes) {
        write_value(p, t, value);
    } else {
        json_node_write(value, false, p->out);
    }
}

/* ---- Types. ---- */

static struct slice name_within(struct avro_name name, struct slice space)
{
    for (enum avro_kind kind = 0; kind < AVRO_KIND_COUNT; kind++) {
        if (json_text_is(name.simple, AVRO_KIND_NAMES[kind])) return name.full;
    }
    return slice_equal(name.space, space) ? name.simple : name.full;
}

/* `owner` is NULL unless they are the aliases of a type. */
static void write_names(struct printer *p, const char *key, const struct name_list *names,
                        bool sorts, const struct avro_type *owner)
{
    write_key(p, key);
    write_u8(p->out, '[');
    for (uint32_t i = 0; i < names->count; i++) {
        struct slice name = names->items[sorts ? names->sorted[i] : i];
        if (owner != NULL) name = name_within(avro_name_split(name), owner->name.space);
        if (i > 0) write_u8(p->out, ',');
        json_tree_write_string(p->out, name);
    }
    write_u8(p->out, ']');
}

static void write_type(struct printer *p, const struct avro_type *t, struct slice space);

static void write_fields(struct printer *p, const struct avro_type *t)
{
    write_text(p->out, ",\"fields\":[");
    for (uint32_t i = 0; i < t->count && writer_ok(p->out); i++) {
        const struct avro_field *f = &t->fields[i];
        write_text(p->out, i > 0 ? ",{\"name\":" : "{\"name\":");
        json_tree_write_string(p->out, t->members.items[i]);
        write_key(p, "type");
        write_type(p, t->children[i], t->name.space);
        write_string_member(p, "doc", json_node_string(json_node_get(f->json, "doc")));
        write_default(p, t->children[i], f->default_value);
        if (f->order != NULL) write_string_member(p, "order", slice_of_text(f->order));
        if (f->aliases.count > 0) write_names(p, "aliases", &f->aliases, p->normalizes, NULL);
        write_properties(p, NULL, f->json);
        write_u8(p->out, '}');
    }
    write_u8(p->out, ']');
}

static void write_definition(struct printer *p, const struct avro_type *t, struct slice space)
{
    p->is_written[t->first->id] = true;
    write_string_member(p, "name", t->name.simple);
    if (!slice_equal(t->name.space, space))
        write_string_member(p, "namespace", slice_or_empty(t->name.space));
    struct slice doc = json_node_string(json_node_get(t->json, "doc"));
    if (doc.size > 0 || !p->normalizes) write_string_member(p, "doc", doc);

    if (t->kind == AVRO_RECORD) {
        write_fields(p, t);
    } else if (t->kind == AVRO_ENUM) {
        write_names(p, "symbols", &t->members, false, NULL);
        write_string_member(p, "default", json_node_string(json_node_get(t->json, "default")));
    } else {
        write_format(p->out, ",\"size\":%u", t->size_bytes);
    }
}

static void write_object(struct printer *p, const struct avro_type *t, struct slice space)
{
    write_text(p->out, "{\"type\":\"");
    write_text(p->out, t->is_error && !p->normalizes ? "error" : AVRO_KIND_NAMES[t->kind]);
    write_u8(p->out, '"');
    if (avro_is_named(t)) {
        write_definition(p, t, space);
    } else if (t->count > 0) {
        write_key(p, t->kind == AVRO_ARRAY ? "items" : "values");
        write_type(p, t->children[0], space);
    }
    write_properties(p, t, t->json);
    if (t->aliases.count > 0) write_names(p, "aliases", &t->aliases, p->normalizes, t);
    write_u8(p->out, '}');
}

static void write_type(struct printer *p, const struct avro_type *t, struct slice space)
{
    if (p->depth == AVRO_DEPTH_MAX) p->out->bad = true;
    if (!writer_ok(p->out)) return;

    bool is_known = p->is_written[t->first->id] || (t->first->is_imported && !p->resolves);
    p->depth++;
    if (t->kind == AVRO_UNION) {
        write_u8(p->out, '[');
        for (uint32_t i = 0; i < t->count; i++) {
            if (i > 0) write_u8(p->out, ',');
            write_type(p, t->children[i], space);
        }
        write_u8(p->out, ']');
    } else if (avro_is_named(t) ? is_known : t->count == 0 && !has_properties(t)) {
        json_tree_write_string(p->out, name_within(t->name, space));
    } else {
        write_object(p, t, space);
    }
    p->depth--;
}

void avro_write(const struct avro_schema *s, const struct avro_type *t, enum schema_form form,
                struct writer *out)
{
    struct writer compact = writer_with(out->size_max);
    struct printer p = {.out = form == SCHEMA_READABLE ? &compact : out,
                        .normalizes = form == SCHEMA_NORMALIZED,
                        .resolves = form == SCHEMA_RESOLVED,
                        .is_written = calloc(s->type_count, sizeof(bool))};
    CHECK(p.is_written != NULL);

    write_type(&p, t, (struct slice){0});
    CHECK(p.depth == 0);
    if (!writer_ok(&compact)) out->bad = true;
    json_text_write_indented(writer_slice(&compact), out);
    writer_close(&compact);
    free(p.is_written);
}
