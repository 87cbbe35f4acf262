#include "common/store/profile.h"

#include <strings.h>

static bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t' || c == '\r';
}

static struct slice after(struct slice s, size_t count)
{
    return slice_of(s.data + count, s.size - count);
}

static struct slice trimmed(struct slice s)
{
    while (s.size > 0 && is_blank(s.data[0])) s = after(s, 1);
    while (s.size > 0 && is_blank(s.data[s.size - 1])) s.size--;
    return s;
}

/* Returns the text before the first `separator`, and leaves the text after it in *rest. */
static struct slice take_until(struct slice *rest, char separator)
{
    const uint8_t *at = memchr(rest->data, separator, rest->size);
    struct slice first = slice_of(rest->data, at != NULL ? (size_t)(at - rest->data) : rest->size);
    *rest = after(*rest, first.size + (at != NULL));
    return first;
}

/* Within a line, a comment follows white space. */
static struct slice without_comment(struct slice line)
{
    for (size_t i = 0; i < line.size; i++) {
        bool is_sign = line.data[i] == '#' || line.data[i] == ';';
        if (is_sign && (i == 0 || is_blank(line.data[i - 1]))) return slice_of(line.data, i);
    }
    return line;
}

static bool names_profile(struct slice header, const char *name)
{
    struct slice text = trimmed(take_until(&header, ']'));
    size_t size = strlen("profile");
    if (text.size > size && memcmp(text.data, "profile", size) == 0 && is_blank(text.data[size]))
        text = trimmed(after(text, size));
    return slice_equal(text, slice_of_text(name));
}

static struct slice unquoted(struct slice s)
{
    bool is_quoted =
        s.size >= 2 && (s.data[0] == '"' || s.data[0] == '\'') && s.data[s.size - 1] == s.data[0];
    return is_quoted ? slice_of(s.data + 1, s.size - 2) : s;
}

struct slice profile_value(struct slice file, const char *name, const char *key)
{
    struct slice found = {0};
    bool is_inside = false;
    if (file.size >= 3 && memcmp(file.data, "\xef\xbb\xbf", 3) == 0) file = after(file, 3);
    while (file.size > 0) {
        struct slice line = trimmed(without_comment(take_until(&file, '\n')));
        if (line.size == 0) continue;
        if (line.data[0] == '[') {
            is_inside = names_profile(after(line, 1), name);
            continue;
        }
        struct slice word = trimmed(take_until(&line, '=')), value = unquoted(trimmed(line));
        if (is_inside && value.size > 0 && word.size == strlen(key) &&
            strncasecmp((const char *)word.data, key, word.size) == 0)
            found = value;
    }
    return found;
}
