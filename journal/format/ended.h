/* ended.h -- what a log knows about the transactions that have ended in it: which were aborted, and
 * which still hold back the last stable offset because their marker is not committed. The observer
 * knows the open ones.
 *
 * This state is saved as a trailer of each snapshot, so the two cannot be lost separately:
 *
 *      count u32, then per uncommitted marker: first offset i64, marker offset i64
 *      the summary of the .txnindex files (aborted.h)
 *      the snapshot's own checksum u32, its own size u32, "JTx1"
 *
 * The checksum in the snapshot's header is replaced by one that covers the trailer, too, so Kafka's
 * tools still read the file. An empty state has no trailer.
 *
 * Pure except for memory. The struct belongs to whoever owns the observer (journal.h).
 */
#ifndef JOURNAL_FORMAT_ENDED_H
#define JOURNAL_FORMAT_ENDED_H

#include <stdbool.h>
#include <stdint.h>

#include "journal/format/aborted.h"

struct ended_txn {
    int64_t first_offset;
    int64_t last_offset; /* Of the marker. */
};

/* A zeroed struct is empty. */
struct ended {
    struct aborted aborted;
    int64_t committed; /* The high watermark. */
    /* Those with a marker at or past `committed`: items [head, count). Both offsets ascend: one
     * that lies within another never determines the last stable offset, and is left out. */
    struct ended_txn *uncommitted;
    size_t head;
    size_t count;
    uint32_t capacity;
};

/* Returns the lowest first offset of a transaction with an uncommitted marker, or INT64_MAX. */
static inline int64_t ended_first_uncommitted(const struct ended *e)
{
    return e->head < e->count ? e->uncommitted[e->head].first_offset : INT64_MAX;
}

/* A marker was appended. */
void ended_add(struct ended *e, struct ended_txn txn);
void ended_set_committed(struct ended *e, int64_t offset);

/* Appends the trailer to a writer that holds one snapshot. */
void ended_save(const struct ended *e, struct writer *snapshot);

/* The parts of a stored snapshot. */
struct ended_parts {
    struct slice snapshot; /* As the observer wrote it. */
    struct slice uncommitted;
    struct slice summary;
    uint8_t *copy; /* The caller frees it. */
};

/* Bytes without a valid trailer are all left to the observer, which detects corruption. */
struct ended_parts ended_split(struct slice stored);

/* Returns to the state of a snapshot at `offset`. */
void ended_restore(struct ended *e, const struct ended_parts *parts, int64_t offset);

void ended_close(struct ended *e);

#endif
