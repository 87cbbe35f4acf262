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
    struct snapshot_bytes snapshot;
};

/* Builds the state after the batches that end at or below `offset`, which is between the start and
 * `written`. `observer` is an empty one of the journal's kind; the journal passes it to `release`
 * at the end. JOURNAL_EVENT_SNAPSHOT follows. */
void journal_build_snapshot(struct journal *j, int64_t offset, void *observer,
                            void (*release)(void *observer));
bool journal_is_building_snapshot(const struct journal *j);

/* Returns the result of the last JOURNAL_EVENT_SNAPSHOT, once. The caller frees it. */
struct built_snapshot *journal_take_snapshot(struct journal *j);
void built_snapshot_free(struct built_snapshot *built); /* NULL is allowed. */

#endif
