/* parts.h -- makes a data object from the batches of one segment's file, part by part. It verifies
 * each batch, and reads no byte twice. All parts but the last have the same size, which some stores
 * require. parts_read() runs in a job; the shard has the struct between the jobs. */
#ifndef BROKER_TIER_PARTS_H
#define BROKER_TIER_PARTS_H

#include "common/base/buf.h"
#include "common/fs.h"
#include "journal/journal.h"
#include "journal/remote/object.h"

struct parts {
    /* The owner sets these, and initializes the builder with the aborted transactions. */
    struct file *file;
    uint64_t at; /* Of the next batch. */
    struct journal_segment segment;
    int64_t limit;         /* No batch ends past this offset. */
    uint32_t object_bytes; /* The object ends at about this size. */
    uint32_t part_bytes;
    struct object_id id;
    int64_t wall_ms;
    struct epochs known; /* The leader epochs of the log. */
    struct object_builder builder;

    bool is_epoch_mismatch; /* As in struct epoch_watch. */
    bool is_epoch_unknown;  /* Its last_matched is false. */
    int64_t previous;       /* The offset of the last batch. */
    struct buf *rest;       /* Bytes that did not fit into the last part; NULL: none. */
    bool has_index;

    /* Results. */
    bool is_complete;          /* The last part was returned. */
    bool is_compacted;         /* Compaction has removed records from this range. */
    struct object_entry entry; /* When it is complete. */
    int64_t suspect;           /* After -ERR_CORRUPT: the offset of the batch. */
};

/* Returns about the size of the next part. */
uint32_t parts_next_bytes(const struct parts *x);

/* Fills the empty buffer *part, which may move. Returns 0, -ERR_CORRUPT, or an error of the disk.
 */
MUST_USE int parts_read(struct parts *x, struct fs *fs, struct buf **part);

/* The owner releases the file. */
void parts_close(struct parts *x);

#endif
