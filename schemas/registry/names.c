#include "schemas/registry/names.h"

#include <stdarg.h>
#include <stdio.h>

#include "common/base/check.h"
#include "common/text/text.h"

struct slice words_format(struct region *region, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    int size = vsnprintf(NULL, 0, format, args);
    va_end(args);
    CHECK(size >= 0);

    char *text = region_take(region, (size_t)size + 1, 1);
    va_start(args, format);
    (void)vsnprintf(text, (size_t)size + 1, format, args);
    va_end(args);
    return slice_of(text, (size_t)size);
}

struct slice words_take(struct region *region, struct writer *w)
{
    struct slice copy = region_copy(region, slice_or_empty(writer_slice(w)));
    writer_close(w);
    return copy;
}

struct slice words_trim(struct slice text)
{
    while (text.size > 0 && text.data[0] <= ' ') text = words_after(text, 1);
    while (text.size > 0 && text.data[text.size - 1] <= ' ') text.size--;
    return text;
}

int words_compare(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

bool words_begin(struct slice text, struct slice prefix)
{
    return prefix.size == 0 ||
           (text.size >= prefix.size && memcmp(text.data, prefix.data, prefix.size) == 0);
}

static int upper(int c)
{
    return c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c;
}

bool words_are_any_case(struct slice text, const char *word)
{
    if (text.size != strlen(word)) return false;

    for (size_t i = 0; i < text.size; i++) {
        if (upper(text.data[i]) != upper(word[i])) return false;
    }
    return true;
}

bool words_to_i32(struct slice text, int32_t *out)
{
    int64_t value;
    if (text.size > 1 && text.data[0] == '+' && text.data[1] != '-') text = words_after(text, 1);
    if (!text_to_i64(text, &value) || value < INT32_MIN || value > INT32_MAX) return false;

    *out = (int32_t)value;
    return true;
}

/* ---- Names. ---- */

struct name_parts name_split(struct slice name)
{
    name = slice_or_empty(name);
    while (words_begin(name, slice_of_text(":.:"))) name = words_after(name, 3);
    if (!words_begin(name, slice_of_text(":.")) && !words_begin(name, slice_of_text(":*:")))
        return (struct name_parts){slice_of_text(DEFAULT_CONTEXT), name};

    name = words_after(name, 1);
    const uint8_t *colon = memchr(name.data, ':', name.size);
    if (colon == NULL) return (struct name_parts){name, slice_of_text("")};

    size_t size = (size_t)(colon - name.data);
    return (struct name_parts){slice_of(name.data, size), words_after(name, size + 1)};
}

struct slice name_join(struct region *region, struct slice context, struct slice subject)
{
    subject = slice_or_empty(subject);
    if (words_are(context, DEFAULT_CONTEXT)) return subject;

    uint8_t *name = region_take(region, context.size + subject.size + 2, 1);
    name[0] = name[context.size + 1] = ':';
    memcpy(name + 1, context.data, context.size);
    memcpy(name + context.size + 2, subject.data, subject.size);
    return slice_of(name, context.size + subject.size + 2);
}

struct slice name_prefix(struct region *region, struct slice name)
{
    return name_join(region, name_split(name).context, (struct slice){0});
}

struct slice name_within(struct region *region, struct slice context, struct slice name)
{
    struct name_parts parts = name_split(name);
    return name_join(region, parts.subject.size < name.size ? parts.context : context,
                     parts.subject);
}

struct slice name_of_context(struct region *region, struct slice text)
{
    if (text.size > 0 && text.data[0] == ':') text = words_after(text, 1);
    if (text.size > 0 && text.data[text.size - 1] == ':') text.size--;
    if (memchr(text.data, ':', text.size) != NULL || memchr(text.data, 0, text.size) != NULL)
        return (struct slice){0};

    return words_begin(text, slice_of_text(".")) ? text
                                                 : words_format(region, ".%.*s", WHOLE(text));
}

bool name_is_in_scope(struct slice name, struct slice scope)
{
    struct name_parts parts = name_split(scope);
    if (parts.subject.size > 0) return slice_equal(name, scope);

    return scope.size == 0 || words_are(parts.context, GLOBAL_CONTEXT) ||
           slice_equal(parts.context, name_split(name).context);
}

/* ---- JSON. ---- */

const struct json_node *member_of(const struct json_node *object, const char *name)
{
    const struct json_node *member = json_node_get(object, name);
    return json_node_is(member, JSON_KIND_NULL) ? NULL : member;
}

bool member_text(const struct json_node *node, struct slice *out)
{
    if (node == NULL || node->kind == JSON_KIND_NULL) return true;
    if (node->kind == JSON_KIND_ARRAY || node->kind == JSON_KIND_OBJECT) return false;

    *out = node->kind == JSON_KIND_TRUE    ? slice_of_text("true")
           : node->kind == JSON_KIND_FALSE ? slice_of_text("false")
                                           : node->text;
    return true;
}

bool member_i32(const struct json_node *node, int32_t *out)
{
    struct slice text = {0};
    return member_text(node, &text) && (text.size == 0 || words_to_i32(words_trim(text), out));
}

void member_separate(struct writer *out)
{
    uint8_t last = out->size > 0 ? out->base[out->size - 1] : '{';
    if (last != '{' && last != '[') write_u8(out, ',');
}

void member_begin(struct writer *out, const char *name)
{
    member_separate(out);
    write_u8(out, '"');
    write_text(out, name);
    write_text(out, "\":");
}

void member_write_text(struct writer *out, const char *name, struct slice text)
{
    if (text.size == 0) return;

    member_begin(out, name);
    json_tree_write_string(out, text);
}

void member_write_json(struct writer *out, const char *name, struct slice json)
{
    if (json.size == 0) return;

    member_begin(out, name);
    write_slice(out, json);
}

void member_write_number(struct writer *out, const char *name, int64_t number)
{
    member_begin(out, name);
    write_format(out, "%lld", (long long)number);
}

void member_write_bool(struct writer *out, const char *name, bool value)
{
    member_write_json(out, name, slice_of_text(value ? "true" : "false"));
}
