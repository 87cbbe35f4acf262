/* schema_texts.h -- the schemas and subjects of the simulated clients.
 *
 * A number stands for a schema, and is part of its text. Two schemas are compatible if and only if
 * they have the same *family*: a language, and the type of one field. */
#ifndef TESTS_SIM_SCHEMAS_SCHEMA_TEXTS_H
#define TESTS_SIM_SCHEMAS_SCHEMA_TEXTS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/text/strbuf.h"

#define VALIDATED_TOPIC "_validated"
#define NO_SCHEMA 0u
#define SCHEMA_SERIAL_MAX ((1u << 20) - 1)
#define SCHEMA_REFERENCE_MAX 511
#define SCHEMA_PAYLOAD_MAX_BYTES 3
#define SCHEMA_MEMBERS_SIZE 768

enum sim_subject {
    SUBJECT_VALIDATED, /* Of VALIDATED_TOPIC. */
    SUBJECT_PLAIN,
    SUBJECT_BASE,    /* The others refer to it. It has only FAMILY_BASE. */
    SUBJECT_CONTEXT, /* The only one in a second context. */
    SUBJECT_KEPT,    /* Only a user without the right tries to delete it. */
    SUBJECT_COUNT,
};

enum schema_family {
    FAMILY_AVRO_INT,
    FAMILY_AVRO_STRING,
    FAMILY_PROTOBUF_INT,
    FAMILY_PROTOBUF_STRING,
    FAMILY_JSON_INT,
    FAMILY_JSON_STRING,
    FAMILY_BASE,
};

/* `serial` is not 0. `reference` is a version of SUBJECT_BASE, or 0; only Avro has one. */
static inline uint32_t schema_of(uint32_t serial, int32_t reference, enum schema_family family)
{
    return serial << 12 | (uint32_t)reference << 3 | family;
}

static inline enum schema_family schema_family(uint32_t schema)
{
    return (enum schema_family)(schema & 7);
}

static inline int32_t schema_reference(uint32_t schema)
{
    return (int32_t)(schema >> 3 & SCHEMA_REFERENCE_MAX);
}

/* Appends the JSON members with its type, references and text. */
void schema_write_members(uint32_t schema, struct strbuf *out);
uint32_t schema_in_text(const char *text); /* NO_SCHEMA if it has none, or is NULL. */
/* Writes what follows the ID in a valid record, and returns its size. */
uint32_t schema_payload(uint32_t schema, uint8_t out[SCHEMA_PAYLOAD_MAX_BYTES]);

const char *subject_name(enum sim_subject subject);
enum sim_subject subject_find(const char *name); /* SUBJECT_COUNT: none, or NULL. */

static inline uint32_t subject_context(enum sim_subject subject)
{
    return subject == SUBJECT_CONTEXT;
}

#endif
