/* Encodes Avro's JSON encoding, or plain JSON, in Avro's binary encoding.
 *
 * Plain JSON may leave out the wrapper of a union's value, and fields that have defaults.
 */
#include <math.h>

#include "common/base/check.h"
#include "common/text/text.h"
#include "schemas/avro/types.h"
#include "schemas/base/fault.h"
#include "schemas/base/numbers.h"

/* Defaults and attempts at branches can take time that is exponential in the depth. */
#define STEPS_FREE 1000000
#define STEPS_PER_BYTE 16
#define EXACT_INTEGER_MAX 9007199254740991.0 /* Of a double. */

struct encoder {
    const struct avro_type *root;
    struct writer *out;
    int64_t steps_left;
    uint32_t depth;
    bool is_in_default; /* It has no wrappers, and may have unknown fields. */
    struct payload_fault fault;
};

#define FAIL(e, ...) payload_fault_set(&(e)->fault, -ERR_INVALID, __VA_ARGS__)
#define FAIL_LIMIT(e, ...) payload_fault_set(&(e)->fault, -ERR_LIMIT, __VA_ARGS__)

static const char *const JSON_KIND_NAMES[] = {
    [JSON_KIND_NULL] = "null",        [JSON_KIND_FALSE] = "a boolean",
    [JSON_KIND_TRUE] = "a boolean",   [JSON_KIND_NUMBER] = "a number",
    [JSON_KIND_STRING] = "a string",  [JSON_KIND_ARRAY] = "an array",
    [JSON_KIND_OBJECT] = "an object",
};

static bool is_nonfinite_word(struct slice text)
{
    return json_text_is(text, "NaN") || json_text_is(text, "Infinity") ||
           json_text_is(text, "-Infinity");
}

static bool has_form_of(const struct avro_type *t, const struct json_node *value)
{
    enum avro_kind kind = t->kind;
    switch (value->kind) {
    case JSON_KIND_NULL: return kind == AVRO_NULL;
    case JSON_KIND_FALSE:
    case JSON_KIND_TRUE: return kind == AVRO_BOOLEAN;
    case JSON_KIND_NUMBER: return kind >= AVRO_INT && kind <= AVRO_DOUBLE;
    case JSON_KIND_STRING:
        if (kind == AVRO_FLOAT || kind == AVRO_DOUBLE) return is_nonfinite_word(value->text);
        return kind == AVRO_STRING || kind == AVRO_ENUM || kind == AVRO_BYTES || kind == AVRO_FIXED;
    case JSON_KIND_ARRAY: return kind == AVRO_ARRAY;
    case JSON_KIND_OBJECT: return kind == AVRO_MAP || kind == AVRO_RECORD;
    }
    UNREACHABLE();
}

static bool encode_integer(struct encoder *e, const struct avro_type *t, struct slice text)
{
    int64_t number = 0;
    double real;
    bool fits = text_to_i64(text, &number);
    if (!fits && number_from_text(text, false, &real) && fabs(real) <= EXACT_INTEGER_MAX) {
        number = (int64_t)real; /* 1.0 and 1e3 are integers, too. */
        fits = (double)number == real;
    }
    if (!fits || (t->kind == AVRO_INT && number != (int32_t)number))
        return FAIL(e, "%.*s is not an integer of %d bits", SLICE_TEXT(text),
                    t->kind == AVRO_INT ? 32 : 64);
    write_varlong(e->out, number);
    return true;
}

static bool encode_floating(struct encoder *e, const struct avro_type *t, struct slice text)
{
    double real;
    if (!number_from_text(text, t->kind == AVRO_FLOAT, &real) ||
        (isinf(real) && !e->is_in_default && !is_nonfinite_word(text)))
        return FAIL(e, "%.*s is too large for a %s", SLICE_TEXT(text), AVRO_KIND_NAMES[t->kind]);

    if (t->kind == AVRO_FLOAT) {
        uint32_t bits;
        memcpy(&bits, &(float){(float)real}, sizeof bits);
        write_bytes(e->out, &(uint32_t){htole32(bits)}, sizeof bits);
    } else {
        uint64_t bits;
        memcpy(&bits, &real, sizeof bits);
        write_bytes(e->out, &(uint64_t){htole64(bits)}, sizeof bits);
    }
    return true;
}

