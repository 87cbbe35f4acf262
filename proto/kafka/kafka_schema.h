/* kafka_schema.h -- the macros that declare Kafka messages.
 *
 * A message is an X-list of fields. DECLARE(list, tag) creates a C struct from it, and DEFINE(list,
 * tag) the table that the codec uses. The struct and the wire format therefore always match,
 * without generated code. DECLARE also creates struct tag_array, so an item is declared before the
 * messages that contain it.
 *
 *   F(T, kind, name, since, until, default_value, ...)  a scalar, string, byte or records field
 *   A(T, item, name, since, until, ...)                 an array of structs: struct item_array
 *   P(T, kind, name, since, until, ...)                 an array of one kind: struct i32_array, ...
 *   S(T, item, name, since, until, ...)                 a struct, stored by value
 *   N(T, item, name, since, until, ...)                 an optional struct: a pointer, or NULL
 *
 * since..until are the versions that have the field, both inclusive; ANY: no limit. `default_value`
 * is the value in other versions. It is often not zero: a Fetch without replica_id comes from a
 * consumer (-1), not from broker 0. For a string it is 0 (empty) or NIL (null).
 *
 * Options may follow in any order:
 *
 *   IGNORABLE       the encoder omits the value in versions without the field. Otherwise it refuses
 *                   a value that is not `default_value` there.
 *   NULL_SINCE(v)   a nullable string is nullable from version v on
 *   NULLABLE(v)     an array may be null from version v on (count -1; an empty one has count 0)
 *   NULL_DEFAULT    the array is null, not empty, in versions without the field
 *   TAG(n)          a tagged field: written only if it differs from `default_value`. Fields with
 *                   tags are listed in the order of their tags.
 *   EXPLICIT        the tagged field is always written: Kafka has another default value
 *
 * Marks are options that the codec ignores. With them, security/acl finds what to authorize and
 * builds error responses. In one version, a struct has at most one ENTRIES and one ENTRY_KEY.
 *
 *   RESOURCE(kind)  the field, or each string of the array, names a resource: by name or by ID
 *   RESOURCE_TYPE   the number that gives the type of the struct's CONFIG or COORDINATOR
 *   ENTRIES         the array of a request whose entries get a result each; the array of a response
 *                   that has these results, or that lists resources
 *   ENTRY_KEY       identifies an entry that is not a resource; its result repeats it
 *   OPERATIONS      the authorized operations on the struct's resource, or else on the cluster
 *   ON_ERROR(v)     the value beside an error code, if it is not `default_value`: -1 or NIL */
#ifndef PROTO_KAFKA_KAFKA_SCHEMA_H
#define PROTO_KAFKA_KAFKA_SCHEMA_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/bytes.h"

struct kafka_version {
    int16_t number;
    bool flexible;
};

enum field_kind {
    FIELD_BOOL,
    FIELD_I8,
    FIELD_I16,
    FIELD_U16,
    FIELD_I32,
    FIELD_U32,
    FIELD_I64,
    FIELD_F64,
    FIELD_UUID,
    FIELD_STR,     /* never null */
    FIELD_NSTR,    /* nullable */
    FIELD_BYTES,   /* never null */
    FIELD_NBYTES,  /* nullable */
    FIELD_RECORDS, /* nullable */
    FIELD_ARRAY,   /* of structs */
    FIELD_ITEMS,   /* an array of one of the kinds above */
    FIELD_STRUCT,
    FIELD_NSTRUCT, /* nullable, so a pointer */
};

enum resource_kind {
    RESOURCE_NONE,
    RESOURCE_TOPIC,
    RESOURCE_GROUP,
    RESOURCE_TRANSACTIONAL_ID,
    RESOURCE_CONFIG,      /* A topic, a group, or a part of the cluster. */
    RESOURCE_COORDINATOR, /* A group or a transactional ID. */
};

enum field_mark {
    FIELD_MARK_NONE,
    FIELD_MARK_RESOURCE_TYPE,
    FIELD_MARK_ENTRIES,
    FIELD_MARK_KEY,
    FIELD_MARK_OPERATIONS,
};

struct field {
    const char *name;
    size_t offset;
    const struct schema *item; /* FIELD_ARRAY, FIELD_STRUCT and FIELD_NSTRUCT only. */
    /* Keep the order of these three fields: table rows initialise them in sequence. */
    int16_t since;
    int16_t until;
    int64_t default_value; /* Scalars; strings and arrays: 0 or NIL. */
    int16_t null_since;
    int16_t tag; /* Valid if tagged. */
    uint8_t kind;
    uint8_t element; /* FIELD_ITEMS only. */
    bool tagged;
    bool nullable; /* Arrays only; other fields have nullable kinds. */
    bool ignorable;
    bool is_explicit; /* Fields with tags only. */
    uint8_t resource;
    uint8_t mark;
    int8_t error_value; /* 0: default_value. */
};

struct schema {
    const char *name;
    size_t size;
    size_t field_count;
    const struct field *fields;
    const struct schema_code *code; /* Of an unrolled table (kafka_fields.h); else NULL. */
};

/* An array of any type, only for code that walks messages by their tables. All other code uses the
 * typed arrays below, which the compiler checks. The attribute allows access to each of them
 * through a pointer to this struct. */
struct __attribute__((may_alias)) array {
    void *items;
    int32_t count;
};

