/* second_pass.h -- compares a log with the source's present one, to find a missed tombstone
 * (DESIGN 17.9). It reads the local log, and its owner fetches the source's.
 *
 * A committed value that the source lacks was overwritten or deleted there. If no later record here
 * has its key, the tombstone is missing. Values below the source's start count only if a reversal
 * keeps them: nothing shows that they had no tombstone.
 *
 *   COMPARE: collects the keys of such values --> SEARCH: removes those of later records
 *       ^                                              |
 *       +--- if the keys did not all fit -- CONFIRM: are the others still in the local log?
 *
 * The result holds if the log passes no late gap meanwhile. */
#ifndef BROKER_MIRROR_FETCH_SECOND_PASS_H
#define BROKER_MIRROR_FETCH_SECOND_PASS_H

#include "broker/partition/write/mirrored.h"

enum pass_result {
    PASS_GOES_ON,      /* In the next turn. */
    PASS_WAITS,        /* For the disk, or for records to become stable here. */
    PASS_NEEDS_SOURCE, /* Its records from *offset on. */
    PASS_PROVED,
    PASS_MISSED, /* The tombstone of the record at *offset. */
    /* A tombstone may be missing: the logs differ in a batch that cannot be decompressed. */
    PASS_UNREADABLE_HERE,   /* It begins at *offset. */
    PASS_UNREADABLE_SOURCE, /* It may lack the record at *offset. */
};

struct second_pass;

/* *key_count is shared by several passes. Beyond key_count_max, each ends its COMPARE early. */
struct second_pass *second_pass_open(struct partition *p, uint64_t *key_count,
                                     uint64_t key_count_max);
void second_pass_close(struct second_pass *s); /* NULL is allowed. */

/* Does the work of one turn. The partition must be READY. */
enum pass_result second_pass_advance(struct second_pass *s, int64_t *offset);

/* The response to PASS_NEEDS_SOURCE: whole, valid batches. Without any, the source has no record
 * from that offset to its high watermark. */
void second_pass_on_records(struct second_pass *s, const struct mirrored_records *records);

/* The source may have compacted up to this offset. The log must have all records below it. */
void second_pass_on_stable(struct second_pass *s, int64_t source_stable);

#endif
