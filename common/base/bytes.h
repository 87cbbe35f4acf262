/* bytes.h -- byte slices, and a reader and a writer for binary messages.
 *
 * A slice does not own its memory. A reader never reads past its end. The first read that would do
 * so sets an error state; after that, every read returns zero or an empty slice. So the caller
 * parses a whole message without error branches and calls reader_ok() once at the end.
 *
 * A writer owns a buffer that grows up to a limit. The first write past the limit sets an error
 * state, and nothing more is written. The caller checks writer_ok() once at the end.
 *
 * Integers are big-endian, as in Kafka's protocol. A varint is signed (zigzag encoding), a uvarint
 * is unsigned.
 */
#ifndef COMMON_BASE_BYTES_H
#define COMMON_BASE_BYTES_H

#include <endian.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

struct slice {
    const uint8_t *data; /* NULL: absent (null), which is different from empty. */
    size_t size;
};

struct uuid {
    uint8_t bytes[16];
};

struct reader {
    const uint8_t *at;
    const uint8_t *end;
    bool bad;
};

struct writer {
    uint8_t *base;
    size_t size;
    size_t capacity;
    size_t size_max;
    bool bad;
};

static inline struct slice slice_of(const void *at, size_t size)
{
    return (struct slice){.data = at, .size = size};
}

static inline struct slice slice_of_text(const char *text)
{
    return slice_of(text, strlen(text));
}

/* Returns an empty slice for an absent one. */
static inline struct slice slice_or_empty(struct slice s)
{
    return s.data == NULL ? slice_of_text("") : s;
}

/* Compares like memcmp; a shorter slice sorts before a longer one with the same prefix. */
int slice_compare(struct slice a, struct slice b);

/* An absent slice equals only another absent one. */
bool slice_equal(struct slice a, struct slice b);

static inline bool uuid_equal(struct uuid a, struct uuid b)
{
    return memcmp(a.bytes, b.bytes, sizeof a.bytes) == 0;
}

static inline bool uuid_is_zero(struct uuid u)
{
    return uuid_equal(u, (struct uuid){0});
}

static inline struct reader reader_of(struct slice s)
{
    return (struct reader){.at = s.data, .end = s.data == NULL ? NULL : s.data + s.size};
}

static inline bool reader_ok(const struct reader *r)
{
    return !r->bad;
}

static inline size_t reader_left(const struct reader *r)
{
    return (size_t)(r->end - r->at);
}

/* Marks the input as malformed, for an error that the caller has found. */
static inline void reader_fail(struct reader *r)
{
    r->bad = true;
    r->at = r->end;
}

/* Copies the next `size` bytes. On error, `out` is unchanged. */
static inline bool read_bytes(struct reader *r, void *out, size_t size)
{
    if (size > reader_left(r)) {
        reader_fail(r);
        return false;
    }
    memcpy(out, r->at, size);
    r->at += size;
    return true;
}

static inline uint8_t read_u8(struct reader *r)
{
    uint8_t raw = 0;
    (void)read_bytes(r, &raw, sizeof raw);
    return raw;
}

static inline int8_t read_i8(struct reader *r)
{
    return (int8_t)read_u8(r);
}

static inline uint16_t read_u16(struct reader *r)
{
    uint16_t raw = 0;
    (void)read_bytes(r, &raw, sizeof raw);
    return be16toh(raw);
}

static inline int16_t read_i16(struct reader *r)
{
    return (int16_t)read_u16(r);
}

static inline uint32_t read_u32(struct reader *r)
{
    uint32_t raw = 0;
    (void)read_bytes(r, &raw, sizeof raw);
    return be32toh(raw);
}

static inline int32_t read_i32(struct reader *r)
{
    return (int32_t)read_u32(r);
}

static inline uint64_t read_u64(struct reader *r)
{
    uint64_t raw = 0;
    (void)read_bytes(r, &raw, sizeof raw);
    return be64toh(raw);
}

static inline int64_t read_i64(struct reader *r)
{
    return (int64_t)read_u64(r);
}

static inline struct uuid read_uuid(struct reader *r)
{
    struct uuid u = {0};
    (void)read_bytes(r, u.bytes, sizeof u.bytes);
    return u;
}

static inline struct slice read_slice(struct reader *r, size_t size)
{
    if (size > reader_left(r)) {
        reader_fail(r);
        return (struct slice){0};
    }
    struct slice s = {.data = r->at, .size = size};
    if (size > 0) r->at += size;
    return s;
}

/* These handle varints of any length. The functions below have a fast path for short ones. */
uint32_t read_uvarint_long(struct reader *r);
uint64_t read_uvarlong_long(struct reader *r);

/* Fast path: each record has about six varints, and nearly all of them have one or two bytes. */
static inline bool read_uvarint_short(struct reader *r, uint32_t *value)
{
    if (reader_left(r) < 2) return false;

    uint32_t low = r->at[0];
    uint32_t high = r->at[1];
    if (low >= 0x80 && high >= 0x80) return false;

    *value = low < 0x80 ? low : (low & 0x7f) | high << 7;
    r->at += low < 0x80 ? 1 : 2;
    return true;
}

