/* copy_reader.h -- reads the committed records of a partition's copy in the bucket, in offset
 * order. Its functions block, so they run in jobs; one job uses a reader at a time.
 *
 * It leaves out markers and aborted or empty batches, and removes the producer from the others: a
 * restored cluster knows nothing of those transactions. It also removes delete horizons: a copy may
 * have the value of an expired tombstone, and a consumer that reads the one must get the other.
 * The result depends only on the manifest.
 */
#ifndef BROKER_TIER_COPY_READER_H
#define BROKER_TIER_COPY_READER_H

#include "common/base/buf.h"
#include "journal/remote/load.h"

/* The owner sets the first three members, and zeroes the others. */
struct copy_reader {
    struct remote_dir dir;
    struct meta_tier committed;
    uint32_t read_bytes; /* Of one request, unless a block is larger. */

    bool has_manifest;
    struct manifest manifest;
    struct object_entries page; /* The one that was read last. */
    struct object_entry object; /* The one of `index`. */
    struct object_index index;
};

struct copy_chunk {
    struct buf *batches; /* One reference. It may be empty. */
    int64_t end;         /* The next chunk begins here. */
};

/* Reads the next batches that end after `offset`, which is in the committed range. Returns the
 * errors of load.h; a gap in the manifest is -ERR_CORRUPT. out->end is then the end of what cannot
 * be read. */
MUST_USE int copy_reader_next(struct copy_reader *r, struct store_call *c, int64_t offset,
                              struct copy_chunk *out);

void copy_reader_close(struct copy_reader *r);

#endif
