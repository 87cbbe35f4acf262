/* segment_files.h -- the files that hold a journal's records, for an owner that must check or save
 * them itself. Called on the journal's shard. */
#ifndef JOURNAL_STATE_SEGMENT_FILES_H
#define JOURNAL_STATE_SEGMENT_FILES_H

#include "journal/journal.h"

struct segment_file {
    int64_t base;
    int64_t end_offset;
    uint64_t size_bytes; /* Written. */
    struct file *file;   /* A reference that the caller owns; NULL: it is not open. */
};

/* Returns the segments from the log start offset on, also of a failed journal. The caller frees
 * the array. */
struct segment_file *journal_segment_files(const struct journal *j, uint32_t *count);

#endif