static bool encode_bytes(struct encoder *e, const struct avro_type *t, struct slice text,
                         bool has_length)
{
    size_t size = text_utf16_units(text);
    if (has_length) write_varlong(e->out, (int64_t)size);
    for (const uint8_t *at = text.data, *end = at + text.size; at < end;) {
        uint32_t c = text_next_character(&at, end);
        if (c > 0xff) return FAIL(e, "U+%04X is not a byte; write each byte as \\u00XX", c);
        write_u8(e->out, (uint8_t)c);
    }
    if (t->kind == AVRO_BYTES || size == t->size_bytes) return true;
    return FAIL(e, "%.*s has %u bytes, not %zu", SLICE_TEXT(t->name.full), t->size_bytes, size);
}

static void write_string(struct writer *out, struct slice text)
{
    write_varlong(out, (int64_t)text.size);
    write_slice(out, text);
}

static bool encode_symbol(struct encoder *e, const struct avro_type *t, struct slice symbol)
{
    uint32_t index = name_list_find(&t->members, symbol);
    if (index == NAME_LIST_NONE)
        return FAIL(e, "\"%.*s\" is not a symbol of %.*s", SLICE_TEXT(symbol),
                    SLICE_TEXT(t->name.full));
    write_varlong(e->out, index);
    return true;
}

static bool encode_value(struct encoder *e, const struct avro_type *t,
                         const struct json_node *value);

static bool encode_collection(struct encoder *e, const struct avro_type *t,
                              const struct json_node *value)
{
    if (value->count > 0) write_varlong(e->out, value->count);
    for (uint32_t i = 0; i < value->count; i++) {
        const struct json_node *item = &value->items[i];
        if (t->kind == AVRO_MAP) write_string(e->out, item->name);
        if (encode_value(e, t->children[0], item)) continue;
        if (t->kind == AVRO_MAP) return payload_fault_in_entry(&e->fault, item->name);
        return payload_fault_in_item(&e->fault, i);
    }
    write_u8(e->out, 0);
    return true;
}

static bool encode_default(struct encoder *e, const struct avro_type *t,
                           const struct json_node *value)
{
    if (value == NULL) return FAIL(e, "it is missing, and has no default");

    bool was_in_default = e->is_in_default;
    e->is_in_default = true;
    bool ok = encode_value(e, t, value);
    e->is_in_default = was_in_default;
    if (ok || e->fault.rc == -ERR_LIMIT) return ok;
    return FAIL(e, "it is missing, and its default does not have its type");
}

static bool encode_record(struct encoder *e, const struct avro_type *t,
                          const struct json_node *value)
{
    for (uint32_t i = 0; i < value->count && !e->is_in_default; i++, e->steps_left--) {
        if (name_list_find(&t->members, value->items[i].name) != NAME_LIST_NONE) continue;
        (void)FAIL(e, "%.*s has no such field", SLICE_TEXT(t->name.full));
        return payload_fault_in_field(&e->fault, value->items[i].name);
    }
    for (uint32_t i = 0; i < t->count; i++) {
        const struct json_node *item = json_node_find(value, t->members.items[i]);
        bool ok = item != NULL ? encode_value(e, t->children[i], item)
                               : encode_default(e, t->children[i], t->fields[i].default_value);
        if (!ok) return payload_fault_in_field(&e->fault, t->members.items[i]);
    }
    return true;
}

static bool try_branch(struct encoder *e, const struct avro_type *t, uint32_t index,
                       const struct json_node *value)
{
    size_t start = e->out->size;
    write_varlong(e->out, index);
    if (encode_value(e, t->children[index], value)) return true;

    e->out->size = start;
    return false;
}

/* Branches that keep a plain value as it is come first. A default takes the first that fits. */
static uint32_t round_of(const struct encoder *e, enum avro_kind kind)
{
    if (e->is_in_default) return 0;
    if (kind == AVRO_FLOAT) return 2;
    return kind == AVRO_DOUBLE || kind == AVRO_BYTES || kind == AVRO_FIXED;
}

static bool fail_union(struct encoder *e, const struct avro_type *t, const struct json_node *value)
{
    struct writer names = writer_with(SLICE_TEXT_MAX);
    for (uint32_t i = 0; i < t->count && writer_ok(&names); i++) {
        if (i > 0) write_text(&names, ", ");
        write_slice(&names, t->members.items[i]);
    }
    (void)FAIL(e, "%s fits no branch of the union [%.*s%s]", JSON_KIND_NAMES[value->kind],
               SLICE_TEXT(writer_slice(&names)), writer_ok(&names) ? "" : "...");
    writer_close(&names);
    return false;
}

