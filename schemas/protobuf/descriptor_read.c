/* Turns a FileDescriptorProto into text, as Confluent's registry does. A map stays a repeated field
 * of a nested message, so the message indexes are those of the client's generated code. */
#include <stdlib.h>

#include "schemas/base/json_tree.h"
#include "schemas/protobuf/descriptor.h"
#include "schemas/protobuf/steps.h"
#include "schemas/protobuf/wire.h"

struct converter {
    struct writer *out;
    bool is_proto3;
    uint32_t depth;
    int rc;
    char *why;
};

static struct slice get(struct slice message, uint32_t number)
{
    return wire_find(message, number).bytes;
}

static int32_t get_number(struct slice message, uint32_t number)
{
    return (int32_t)wire_find(message, number).value;
}

static void put_name(struct converter *c, const char *before, struct slice name, const char *after)
{
    bool is_valid = name.size > 0;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t n = name.data[i];
        is_valid &= ((n | 32) >= 'a' && (n | 32) <= 'z') || (n >= '0' && n <= '9') || n == '_' ||
                    n == '.' || n == '-';
    }
    if (!is_valid && c->rc == 0)
        c->rc = REFUSE(c->why, ERR_INVALID, "the descriptor has an empty or invalid name");
    write_text(c->out, before);
    write_slice(c->out, name);
    write_text(c->out, after);
}

static void put_string(struct converter *c, const char *before, struct slice text,
                       const char *after)
{
    if (text.data == NULL) return;

    write_text(c->out, before);
    protobuf_write_string(c->out, text);
    write_text(c->out, after);
}

static void put_options(struct converter *c, enum element_kind owner, struct slice options)
{
    protobuf_read_options(owner, options, "option ", ";\n", c->out);
}

/* The descriptor has C's escapes in it already. Only its quotes may lack them. */
static void put_bytes_default(struct converter *c, struct slice text)
{
    write_text(c->out, "default = \"");
    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] == '\\' && i + 1 < text.size)
            write_u8(c->out, text.data[i++]);
        else if (text.data[i] == '"' || text.data[i] == '\\')
            write_u8(c->out, '\\');
        write_u8(c->out, text.data[i]);
    }
    write_text(c->out, "\",");
}

static void put_field(struct converter *c, struct slice field, bool is_in_oneof)
{
    enum field_label label = (enum field_label)get_number(field, D_FIELD_LABEL);
    enum field_type type = (enum field_type)get_number(field, D_FIELD_TYPE);
    if (label == LABEL_NONE) label = LABEL_OPTIONAL;
    if (is_in_oneof || (c->is_proto3 && label != LABEL_REPEATED)) label = LABEL_NONE;
    if (get_number(field, D_FIELD_PROTO3_OPTIONAL) != 0) label = LABEL_OPTIONAL;

    struct slice type_name = get(field, D_FIELD_TYPE_NAME), value = get(field, D_FIELD_DEFAULT);
    if (type_name.size == 0) type_name = slice_of_text(field_type_name(type));
    put_name(c, field_label_name(label), type_name, " ");
    put_name(c, "", get(field, D_NAME), " = ");
    write_format(c->out, "%d [", get_number(field, D_FIELD_NUMBER));
    protobuf_read_options(ELEMENT_FIELD, get(field, D_FIELD_OPTIONS), "", ",", c->out);
    if (!c->is_proto3 && type == FIELD_BYTES && value.data != NULL)
        put_bytes_default(c, value);
    else if (!c->is_proto3)
        put_string(c, "default = ", value, ",");
    put_string(c, "json_name = ", get(field, D_FIELD_JSON_NAME), "");
    write_text(c->out, "];\n");
}

static void put_extensions(struct converter *c, struct slice parent, uint32_t number)
{
    struct entries fields = {0};
    struct wire_field f;
    EACH_WIRE_FIELD (f, parent, number)
        entries_add(&fields, NULL, 0, get(f.bytes, D_FIELD_EXTENDEE))->bytes = f.bytes;
    entries_group(&fields);
    for (uint32_t i = 0; i < fields.count;) {
        put_name(c, "extend ", fields.at[i].name, " {\n");
        for (uint32_t end = entries_run_end(&fields, i); i < end; i++)
            put_field(c, fields.at[i].bytes, false);
        write_text(c->out, "}\n");
    }
    free(fields.at);
}

static void put_ranges(struct converter *c, const char *word, struct slice parent, uint32_t number,
                       bool has_end)
{
    struct wire_field f;
    EACH_WIRE_FIELD (f, parent, number) {
        long long start = get_number(f.bytes, D_RANGE_START);
        long long last = (long long)get_number(f.bytes, D_RANGE_END) - !has_end;
        write_format(c->out, "%s %lld", word, start);
        if (last != start) write_format(c->out, " to %lld", last);
        write_text(c->out, ";\n");
    }
}

static void put_enum(struct converter *c, struct slice type)
{
    struct wire_field f;
    put_name(c, "enum ", get(type, D_NAME), " {\n");
    put_ranges(c, "reserved", type, D_ENUM_RESERVED, true);
    EACH_WIRE_FIELD (f, type, D_ENUM_RESERVED_NAME) put_string(c, "reserved ", f.bytes, ";\n");
    put_options(c, ELEMENT_ENUM, get(type, D_ENUM_OPTIONS));
    EACH_WIRE_FIELD (f, type, D_ENUM_CONSTANT) {
        put_name(c, "", get(f.bytes, D_NAME), " = ");
        write_format(c->out, "%d [", get_number(f.bytes, D_CONSTANT_NUMBER));
        protobuf_read_options(ELEMENT_CONSTANT, get(f.bytes, D_CONSTANT_OPTIONS), "", ",", c->out);
        write_text(c->out, "];\n");
    }
    write_text(c->out, "}\n");
}

