/* kafka_fields.h -- decodes and encodes one field. Private to the codec and the tables.
 *
 * kafka_codec.c calls these functions in a loop over the rows of a table. DEFINE_UNROLLED() calls
 * them once for each row, so the compiler knows the row and keeps only the code for its kind. That
 * is several times faster and much larger, so it is for Produce and Fetch only. */
#ifndef PROTO_KAFKA_KAFKA_FIELDS_H
#define PROTO_KAFKA_KAFKA_FIELDS_H

#include <string.h>

#include "common/base/arena.h"
#include "common/base/check.h"
#include "common/base/err.h"
#include "proto/kafka/kafka_schema.h"

#if defined(__OPTIMIZE__) && !defined(__SANITIZE_ADDRESS__)
#define FIELD_INLINE static inline __attribute__((always_inline))
#else
#define FIELD_INLINE static inline
#endif

/* Kafka refuses longer strings in every version, though flexible ones could carry them. */
#define STRING_SIZE_MAX INT16_MAX

/* The address of an empty string; NULL would mean null. */
static const uint8_t empty[1];

struct decoder {
    struct reader in;
    struct kafka_version version;
    struct arena *arena;
    bool arena_full;
};

struct encoder {
    struct writer *out;
    struct kafka_version version;
    struct splices *splices; /* NULL: the caller supports none. */
    int rc;                  /* The first error; sticky. */
};

/* What the codec does with a whole struct. */
struct schema_code {
    void (*set_defaults)(const struct schema *schema, void *out);
    bool (*is_default)(const struct schema *schema, const void *message);
    void (*decode)(struct decoder *d, const struct schema *schema, void *out);
    void (*encode)(struct encoder *e, const struct schema *schema, const void *message);
};

/* In kafka_codec.c: the loops for any table, and the rare cases. */
extern const struct schema_code kafka_table_code;
void kafka_decode_field(struct decoder *d, const struct field *f, enum field_kind kind, void *at);
void kafka_decode_tags(struct decoder *d, const struct schema *schema, uint32_t count, void *out);
void kafka_encode_field(struct encoder *e, const struct field *f, enum field_kind kind,
                        const void *at);
void kafka_encode_tag(struct encoder *e, const struct field *f, const void *at);
void kafka_encode_splice(struct encoder *e, const struct records *records);

FIELD_INLINE const struct schema_code *code_of(const struct schema *schema)
{
    return schema->code != NULL ? schema->code : &kafka_table_code;
}

/* ---- Kinds ---- */

/* The size in memory of an element of FIELD_ITEMS. */
FIELD_INLINE size_t element_size(enum field_kind kind)
{
    switch (kind) {
    case FIELD_BOOL: return sizeof(bool);
    case FIELD_I8: return sizeof(int8_t);
    case FIELD_I16:
    case FIELD_U16: return sizeof(int16_t);
    case FIELD_I32:
    case FIELD_U32: return sizeof(int32_t);
    case FIELD_I64: return sizeof(int64_t);
    case FIELD_F64: return sizeof(double);
    case FIELD_UUID: return sizeof(struct uuid);
    case FIELD_STR:
    case FIELD_NSTR:
    case FIELD_BYTES:
    case FIELD_NBYTES: return sizeof(struct slice);
    case FIELD_RECORDS:
    case FIELD_ARRAY:
    case FIELD_ITEMS:
    case FIELD_STRUCT:
    case FIELD_NSTRUCT: break;
    }
    UNREACHABLE();
    return 0;
}

/* The minimum size of an element on the wire, to validate a count. */
FIELD_INLINE size_t element_wire_size_min(enum field_kind kind)
{
    bool is_sized =
        kind == FIELD_STR || kind == FIELD_NSTR || kind == FIELD_BYTES || kind == FIELD_NBYTES;
    return is_sized ? 1 : element_size(kind);
}

FIELD_INLINE bool is_in_version(const struct field *f, struct kafka_version version)
{
    return version.number >= f->since && version.number <= f->until;
}

FIELD_INLINE bool is_string(enum field_kind kind)
{
    return kind == FIELD_STR || kind == FIELD_NSTR;
}

/* ---- Default values ---- */