/* The fault is that of the branch which the wrapper names, or of the only one with the form. */
static bool encode_union(struct encoder *e, const struct avro_type *t,
                         const struct json_node *value)
{
    uint32_t named = NAME_LIST_NONE, attempt_count = 0;
    struct payload_fault of_named;
    if (value->kind == JSON_KIND_OBJECT && value->count == 1 && !e->is_in_default)
        named = name_list_find(&t->members, value->items[0].name);
    if (named != NAME_LIST_NONE) {
        if (try_branch(e, t, named, &value->items[0])) return true;
        if (e->fault.rc == -ERR_LIMIT) return false;
        of_named = e->fault;
    }
    e->steps_left -= t->count / 8;
    for (uint32_t round = 0; round < 3; round++) {
        for (uint32_t i = 0; i < t->count; i++) {
            const struct avro_type *branch = t->children[i];
            if (round_of(e, branch->kind) != round || !has_form_of(branch, value)) continue;
            if (try_branch(e, t, i, value)) return true;
            if (e->fault.rc == -ERR_LIMIT) return false;
            attempt_count++;
        }
    }
    if (named != NAME_LIST_NONE) e->fault = of_named;
    return named == NAME_LIST_NONE && attempt_count != 1 && fail_union(e, t, value);
}

static bool encode_nested(struct encoder *e, const struct avro_type *t,
                          const struct json_node *value)
{
    if (e->depth == SCHEMA_PAYLOAD_DEPTH_MAX)
        return FAIL_LIMIT(e, "values are nested more than %u levels deep", e->depth);

    e->depth++;
    bool ok = t->kind == AVRO_RECORD ? encode_record(e, t, value) : encode_collection(e, t, value);
    e->depth--;
    return ok;
}

static bool check_output(struct encoder *e)
{
    return writer_ok(e->out) || FAIL_LIMIT(e, "the payload exceeds %zu bytes", e->out->size_max);
}

static bool encode_value(struct encoder *e, const struct avro_type *t,
                         const struct json_node *value)
{
    e->steps_left -= 1 + (int64_t)(value->text.size + value->name.size) / 32;
    if (e->steps_left < 0)
        return FAIL_LIMIT(e, "the value is too complex; give all fields, and name the branches");
    if (!check_output(e)) return false;
    if (t->kind != AVRO_UNION && !has_form_of(t, value))
        return FAIL(e, "the type is %.*s, but the value is %s", SLICE_TEXT(t->name.full),
                    JSON_KIND_NAMES[value->kind]);

    switch (t->kind) {
    case AVRO_NULL: return true;
    case AVRO_BOOLEAN: write_u8(e->out, value->kind == JSON_KIND_TRUE); return true;
    case AVRO_INT:
    case AVRO_LONG: return encode_integer(e, t, value->text);
    case AVRO_FLOAT:
    case AVRO_DOUBLE: return encode_floating(e, t, value->text);
    case AVRO_STRING: write_string(e->out, value->text); return true;
    /* Confluent's serializers write no length if the whole schema is "bytes". */
    case AVRO_BYTES: return encode_bytes(e, t, value->text, t != e->root);
    case AVRO_FIXED: return encode_bytes(e, t, value->text, false);
    case AVRO_ENUM: return encode_symbol(e, t, value->text);
    case AVRO_UNION: return encode_union(e, t, value);
    case AVRO_ARRAY:
    case AVRO_MAP:
    case AVRO_RECORD: return encode_nested(e, t, value);
    case AVRO_KIND_COUNT: break;
    }
    UNREACHABLE();
}

int avro_encode(const struct parsed_schema *parsed, struct slice json, struct slice message_name,
                struct writer *message, struct writer *out, char why[SCHEMA_WHY_SIZE])
{
    CHECK(parsed->format == &avro_format);
    (void)message_name;
    (void)message;

    struct encoder e = {.root = avro_schema_of(parsed)->root,
                        .out = out,
                        .steps_left = STEPS_FREE + STEPS_PER_BYTE * (int64_t)json.size};
    struct region region = {0};
    char cause[JSON_TREE_WHY_SIZE];
    size_t start = out->size;
    const struct json_node *value = json_tree_parse(&region, json, JSON_TREE_NAN, cause);
    bool ok = value != NULL ? encode_value(&e, e.root, value) && check_output(&e)
                            : FAIL(&e, "the value is not JSON: %s", cause);
    region_close(&region);
    if (ok) return 0;

    out->size = start;
    return payload_fault_explain(&e.fault, why);
}
