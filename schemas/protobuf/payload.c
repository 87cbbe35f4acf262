/* Checks a payload against its type, and rewrites it. Unknown fields are valid. A known field with
 * another wire type is not, although Protobuf's parsers skip it: the record is of another type. */
#include <stdlib.h>

#include "common/base/check.h"
#include "common/text/text.h"
#include "schemas/protobuf/steps.h"
#include "schemas/protobuf/wire.h"

#define OPEN_VALUES_MAX (2u * 1024 * 1024) /* Of the messages that are being rewritten. */
enum { ANY_URL = 1, ANY_VALUE };

struct walk {
    const struct protobuf_schema *s;
    enum payload_use use;
    struct writer *out;
    size_t open_values;
    char *why;
};

static enum wire_type wire_type_of(const struct element *field)
{
    static const enum wire_type TYPES[FIELD_TYPE_COUNT] = {
        [FIELD_DOUBLE] = WIRE_64,    [FIELD_FIXED64] = WIRE_64,  [FIELD_SFIXED64] = WIRE_64,
        [FIELD_FLOAT] = WIRE_32,     [FIELD_FIXED32] = WIRE_32,  [FIELD_SFIXED32] = WIRE_32,
        [FIELD_STRING] = WIRE_BYTES, [FIELD_BYTES] = WIRE_BYTES, [FIELD_MESSAGE] = WIRE_BYTES,
        [FIELD_GROUP] = WIRE_GROUP};
    return TYPES[field->encoding];
}

static bool is_message(const struct element *field)
{
    return field->encoding == FIELD_MESSAGE || field->encoding == FIELD_GROUP;
}

static bool is_number(const struct element *field)
{
    return wire_type_of(field) != WIRE_BYTES && wire_type_of(field) != WIRE_GROUP;
}

static bool is_utf8(struct slice text)
{
    uint8_t all = 0;
    for (size_t i = 0; i < text.size; i++) all |= text.data[i];
    if (all < 0x80) return true;

    for (const uint8_t *at = text.data, *end = at + text.size; at < end;) {
        const uint8_t *from = at;
        if (text_next_character(&at, end) == 0xfffd &&
            !slice_is(slice_of(from, (size_t)(at - from)), "\xef\xbf\xbd"))
            return false;
    }
    return true;
}

static int refuse_field(const struct walk *w, const struct element *field, const char *fault)
{
    const struct element *type = field->parent;
    if (type->kind == ELEMENT_ONEOF) type = type->parent;
    return REFUSE(w->why, ERR_INVALID, "the field %.*s (%d) of %.*s %s", SLICE_TEXT(field->name),
                  field->number,
                  SLICE_TEXT(type->kind == ELEMENT_MESSAGE ? type->full_name : type->name), fault);
}

static int refuse_depth(const struct walk *w)
{
    return REFUSE(w->why, ERR_LIMIT, "the messages are nested deeper than %d levels",
                  SCHEMA_PAYLOAD_DEPTH_MAX);
}

static int check(const struct walk *w, const struct element *type, struct slice bytes,
                 uint32_t depth);

static int check_field(const struct walk *w, const struct element *field,
                       const struct wire_field *f, uint32_t depth)
{
    if (f->type == WIRE_BYTES && is_number(field) && element_is_repeated(field)) {
        struct reader r = reader_of(f->bytes);
        struct wire_field item = {.type = wire_type_of(field)};
        while (wire_next_value(&r, &item)) continue;
        return reader_ok(&r) ? 0 : refuse_field(w, field, "has an incomplete number");
    }
    /* The text that comes from a descriptor has a message in the place of a group. */
    bool is_group = f->type == WIRE_GROUP && is_message(field) && !field->is_proto3;
    bool is_from_library =
        f->type == WIRE_BYTES && is_message(field) && w->use == PAYLOAD_FROM_JSON;
    if (f->type != wire_type_of(field) && !is_group && !is_from_library)
        return refuse_field(w, field, "has the wire format of another type");
    if (field->encoding == FIELD_STRING && field->is_proto3 && !is_utf8(f->bytes))
        return refuse_field(w, field, "is not valid UTF-8");
    return is_message(field) ? check(w, field->payload_type, f->bytes, depth + 1) : 0;
}

