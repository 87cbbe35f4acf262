#include "proto/meta/pb.h"

#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"

#define SCRATCH_BLOCK_BYTES ((size_t)16 * 1024)

/* ---- Generated structs and bytes ---- */

struct sink {
    ProtobufCBuffer base; /* Must be first: protobuf-c passes its address. */
    struct writer *out;
};

static void sink_append(ProtobufCBuffer *base, size_t size, const uint8_t *bytes)
{
    struct sink *sink = (struct sink *)base;
    write_bytes(sink->out, bytes, size);
}

void pb_serialize(const ProtobufCMessage *message, struct writer *out)
{
    struct sink sink = {.base.append = sink_append, .out = out};
    (void)protobuf_c_message_pack_to_buffer(message, &sink.base);
}

struct pool {
    struct arena *arena;
    bool full;
};

static void *pool_take(void *data, size_t size)
{
    struct pool *pool = data;
    void *at = arena_take(pool->arena, size, 1);
    if (at == NULL) pool->full = true;
    return at;
}

/* The arena is freed as a whole. */
static void pool_free(void *data, void *at)
{
    (void)data;
    (void)at;
}

int pb_parse(const ProtobufCMessageDescriptor *type, struct slice in, struct arena *arena,
             ProtobufCMessage **out)
{
    struct pool pool = {.arena = arena};
    ProtobufCAllocator allocator = {.alloc = pool_take, .free = pool_free, .allocator_data = &pool};

    *out = protobuf_c_message_unpack(type, &allocator, in.size, in.data);
    if (pool.full) return -ERR_LIMIT;
    return *out == NULL ? -ERR_MALFORMED : 0;
}

const ProtobufCMessageDescriptor *pb_field_type(const ProtobufCMessageDescriptor *parent,
                                                unsigned number)
{
    return protobuf_c_message_descriptor_get_field(parent, number)->descriptor;
}

/* ---- Scratch memory ---- */

void pb_scratch_init(struct pb_scratch *scratch)
{
    scratch->arena = (struct arena){.base = scratch->first, .size = sizeof scratch->first};
    scratch->blocks = NULL;
}

void *pb_scratch_take(struct pb_scratch *scratch, size_t count, size_t size)
{
    void *memory = arena_take(&scratch->arena, count, size);
    if (memory != NULL) return memory;

    size_t block_size = count * size + SCRATCH_BLOCK_BYTES;
    void **block = malloc(block_size);
    CHECK(block != NULL); /* Proportional to the message, which is in memory already. */
    *block = scratch->blocks;
    scratch->blocks = block;
    scratch->arena =
        (struct arena){.base = (uint8_t *)block, .size = block_size, .used = sizeof *block};
    return arena_take(&scratch->arena, count, size);
}

void pb_scratch_close(struct pb_scratch *scratch)
{
    while (scratch->blocks != NULL) {
        void **block = scratch->blocks;
        scratch->blocks = *block;
        free(block);
    }
}

/* ---- Members ---- */

/* Drops const, because the generated structs have no const pointers. */
static void *member(const void *base, size_t at)
{
    return (uint8_t *)(uintptr_t)base + at;
}

/* Pointers of any type are copied as bytes, for strict aliasing. */
static void *load_pointer(const void *from)
{
    void *pointer;
    memcpy(&pointer, from, sizeof pointer);
    return pointer;
}

static void store_pointer(void *to, const void *pointer)
{
    memcpy(to, &pointer, sizeof pointer);
}

static int64_t load_integer(enum pb_integer type, const void *from)
{
    switch (type) {
    case PB_INT_BOOL: return *(const bool *)from;
    case PB_INT_I8: return *(const int8_t *)from;
    case PB_INT_I16: return *(const int16_t *)from;
    case PB_INT_U16: return *(const uint16_t *)from;
    case PB_INT_I32: return *(const int32_t *)from;
    case PB_INT_U32: return *(const uint32_t *)from;
    }
    UNREACHABLE();
}

