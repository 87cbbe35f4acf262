/* stale_segments.h -- finds segments that a compaction has replaced, but that are still there.
 *
 * A copy that is updated without deleting files has them. They may have values whose tombstones are
 * gone. Compaction only joins segments, and the result ends where the next one begins. So of
 * overlapping segments, the one that covers the others is the current one. */
#ifndef CLI_LOG_STALE_SEGMENTS_H
#define CLI_LOG_STALE_SEGMENTS_H

#include "journal/format/files.h"

/* Moves the stale segments from `logs`, which is sorted, to `stale`. Returns an exit status. It
 * fails with a message if segments overlap in another way. */
int stale_segments_find(struct fs *fs, const char *dir, struct bases *logs, struct bases *stale);

#endif