FIELD_INLINE void set_default(const struct field *f, void *at)
{
    switch ((enum field_kind)f->kind) {
    case FIELD_BOOL: *(bool *)at = f->default_value != 0; return;
    case FIELD_I8: *(int8_t *)at = (int8_t)f->default_value; return;
    case FIELD_I16: *(int16_t *)at = (int16_t)f->default_value; return;
    case FIELD_U16: *(uint16_t *)at = (uint16_t)f->default_value; return;
    case FIELD_I32: *(int32_t *)at = (int32_t)f->default_value; return;
    case FIELD_U32: *(uint32_t *)at = (uint32_t)f->default_value; return;
    case FIELD_I64: *(int64_t *)at = f->default_value; return;
    case FIELD_F64: *(double *)at = (double)f->default_value; return;
    case FIELD_UUID: *(struct uuid *)at = (struct uuid){0}; return;
    case FIELD_STR:
    case FIELD_NSTR:
    case FIELD_BYTES:
    case FIELD_NBYTES:
        *(struct slice *)at = (struct slice){.data = f->default_value == NIL ? NULL : empty};
        return;
    case FIELD_RECORDS: *(struct records *)at = (struct records){0}; return;
    case FIELD_ARRAY:
    case FIELD_ITEMS:
        *(struct array *)at = (struct array){.count = f->default_value == NIL ? -1 : 0};
        return;
    case FIELD_STRUCT: code_of(f->item)->set_defaults(f->item, at); return;
    case FIELD_NSTRUCT: *(void **)at = NULL; return;
    }
    UNREACHABLE();
}

FIELD_INLINE bool slice_is_default(const struct field *f, const struct slice *s)
{
    return f->default_value == NIL ? s->data == NULL : s->size == 0;
}

FIELD_INLINE bool is_default(const struct field *f, const void *at)
{
    switch ((enum field_kind)f->kind) {
    case FIELD_BOOL: return *(const bool *)at == (f->default_value != 0);
    case FIELD_I8: return *(const int8_t *)at == f->default_value;
    case FIELD_I16: return *(const int16_t *)at == f->default_value;
    case FIELD_U16: return *(const uint16_t *)at == f->default_value;
    case FIELD_I32: return *(const int32_t *)at == f->default_value;
    case FIELD_U32: return *(const uint32_t *)at == f->default_value;
    case FIELD_I64: return *(const int64_t *)at == f->default_value;
    case FIELD_F64: {
        double default_value = (double)f->default_value;
        return memcmp(at, &default_value, sizeof default_value) == 0;
    }
    case FIELD_UUID: return uuid_is_zero(*(const struct uuid *)at);
    case FIELD_STR:
    case FIELD_NSTR:
    case FIELD_BYTES:
    case FIELD_NBYTES: return slice_is_default(f, at);
    case FIELD_RECORDS: {
        const struct records *records = at;
        return records->data == NULL && records->cookie == NULL;
    }
    case FIELD_ARRAY:
    case FIELD_ITEMS: {
        const struct array *array = at;
        return f->default_value == NIL ? array->count < 0 : array->count <= 0;
    }
    case FIELD_STRUCT: return code_of(f->item)->is_default(f->item, at);
    case FIELD_NSTRUCT: return *(void *const *)at == NULL;
    }
    UNREACHABLE();
    return false;
}

/* ---- Decoding ---- */

/* Returns a length or count, or -1 for null. Flexible versions encode it plus one. */
FIELD_INLINE int32_t decode_length(struct decoder *d, bool string)
{
    if (d->version.flexible) {
        uint32_t raw = read_uvarint(&d->in);
        return raw > INT32_MAX ? INT32_MAX : (int32_t)raw - 1;
    }
    return string ? read_i16(&d->in) : read_i32(&d->in);
}

FIELD_INLINE struct slice decode_slice(struct decoder *d, enum field_kind kind, int16_t null_since)
{
    bool string = is_string(kind);
    bool nullable = (kind == FIELD_NSTR || kind == FIELD_NBYTES) && d->version.number >= null_since;
    int32_t length = decode_length(d, string);
    if (length < -1 || (length == -1 && !nullable)) reader_fail(&d->in);
    if (string && length > STRING_SIZE_MAX) reader_fail(&d->in);
    if (length < 0) return (struct slice){0};

    return read_slice(&d->in, (size_t)length);
}

