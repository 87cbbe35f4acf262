/* protobuf_rig.h -- parses and writes Protobuf schemas for tests. */
#ifndef TESTS_UNIT_SCHEMAS_PROTOBUF_RIG_H
#define TESTS_UNIT_SCHEMAS_PROTOBUF_RIG_H

#include <criterion/criterion.h>

#include "schemas/base/json_tree.h"
#include "schemas/parse.h"

#define P2 "syntax = \"proto2\";\n"
#define P3 "syntax = \"proto3\";\n"
#define COUNT(array) (sizeof(array) / sizeof *(array))

static char why[SCHEMA_WHY_SIZE];

/* Closes the writer. The text is valid for the next seven calls. */
static inline const char *text_of(struct writer *w)
{
    static char texts[8][1 << 16];
    static size_t next;
    char *text = texts[next++ % 8];
    cr_assert(writer_ok(w));
    cr_assert_lt(w->size, sizeof texts[0]);
    if (w->size > 0) memcpy(text, w->base, w->size);
    text[w->size] = '\0';
    writer_close(w);
    return text;
}

/* `imported` is the file other.proto, or NULL. */
static inline int try_parse(struct slice text, const char *imported, bool is_stored,
                            struct parsed_schema **out)
{
    struct schema_import import = {slice_of_text("other.proto"),
                                   slice_of_text(imported != NULL ? imported : "")};
    struct schema_source source = {.type = SCHEMA_PROTOBUF,
                                   .text = text,
                                   .imports = &import,
                                   .import_count = imported != NULL,
                                   .is_stored = is_stored};
    return parsed_schema_open(&source, out, why);
}

static inline struct parsed_schema *parsed(const char *text, const char *imported)
{
    struct parsed_schema *s;
    cr_assert_eq(try_parse(slice_of_text(text), imported, false, &s), 0, "%s\n%s", why, text);
    return s;
}

static inline void repeat(struct writer *w, const char *text, size_t count)
{
    while (count-- > 0) write_text(w, text);
}

#endif
