/* kafka_scan.h -- checks the records of a batch that arrive in chunks, and keeps none of them.
 *
 * It accepts what kafka_records_walk() accepts. A chunk may end anywhere, and a record may have any
 * size. Pure. */
#ifndef PROTO_KAFKA_KAFKA_SCAN_H
#define PROTO_KAFKA_KAFKA_SCAN_H

#include "proto/kafka/kafka_batch.h"

/* The parts of a record, in their order. */
enum scan_field {
    SCAN_LENGTH,
    SCAN_ATTRIBUTES,
    SCAN_TIMESTAMP,
    SCAN_OFFSET,
    SCAN_KEY,
    SCAN_VALUE,
    SCAN_HEADER_COUNT,
    SCAN_HEADER_KEY,
    SCAN_HEADER_VALUE,
};

struct record_scan {
    /* Of the records so far. The timestamps are their own, whatever type the header claims. */
    int32_t count;
    int32_t keyless_count;
    uint32_t largest_bytes; /* With its length. */
    int64_t timestamp_max;
    int64_t timestamp_min; /* Of those that have one; INT64_MAX: none has. */

    int32_t expected_count;
    int64_t base_timestamp;

    /* The position in the current record. */
    enum scan_field field;
    uint64_t varint;     /* The bits of the field so far, ... */
    uint32_t shift;      /* ... and their number. */
    uint32_t skip_bytes; /* Of a key or value, before the field. */
    uint32_t left_bytes; /* Of the record, after those. */
    uint32_t headers_left;
};

struct record_scan record_scan_begin(const struct record_batch_header *h);

/* After a fault, the scan must not continue. */
enum batch_fault record_scan_add(struct record_scan *s, struct slice chunk);

enum batch_fault record_scan_end(const struct record_scan *s);

#endif
