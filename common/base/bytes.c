#include "common/base/bytes.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "common/base/grow.h"

#define WRITER_CAPACITY_MIN 256

int slice_compare(struct slice a, struct slice b)
{
    size_t size = a.size < b.size ? a.size : b.size;
    int order = size > 0 ? memcmp(a.data, b.data, size) : 0;
    return order != 0 ? order : (a.size > b.size) - (a.size < b.size);
}

bool slice_equal(struct slice a, struct slice b)
{
    if ((a.data == NULL) != (b.data == NULL) || a.size != b.size) return false;
    return a.size == 0 || memcmp(a.data, b.data, a.size) == 0;
}

uint32_t read_uvarint_long(struct reader *r)
{
    uint32_t value = 0;
    for (unsigned shift = 0; shift < 35; shift += 7) {
        uint8_t byte = read_u8(r);
        if (shift == 28 && byte > 0x0f) break;

        value |= (uint32_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0) return value;
    }
    reader_fail(r);
    return 0;
}

uint64_t read_uvarlong_long(struct reader *r)
{
    uint64_t value = 0;
    for (unsigned shift = 0; shift < 70; shift += 7) {
        uint8_t byte = read_u8(r);
        if (shift == 63 && byte > 0x01) break;

        value |= (uint64_t)(byte & 0x7f) << shift;
        if ((byte & 0x80) == 0) return value;
    }
    reader_fail(r);
    return 0;
}

uint8_t *writer_grow_slow(struct writer *w, size_t size)
{
    CHECK(w->size <= w->capacity);

    if (w->bad) return NULL;
    if (size > w->capacity - w->size) {
        if (w->size > w->size_max || size > w->size_max - w->size) {
            w->bad = true;
            return NULL;
        }
        size_t capacity = w->capacity < WRITER_CAPACITY_MIN ? WRITER_CAPACITY_MIN : w->capacity * 2;
        if (capacity < w->size + size) capacity = w->size + size;
        if (capacity > w->size_max) capacity = w->size_max;

        w->base = grow_exactly(w->base, capacity, 1);
        w->capacity = capacity;
    }
    uint8_t *at = w->base == NULL ? NULL : w->base + w->size;
    w->size += size;
    return at;
}

void write_uvarlong(struct writer *w, uint64_t value)
{
    if (value < 0x80) {
        write_u8(w, (uint8_t)value);
        return;
    }
    uint8_t bytes[UVARLONG_MAX_BYTES];
    write_bytes(w, bytes, (size_t)(uvarlong_store(bytes, value) - bytes));
}

void write_varint(struct writer *w, int32_t value)
{
    write_varlong(w, value);
}

void write_varlong(struct writer *w, int64_t value)
{
    write_uvarlong(w, zigzag_of(value));
}

void writer_insert(struct writer *w, size_t at, const void *bytes, size_t size)
{
    size_t tail = w->size;
    if (writer_grow(w, size) == NULL) return;

    CHECK(at <= tail);
    memmove(w->base + at + size, w->base + at, tail - at);
    memcpy(w->base + at, bytes, size);
}

void writer_patch_i32(struct writer *w, size_t at, int32_t value)
{
    if (w->bad) return;

    CHECK(w->size >= sizeof value);
    CHECK(at <= w->size - sizeof value);
    uint32_t raw = htobe32((uint32_t)value);
    memcpy(w->base + at, &raw, sizeof raw);
}

uint8_t *writer_take(struct writer *w, size_t *size)
{
    uint8_t *base = w->base;
    *size = w->size;
    *w = writer_with(w->size_max);
    return base;
}

void writer_close(struct writer *w)
{
    free(w->base);
    *w = (struct writer){0};
}
