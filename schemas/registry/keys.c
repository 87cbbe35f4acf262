#include "schemas/registry/keys.h"

#include "common/text/text.h"

static const char *const TYPES[] = {
    [KEY_SCHEMA] = "SCHEMA",
    [KEY_CONFIG] = "CONFIG",
    [KEY_MODE] = "MODE",
    [KEY_CONTEXT] = "CONTEXT",
    [KEY_DELETE_SUBJECT] = "DELETE_SUBJECT",
    [KEY_CLEAR_SUBJECT] = "CLEAR_SUBJECT",
    [KEY_NOOP] = "NOOP",
    [KEY_ASSOCIATION] = "ASSOC",
};

struct slice schemas_object_take(struct region *region, struct writer *object)
{
    write_u8(object, '}');

    /* Jackson escapes the characters that take two units of UTF-16. */
    const uint8_t *plain = object->base, *end = plain + object->size;
    uint8_t highest = 0;
    for (const uint8_t *at = plain; at < end; at++) highest = *at > highest ? *at : highest;
    if (highest < 0xf0) return words_take(region, object);

    struct writer out = writer_with(SIZE_MAX / 2);
    for (const uint8_t *at = plain; at < end;) {
        if (*at++ < 0xf0) continue;
        write_bytes(&out, plain, (size_t)(--at - plain));
        uint32_t c = text_next_character(&at, end) - 0x10000;
        write_format(&out, "\\u%04X\\u%04X", 0xd800 + (c >> 10), 0xdc00 + (c & 0x3ff));
        plain = at;
    }
    write_bytes(&out, plain, (size_t)(end - plain));
    writer_close(object);
    return words_take(region, &out);
}

void schemas_context_write(struct slice name, struct writer *out)
{
    member_write_text(out, "tenant", slice_of_text("default"));
    member_write_text(out, "context", name_split(name).context);
}

struct slice schemas_key_bytes(struct region *region, const struct schemas_key *key)
{
    struct writer out = writer_with(SIZE_MAX / 2);
    write_u8(&out, '{');
    member_write_text(&out, "keytype", slice_of_text(TYPES[key->type]));
    if (key->type == KEY_CONTEXT) {
        schemas_context_write(key->name, &out);
    } else {
        bool needs_name = key->type == KEY_NOOP && key->name.size == 0;
        member_write_text(&out, "subject", needs_name ? slice_of_text(":.:") : key->name);
    }
    if (key->type == KEY_SCHEMA || key->type == KEY_NOOP)
        member_write_number(&out, "version", key->number);
    member_write_json(&out, "magic", slice_of_text(key->type == KEY_SCHEMA ? "1" : "0"));
    return schemas_object_take(region, &out);
}

bool schemas_key_read(struct region *region, struct slice bytes, struct schemas_key *out)
{
    char why[JSON_TREE_WHY_SIZE];
    const struct json_node *root = json_tree_parse(region, slice_or_empty(bytes), 0, why);
    struct slice type = json_node_string(json_node_get(root, "keytype")), name = {0};
    *out = (struct schemas_key){.number = -1};
    while (out->type < KEY_UNKNOWN && !words_are(type, TYPES[out->type])) out->type++;
    if (!json_node_integer(json_node_get(root, "seq"), &out->sequence)) out->sequence = -1;
    if (type.data == NULL || !member_text(member_of(root, "subject"), &name) ||
        !member_i32(member_of(root, "version"), &out->number))
        return false;

    if (out->type == KEY_CONTEXT) {
        struct slice context = json_node_string(json_node_get(root, "context"));
        if (!words_begin(context, slice_of_text("."))) return false;
        name = name_join(region, context, (struct slice){0});
    }
    out->name = name_within(region, slice_of_text(DEFAULT_CONTEXT), name);
    return out->type != KEY_SCHEMA || out->number > 0;
}