/* Like Protobuf's parsers, it does not look into an Any. */
static int check(const struct walk *w, const struct element *type, struct slice bytes,
                 uint32_t depth)
{
    if (depth > SCHEMA_PAYLOAD_DEPTH_MAX) return refuse_depth(w);

    struct reader r = reader_of(bytes);
    uint64_t missing = type->required;
    struct wire_field f;
    while (wire_next(&r, &f)) {
        const struct element *field = element_field(type, f.number);
        if (field == NULL) continue;

        missing &= ~field->required_bit;
        int rc = field->encoding == FIELD_UNKNOWN ? 0 : check_field(w, field, &f, depth);
        if (rc != 0) return rc;
    }
    if (!reader_ok(&r)) {
        const struct element *field = element_field(type, f.number);
        if (field != NULL) return refuse_field(w, field, "is incomplete or malformed");
        return REFUSE(w->why, ERR_INVALID, "the bytes of %.*s are not in Protobuf's format",
                      SLICE_TEXT(type->full_name));
    }
    for (uint32_t i = 0; missing != 0; i++) {
        CHECK(i < type->field_count);
        if (missing & type->fields[i]->required_bit)
            return refuse_field(w, type->fields[i], "is required, and missing");
    }
    return 0;
}

int protobuf_check(const struct element *type, struct slice payload, char *why)
{
    return check(&(struct walk){.why = why}, type, payload, 1);
}

const struct element *protobuf_find_url(const struct protobuf_schema *s, struct slice url)
{
    const uint8_t *slash = url.size == 0 ? NULL : memrchr(url.data, '/', url.size);
    if (slash == NULL) return NULL;

    return protobuf_find_payload_type(
        slice_begins(url, PROTOBUF_BUILT_IN_URL_PREFIX) ? s->built_in : s,
        slice_of(slash + 1, (size_t)(url.data + url.size - slash - 1)));
}

static int rewrite(struct walk *w, const struct element *type, const struct entry *parts,
                   uint32_t count, uint32_t depth);

/* Writes one message, which is the merger of its parts. */
static int put_message(struct walk *w, const struct element *field, const struct entry *parts,
                       uint32_t count, uint32_t depth)
{
    uint32_t number = (uint32_t)field->number;
    bool is_group = field->encoding == FIELD_GROUP && w->use == PAYLOAD_FROM_JSON;
    wire_put_tag(w->out, number, is_group ? WIRE_GROUP : WIRE_BYTES);
    size_t start = w->out->size;
    int rc = rewrite(w, field->payload_type, parts, count, depth + 1);
    if (is_group) wire_put_tag(w->out, number, WIRE_GROUP_END);
    if (!is_group) wire_end(w->out, start);
    return rc;
}

/* Returns a number that sorts and is equal as the key does. */
static int64_t key_order(enum field_type type, uint64_t value)
{
    if (type == FIELD_BOOL) return value != 0;
    if (type == FIELD_INT32 || type == FIELD_SFIXED32) return (int32_t)value;
    if (type == FIELD_UINT32 || type == FIELD_SINT32) value = (uint32_t)value;
    if (type == FIELD_SINT32 || type == FIELD_SINT64) return (int64_t)(value >> 1 ^ -(value & 1));
    if (type == FIELD_UINT64 || type == FIELD_FIXED64) value ^= (uint64_t)1 << 63;
    return (int64_t)value;
}

/* Of equal keys, the last one counts. */
static int put_map(struct walk *w, const struct element *field, struct entries pairs,
                   uint32_t depth)
{
    enum field_type key_type = field->payload_type->fields[0]->scalar;
    for (uint32_t i = 0; i < pairs.count; i++) {
        struct wire_field key = wire_find(pairs.at[i].bytes, 1);
        pairs.at[i].number = key_order(key_type, key.value);
        if (key_type == FIELD_STRING) pairs.at[i].name = slice_or_empty(key.bytes);
    }
    entries_sort(&pairs);
    int rc = 0;
    for (uint32_t i = 0; rc == 0 && i < pairs.count; i++) {
        i = entries_run_end(&pairs, i) - 1;
        rc = put_message(w, field, &pairs.at[i], 1, depth);
    }
    return rc;
}

