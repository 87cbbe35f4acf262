/* wire.h -- reads and writes the fields of Protobuf's binary format. For this directory. */
#ifndef SCHEMAS_PROTOBUF_WIRE_H
#define SCHEMAS_PROTOBUF_WIRE_H

#include "common/base/bytes.h"
#include "common/base/err.h"

enum wire_type { WIRE_VARINT, WIRE_64, WIRE_BYTES, WIRE_GROUP, WIRE_GROUP_END, WIRE_32 };

struct wire_field {
    uint32_t number;
    enum wire_type type;
    uint64_t value;     /* Of a number. */
    struct slice bytes; /* Without the tag, the length and the end of a group. */
};

union real {
    uint64_t bits;
    double as_double;
    uint32_t float_bits;
    float as_float;
};

/* Returns false at the end. If the input is malformed, the reader has then failed. */
bool wire_next(struct reader *r, struct wire_field *f);
bool wire_next_of(struct reader *r, uint32_t number, struct wire_field *f);

/* Reads a value of the type `f->type` without a tag, as a packed field has them. */
bool wire_next_value(struct reader *r, struct wire_field *f);

/* Returns the last field with this number. If there is none, `bytes` is absent. */
struct wire_field wire_find(struct slice message, uint32_t number);

/* Runs a statement with `f` as each field of this number. */
#define EACH_WIRE_FIELD(f, message, number) \
    for (struct reader f##_reader = reader_of(message); wire_next_of(&f##_reader, number, &f);)

void wire_put_tag(struct writer *w, uint32_t number, enum wire_type type);
void wire_put_number(struct writer *w, uint32_t number, int64_t value);
void wire_put_bytes(struct writer *w, uint32_t number, struct slice bytes); /* Unless absent. */

/* What is written between these two is the value. */
size_t wire_begin(struct writer *w, uint32_t number);
void wire_end(struct writer *w, size_t start);

/* Both append. The text may have either alphabet, and line ends. */
void wire_to_base64(struct slice bytes, struct writer *text);
MUST_USE bool wire_from_base64(struct slice text, struct writer *bytes);

#endif
