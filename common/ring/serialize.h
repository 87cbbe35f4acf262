/* serialize.h -- serializes structs with one function for both directions.
 *
 * A `struct serializer` either writes fields to a writer or reads them from a reader, so the two
 * directions cannot differ. It is for data that only this program reads (ring.h): integers are
 * varints, and fields have no names. Pure: no I/O, any thread.
 *
 * Reading is safe for any input: a count or enumeration value above its limit sets the reader's
 * error state and becomes 0.
 */
#ifndef COMMON_RING_SERIALIZE_H
#define COMMON_RING_SERIALIZE_H

#include "common/base/bytes.h"

struct serializer {
    /* One of these is set. */
    struct writer *to;
    struct reader *from;
    uint8_t *at; /* For integers only, without a limit: the caller knows their greatest size. */
};

static inline struct serializer serialize_to(struct writer *to)
{
    return (struct serializer){.to = to};
}

static inline struct serializer serialize_from(struct reader *from)
{
    return (struct serializer){.from = from};
}

static inline void serialize_put(struct serializer *p, uint64_t value)
{
    if (p->to != NULL)
        write_uvarlong(p->to, value);
    else
        p->at = uvarlong_store(p->at, value);
}

static inline void serialize_u64(struct serializer *p, uint64_t *value)
{
    if (p->from == NULL)
        serialize_put(p, *value);
    else
        *value = read_uvarlong(p->from);
}

static inline void serialize_i64(struct serializer *p, int64_t *value)
{
    if (p->from == NULL)
        serialize_put(p, zigzag_of(*value));
    else
        *value = read_varlong(p->from);
}

/* Values above `max` are an error. */
static inline void serialize_u32_max(struct serializer *p, uint32_t *value, uint32_t max)
{
    if (p->from == NULL) {
        serialize_put(p, *value);
        return;
    }
    *value = read_uvarint(p->from);
    if (*value <= max) return;
    reader_fail(p->from);
    *value = 0;
}

static inline void serialize_u32(struct serializer *p, uint32_t *value)
{
    serialize_u32_max(p, value, UINT32_MAX);
}

/* A place in the format that no field uses: written as 0, ignored when read. */
static inline void serialize_unused_u32(struct serializer *p)
{
    uint32_t unused = 0;
    serialize_u32(p, &unused);
}

static inline void serialize_i32(struct serializer *p, int32_t *value)
{
    if (p->from == NULL)
        serialize_put(p, zigzag_of(*value));
    else
        *value = read_varint(p->from);
}

static inline void serialize_bool(struct serializer *p, bool *value)
{
    uint32_t raw = *value ? 1 : 0;
    serialize_u32_max(p, &raw, 1);
    *value = raw == 1;
}

static inline void serialize_raw(struct serializer *p, void *bytes, size_t size)
{
    if (p->to != NULL) {
        write_bytes(p->to, bytes, size);
    } else if (!read_bytes(p->from, bytes, size)) {
        memset(bytes, 0, size);
    }
}

/* When reading, the slice points into the reader's memory. An absent slice becomes an empty one. */
static inline void serialize_slice(struct serializer *p, struct slice *s)
{
    if (p->to != NULL) {
        write_uvarint(p->to, (uint32_t)s->size);
        write_slice(p->to, *s);
    } else {
        *s = read_slice(p->from, read_uvarint(p->from));
    }
}

/* For an enumeration with the values 0 to `max`. */
#define SERIALIZE_ENUM(p, field, max)                   \
    do {                                                \
        uint32_t raw_ = (uint32_t)(field);              \
        serialize_u32_max((p), &raw_, (uint32_t)(max)); \
        (field) = raw_;                                 \
    } while (0)

#endif
