/* names.h -- subjects and their contexts, and the handling of text that this directory shares.
 *
 * The name ":.eu:orders" is the subject "orders" in the context ".eu". The default context is ".",
 * and the normal name of its subjects has no prefix. A name without a subject means the context.
 */
#ifndef SCHEMAS_REGISTRY_NAMES_H
#define SCHEMAS_REGISTRY_NAMES_H

#include "schemas/base/json_tree.h"

#define DEFAULT_CONTEXT "."
#define GLOBAL_CONTEXT ".__GLOBAL" /* Has only the settings and the mode of all contexts. */
#define ANY_CONTEXT "*"

struct name_parts {
    struct slice context;
    struct slice subject;
};

struct name_parts name_split(struct slice name);
struct slice name_join(struct region *region, struct slice context, struct slice subject);
struct slice name_prefix(struct region *region, struct slice name); /* The name of its context. */

/* Returns the normal name. It is in `context` unless it has a prefix. */
struct slice name_within(struct region *region, struct slice context, struct slice name);

/* A context in a path may have its colons, and may lack its dot. Absent if it is invalid. */
struct slice name_of_context(struct region *region, struct slice text);

/* Whether `scope` is the name or its context. The empty name and the global context have all. */
bool name_is_in_scope(struct slice name, struct slice scope);

/* The arguments for "%.*s". */
#define WHOLE(s) (int)(s).size, (const char *)slice_or_empty(s).data

struct slice words_format(struct region *region, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Moves the bytes into the region, and closes the writer. */
struct slice words_take(struct region *region, struct writer *w);

struct slice words_trim(struct slice text);
int words_compare(const void *a, const void *b); /* Of slices, for qsort() and bsearch(). */
bool words_begin(struct slice text, struct slice prefix);
bool words_are_any_case(struct slice text, const char *word);

static inline bool words_are(struct slice text, const char *word)
{
    return slice_equal(text, slice_of_text(word));
}

static inline struct slice words_after(struct slice text, size_t size)
{
    return slice_of(text.data + size, text.size - size);
}

/* As Java's Integer.parseInt(). */
bool words_to_i32(struct slice text, int32_t *out);

/* ---- JSON, as Jackson reads and writes it. ---- */

/* Returns NULL for a member that is null. */
const struct json_node *member_of(const struct json_node *object, const char *name);

/* Numbers and booleans count as text, and digits in quotes as a number. For NULL or null, `out` is
 * unchanged. These return false for a value of another kind. */
bool member_text(const struct json_node *node, struct slice *out);
bool member_i32(const struct json_node *node, int32_t *out);

/* These append a member to an open object. Empty text is left out. */
void member_begin(struct writer *out, const char *name);
void member_write_text(struct writer *out, const char *name, struct slice text);
void member_write_json(struct writer *out, const char *name, struct slice json);
void member_write_number(struct writer *out, const char *name, int64_t number);
void member_write_bool(struct writer *out, const char *name, bool value);

/* Appends a comma, unless an array or object has just begun. */
void member_separate(struct writer *out);

#endif
