/* The JSON mapping. The library converts. It gets the types from the tree, not from descriptors, so
 * that a schema need not pass protoc's checks. */
#include "common/base/check.h"
#include "schemas/base/json_tree.h"
#include "schemas/protobuf/steps.h"
#include "schemas/protobuf/wire.h"

/* The library searches a type's fields or constants one by one, for each value. */
#define SEARCH_STEPS_MAX ((uint64_t)1 << 32)
#define BINARY_MAX_BYTES (1u << 30)

/* The field numbers of google/protobuf/type.proto. */
enum { TYPE_NAME = 1, TYPE_MEMBER, TYPE_ONEOF, TYPE_OPTION, TYPE_SYNTAX = 6 };
enum { T_KIND = 1, T_LABEL, T_NUMBER, T_NAME, T_URL = 6, T_ONEOF, T_JSON_NAME = 10 };

struct describer {
    const struct protobuf_schema *s;
    bool is_to_json;
    struct writer type;
};

static bool append(void *context, const void *data, size_t size)
{
    write_bytes(context, data, size);
    return writer_ok(context);
}

struct library_output protobuf_output_to(struct writer *out)
{
    return (struct library_output){.context = out, .write = append};
}

/* A built-in type may have a namesake in the schema. */
static void write_url(const struct protobuf_schema *s, const struct element *type,
                      struct writer *out)
{
    bool is_hidden = protobuf_find_payload_type(s, type->full_name) != type;
    write_text(out, is_hidden ? PROTOBUF_BUILT_IN_URL_PREFIX : PROTOBUF_URL_PREFIX);
    write_slice(out, type->full_name);
}

static void describe_field(struct describer *d, const struct element *f)
{
    if (f->encoding == FIELD_UNKNOWN || f->number < 1 || f->number > PROTOBUF_NUMBER_MAX) return;

    struct writer *out = &d->type;
    size_t start = wire_begin(out, TYPE_MEMBER);
    wire_put_number(out, T_KIND, f->encoding == FIELD_GROUP ? FIELD_MESSAGE : f->encoding);
    wire_put_number(out, T_LABEL, element_is_repeated(f) ? LABEL_REPEATED : LABEL_OPTIONAL);
    wire_put_number(out, T_NUMBER, f->number);
    wire_put_bytes(out, T_NAME, f->name);
    if (f->payload_type != NULL) {
        size_t url = wire_begin(out, T_URL);
        write_url(d->s, f->payload_type, out);
        wire_end(out, url);
    }
    if (f->parent->kind == ELEMENT_ONEOF) wire_put_number(out, T_ONEOF, f->parent->index + 1);
    size_t name = wire_begin(out, T_JSON_NAME);
    struct slice json_name = element_option(f, "json_name");
    if (json_name.size > 0 && json_name.size <= PROTOBUF_NAME_MAX_BYTES)
        write_slice(out, json_name);
    else
        write_camel_case(out, f->name, false);
    wire_end(out, name);
    wire_end(out, start);
}

static void describe_message(struct describer *d, const struct element *type)
{
    /* An Option with the name map_entry, whose value is an Any with the BoolValue true. */
    static const char MAP_ENTRY[] = "\n\tmap_entry\x12\x04\x12\x02\x08\x01";
    for (uint32_t i = 0; i < type->field_count; i++) describe_field(d, type->fields[i]);
    for (uint32_t i = 0; i < type->oneof_count; i++)
        wire_put_bytes(&d->type, TYPE_ONEOF, slice_of_text(""));
    if (type->is_map_entry) wire_put_bytes(&d->type, TYPE_OPTION, slice_of_text(MAP_ENTRY));
    wire_put_number(&d->type, TYPE_SYNTAX, 1);
}

static void describe_enum(struct describer *d, const struct element *type)
{
    EACH_CHILD (e, type) {
        if (e->kind != ELEMENT_CONSTANT) continue;

        size_t start = wire_begin(&d->type, TYPE_MEMBER);
        wire_put_bytes(&d->type, 1, e->name);
        wire_put_number(&d->type, 2, e->number);
        wire_end(&d->type, start);
    }
}

