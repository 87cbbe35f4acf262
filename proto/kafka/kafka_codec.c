#include "proto/kafka/kafka_codec.h"

#include "proto/kafka/kafka_fields.h"

/* ---- Default values ---- */

static void set_defaults(const struct schema *schema, void *out)
{
    memset(out, 0, schema->size);
    for (size_t i = 0; i < schema->field_count; i++) {
        const struct field *f = &schema->fields[i];
        set_default(f, (uint8_t *)out + f->offset);
    }
}

static bool struct_is_default(const struct schema *schema, const void *message)
{
    for (size_t i = 0; i < schema->field_count; i++) {
        const struct field *f = &schema->fields[i];
        if (!is_default(f, (const uint8_t *)message + f->offset)) return false;
    }
    return true;
}

void kafka_defaults(const struct schema *schema, void *out)
{
    code_of(schema)->set_defaults(schema, out);
}

/* ---- Decoding ---- */

void kafka_decode_field(struct decoder *d, const struct field *f, enum field_kind kind, void *at)
{
    decode_field(d, f, kind, at);
}

static const struct field *find_tag(const struct schema *schema, struct kafka_version version,
                                    uint32_t tag)
{
    for (size_t i = 0; i < schema->field_count; i++) {
        const struct field *f = &schema->fields[i];
        if (f->tagged && (uint32_t)f->tag == tag && is_in_version(f, version)) return f;
    }
    return NULL;
}

/* Unknown tagged fields are skipped. */
void kafka_decode_tags(struct decoder *d, const struct schema *schema, uint32_t count, void *out)
{
    for (uint32_t i = 0; i < count && reader_ok(&d->in); i++) {
        uint32_t tag = read_uvarint(&d->in);
        struct slice value = read_slice(&d->in, read_uvarint(&d->in));
        const struct field *f = find_tag(schema, d->version, tag);
        if (f == NULL || !reader_ok(&d->in)) continue;

        /* The value must have exactly its declared size. */
        struct reader outer = d->in;
        d->in = reader_of(value);
        kafka_decode_field(d, f, (enum field_kind)f->kind, (uint8_t *)out + f->offset);
        bool exact = reader_ok(&d->in) && reader_left(&d->in) == 0;
        d->in = outer;
        if (!exact) reader_fail(&d->in);
    }
}

static void decode_struct(struct decoder *d, const struct schema *schema, void *out)
{
    for (size_t i = 0; i < schema->field_count; i++) decode_row(d, &schema->fields[i], out);
    decode_end(d, schema, out);
}

int kafka_decode(const struct schema *schema, struct kafka_version version, struct slice in,
                 struct arena *arena, void *out)
{
    CHECK(version.number >= 0);
    CHECK(in.data != NULL);

    struct decoder d = {.in = reader_of(in), .version = version, .arena = arena};
    memset(out, 0, schema->size);
    code_of(schema)->decode(&d, schema, out);

    if (d.arena_full) return -ERR_LIMIT;
    if (!reader_ok(&d.in)) return -ERR_MALFORMED;
    return 0;
}

/* ---- Encoding ---- */

void kafka_encode_field(struct encoder *e, const struct field *f, enum field_kind kind,
                        const void *at)
{
    encode_field(e, f, kind, at);
}

void kafka_encode_splice(struct encoder *e, const struct records *records)
{
    struct splices *splices = e->splices;
    if (splices == NULL || splices->count == splices->count_max ||
        records->size_bytes >= INT32_MAX) {
        encoder_fail(e, -ERR_LIMIT);
        return;
    }
    encode_length(e, false, (int32_t)records->size_bytes);
    splices->items[splices->count++] = (struct splice){
        .out_offset = e->out->size, .size_bytes = records->size_bytes, .cookie = records->cookie};
}

/* The size precedes a tagged value, but is known only after encoding. Tagged values are small and
 * rare, so moving them costs less than a separate pass to measure them. */
void kafka_encode_tag(struct encoder *e, const struct field *f, const void *at)
{
    write_uvarint(e->out, (uint32_t)f->tag);
    size_t start = e->out->size;
    kafka_encode_field(e, f, (enum field_kind)f->kind, at);
    if (!writer_ok(e->out)) return;

    uint8_t digits[UVARLONG_MAX_BYTES];
    const uint8_t *end = uvarlong_store(digits, e->out->size - start);
    writer_insert(e->out, start, digits, (size_t)(end - digits));
}

static void encode_struct(struct encoder *e, const struct schema *schema, const void *message)
{
    uint32_t tag_count = 0;
    for (size_t i = 0; i < schema->field_count; i++)
        tag_count += encode_row(e, &schema->fields[i], message);
    if (!encode_tag_count(e, tag_count)) return;

    for (size_t i = 0; i < schema->field_count; i++)
        encode_tag_of_row(e, &schema->fields[i], message);
}

const struct schema_code kafka_table_code = {set_defaults, struct_is_default, decode_struct,
                                             encode_struct};

int kafka_encode_spliced(const struct schema *schema, struct kafka_version version,
                         const void *message, struct writer *out, struct splices *splices)
{
    CHECK(version.number >= 0);
    CHECK(message != NULL);

    struct encoder e = {.out = out, .version = version, .splices = splices};
    code_of(schema)->encode(&e, schema, message);
    return e.rc == 0 && !writer_ok(out) ? -ERR_LIMIT : e.rc;
}

int kafka_encode(const struct schema *schema, struct kafka_version version, const void *message,
                 struct writer *out)
{
    return kafka_encode_spliced(schema, version, message, out, NULL);
}

uint64_t splices_size_bytes(const struct splices *splices, uint32_t first)
{
    CHECK(first <= splices->count);

    uint64_t size_bytes = 0;
    for (uint32_t i = first; i < splices->count; i++) size_bytes += splices->items[i].size_bytes;
    return size_bytes;
}
