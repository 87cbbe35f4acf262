/* shape.h -- a subschema as Confluent compares it. For this directory only.
 *
 * Confluent divides the keywords of a subschema into parts of one kind each, and compares only
 * parts of the same kind. Several parts become an allOf, and a list of types becomes an anyOf:
 *
 *   {"type": ["string", "null"], "maxLength": 9, "enum": ["a", null]}
 *   ALL_OF(ENUM, ANY_OF(STRING with maxLength, NULL))
 *
 * It has one library for the drafts up to 7, and another one for later drafts. Their results
 * differ, and so do the verdicts.
 */
#ifndef SCHEMAS_JSON_SHAPE_H
#define SCHEMAS_JSON_SHAPE_H

#include "schemas/json/subschema.h"

enum json_shape_kind {
    SHAPE_NONE,
    SHAPE_EMPTY,
    SHAPE_TRUE,
    SHAPE_FALSE,
    SHAPE_UNAVAILABLE, /* The target of a reference that is not resolved. */
    SHAPE_REFERENCE,
    SHAPE_NULL,
    SHAPE_BOOLEAN,
    SHAPE_ENUM,
    SHAPE_CONST,
    SHAPE_CONDITION,
    SHAPE_NUMBER, /* From here to SHAPE_OBJECT: the types that have keywords. */
    SHAPE_STRING,
    SHAPE_ARRAY, /* From here on, a comparison visits other shapes. */
    SHAPE_OBJECT,
    SHAPE_NOT,
    SHAPE_ALL_OF, /* From here on, a shape has members. */
    SHAPE_ANY_OF,
    SHAPE_ONE_OF,
};

struct json_shape {
    const struct subschema *source;
    uint64_t keywords;                 /* Those of the source that belong to this part. */
    const struct json_shape **members; /* Without repetitions. */
    uint32_t member_count;
    uint32_t index; /* Among the shapes of the schema. */
    enum json_shape_kind kind;
    bool is_typed;     /* It comes from `type`. */
    bool is_integer;   /* That type is "integer". */
    bool is_whole;     /* It is the source's shape, not a part; it has the annotations. */
    bool is_implicit;  /* Its members are parts of the source. */
    bool is_singleton; /* It had one member before repetitions were removed. */
};

/* The subschemas within `s` have their shapes, except the targets of references. Adds the cost of
 * sorting members to `steps`. */
const struct json_shape *json_shape_make(struct json_schema *schema, const struct subschema *s,
                                         uint64_t *steps);

/* Returns SHAPE_NONE for an unknown name. "integer" is SHAPE_NUMBER. */
enum json_shape_kind json_shape_of_type(struct slice name);

static inline const struct keyword_value *json_shape_value(const struct json_shape *shape,
                                                           enum json_keyword keyword)
{
    return (shape->keywords & KEYWORD_BIT(keyword)) != 0 ? subschema_value(shape->source, keyword)
                                                         : NULL;
}

#endif