static struct library_bytes describe(void *context, struct library_bytes url, bool is_enum)
{
    struct describer *d = context;
    const struct element *type = protobuf_find_url(d->s, slice_of(url.data, url.size));
    writer_reset(&d->type);
    if (type != NULL && is_enum == (type->kind == ELEMENT_ENUM)) {
        wire_put_bytes(&d->type, TYPE_NAME, type->full_name);
        (is_enum ? describe_enum : describe_message)(d, type);
    } else if (d->is_to_json && !is_enum) {
        /* An Any of an unknown type shows its bytes, so that the rest of the record is readable. */
        struct element value = {
            .name = slice_of_text("value"), .number = 1, .encoding = FIELD_BYTES, .parent = &value};
        describe_field(d, &value);
    } else {
        return (struct library_bytes){0};
    }
    return (struct library_bytes){d->type.base, d->type.size};
}

static int convert(const struct protobuf_schema *s, const struct element *type, bool is_to_json,
                   struct slice input, struct writer *out, char *why)
{
    if ((uint64_t)input.size * s->width_max > SEARCH_STEPS_MAX)
        return REFUSE(why, ERR_LIMIT,
                      "%zu bytes are too many for a type with %u fields or constants", input.size,
                      s->width_max);

    struct describer d = {.s = s, .is_to_json = is_to_json, .type = writer_with(SIZE_MAX)};
    struct writer url = writer_with(SIZE_MAX);
    write_url(s, type, &url);
    struct library_conversion c = {.is_to_json = is_to_json,
                                   .type_url = {url.base, url.size},
                                   .input = {slice_or_empty(input).data, input.size},
                                   .output = protobuf_output_to(out),
                                   .context = &d,
                                   .describe = describe};
    char message[SCHEMA_WHY_SIZE / 2];
    int rc = 0;
    if (!protobuf_library_convert(&c, message, sizeof message))
        rc = REFUSE(why, strstr(message, "too deep") != NULL ? ERR_LIMIT : ERR_INVALID, "%.*s: %s",
                    SLICE_TEXT(type->full_name), message + strspn(message, ": "));
    if (!writer_ok(out)) rc = REFUSE(why, ERR_LIMIT, "the result is too large");
    writer_close(&url);
    writer_close(&d.type);
    return rc;
}

/* The library escapes < and > for HTML, and a search for them would find nothing. */
static void unescape_angle_brackets(struct writer *out, size_t start)
{
    size_t to = start;
    for (size_t from = start; from < out->size;) {
        struct slice rest = slice_of(out->base + from, out->size - from);
        if (rest.data[0] == '\\' &&
            (slice_begins(rest, "\\u003c") || slice_begins(rest, "\\u003e"))) {
            out->base[to++] = rest.data[5] == 'c' ? '<' : '>';
            from += 6;
            continue;
        }
        if (rest.data[0] == '\\' && rest.size > 1) out->base[to++] = out->base[from++];
        out->base[to++] = out->base[from++];
    }
    out->size = to;
}

int protobuf_to_json(const struct protobuf_schema *s, const struct element *type,
                     struct slice payload, struct writer *out, char *why)
{
    struct writer binary = writer_with(BINARY_MAX_BYTES);
    size_t start = out->size;
    int rc = protobuf_rewrite(s, type, payload, PAYLOAD_FOR_JSON, &binary, why);
    if (rc == 0) rc = convert(s, type, true, writer_slice(&binary), out, why);
    if (rc == 0) unescape_angle_brackets(out, start);
    if (rc != 0) out->size = start;
    writer_close(&binary);
    return rc;
}

int protobuf_from_json(const struct protobuf_schema *s, const struct element *type,
                       struct slice json, struct writer *out, char *why)
{
    /* The library would accept text that is not JSON, and does not know a byte order mark. */
    struct region region = {0};
    struct writer strict = writer_with(SIZE_MAX), binary = writer_with(BINARY_MAX_BYTES);
    char fault[JSON_TREE_WHY_SIZE];
    const struct json_node *root = json_tree_parse(&region, json, 0, fault);
    int rc = root == NULL ? REFUSE(why, ERR_INVALID, "invalid JSON: %s", fault) : 0;
    if (rc == 0) json_node_write(root, false, &strict);
    region_close(&region);

    if (rc == 0) rc = convert(s, type, false, writer_slice(&strict), &binary, why);
    if (rc == 0) rc = protobuf_rewrite(s, type, writer_slice(&binary), PAYLOAD_FROM_JSON, out, why);
    writer_close(&binary);
    writer_close(&strict);
    return rc;
}
