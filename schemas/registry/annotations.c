#include "schemas/registry/annotations.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "common/text/text.h"

#define RULE_NAME_MAX_UNITS 256
#define RULE_LIST_COUNT 3

enum shape { SHAPE_TEXT, SHAPE_FLAG, SHAPE_SET, SHAPE_MAP, SHAPE_MAP_OF_SETS, SHAPE_RULES };

/* The fields of an object, in the order of its text and of its hash. */
struct field {
    const char *name;
    enum shape shape;
    const char *fallback;
};

/* clang-format off */
static const struct field METADATA[] = {
    {"tags",           SHAPE_MAP_OF_SETS, ""},
    {"properties",     SHAPE_MAP,         ""},
    {"sensitive",      SHAPE_SET,         ""},
    {0},
};
static const struct field RULE_SET[] = {
    {"migrationRules", SHAPE_RULES,       ""},
    {"domainRules",    SHAPE_RULES,       ""},
    {"encodingRules",  SHAPE_RULES,       ""},
    {"enableAt",       SHAPE_TEXT,        ""},
    {0},
};
static const struct field RULE[] = {
    {"name",           SHAPE_TEXT,        ""},
    {"doc",            SHAPE_TEXT,        ""},
    {"kind",           SHAPE_TEXT,        "TRANSFORM"},
    {"mode",           SHAPE_TEXT,        "WRITEREAD"},
    {"type",           SHAPE_TEXT,        ""},
    {"tags",           SHAPE_SET,         ""},
    {"params",         SHAPE_MAP,         ""},
    {"expr",           SHAPE_TEXT,        ""},
    {"onSuccess",      SHAPE_TEXT,        ""},
    {"onFailure",      SHAPE_TEXT,        ""},
    {"disabled",       SHAPE_FLAG,        "false"},
    {0},
};
/* clang-format on */

static const struct field *const FIELDS[] = {METADATA, RULE_SET};

static uint32_t count_of(const struct json_node *node)
{
    return node != NULL ? node->count : 0;
}

static const struct json_node *tree_of(struct region *region, struct slice text)
{
    char why[JSON_TREE_WHY_SIZE];
    if (text.data == NULL) return NULL;

    const struct json_node *root = json_tree_parse(region, text, 0, why);
    CHECK(root != NULL);
    return root;
}

static struct slice text_of(const struct json_node *object, const char *name)
{
    return json_node_string(json_node_get(object, name));
}

/* ---- Each of these writes the union of two values, either of which may be NULL. ---- */

static bool write_set(struct region *region, const struct json_node *base,
                      const struct json_node *over, struct writer *out)
{
    uint32_t count = count_of(base) + count_of(over);
    struct slice *texts = region_take(region, count, sizeof *texts);
    for (uint32_t i = 0; i < count; i++) {
        const struct json_node *item =
            i < count_of(base) ? &base->items[i] : &over->items[i - count_of(base)];
        if (!member_text(item, &texts[i]) || texts[i].data == NULL) return false;
    }
    qsort(texts, count, sizeof *texts, words_compare);
    write_u8(out, '[');
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0 && slice_equal(texts[i - 1], texts[i])) continue;
        member_separate(out);
        json_tree_write_string(out, texts[i]);
    }
    write_u8(out, ']');
    return true;
}

static bool write_map(struct region *region, enum shape shape, const struct json_node *base,
                      const struct json_node *over, struct writer *out)
{
    write_u8(out, '{');
    for (uint32_t b = 0, o = 0; b < count_of(base) || o < count_of(over);) {
        int order = b == count_of(base)   ? 1
                    : o == count_of(over) ? -1
                                          : slice_compare(base->items[base->sorted[b]].name,
                                                          over->items[over->sorted[o]].name);
        const struct json_node *item =
            order < 0 ? &base->items[base->sorted[b]] : &over->items[over->sorted[o]];
        b += order <= 0;
        o += order >= 0;

        struct slice text = {0};
        member_separate(out);
        json_tree_write_string(out, item->name);
        write_u8(out, ':');
        if (shape == SHAPE_MAP_OF_SETS) {
            if (item->kind != JSON_KIND_ARRAY || !write_set(region, NULL, item, out)) return false;
        } else {
            if (!member_text(item, &text) || text.data == NULL) return false;
            json_tree_write_string(out, text);
        }
    }
    write_u8(out, '}');
    return true;
}

static bool write_object(struct region *region, const struct field *fields,
                         const struct json_node *base, const struct json_node *over,
                         struct writer *out);

