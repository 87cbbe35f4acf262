/* kafka_walk.h -- the checks of kafka_batch.h, with a look at the records in the same pass. */
#ifndef PROTO_KAFKA_KAFKA_WALK_H
#define PROTO_KAFKA_KAFKA_WALK_H

#include "common/base/bytes.h"

struct batch_facts;
struct record;

/* Data match if they are null, or if record_prefix() & mask is `bits`. Zeroed, all data match. */
struct record_pattern {
    uint64_t mask;
    uint64_t bits;
};

#define RECORD_PATTERN_NULL ((struct record_pattern){.bits = 1}) /* Only null data match. */

/* A call for each record would double the time of a walk. So the visitor describes the records that
 * it need not see: those with these headers, whose key and value match. */
struct record_visitor {
    void (*visit)(struct record_visitor *v, const struct record *record);
    struct record_pattern key;
    struct record_pattern value;
    struct slice headers; /* As in struct record. The walk empties them when it begins. */
};

/* Returns the first five bytes as a number; for shorter data, a number that no others have. */
static inline uint64_t record_prefix(struct slice data)
{
    uint32_t rest;
    if (data.size <= sizeof rest) return UINT64_MAX;

    memcpy(&rest, data.data + 1, sizeof rest);
    return (uint64_t)rest << 8 | data.data[0];
}

/* As kafka_batch_check() and kafka_records_walk(), but they return false for any fault. The visitor
 * sees records in their order, up to that fault. */
bool kafka_batch_visit(struct slice batch, struct batch_facts *facts, struct record_visitor *v);
bool kafka_records_visit(struct slice records, struct batch_facts *facts, struct record_visitor *v);

#endif
