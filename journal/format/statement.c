#include "journal/format/statement.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/text/strbuf.h"
#include "common/text/text.h"
#include "journal/format/files.h"

/* Takes the text before the next `separator`, and skips that. */
static bool take_until(struct slice *rest, char separator, struct slice *part)
{
    const uint8_t *at = rest->size > 0 ? memchr(rest->data, separator, rest->size) : NULL;
    if (at == NULL) return false;

    *part = slice_of(rest->data, (size_t)(at - rest->data));
    *rest = slice_of(at + 1, rest->size - part->size - 1);
    return true;
}

bool statement_parse(struct slice text, struct log_statement *s)
{
    *s = (struct log_statement){0};
    while (text.size > 0) {
        struct slice line, first;
        int64_t from = 0, last = 0;
        if (s->lacks_end || !take_until(&text, '\n', &line)) return false;
        if (!take_until(&line, '-', &first) || !text_to_i64(first, &from)) return false;
        if (line.size == 0) {
            s->lacks_end = true;
            s->end = from;
            continue;
        }
        if (!text_to_i64(line, &last) || last < from || last == INT64_MAX) return false;
        holes_add(&s->holes, from, last + 1);
    }
    return !statement_is_empty(s);
}

size_t statement_format(const struct log_statement *s, char text[STATEMENT_MAX_BYTES])
{
    CHECK(holes_are_valid(&s->holes));

    struct strbuf out = {.to = text, .size = STATEMENT_MAX_BYTES};
    text[0] = '\0';
    for (const struct hole *h = s->holes.items; h < s->holes.items + s->holes.count; h++)
        strbuf_printf(&out, "%" PRId64 "-%" PRId64 "\n", h->from, h->end - 1);
    if (s->lacks_end) strbuf_printf(&out, "%" PRId64 "-\n", s->end);
    return strlen(text);
}

int statement_load(struct fs *fs, const char *dir, struct log_statement *s)
{
    uint8_t *text = NULL;
    size_t size = 0;
    *s = (struct log_statement){0};
    int rc =
        fs_read_file(fs, files_named(dir, STATEMENT_NAME).text, STATEMENT_MAX_BYTES, &text, &size);
    if (rc == -ERR_LIMIT || (rc == 0 && !statement_parse(slice_of(text, size), s))) {
        *s = (struct log_statement){.holes = {1, {{0, INT64_MAX}}}};
        rc = 0;
    }
    free(text);
    return rc == -ERR_ABSENT ? 0 : rc;
}

int statement_store(struct fs *fs, const char *dir, const struct log_statement *s)
{
    char text[STATEMENT_MAX_BYTES];
    struct path path = files_named(dir, STATEMENT_NAME);
    if (!statement_is_empty(s))
        return fs_replace_file(fs, path.text, text, statement_format(s, text));

    int rc = fs->ops->unlink(fs, path.text);
    return rc == 0 || rc == -ERR_ABSENT ? fs->ops->sync_dir(fs, dir) : rc;
}