static void store_integer(enum pb_integer type, void *to, int64_t value)
{
    switch (type) {
    case PB_INT_BOOL: *(bool *)to = value != 0; return;
    case PB_INT_I8: *(int8_t *)to = (int8_t)value; return;
    case PB_INT_I16:
    case PB_INT_U16: *(uint16_t *)to = (uint16_t)value; return;
    case PB_INT_I32:
    case PB_INT_U32: *(uint32_t *)to = (uint32_t)value; return;
    }
    UNREACHABLE();
}

/* ---- Encoding ---- */

static const ProtobufCFieldDescriptor *describe(const ProtobufCMessage *message,
                                                const struct pb_field *f)
{
    return protobuf_c_message_descriptor_get_field_by_name(message->descriptor, f->name);
}

static void encode_value(const struct pb_field *f, void *from, ProtobufCMessage *message, void *to,
                         struct pb_scratch *scratch)
{
    switch (f->kind) {
    case PB_KIND_NUMBER: memcpy(to, from, f->native.size); return;
    case PB_KIND_RANGE:
        store_integer(f->generated.integer, to, load_integer(f->native.integer, from));
        return;
    case PB_KIND_UUID:
        *(ProtobufCBinaryData *)to = (ProtobufCBinaryData){sizeof(struct uuid), from};
        return;
    case PB_KIND_TEXT: {
        struct slice text = slice_or_empty(*(struct slice *)from);
        if (f->truncates && text.size > (size_t)f->max) text.size = (size_t)f->max;
        *(ProtobufCBinaryData *)to = (ProtobufCBinaryData){text.size, member(text.data, 0)};
        return;
    }
    case PB_KIND_CHARS:
        *(ProtobufCBinaryData *)to = (ProtobufCBinaryData){strnlen(from, (size_t)f->max), from};
        return;
    case PB_KIND_ID_SET: {
        const struct id_set *set = from;
        *(size_t *)member(message, f->generated.count_at) = set->count;
        store_pointer(to, set->ids);
        return;
    }
    case PB_KIND_STRUCT:
        store_pointer(to,
                      pb_encode(f->item_fields(), describe(message, f)->descriptor, from, scratch));
        return;
    case PB_KIND_CUSTOM: f->encode(from, message, scratch); return;
    case PB_KIND_END: break;
    }
    UNREACHABLE();
}

static void encode_field(const struct pb_field *f, const void *native, ProtobufCMessage *message,
                         struct pb_scratch *scratch)
{
    void *from = member(native, f->native.at);
    void *to = member(message, f->generated.at);
    size_t count = 1;

    if (f->shape == PB_SHAPE_OPTIONAL) {
        if (((struct slice *)from)->data == NULL) return;
        *(uint32_t *)member(message, f->generated.count_at) = describe(message, f)->id;
    } else if (f->shape != PB_SHAPE_SINGLE) {
        count = f->count_max;
        if (f->shape != PB_SHAPE_FIXED) count = *(uint32_t *)member(native, f->native.count_at);
        CHECK(count <= f->count_max);
        if (f->shape == PB_SHAPE_LIST) from = load_pointer(from);

        *(size_t *)member(message, f->generated.count_at) = count;
        store_pointer(to, pb_scratch_take(scratch, count, f->generated.size));
        to = load_pointer(to);
    }
    for (size_t i = 0; i < count; i++) {
        encode_value(f, member(from, i * f->native.size), message,
                     member(to, i * f->generated.size), scratch);
    }
}

void *pb_encode(const struct pb_field *fields, const ProtobufCMessageDescriptor *type,
                const void *native, struct pb_scratch *scratch)
{
    ProtobufCMessage *message = pb_scratch_take(scratch, 1, type->sizeof_message);
    protobuf_c_message_init(type, message);
    for (const struct pb_field *f = fields; f->kind != PB_KIND_END; f++)
        encode_field(f, native, message, scratch);
    return message;
}