FIELD_INLINE void *decoder_take(struct decoder *d, size_t count, size_t size)
{
    void *items = arena_take(d->arena, count, size);
    if (items == NULL) {
        d->arena_full = true;
        reader_fail(&d->in);
    }
    return items;
}

FIELD_INLINE struct array decode_array(struct decoder *d, const struct field *f)
{
    bool of_structs = f->kind == FIELD_ARRAY;
    enum field_kind element = of_structs ? FIELD_STRUCT : (enum field_kind)f->element;
    size_t item_size = of_structs ? f->item->size : element_size(element);
    size_t wire_size_min = of_structs ? 1 : element_wire_size_min(element);

    int32_t count = decode_length(d, false);
    bool nullable = f->nullable && d->version.number >= f->null_since;
    if (count < -1 || (count == -1 && !nullable)) reader_fail(&d->in);
    if (count <= 0) return (struct array){.count = count < 0 ? -1 : 0};

    /* Check before allocating: otherwise a few bytes could request gigabytes. */
    if ((size_t)count > reader_left(&d->in) / wire_size_min) {
        reader_fail(&d->in);
        return (struct array){0};
    }
    uint8_t *items = decoder_take(d, (size_t)count, item_size);
    if (items == NULL) return (struct array){0};

    for (int32_t i = 0; i < count && reader_ok(&d->in); i++) {
        void *at = items + (size_t)i * item_size;
        if (of_structs) {
            code_of(f->item)->decode(d, f->item, at);
        } else {
            kafka_decode_field(d, f, element, at);
        }
    }
    return (struct array){.items = items, .count = count};
}

FIELD_INLINE void *decode_nullable_struct(struct decoder *d, const struct field *f)
{
    /* Kafka encodes null as 0 in a tagged field, and as -1 otherwise. */
    bool is_present = f->tagged ? read_uvarint(&d->in) > 0 : read_i8(&d->in) >= 0;
    if (!is_present || !reader_ok(&d->in)) return NULL;

    const struct schema *item = f->item;
    void *at = decoder_take(d, 1, item->size);
    if (at != NULL) code_of(item)->decode(d, item, at);
    return at;
}

FIELD_INLINE struct records decode_records(struct decoder *d)
{
    struct slice s = decode_slice(d, FIELD_NBYTES, 0);
    return (struct records){.data = s.data, .size_bytes = (uint32_t)s.size};
}

/* `kind` is a parameter because the field of an array also describes its elements. */
FIELD_INLINE void decode_field(struct decoder *d, const struct field *f, enum field_kind kind,
                               void *at)
{
    switch (kind) {
    case FIELD_BOOL: *(bool *)at = read_u8(&d->in) != 0; return;
    case FIELD_I8: *(int8_t *)at = read_i8(&d->in); return;
    case FIELD_I16: *(int16_t *)at = read_i16(&d->in); return;
    case FIELD_U16: *(uint16_t *)at = read_u16(&d->in); return;
    case FIELD_I32: *(int32_t *)at = read_i32(&d->in); return;
    case FIELD_U32: *(uint32_t *)at = read_u32(&d->in); return;
    case FIELD_I64: *(int64_t *)at = read_i64(&d->in); return;
    case FIELD_F64: {
        uint64_t raw = read_u64(&d->in);
        memcpy(at, &raw, sizeof raw);
        return;
    }
    case FIELD_UUID: *(struct uuid *)at = read_uuid(&d->in); return;
    case FIELD_STR:
    case FIELD_NSTR:
    case FIELD_BYTES:
    case FIELD_NBYTES: *(struct slice *)at = decode_slice(d, kind, f->null_since); return;
    case FIELD_RECORDS: *(struct records *)at = decode_records(d); return;
    case FIELD_ARRAY:
    case FIELD_ITEMS: *(struct array *)at = decode_array(d, f); return;
    case FIELD_STRUCT: code_of(f->item)->decode(d, f->item, at); return;
    case FIELD_NSTRUCT: *(void **)at = decode_nullable_struct(d, f); return;
    }
    UNREACHABLE();
}

FIELD_INLINE void decode_row(struct decoder *d, const struct field *f, void *out)
{
    void *at = (uint8_t *)out + f->offset;
    if (f->tagged || !is_in_version(f, d->version)) {
        set_default(f, at);
    } else {
        decode_field(d, f, (enum field_kind)f->kind, at);
    }
}

