/* cursor.h -- iterates over the records of one partition, as Fetch responses deliver them. Pure.
 *
 * The bytes are not trusted. A batch whose records cannot be decoded counts as one record.
 *
 *   (1) The offsets of the entries ascend, and are below `limit`.
 *   (2) A cursor holds one response and one decompressed batch. */
#ifndef CLI_MIRROR_CHECK_CURSOR_H
#define CLI_MIRROR_CHECK_CURSOR_H

#include "proto/kafka/kafka_batch.h"
#include "proto/msg/data/fetch.h"

/* A limit that the first response sets. */
#define CURSOR_TO_STABLE INT64_MAX

enum entry_state {
    ENTRY_COMMITTED, /* Or outside of transactions. */
    ENTRY_ABORTED,
    ENTRY_UNDECIDED, /* Transactional, and not below the last stable offset. */
};

enum entry_kind {
    ENTRY_RECORD,
    ENTRY_MARKER,
    ENTRY_UNDECODED, /* Its value is the whole batch. */
    ENTRY_CORRUPT,   /* The same, and its checksum is wrong. */
};

struct entry {
    enum entry_kind kind;
    enum entry_state state;
    struct record record;
};

struct cursor {
    int64_t position; /* All entries before it have been returned. */
    int64_t limit;
    int64_t stable_offset; /* Of the last response. */
    uint32_t empty_count;  /* Responses without progress, in a row. */
    bool may_end_in_gap;   /* The log is compacted. cursor_reset() keeps it. */

    struct record_batch_header header; /* Of the entry. */
    struct entry entry;
    bool has_entry;

    uint8_t *fetched;
    struct slice rest;
    bool is_read_committed;
    struct writer plain;
    struct record_cursor records;
    bool is_in_batch;
    struct fetch_response_aborted_transaction *aborted; /* By first offset. */
    int32_t aborted_count;
    int32_t aborted_next;
    struct aborting *aborting; /* The producers whose batches are aborted at this position. */
};

/* Closes the cursor and opens it for the offsets [from, limit). */
void cursor_reset(struct cursor *c, int64_t from, int64_t limit);

/* Returns the next entry, which is valid until cursor_pop(). NULL: it is at the end, or needs a
 * response. */
const struct entry *cursor_peek(struct cursor *c);
void cursor_pop(struct cursor *c);

bool cursor_is_at_end(struct cursor *c);
bool cursor_needs_response(struct cursor *c);

/* Returns the isolation level for the next fetch, which is from `position`. */
enum fetch_isolation_level cursor_isolation(const struct cursor *c);

/* Copies the response to that fetch. Returns the fault of its first batch, or BATCH_OK. */
enum batch_fault cursor_feed(struct cursor *c, const struct fetch_response_partition *response);

void cursor_close(struct cursor *c);

#endif