/* An entry has one number or a packed list. */
static void put_numbers(struct walk *w, const struct element *field, struct entries values)
{
    uint32_t number = (uint32_t)field->number;
    size_t size = 0;
    for (uint32_t i = 0; i < values.count; i++) size += values.at[i].bytes.size;
    if (field->is_packed && size > 0) {
        wire_put_tag(w->out, number, WIRE_BYTES);
        write_uvarlong(w->out, size);
    }
    for (uint32_t i = 0; i < values.count; i++) {
        struct reader r = reader_of(values.at[i].bytes);
        for (struct wire_field f = {.type = wire_type_of(field)}; wire_next_value(&r, &f);) {
            if (!field->is_packed) wire_put_tag(w->out, number, f.type);
            write_slice(w->out, f.bytes);
        }
    }
}

static void put_scalar(struct walk *w, const struct element *field, struct slice value)
{
    bool is_default = is_number(field) || value.size == 0;
    for (size_t i = 0; is_default && i < value.size; i++) is_default = value.data[i] == 0;
    if (is_default && !field->has_presence) return;

    wire_put_tag(w->out, (uint32_t)field->number, wire_type_of(field));
    if (!is_number(field)) write_uvarlong(w->out, value.size);
    write_slice(w->out, value);
}

static int put_field(struct walk *w, const struct element *field, struct entries values,
                     uint32_t depth)
{
    int rc = 0;
    if (field->encoding == FIELD_UNKNOWN) {
        rc = refuse_field(w, field, "has a type that the schema's references do not define");
    } else if (!element_is_repeated(field)) {
        if (is_message(field)) return put_message(w, field, values.at, values.count, depth);
        put_scalar(w, field, values.at[values.count - 1].bytes);
    } else if (is_number(field)) {
        put_numbers(w, field, values);
    } else if (is_message(field) && field->payload_type->is_map_entry) {
        rc = put_map(w, field, values, depth);
    } else {
        for (uint32_t i = 0; rc == 0 && i < values.count; i++) {
            if (is_message(field)) rc = put_message(w, field, &values.at[i], 1, depth);
            if (!is_message(field)) put_scalar(w, field, values.at[i].bytes);
        }
    }
    return rc;
}

static struct slice zero_of(const struct element *field)
{
    static const uint8_t ZEROS[8];
    static const size_t SIZES[WIRE_32 + 1] = {[WIRE_VARINT] = 1, [WIRE_64] = 8, [WIRE_32] = 4};
    return slice_of(ZEROS, SIZES[wire_type_of(field)]);
}

/* The library leaves "value" out of an Any without bytes, so this writes some that mean nothing. */
static void pad_well_known(struct walk *w, const struct element *type)
{
    if (!slice_begins(type->full_name, "google.protobuf.") || !type->is_proto3 ||
        type->field_count == 0)
        return;

    struct element first = *type->fields[0];
    first.has_presence = true;
    if (is_message(&first))
        wire_put_number(w->out, PROTOBUF_NUMBER_MAX, 0);
    else
        put_scalar(w, &first, zero_of(&first));
}

/* The content of an unknown type becomes the only field of a message; see json.c. */
static int put_any(struct walk *w, struct entries values, uint32_t depth)
{
    struct entry last[ANY_VALUE + 1] = {0};
    for (uint32_t i = 0; i < values.count; i++) last[values.at[i].number] = values.at[i];
    const struct element *type = protobuf_find_url(w->s, last[ANY_URL].bytes);
    if (last[ANY_URL].bytes.size > 0) wire_put_bytes(w->out, ANY_URL, last[ANY_URL].bytes);

    size_t before = w->out->size, start = wire_begin(w->out, ANY_VALUE);
    int rc = 0;
    if (type != NULL && type->kind != ELEMENT_ENUM) {
        rc = check(w, type, last[ANY_VALUE].bytes, depth + 1);
        if (rc == 0) rc = rewrite(w, type, &last[ANY_VALUE], 1, depth + 1);
        if (w->out->size == start && w->use == PAYLOAD_FOR_JSON) pad_well_known(w, type);
    } else if (last[ANY_VALUE].bytes.size > 0) {
        wire_put_bytes(w->out, 1, last[ANY_VALUE].bytes);
    }
    if (w->out->size == start)
        w->out->size = before;
    else
        wire_end(w->out, start);
    return rc;
}