static bool write_rules(struct region *region, const struct json_node *base,
                        const struct json_node *over, struct writer *out)
{
    uint32_t count = count_of(over);
    struct slice *names = region_take(region, count, sizeof *names);
    for (uint32_t i = 0; i < count; i++) names[i] = text_of(&over->items[i], "name");
    qsort(names, count, sizeof *names, words_compare);

    write_u8(out, '[');
    for (uint32_t i = 0; i < count_of(base) + count; i++) {
        bool is_base = i < count_of(base);
        const struct json_node *rule = is_base ? &base->items[i] : &over->items[i - count_of(base)];
        struct slice name = text_of(rule, "name");
        if (is_base && bsearch(&name, names, count, sizeof name, words_compare) != NULL) continue;
        member_separate(out);
        if (!write_object(region, RULE, NULL, rule, out)) return false;
    }
    write_u8(out, ']');
    return true;
}

static bool write_field(struct region *region, const struct field *f, const struct json_node *base,
                        const struct json_node *over, struct writer *out)
{
    if (f->shape == SHAPE_TEXT || f->shape == SHAPE_FLAG) {
        struct slice text = slice_of_text(f->fallback);
        if (!member_text(over != NULL ? over : base, &text)) return false;
        if (f->shape == SHAPE_TEXT) member_write_text(out, f->name, text);
        if (f->shape == SHAPE_FLAG) member_write_bool(out, f->name, words_are(text, "true"));
        return true;
    }
    bool is_map = f->shape == SHAPE_MAP || f->shape == SHAPE_MAP_OF_SETS;
    if (over != NULL && over->kind != (is_map ? JSON_KIND_OBJECT : JSON_KIND_ARRAY)) return false;
    if (count_of(base) + count_of(over) == 0) return true;

    member_begin(out, f->name);
    if (is_map) return write_map(region, f->shape, base, over, out);
    return f->shape == SHAPE_SET ? write_set(region, base, over, out)
                                 : write_rules(region, base, over, out);
}

static bool write_object(struct region *region, const struct field *fields,
                         const struct json_node *base, const struct json_node *over,
                         struct writer *out)
{
    if (over->kind != JSON_KIND_OBJECT) return false;

    write_u8(out, '{');
    for (const struct field *f = fields; f->name != NULL; f++) {
        if (!write_field(region, f, member_of(base, f->name), member_of(over, f->name), out))
            return false;
    }
    write_u8(out, '}');
    return true;
}

bool annotation_read(struct region *region, enum annotation kind, const struct json_node *node,
                     struct slice *out)
{
    *out = (struct slice){0};
    if (node == NULL || node->kind == JSON_KIND_NULL) return true;

    struct writer text = writer_with(SIZE_MAX / 2);
    bool is_valid = write_object(region, FIELDS[kind], NULL, node, &text);
    *out = words_take(region, &text);
    return is_valid;
}

struct slice annotation_merge(struct region *region, enum annotation kind, struct slice base,
                              struct slice over)
{
    if (base.data == NULL || over.data == NULL) return over.data != NULL ? over : base;

    struct writer text = writer_with(SIZE_MAX / 2);
    CHECK(write_object(region, FIELDS[kind], tree_of(region, base), tree_of(region, over), &text));
    return words_take(region, &text);
}

/* ---- The hash has the values, and the names in maps. ---- */

static void hash_value(const struct json_node *node, struct writer *out)
{
    if (node->kind == JSON_KIND_TRUE) write_u8(out, 1);
    write_slice(out, json_node_string(node));
    for (uint32_t i = 0; i < node->count; i++) {
        write_slice(out, node->items[i].name);
        hash_value(&node->items[i], out);
    }
}

static void hash_object(const struct field *fields, const struct json_node *object,
                        struct writer *out)
{
    for (const struct field *f = fields; f->name != NULL; f++) {
        const struct json_node *node = member_of(object, f->name);
        if (f->shape == SHAPE_RULES) {
            for (uint32_t i = 0; i < count_of(node); i++) hash_object(RULE, &node->items[i], out);
        } else if (node != NULL) {
            hash_value(node, out);
        }
    }
}

void annotation_write_hashed(struct region *region, enum annotation kind, struct slice text,
                             struct writer *out)
{
    if (text.data == NULL) return;

    write_u8(out, 1);
    hash_object(FIELDS[kind], tree_of(region, text), out);
}

/* ---- Metadata. ---- */

struct slice metadata_property(struct region *region, struct slice metadata, struct slice name)
{
    struct region scratch = {0};
    const struct json_node *properties = json_node_get(tree_of(&scratch, metadata), "properties");
    struct slice value = region_copy(region, json_node_string(json_node_find(properties, name)));
    region_close(&scratch);
    return value;
}

