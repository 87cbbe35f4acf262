/* snapshot.h -- builds the observer's state at an earlier offset, so that another log can start
 * there (journal_reset_to_snapshot()).
 *
 * The journal's shard calls it. One background job reads the newest snapshot file at or below the
 * offset, and the batch headers after it. One such job runs at a time.
 */
#ifndef JOURNAL_JOBS_SNAPSHOT_H
#define JOURNAL_JOBS_SNAPSHOT_H

#include "journal/format/snapshots.h"
#include "journal/journal.h"

struct built_snapshot {
    int rc; /* -ERR_AGAIN: the log has changed meanwhile. */
    int64_t offset;
    bool is_stored; /* As requested. */
    struct snapshot_bytes snapshot;
};

/* Builds the state after the batches that end at or below `offset`, which is between the start and
 * `written`. `observer` is an empty one of the journal's kind; the journal passes it to `release`
 * at the end. JOURNAL_EVENT_SNAPSHOT follows.
 *
 * With `stores`, the offset is the base of a segment, and the job makes its snapshot file durable.
 * It writes the file again if a power failure or a full disk has damaged it. Earlier segments can
 * then be removed without a loss of state. */
void journal_build_snapshot(struct journal *j, int64_t offset, bool stores, void *observer,
                            void (*release)(void *observer));

/* Returns false while another job runs, or a write is about to store the file. */
bool journal_may_build_snapshot(const struct journal *j, int64_t offset, bool stores);

/* Returns the result of the last JOURNAL_EVENT_SNAPSHOT, once. The caller frees it. */
struct built_snapshot *journal_take_snapshot(struct journal *j);
void built_snapshot_free(struct built_snapshot *built); /* NULL is allowed. */

#endif