static void put_fields(struct converter *c, struct slice type)
{
    struct entries members = {0};
    struct wire_field f;
    EACH_WIRE_FIELD (f, type, D_MESSAGE_FIELD) {
        struct wire_field oneof = wire_find(f.bytes, D_FIELD_ONEOF);
        if (oneof.bytes.data == NULL || get_number(f.bytes, D_FIELD_PROTO3_OPTIONAL) != 0)
            put_field(c, f.bytes, false);
        else
            entries_add(&members, NULL, (int32_t)oneof.value, (struct slice){0})->bytes = f.bytes;
    }
    entries_sort(&members);
    uint32_t next = 0, index = 0;
    EACH_WIRE_FIELD (f, type, D_MESSAGE_ONEOF) {
        if (next == members.count || members.at[next].number != index++) continue;

        put_name(c, "oneof ", get(f.bytes, D_NAME), " {\n");
        for (uint32_t end = entries_run_end(&members, next); next < end; next++)
            put_field(c, members.at[next].bytes, true);
        write_text(c->out, "}\n");
    }
    if (next < members.count && c->rc == 0)
        c->rc = REFUSE(c->why, ERR_INVALID, "a field of the descriptor is in an unknown oneof");
    free(members.at);
}

static void put_message(struct converter *c, struct slice type)
{
    if (c->depth == PROTOBUF_DEPTH_MAX && c->rc == 0)
        c->rc = REFUSE(c->why, ERR_LIMIT, "the nesting exceeds %d levels", PROTOBUF_DEPTH_MAX);
    if (c->rc != 0) return;

    struct wire_field f;
    c->depth++;
    put_name(c, "message ", get(type, D_NAME), " {\n");
    put_ranges(c, "reserved", type, D_MESSAGE_RESERVED, false);
    EACH_WIRE_FIELD (f, type, D_MESSAGE_RESERVED_NAME) put_string(c, "reserved ", f.bytes, ";\n");
    put_options(c, ELEMENT_MESSAGE, get(type, D_MESSAGE_OPTIONS));
    put_fields(c, type);
    put_ranges(c, "extensions", type, D_MESSAGE_EXTENSIONS, false);
    put_extensions(c, type, D_MESSAGE_EXTENSION);
    EACH_WIRE_FIELD (f, type, D_MESSAGE_MESSAGE) put_message(c, f.bytes);
    EACH_WIRE_FIELD (f, type, D_MESSAGE_ENUM) put_enum(c, f.bytes);
    write_text(c->out, "}\n");
    c->depth--;
}

static void put_service(struct converter *c, struct slice service)
{
    struct wire_field f;
    put_name(c, "service ", get(service, D_NAME), " {\n");
    put_options(c, ELEMENT_SERVICE, get(service, D_SERVICE_OPTIONS));
    EACH_WIRE_FIELD (f, service, D_SERVICE_METHOD) {
        put_name(c, "rpc ", get(f.bytes, D_NAME), "");
        for (uint32_t i = 0; i < 2; i++)
            put_name(c, get_number(f.bytes, D_METHOD_STREAM + i) != 0 ? "(stream " : "(",
                     get(f.bytes, D_METHOD_TYPE + i), i == 0 ? ") returns " : ") {\n");
        put_options(c, ELEMENT_METHOD, get(f.bytes, D_METHOD_OPTIONS));
        write_text(c->out, "}\n");
    }
    write_text(c->out, "}\n");
}

static void put_imports(struct converter *c, struct slice file)
{
    struct entries imports = {0};
    struct wire_field f;
    EACH_WIRE_FIELD (f, file, D_FILE_IMPORT) entries_add(&imports, "import ", 0, f.bytes);
    for (uint32_t number = D_FILE_WEAK; number >= D_FILE_PUBLIC; number--) {
        EACH_WIRE_FIELD (f, file, number) {
            struct reader indexes = reader_of(f.bytes); /* One, or a packed list. */
            for (struct wire_field i = {.type = WIRE_VARINT}; wire_next_value(&indexes, &i);) {
                if (i.value < imports.count)
                    imports.at[i.value].item =
                        number == D_FILE_WEAK ? "import weak " : "import public ";
            }
        }
    }
    for (uint32_t i = 0; i < imports.count; i++)
        put_string(c, imports.at[i].item, imports.at[i].name, ";\n");
    free(imports.at);
}

int protobuf_read_descriptor(struct slice file, struct writer *text, char *why)
{
    struct slice syntax = get(file, D_FILE_SYNTAX), package = get(file, D_FILE_PACKAGE);
    if (slice_is(syntax, "editions"))
        return REFUSE(why, ERR_INVALID, "edition is not currently supported; use proto2 or proto3");

    struct converter c = {.out = text, .is_proto3 = slice_is(syntax, "proto3"), .why = why};
    struct wire_field f;
    if (syntax.size > 0) put_string(&c, "syntax = ", syntax, ";\n");
    if (package.size > 0) put_name(&c, "package ", package, ";\n");
    put_imports(&c, file);
    put_options(&c, ELEMENT_FILE, get(file, D_FILE_OPTIONS));
    EACH_WIRE_FIELD (f, file, D_FILE_MESSAGE) put_message(&c, f.bytes);
    EACH_WIRE_FIELD (f, file, D_FILE_ENUM) put_enum(&c, f.bytes);
    put_extensions(&c, file, D_FILE_EXTENSION);
    EACH_WIRE_FIELD (f, file, D_FILE_SERVICE) put_service(&c, f.bytes);
    if (c.rc == 0 && !writer_ok(text)) return REFUSE(why, ERR_LIMIT, "the descriptor is too large");
    return c.rc;
}
