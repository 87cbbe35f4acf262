#include "schemas/base/framing.h"

bool framing_read(struct slice data, struct slice header, struct framing *out)
{
    *out = (struct framing){.is_in_header = header.data != NULL, .data = data};
    struct reader r = reader_of(out->is_in_header ? header : data);
    uint8_t magic = read_u8(&r);
    if (magic > 1) return false;

    out->id.has_guid = magic;
    if (magic == 0) out->id.number = read_i32(&r);
    if (magic == 1) out->id.guid = read_uuid(&r);
    out->rest = slice_of(r.at, reader_left(&r));
    return reader_ok(&r);
}

bool framing_payload(const struct framing *f, enum schema_type type, struct schema_payload *out)
{
    *out = (struct schema_payload){.bytes = f->is_in_header ? f->data : f->rest};
    if (type != SCHEMA_PROTOBUF || (f->is_in_header && f->rest.size == 0)) return true;

    struct reader r = reader_of(f->rest);
    int32_t count = read_varint(&r);
    if (count < 0 || count > SCHEMA_PAYLOAD_DEPTH_MAX) return false;

    for (int32_t i = 0; i < count; i++) {
        if (read_varint(&r) < 0) return false;
    }
    if (!reader_ok(&r)) return false;

    out->message = slice_of(f->rest.data, f->rest.size - reader_left(&r));
    if (!f->is_in_header) out->bytes = slice_of(r.at, reader_left(&r));
    return true;
}

static const char DIGITS[] = "0123456789abcdef";

static bool follows_hyphen(size_t byte)
{
    return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

void guid_to_text(struct uuid guid, char out[GUID_TEXT_SIZE])
{
    for (size_t i = 0; i < sizeof guid.bytes; i++) {
        if (follows_hyphen(i)) *out++ = '-';
        *out++ = DIGITS[guid.bytes[i] >> 4];
        *out++ = DIGITS[guid.bytes[i] & 15];
    }
    *out = '\0';
}

bool guid_from_text(struct slice text, struct uuid *out)
{
    if (text.size != GUID_TEXT_SIZE - 1) return false;

    const uint8_t *at = text.data;
    *out = (struct uuid){0};
    for (size_t i = 0; i < 2 * sizeof out->bytes; i++, at++) {
        if (i % 2 == 0 && follows_hyphen(i / 2) && *at++ != '-') return false;
        const char *digit = memchr(DIGITS, *at >= 'A' ? *at | 0x20 : *at, sizeof DIGITS - 1);
        if (digit == NULL) return false;
        out->bytes[i / 2] = (uint8_t)(out->bytes[i / 2] << 4 | (digit - DIGITS));
    }
    return true;
}