/* Declares struct name_array. A count of -1 is a null array. */
#define DECLARE_ARRAY(name, type)                                                             \
    struct name##_array {                                                                     \
        type *items;                                                                          \
        int32_t count;                                                                        \
    };                                                                                        \
    _Static_assert(sizeof(struct name##_array) == sizeof(struct array) &&                     \
                       offsetof(struct name##_array, count) == offsetof(struct array, count), \
                   "the layout of struct array")

DECLARE_ARRAY(bool, bool);
DECLARE_ARRAY(i8, int8_t);
DECLARE_ARRAY(i16, int16_t);
DECLARE_ARRAY(i32, int32_t);
DECLARE_ARRAY(i64, int64_t);
DECLARE_ARRAY(uuid, struct uuid);
DECLARE_ARRAY(slice, struct slice);

/* The number of items in an array of any type. A null array has none. */
#define ARRAY_LENGTH(array) array_length_of((array).count)

static inline uint32_t array_length_of(int32_t count)
{
    return count > 0 ? (uint32_t)count : 0;
}

/* Record batches, in one of three forms: in memory (data); elsewhere, so that the encoder leaves a
 * gap (data is NULL, cookie is not: see struct splices); none (zeroed). */
struct records {
    const uint8_t *data;
    uint32_t size_bytes;
    const void *cookie;
};

#define ANY INT16_MAX
#define NIL (-1)

#define IGNORABLE .ignorable = true
#define NULL_SINCE(version) .null_since = version
#define NULLABLE(version) .nullable = true, .null_since = version
#define NULL_DEFAULT .default_value = NIL
#define TAG(number) .tagged = true, .tag = number
#define EXPLICIT .is_explicit = true

#define RESOURCE(kind) .resource = RESOURCE_##kind
#define RESOURCE_TYPE .mark = FIELD_MARK_RESOURCE_TYPE
#define ENTRIES .mark = FIELD_MARK_ENTRIES
#define ENTRY_KEY .mark = FIELD_MARK_KEY
#define OPERATIONS .mark = FIELD_MARK_OPERATIONS
#define ON_ERROR(value) .error_value = value

#define C_BOOL bool
#define C_I8 int8_t
#define C_I16 int16_t
#define C_U16 uint16_t
#define C_I32 int32_t
#define C_U32 uint32_t
#define C_I64 int64_t
#define C_F64 double
#define C_UUID struct uuid
#define C_STR struct slice
#define C_NSTR struct slice
#define C_BYTES struct slice
#define C_NBYTES struct slice
#define C_RECORDS struct records

#define C_ARRAY_BOOL struct bool_array
#define C_ARRAY_I8 struct i8_array
#define C_ARRAY_I16 struct i16_array
#define C_ARRAY_I32 struct i32_array
#define C_ARRAY_I64 struct i64_array
#define C_ARRAY_UUID struct uuid_array
#define C_ARRAY_STR struct slice_array

/* clang-format off */
#define DECLARE_F(T, kind, name, ...) C_##kind name;
#define DECLARE_A(T, item, name, ...) struct item##_array name;
#define DECLARE_P(T, kind, name, ...) C_ARRAY_##kind name;
#define DECLARE_S(T, item, name, ...) struct item name;
#define DECLARE_N(T, item, name, ...) struct item *name;
#define DECLARE(LIST, T)                                                  \
    struct T {                                                            \
        LIST(T, DECLARE_F, DECLARE_A, DECLARE_P, DECLARE_S, DECLARE_N)    \
    };                                                                    \
    DECLARE_ARRAY(T, struct T);                                           \
    extern const struct schema schema_##T

#define DEFINE_ROW(T, field, ...) \
    .name = #field, .offset = offsetof(struct T, field), .since = __VA_ARGS__
#define DEFINE_F(T, field_kind, field, ...) \
    {.kind = FIELD_##field_kind, DEFINE_ROW(T, field, __VA_ARGS__)},
#define DEFINE_A(T, item_tag, field, ...) \
    {.kind = FIELD_ARRAY, .item = &schema_##item_tag, DEFINE_ROW(T, field, __VA_ARGS__)},
#define DEFINE_P(T, item_kind, field, ...) \
    {.kind = FIELD_ITEMS, .element = FIELD_##item_kind, DEFINE_ROW(T, field, __VA_ARGS__)},
#define DEFINE_S(T, item_tag, field, ...) \
    {.kind = FIELD_STRUCT, .item = &schema_##item_tag, DEFINE_ROW(T, field, __VA_ARGS__)},
#define DEFINE_N(T, item_tag, field, ...) \
    {.kind = FIELD_NSTRUCT, .item = &schema_##item_tag, DEFINE_ROW(T, field, __VA_ARGS__)},
#define DEFINE_ROWS(LIST, T) \
    static const struct field fields_##T[] = { \
        LIST(T, DEFINE_F, DEFINE_A, DEFINE_P, DEFINE_S, DEFINE_N)}
#define DEFINE_SCHEMA(T, code)                              \
    const struct schema schema_##T = {#T, sizeof(struct T), \
                                      sizeof fields_##T / sizeof fields_##T[0], fields_##T, code}
#define DEFINE(LIST, T) DEFINE_ROWS(LIST, T); DEFINE_SCHEMA(T, NULL)
/* clang-format on */

#endif