static inline uint32_t read_uvarint(struct reader *r)
{
    uint32_t value;
    return read_uvarint_short(r, &value) ? value : read_uvarint_long(r);
}

static inline uint64_t read_uvarlong(struct reader *r)
{
    uint32_t value;
    return read_uvarint_short(r, &value) ? value : read_uvarlong_long(r);
}

static inline int32_t read_varint(struct reader *r)
{
    uint32_t raw = read_uvarint(r);
    return (int32_t)((raw >> 1) ^ (0u - (raw & 1)));
}

static inline int64_t read_varlong(struct reader *r)
{
    uint64_t raw = read_uvarlong(r);
    return (int64_t)((raw >> 1) ^ ((uint64_t)0 - (raw & 1)));
}

/* Returns an empty writer with a limit of `size_max` bytes. It allocates memory at the first
 * write. */
static inline struct writer writer_with(size_t size_max)
{
    return (struct writer){.size_max = size_max};
}

static inline bool writer_ok(const struct writer *w)
{
    return !w->bad;
}

/* Returns the written bytes. The slice is valid until the next write. */
static inline struct slice writer_slice(const struct writer *w)
{
    return slice_of(w->base, w->size);
}

/* Appends `size` uninitialized bytes and returns their address; NULL if the limit is exceeded. */
uint8_t *writer_grow_slow(struct writer *w, size_t size);
static inline uint8_t *writer_grow(struct writer *w, size_t size)
{
    if (w->bad || size >= w->capacity - w->size) return writer_grow_slow(w, size);
    w->size += size;
    return w->base + w->size - size;
}

static inline void write_bytes(struct writer *w, const void *bytes, size_t size)
{
    uint8_t *to = writer_grow(w, size);
    if (to != NULL && size > 0) memcpy(to, bytes, size);
}

static inline void write_slice(struct writer *w, struct slice s)
{
    write_bytes(w, s.data, s.size);
}

static inline void write_i8(struct writer *w, int8_t value)
{
    write_bytes(w, &value, sizeof value);
}

static inline void write_u8(struct writer *w, uint8_t value)
{
    write_bytes(w, &value, sizeof value);
}

static inline void write_i16(struct writer *w, int16_t value)
{
    uint16_t raw = htobe16((uint16_t)value);
    write_bytes(w, &raw, sizeof raw);
}

static inline void write_i32(struct writer *w, int32_t value)
{
    uint32_t raw = htobe32((uint32_t)value);
    write_bytes(w, &raw, sizeof raw);
}

static inline void write_i64(struct writer *w, int64_t value)
{
    uint64_t raw = htobe64((uint64_t)value);
    write_bytes(w, &raw, sizeof raw);
}

static inline void write_uuid(struct writer *w, struct uuid value)
{
    write_bytes(w, value.bytes, sizeof value.bytes);
}

#define UVARLONG_MAX_BYTES 10

/* Returns the end of what it has stored. */
static inline uint8_t *uvarlong_store(uint8_t *to, uint64_t value)
{
    for (; value >= 0x80; value >>= 7) *to++ = (uint8_t)(value | 0x80);
    *to = (uint8_t)value;
    return to + 1;
}

static inline uint64_t zigzag_of(int64_t value)
{
    return ((uint64_t)value << 1) ^ (0 - ((uint64_t)value >> 63));
}

void write_uvarlong(struct writer *w, uint64_t value);
void write_varint(struct writer *w, int32_t value);
void write_varlong(struct writer *w, int64_t value);

static inline void write_uvarint(struct writer *w, uint32_t value)
{
    if (value < 0x80) {
        write_u8(w, (uint8_t)value);
    } else {
        write_uvarlong(w, value);
    }
}

/* Inserts bytes at position `at`. */
void writer_insert(struct writer *w, size_t at, const void *bytes, size_t size);

/* Overwrites four bytes at `at`, for a length that was not known earlier. */
void writer_patch_i32(struct writer *w, size_t at, int32_t value);

/* Hands over the buffer, which the caller frees with free(). The writer is then empty. */
uint8_t *writer_take(struct writer *w, size_t *size);

/* Empties the writer and keeps its memory for the next message. */
static inline void writer_reset(struct writer *w)
{
    w->size = 0;
    w->bad = false;
}

void writer_close(struct writer *w);

/* Arguments for "%.*s", for untrusted text: truncated to a length that fits into a log line. */
#define SLICE_TEXT_MAX 249
#define SLICE_TEXT(s)                                  \
    (int)((s).data == NULL            ? 0              \
          : (s).size > SLICE_TEXT_MAX ? SLICE_TEXT_MAX \
                                      : (s).size),     \
        (s).data == NULL ? "" : (const char *)(s).data

#endif