FIELD_INLINE void decode_end(struct decoder *d, const struct schema *schema, void *out)
{
    uint32_t tag_count = d->version.flexible ? read_uvarint(&d->in) : 0;
    if (tag_count > 0) kafka_decode_tags(d, schema, tag_count, out);
}

/* ---- Encoding ---- */

FIELD_INLINE void encoder_fail(struct encoder *e, int rc)
{
    if (e->rc == 0) e->rc = rc;
}

/* The counterpart of decode_length(); -1 is null. */
FIELD_INLINE void encode_length(struct encoder *e, bool string, int32_t length)
{
    if (e->version.flexible) {
        write_uvarint(e->out, (uint32_t)length + 1);
    } else if (string) {
        write_i16(e->out, (int16_t)length);
    } else {
        write_i32(e->out, length);
    }
}

FIELD_INLINE void encode_slice(struct encoder *e, enum field_kind kind, int16_t null_since,
                               struct slice s)
{
    bool string = is_string(kind);
    bool nullable = kind == FIELD_NSTR || kind == FIELD_NBYTES;
    if (nullable && s.data == NULL) {
        if (e->version.number < null_since) encoder_fail(e, -ERR_UNSUPPORTED);
        encode_length(e, string, -1);
        return;
    }
    if (s.size > (string ? STRING_SIZE_MAX : INT32_MAX - 1)) {
        encoder_fail(e, -ERR_LIMIT);
        return;
    }
    encode_length(e, string, (int32_t)s.size);
    write_slice(e->out, s);
}

FIELD_INLINE void encode_records(struct encoder *e, const struct records *records)
{
    if (records->data != NULL) {
        encode_slice(e, FIELD_NBYTES, 0, slice_of(records->data, records->size_bytes));
        return;
    }
    if (records->cookie == NULL) {
        encode_length(e, false, -1);
        return;
    }
    kafka_encode_splice(e, records);
}

FIELD_INLINE void encode_array(struct encoder *e, const struct field *f, const struct array *array)
{
    CHECK(array->count >= -1);
    CHECK(IMPLIES(array->count > 0, array->items != NULL));

    if (array->count < 0 && (!f->nullable || e->version.number < f->null_since)) {
        encoder_fail(e, -ERR_UNSUPPORTED);
    }
    encode_length(e, false, array->count);

    bool of_structs = f->kind == FIELD_ARRAY;
    enum field_kind element = of_structs ? FIELD_STRUCT : (enum field_kind)f->element;
    size_t item_size = of_structs ? f->item->size : element_size(element);
    for (int32_t i = 0; i < array->count; i++) {
        const void *at = (const uint8_t *)array->items + (size_t)i * item_size;
        if (of_structs) {
            code_of(f->item)->encode(e, f->item, at);
        } else {
            kafka_encode_field(e, f, element, at);
        }
    }
}

FIELD_INLINE void encode_field(struct encoder *e, const struct field *f, enum field_kind kind,
                               const void *at)
{
    switch (kind) {
    case FIELD_BOOL: write_u8(e->out, *(const bool *)at ? 1 : 0); return;
    case FIELD_I8: write_i8(e->out, *(const int8_t *)at); return;
    case FIELD_I16:
    case FIELD_U16: write_i16(e->out, *(const int16_t *)at); return;
    case FIELD_I32:
    case FIELD_U32: write_i32(e->out, *(const int32_t *)at); return;
    case FIELD_I64: write_i64(e->out, *(const int64_t *)at); return;
    case FIELD_F64: {
        int64_t raw;
        memcpy(&raw, at, sizeof raw);
        write_i64(e->out, raw);
        return;
    }
    case FIELD_UUID: write_uuid(e->out, *(const struct uuid *)at); return;
    case FIELD_STR:
    case FIELD_NSTR:
    case FIELD_BYTES:
    case FIELD_NBYTES: encode_slice(e, kind, f->null_since, *(const struct slice *)at); return;
    case FIELD_RECORDS: encode_records(e, at); return;
    case FIELD_ARRAY:
    case FIELD_ITEMS: encode_array(e, f, at); return;
    case FIELD_STRUCT: code_of(f->item)->encode(e, f->item, at); return;
    case FIELD_NSTRUCT: {
        const void *item = *(void *const *)at;
        write_i8(e->out, item != NULL ? 1 : f->tagged ? 0 : -1); /* As decode_nullable_struct(). */
        if (item != NULL) code_of(f->item)->encode(e, f->item, item);
        return;
    }
    }
    UNREACHABLE();
}

