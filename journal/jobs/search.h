/* search.h -- finds the batches of one producer in the log, newest first.
 *
 * The journal's shard calls it. A search is one background job. It reads and verifies about
 * 8 MiB at the end of the requested offsets; the caller continues with the rest if it needs more.
 * At a corrupt batch it fails, and the journal reports the batch (journal_corruption).
 * Several searches may run. One that a truncation or reset overtakes has no result.
 */
#ifndef JOURNAL_JOBS_SEARCH_H
#define JOURNAL_JOBS_SEARCH_H

#include "journal/journal.h"

#define SEARCH_BATCHES_MAX 8

struct search_batch {
    struct record_batch_header header;
    int32_t coordinator_epoch; /* -1: it is no marker. */
};

struct search_result {
    int64_t producer_id;
    int rc;
    /* `batches` has all requested ones from this offset on. INT64_MAX: nothing was read. */
    int64_t from;
    uint32_t count;
    struct search_batch batches[SEARCH_BATCHES_MAX];
};

/* Searches for batches whose last offset is in [first_offset, last_offset], which must be written
 * and not below the log start offset. JOURNAL_EVENT_SEARCHED follows. */
void journal_search(struct journal *j, int64_t producer_id, int64_t first_offset,
                    int64_t last_offset);

/* Returns the result of the last JOURNAL_EVENT_SEARCHED. */
struct search_result journal_searched(const struct journal *j);

#endif
