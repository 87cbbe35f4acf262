/* snapshots.h -- stores the observer's state (producer state) in Kafka's .snapshot files.
 *
 * Jobs call these functions, on an I/O thread; only snapshots_save() runs on the journal's shard.
 *
 * A snapshot describes the batches below the offset in its name. A truncation removes the snapshots
 * past the new end before it truncates the log, so every valid snapshot can be trusted. Snapshots
 * are not synced. If a power failure corrupts one, an older one is used.
 */
#ifndef JOURNAL_FORMAT_SNAPSHOTS_H
#define JOURNAL_FORMAT_SNAPSHOTS_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/bytes.h"
#include "journal/format/files.h"
#include "journal/format/observer.h"

#define SNAPSHOT_BYTES_MAX ((size_t)1024 * 1024 * 1024)

/* Content of a snapshot file. Empty if the observer cannot be saved or its state is too large. */
struct snapshot_bytes {
    uint8_t *bytes;
    size_t size;
};
struct snapshot_bytes snapshots_save(const struct observer *o);
struct snapshot_bytes snapshots_copy(struct slice bytes);
void snapshots_free(struct snapshot_bytes *s);
MUST_USE int snapshots_store(struct fs *fs, const char *dir, int64_t offset,
                             const struct snapshot_bytes *s);
/* Makes a snapshot and its name durable. It may be absent. */
MUST_USE int snapshots_sync(struct fs *fs, const char *dir, int64_t offset);

/* Lists the offsets of all snapshots, ascending. */
MUST_USE int snapshots_list(struct fs *fs, const char *dir, struct bases *out);

/* Removes the snapshots past `end_offset`. *count: how many. */
MUST_USE int snapshots_truncate(struct fs *fs, const char *dir, int64_t end_offset,
                                uint32_t *count);
int snapshots_remove(struct fs *fs, const char *dir, int64_t offset);
/* Removes the snapshots at and below `offset`, durably. */
MUST_USE int snapshots_remove_up_to(struct fs *fs, const char *dir, int64_t offset);

/* Restores the newest suitable snapshot at or below `end_offset` and returns its offset. Returns
 * -1, with the observer in its initial state, if there is none. Removes corrupt snapshots. */
int64_t snapshots_restore(struct fs *fs, const char *dir, const struct observer *o,
                          int64_t end_offset, struct restore_target *target);

/* A segment to read. */
struct observed_log {
    int64_t base;
    uint64_t size;
    int64_t end_offset;
};

/* Sets the observer to the state at end_offset, where the last segment ends: restores a snapshot
 * and reads the batches after it. */
MUST_USE int snapshots_observe(struct fs *fs, const char *dir, const struct observer *o,
                               const struct observed_log *logs, uint32_t count, int64_t end_offset);

/* The same for an offset within the last segment. It changes no file, so the log may be in use.
 * *restored is the offset of the snapshot that it has used, or -1. After -ERR_CORRUPT, *valid_end
 * is the offset of that batch. */
MUST_USE int snapshots_observe_until(struct fs *fs, const char *dir, const struct observer *o,
                                     const struct observed_log *logs, uint32_t count,
                                     int64_t offset, int64_t *restored, int64_t *valid_end);

/* Writes the .txnindex files again after a scan of the batches from offset `from` on. */
MUST_USE int snapshots_store_aborted(struct fs *fs, const char *dir, const struct observer *o,
                                     const struct observed_log *logs, uint32_t count, int64_t from);

#endif
