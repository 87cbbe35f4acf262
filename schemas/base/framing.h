/* framing.h -- finds the schema ID of a record's key or value, in Confluent's wire format. Pure and
 * cheap: any thread.
 *
 *   0x00, an ID of 4 bytes   | for Protobuf, the message indexes | the payload
 *   0x01, a GUID of 16 bytes |
 *
 * The first two parts are a prefix of the data, or else the value of the record's last header
 * __key_schema_id or __value_schema_id. The indexes are a count and that many numbers, all zigzag
 * varints; a count of 0 means the first message type.
 */
#ifndef SCHEMAS_BASE_FRAMING_H
#define SCHEMAS_BASE_FRAMING_H

#include "schemas/base/format.h"

#define FRAMING_KEY_HEADER "__key_schema_id"
#define FRAMING_VALUE_HEADER "__value_schema_id"

/* Unused fields are zero, and there is no padding, so it can be the key of a table. */
struct schema_id {
    int32_t has_guid; /* 0 or 1. */
    int32_t number;
    struct uuid guid;
};

struct framing {
    struct schema_id id;
    bool is_in_header;
    struct slice rest; /* What follows the ID, in the header or in the data. */
    struct slice data;
};

/* `header` is absent if the record has none. Returns false if there is no ID. */
bool framing_read(struct slice data, struct slice header, struct framing *out);

/* Returns false if the message indexes are malformed. */
bool framing_payload(const struct framing *f, enum schema_type type, struct schema_payload *out);

/* The usual text of a GUID: "0f8fad5b-d9cb-469f-a165-70867728950e". */
#define GUID_TEXT_SIZE 37
void guid_to_text(struct uuid guid, char out[GUID_TEXT_SIZE]);
bool guid_from_text(struct slice text, struct uuid *out);

#endif
