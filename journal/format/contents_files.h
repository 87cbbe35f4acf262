/* contents_files.h -- reads a segment's metadata (contents.h) from its files, and verifies it.
 *
 * Jobs call this, on an I/O thread. It knows nothing of the journal. The caller owns the file. */
#ifndef JOURNAL_FORMAT_CONTENTS_FILES_H
#define JOURNAL_FORMAT_CONTENTS_FILES_H

#include "common/env.h"
#include "journal/format/contents.h"

/* Adds the batches in [c->size, end) of the file to `c`, up to the first batch that ends past
 * `until`. The file ends at end_offset. Returns 0 or an error of scan_next_confirmed(). */
MUST_USE int contents_scan(struct fs *fs, struct file *file, struct contents *c, uint64_t end,
                           int64_t end_offset, int64_t until, uint32_t interval);

/* Loads c->offsets and c->times from the index files, for a log of `size` bytes that ends at or
 * below offset_end. Returns -ERR_ABSENT or -ERR_CORRUPT if the indexes must be rebuilt. */
MUST_USE int contents_load(struct fs *fs, const char *dir, struct contents *c, uint64_t size,
                           int64_t offset_end);

/* Checks the time index against the log: whether the newest record up to `offset` has the timestamp
 * that the index says. Only the first `end` bytes of the log count. If true, *from is a position at
 * or before that record. */
MUST_USE bool contents_verify(struct fs *fs, struct file *file, const struct contents *c,
                              uint64_t end, int64_t offset, uint64_t *from);

/* Compares the newest timestamp that a scan of headers has put in `c` with the last entry of the
 * closed segment's time index. If they differ because of a corrupt batch, `c` gets the entry's. */
void contents_settle_newest(struct fs *fs, struct file *file, struct contents *c,
                            struct time_entry last);

#endif