FIELD_INLINE bool is_omitted(const struct field *f, const void *at)
{
    return !f->is_explicit && is_default(f, at);
}

/* Returns 1 if the field has a tag that must be written after the others; else 0. */
FIELD_INLINE uint32_t encode_row(struct encoder *e, const struct field *f, const void *message)
{
    const void *at = (const uint8_t *)message + f->offset;
    if (!is_in_version(f, e->version)) {
        if (!f->ignorable && !is_default(f, at)) encoder_fail(e, -ERR_UNSUPPORTED);
        return 0;
    }
    if (f->tagged) return !is_omitted(f, at);

    encode_field(e, f, (enum field_kind)f->kind, at);
    return 0;
}

/* Returns whether tags follow. */
FIELD_INLINE bool encode_tag_count(struct encoder *e, uint32_t tag_count)
{
    if (!e->version.flexible) return false;

    write_uvarint(e->out, tag_count);
    return tag_count > 0;
}

FIELD_INLINE void encode_tag_of_row(struct encoder *e, const struct field *f, const void *message)
{
    const void *at = (const uint8_t *)message + f->offset;
    if (f->tagged && is_in_version(f, e->version) && !is_omitted(f, at)) kafka_encode_tag(e, f, at);
}

/* ---- In place of DEFINE(): the loops of kafka_codec.c, unrolled for one table ---- */

/* clang-format off */
#define ALL_ROWS(LIST, ROW) LIST(unused, ROW, ROW, ROW, ROW, ROW)
#define ROW_SET_DEFAULT(...) set_default(f, (uint8_t *)out + f->offset); f++;
#define ROW_IS_DEFAULT(...) \
    if (!is_default(f, (const uint8_t *)message + f->offset)) { return false; } f++;
#define ROW_DECODE(...) decode_row(d, f++, out);
#define ROW_ENCODE(...) tag_count += encode_row(e, f++, message);
#define ROW_ENCODE_TAG(...) encode_tag_of_row(e, f++, message);

#define DEFINE_UNROLLED(LIST, T)                                                                \
    DEFINE_ROWS(LIST, T);                                                                       \
    static void set_defaults_##T(const struct schema *schema, void *out)                        \
    {                                                                                           \
        const struct field *f = fields_##T;                                                     \
        (void)schema;                                                                           \
        memset(out, 0, sizeof(struct T));                                                       \
        ALL_ROWS(LIST, ROW_SET_DEFAULT)                                                         \
    }                                                                                           \
    static bool is_default_##T(const struct schema *schema, const void *message)                \
    {                                                                                           \
        const struct field *f = fields_##T;                                                     \
        (void)schema;                                                                           \
        ALL_ROWS(LIST, ROW_IS_DEFAULT)                                                          \
        return true;                                                                            \
    }                                                                                           \
    static void decode_##T(struct decoder *d, const struct schema *schema, void *out)           \
    {                                                                                           \
        const struct field *f = fields_##T;                                                     \
        ALL_ROWS(LIST, ROW_DECODE)                                                              \
        decode_end(d, schema, out);                                                             \
    }                                                                                           \
    static void encode_##T(struct encoder *e, const struct schema *schema, const void *message) \
    {                                                                                           \
        const struct field *f = fields_##T;                                                     \
        uint32_t tag_count = 0;                                                                 \
        (void)schema;                                                                           \
        ALL_ROWS(LIST, ROW_ENCODE)                                                              \
        if (!encode_tag_count(e, tag_count)) return;                                            \
        f = fields_##T;                                                                         \
        ALL_ROWS(LIST, ROW_ENCODE_TAG)                                                          \
    }                                                                                           \
    static const struct schema_code code_##T = {set_defaults_##T, is_default_##T, decode_##T,   \
                                                encode_##T};                                    \
    DEFINE_SCHEMA(T, &code_##T)
/* clang-format on */

#endif