/* A field of a oneof erases the earlier values of the others, and of itself before those. */
static void drop_replaced(const struct element *type, struct entries *values)
{
    struct entry *latest = calloc(type->oneof_count, sizeof *latest);
    CHECK(latest != NULL);
    for (uint32_t i = 0; i < values->count; i++) {
        const struct element *field = values->at[i].item;
        if (field->parent->kind == ELEMENT_ONEOF && latest[field->parent->index].item != field)
            latest[field->parent->index] = values->at[i];
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < values->count; i++) {
        const struct element *parent = ((const struct element *)values->at[i].item)->parent;
        if (parent->kind != ELEMENT_ONEOF || i >= latest[parent->index].order)
            values->at[count++] = values->at[i];
    }
    values->count = count;
    free(latest);
}

/* The entry of a map always has its key and its value. */
static void add_defaults(const struct element *entry, struct entries *values)
{
    for (int i = 0; i < 2; i++) {
        const struct element *field = entry->fields[i];
        entries_add(values, field, field->number, (struct slice){0})->bytes = zero_of(field);
    }
}

/* The parts have been checked. */
static int rewrite(struct walk *w, const struct element *type, const struct entry *parts,
                   uint32_t count, uint32_t depth)
{
    if (depth > SCHEMA_PAYLOAD_DEPTH_MAX) return refuse_depth(w);

    struct entries values = {0};
    struct wire_field f;
    int rc = 0;
    if (type->is_map_entry) add_defaults(type, &values);
    for (uint32_t i = 0; i < count; i++) {
        for (struct reader r = reader_of(parts[i].bytes); rc == 0 && wire_next(&r, &f);) {
            const struct element *field = element_field(type, f.number);
            if (field != NULL)
                entries_add(&values, field, f.number, (struct slice){0})->bytes = f.bytes;
            if (w->open_values + values.count > OPEN_VALUES_MAX)
                rc =
                    REFUSE(w->why, ERR_LIMIT, "a message has more than %u values", OPEN_VALUES_MAX);
        }
    }
    size_t open_before = w->open_values;
    w->open_values += values.count;
    if (type->oneof_count > 0) drop_replaced(type, &values);
    entries_sort(&values);
    if (slice_is(type->full_name, "google.protobuf.Any")) {
        if (rc == 0) rc = put_any(w, values, depth);
    } else if (values.count == 0 && slice_is(type->full_name, "google.protobuf.Value")) {
        wire_put_number(w->out, 1, 0); /* Null. Without it, the library writes no value. */
    } else {
        for (uint32_t i = 0, end; rc == 0 && i < values.count; i = end) {
            end = entries_run_end(&values, i);
            rc = put_field(w, values.at[i].item, (struct entries){&values.at[i], end - i}, depth);
        }
    }
    w->open_values = open_before;
    free(values.at);
    return rc;
}

int protobuf_rewrite(const struct protobuf_schema *s, const struct element *type,
                     struct slice payload, enum payload_use use, struct writer *out, char *why)
{
    struct walk w = {.s = s, .use = use, .out = out, .why = why};
    int rc = check(&w, type, payload, 1);
    if (rc == 0) rc = rewrite(&w, type, &(struct entry){.bytes = payload}, 1, 1);
    if (rc == 0 && !writer_ok(out)) rc = REFUSE(why, ERR_LIMIT, "the payload is too large");
    CHECK(w.open_values == 0);
    return rc;
}