/* ---- Decoding ---- */

int pb_decode_ids(const int32_t *ids, size_t count, struct id_set *out)
{
    if (count > META_REPLICAS_MAX) return -ERR_LIMIT;
    for (size_t i = 0; i < count; i++) {
        if (ids[i] < 0 || !id_set_add(out, ids[i])) return -ERR_MALFORMED;
    }
    return 0;
}

static int decode_text(const struct pb_field *f, const ProtobufCBinaryData *bytes,
                       struct slice *out)
{
    if (bytes->len > (size_t)f->max) return -ERR_LIMIT;

    /* protobuf-c returns NULL for an empty text. In a slice, NULL means absent. */
    *out = slice_or_empty(slice_of(bytes->data, bytes->len));
    return f->is_binary || memchr(out->data, 0, out->size) == NULL ? 0 : -ERR_MALFORMED;
}

static int decode_value(const struct pb_field *f, const void *message, const void *from,
                        struct arena *arena, void *to)
{
    switch (f->kind) {
    case PB_KIND_NUMBER: memcpy(to, from, f->native.size); return 0;
    case PB_KIND_RANGE: {
        int64_t value = load_integer(f->generated.integer, from);
        if (value < f->min || value > f->max) return -ERR_MALFORMED;
        store_integer(f->native.integer, to, value);
        return 0;
    }
    case PB_KIND_UUID: {
        const ProtobufCBinaryData *bytes = from;
        if (bytes->len != sizeof(struct uuid)) return -ERR_MALFORMED;
        memcpy(to, bytes->data, bytes->len);
        return 0;
    }
    case PB_KIND_TEXT: return decode_text(f, from, to);
    case PB_KIND_CHARS: {
        struct slice text;
        int rc = decode_text(f, from, &text);
        if (rc == 0) memcpy(to, text.data, text.size);
        return rc;
    }
    case PB_KIND_ID_SET: {
        size_t count = *(size_t *)member(message, f->generated.count_at);
        return pb_decode_ids(load_pointer(from), count, to);
    }
    case PB_KIND_STRUCT:
        if (load_pointer(from) == NULL) return -ERR_MALFORMED;
        return pb_decode(f->item_fields(), load_pointer(from), arena, to);
    case PB_KIND_CUSTOM: return f->decode(message, to);
    case PB_KIND_END: break;
    }
    UNREACHABLE();
}

static int decode_field(const struct pb_field *f, const void *message, struct arena *arena,
                        void *native)
{
    const void *from = member(message, f->generated.at);
    void *to = member(native, f->native.at);
    size_t count = 1;

    if (f->shape == PB_SHAPE_OPTIONAL) {
        if (*(uint32_t *)member(message, f->generated.count_at) == 0) return 0;
    } else if (f->shape != PB_SHAPE_SINGLE) {
        count = *(size_t *)member(message, f->generated.count_at);
        if (f->shape == PB_SHAPE_FIXED && count != f->count_max) return -ERR_MALFORMED;
        if (count > f->count_max) return -ERR_LIMIT;
        from = load_pointer(from);

        if (f->shape != PB_SHAPE_FIXED)
            *(uint32_t *)member(native, f->native.count_at) = (uint32_t)count;
        if (f->shape == PB_SHAPE_LIST) {
            store_pointer(to, arena_take(arena, count, f->native.size));
            to = load_pointer(to);
            if (to == NULL) return -ERR_LIMIT;
        }
    }
    int rc = 0;
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = decode_value(f, message, member(from, i * f->generated.size), arena,
                          member(to, i * f->native.size));
    }
    return rc;
}

int pb_decode(const struct pb_field *fields, const void *generated, struct arena *arena,
              void *native)
{
    int rc = 0;
    for (const struct pb_field *f = fields; f->kind != PB_KIND_END && rc == 0; f++)
        rc = decode_field(f, generated, arena, native);
    return rc;
}
