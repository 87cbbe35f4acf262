/* object.h -- the format of a data object: consecutive record batches of a partition as they are in
 * the log, then their index. Pure except for memory; any thread.
 *
 * The batches are divided into *blocks*. The index has the checksum of each block, which also
 * covers offsets and leader epochs; the manifest has that of the index. The index lists every
 * aborted transaction with records in the object, so a read needs no other object.
 *
 *      version i16 (1), base offset i64, block count u32, aborted count u32
 *      per block:        end offset i64, largest timestamp i64, size u32, CRC32C u32
 *      per transaction:  producer ID i64, first offset i64, offset of the marker i64
 */
#ifndef JOURNAL_REMOTE_OBJECT_H
#define JOURNAL_REMOTE_OBJECT_H

#include "common/base/bytes.h"
#include "common/base/err.h"
#include "journal/format/aborted.h"
#include "journal/format/epochs.h"
#include "proto/kafka/kafka_batch.h"
#include "proto/meta/meta_tier.h"

#define OBJECT_BLOCK_BYTES (256u * 1024) /* A block ends with the batch that reaches this size. */
#define OBJECT_INDEX_MAX_BYTES (256u << 20)

/* A data object or a page, as a manifest lists it. */
struct object_entry {
    struct object_id id;
    uint16_t origin;     /* 0: the manifest's directory; else 1 + an index of its `origins`. */
    int64_t base_offset; /* It has all records of [base_offset, end_offset). */
    int64_t end_offset;
    int64_t max_timestamp_ms; /* -1: none. */
    int64_t age_ms;           /* Retention counts from this time. Of a page: the latest. */
    uint64_t bytes;           /* Of batches. A data object's index begins at this position. */
    uint32_t size;            /* Of the index, or of the page. */
    uint32_t crc;             /* The same. */
    uint32_t object_count;    /* 1, or the entries of the page. */
    uint64_t inherited_bytes; /* The part of `bytes` that is in other directories. */
};

struct object_block {
    int64_t end_offset;
    int64_t max_timestamp_ms;
    uint64_t at;
    uint32_t size;
    uint32_t crc;
};

/* A zeroed struct is empty. */
struct object_index {
    int64_t base_offset;
    struct object_block *blocks;
    uint32_t block_count;
    struct aborted_txn *aborted; /* By first offset. Only the producer and both offsets are set. */
    uint32_t aborted_count;
};

/* ---- Reading ---- */

/* Verifies and decodes the bytes [entry->bytes, + entry->size) of an object. Returns 0,
 * -ERR_CORRUPT, or -ERR_UNSUPPORTED for a later format. */
MUST_USE int object_index_decode(const struct object_entry *entry, struct slice bytes,
                                 struct object_index *out);

/* Returns the first block that ends after `offset`; block_count if there is none. */
uint32_t object_index_find(const struct object_index *index, int64_t offset);

/* Returns whether `bytes` are those of the block. It then consists of whole batches. */
bool object_block_is_valid(const struct object_block *block, struct slice bytes);

void object_index_close(struct object_index *index);

/* ---- Writing ---- */

struct object_builder {
    struct object_index index;
    struct epochs epochs; /* Of its batches. */
    uint32_t block_bytes;
    uint64_t bytes;
    int64_t end_offset;
};

/* block_bytes is OBJECT_BLOCK_BYTES, except in tests. The first batch may begin below base_offset,
 * if DeleteRecords has split it, or above, after compaction. */
void object_builder_init(struct object_builder *b, int64_t base_offset, uint32_t block_bytes);

/* Adds the next batch. Returns false, and adds nothing, if its checksum or its offset is wrong. */
MUST_USE bool object_builder_add(struct object_builder *b, const struct record_batch_header *header,
                                 struct slice batch);

/* In any order. A visitor for journal_visit_aborted(). */
void object_builder_add_aborted(void *builder, const struct aborted_txn *txn);

/* Appends the index to `out`, and returns the entry. There must be a batch. `wall_ms` is the age of
 * an object whose newest record has no timestamp, or one in the future. */
struct object_entry object_builder_finish(struct object_builder *b, struct object_id id,
                                          int64_t wall_ms, struct writer *out);

void object_builder_close(struct object_builder *b);

#endif