struct slice metadata_with_version(struct region *region, struct slice metadata, int32_t version)
{
    return annotation_merge(
        region, ANNOTATION_METADATA, metadata,
        words_format(region, "{\"properties\":{\"" VERSION_PROPERTY "\":\"%d\"}}", version));
}

/* ---- Rule sets. ---- */

bool rule_set_has_type(struct slice rule_set, struct slice type)
{
    struct region region = {0};
    const struct json_node *root = tree_of(&region, rule_set);
    bool has_type = false;
    for (uint32_t list = 0; list < RULE_LIST_COUNT; list++) {
        const struct json_node *rules = member_of(root, RULE_SET[list].name);
        for (uint32_t i = 0; i < count_of(rules); i++) {
            if (slice_equal(text_of(&rules->items[i], "type"), type)) has_type = true;
        }
    }
    region_close(&region);
    return has_type;
}

static bool is_one_of(struct slice word, const char *choices)
{
    struct slice list = slice_of_text(choices), choice;
    while (text_next_entry(&list, &choice)) {
        if (slice_equal(words_trim(choice), word)) return true;
    }
    return false;
}

static bool has_comma(struct slice text)
{
    return text.size > 0 && memchr(text.data, ',', text.size) != NULL;
}

static struct slice rule_fault(struct region *region, const struct json_node *rule, uint32_t list)
{
    static const char *const LISTS[RULE_LIST_COUNT] = {"Migration", "Domain", "Encoding"};
    const char *modes = list == 0 ? "UPGRADE, DOWNGRADE, UPDOWN" : "WRITE, READ, WRITEREAD";
    struct slice name = text_of(rule, "name"), mode = text_of(rule, "mode");
    if (name.size == 0) return slice_of_text("Missing rule name");
    if (text_utf16_units(name) > RULE_NAME_MAX_UNITS) return slice_of_text("Rule name too long");

    for (size_t i = 0; i < name.size; i++) {
        uint8_t c = name.data[i], letter = c | 0x20;
        if (c >= 0x80 || c == '_' || (letter >= 'a' && letter <= 'z')) continue;
        if (i > 0 && (c == '-' || (c >= '0' && c <= '9'))) continue;
        return words_format(region, "Illegal %scharacter in rule name: %.*s",
                            i == 0 ? "initial " : "", WHOLE(name));
    }
    if (text_of(rule, "type").size == 0) return slice_of_text("Missing rule type");
    if (!is_one_of(text_of(rule, "kind"), "TRANSFORM, CONDITION"))
        return slice_of_text("The kind of a rule can only be TRANSFORM, CONDITION");
    if (!is_one_of(mode, "WRITEREAD, UPDOWN") &&
        (has_comma(text_of(rule, "onSuccess")) || has_comma(text_of(rule, "onFailure"))))
        return slice_of_text("Multiple actions only valid with WRITEREAD and UPDOWN");
    if (is_one_of(mode, modes)) return (struct slice){0};

    return words_format(region, "%s rules can only be %s", LISTS[list], modes);
}

struct slice rule_set_fault(struct region *region, struct slice rule_set)
{
    const struct json_node *root = tree_of(region, rule_set);
    struct slice place = text_of(root, "enableAt");
    if (place.size > 0 && !is_one_of(place, "ALL, CLIENT, GATEWAY, SERVER, NONE"))
        return slice_of_text("enableAt can only be ALL, CLIENT, GATEWAY, SERVER, NONE");

    uint32_t count = 0;
    for (uint32_t list = 0; list < RULE_LIST_COUNT; list++)
        count += count_of(member_of(root, RULE_SET[list].name));
    struct slice *names = region_take(region, count, sizeof *names), *name = names;
    for (uint32_t list = 0; list < RULE_LIST_COUNT; list++) {
        const struct json_node *rules = member_of(root, RULE_SET[list].name);
        for (uint32_t i = 0; i < count_of(rules); i++) {
            struct slice fault = rule_fault(region, &rules->items[i], list);
            if (fault.data != NULL) return fault;
            *name++ = text_of(&rules->items[i], "name");
        }
    }
    qsort(names, count, sizeof *names, words_compare);
    for (uint32_t i = 1; i < count; i++) {
        if (slice_equal(names[i - 1], names[i]))
            return words_format(region, "Found rule with duplicate name '%.*s'", WHOLE(names[i]));
    }
    return (struct slice){0};
}
