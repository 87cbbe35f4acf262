#include "schemas/protobuf/wire.h"

#include "common/crypto/crypto.h"
#include "schemas/base/format.h"

bool wire_next_value(struct reader *r, struct wire_field *f)
{
    const uint8_t *start = r->at;
    if (reader_left(r) == 0) return false;

    if (f->type == WIRE_VARINT) f->value = read_uvarlong(r);
    if (f->type == WIRE_64) f->value = __builtin_bswap64(read_u64(r));
    if (f->type == WIRE_32) f->value = __builtin_bswap32(read_u32(r));
    if (!reader_ok(r)) return false;

    f->bytes = slice_of(start, (size_t)(r->at - start));
    return true;
}

/* Returns false if the field is malformed. A group's end is a field here. */
static bool read_field(struct reader *r, struct wire_field *f, uint32_t depth)
{
    uint32_t tag = read_uvarint(r);
    *f = (struct wire_field){.number = tag >> 3, .type = (enum wire_type)(tag & 7)};
    if (f->number == 0 || f->type > WIRE_32) return false;
    if (f->type == WIRE_GROUP_END) return true;
    if (f->type == WIRE_BYTES) {
        f->bytes = read_slice(r, read_uvarint(r));
        return reader_ok(r);
    }
    if (f->type != WIRE_GROUP) return wire_next_value(r, f);

    struct wire_field inner;
    f->bytes.data = r->at;
    do {
        f->bytes.size = (size_t)(r->at - f->bytes.data);
        if (depth == SCHEMA_PAYLOAD_DEPTH_MAX || !read_field(r, &inner, depth + 1)) return false;
    } while (inner.type != WIRE_GROUP_END);
    return inner.number == f->number;
}

bool wire_next(struct reader *r, struct wire_field *f)
{
    if (reader_left(r) == 0 || !reader_ok(r)) return false;
    if (read_field(r, f, 0) && f->type != WIRE_GROUP_END) return true;

    reader_fail(r);
    return false;
}

bool wire_next_of(struct reader *r, uint32_t number, struct wire_field *f)
{
    while (wire_next(r, f)) {
        if (f->number == number) return true;
    }
    return false;
}

struct wire_field wire_find(struct slice message, uint32_t number)
{
    struct wire_field f, last = {0};
    EACH_WIRE_FIELD (f, message, number) last = f;
    return last;
}

void wire_put_tag(struct writer *w, uint32_t number, enum wire_type type)
{
    write_uvarint(w, number << 3 | type);
}

void wire_put_number(struct writer *w, uint32_t number, int64_t value)
{
    wire_put_tag(w, number, WIRE_VARINT);
    write_uvarlong(w, (uint64_t)value);
}

void wire_put_bytes(struct writer *w, uint32_t number, struct slice bytes)
{
    if (bytes.data == NULL) return;

    wire_put_tag(w, number, WIRE_BYTES);
    write_uvarlong(w, bytes.size);
    write_slice(w, bytes);
}

size_t wire_begin(struct writer *w, uint32_t number)
{
    wire_put_tag(w, number, WIRE_BYTES);
    return w->size;
}

void wire_end(struct writer *w, size_t start)
{
    if (!writer_ok(w)) return;

    uint8_t length[10];
    size_t count = 0, size = w->size - start;
    for (; size >= 0x80; size >>= 7) length[count++] = (uint8_t)(size | 0x80);
    length[count++] = (uint8_t)size;
    writer_insert(w, start, length, count);
}

void wire_to_base64(struct slice bytes, struct writer *text)
{
    enum { PART_BYTES = 96 };
    char part[BASE64_TEXT_SIZE(PART_BYTES)];
    for (size_t at = 0; at < bytes.size && writer_ok(text); at += PART_BYTES) {
        size_t size = bytes.size - at < PART_BYTES ? bytes.size - at : PART_BYTES;
        write_bytes(text, part,
                    base64_encode(BASE64_STANDARD, slice_of(bytes.data + at, size), part));
    }
}

bool wire_from_base64(struct slice text, struct writer *bytes)
{
    uint8_t digits[128], part[96];
    for (size_t at = 0; at < text.size;) {
        size_t count = 0, size;
        for (; at < text.size && count < sizeof digits; at++) {
            uint8_t c = text.data[at];
            if (c != '\n' && c != '\r') digits[count++] = c == '-' ? '+' : c == '_' ? '/' : c;
        }
        if (!base64_decode(BASE64_STANDARD, slice_of(digits, count), part, sizeof part, &size))
            return false;

        write_bytes(bytes, part, size);
    }
    return true;
}
