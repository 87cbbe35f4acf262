/* steps.h -- passes events to a partition's replica core and carries out its effects. Runs on the
 * thread of the shard that owns the partition. */
#ifndef BROKER_PARTITION_STEPS_STEPS_H
#define BROKER_PARTITION_STEPS_STEPS_H

#include "broker/partition/state/types.h"

/* Changes the state (replica/life.h). The event must be possible in the present one. */
void partition_advance(struct partition *p, enum life_event event);

/* Passes one event to the core, sets its time, and carries out the effects. */
void partition_step(struct partition *p, struct replica_event *event);

/* The journal's written or durable offset has changed. */
void partition_offsets_changed(struct partition *p);

/* Raises the start of the local log to `offset`. */
void partition_set_start(struct partition *p, int64_t offset);

/* Forgets producers whose records have left the log and whose time has expired (producers.h). */
void partition_forget_producers(struct partition *p);

/* Syncs the log when flush.messages records are unsynced. If only synced records count, also syncs
 * older records that were written before this setting applied: nothing else would sync them, and
 * the high watermark would not advance. */
void partition_maybe_sync(struct partition *p);

/* A batch was appended to the journal. */
void partition_appended(struct partition *p);

/* partition_truncate() removes all records from `offset` on. partition_reset() removes all records,
 * and the log starts again at `offset`. The state is TRUNCATING until the files are truncated. */
void partition_truncate(struct partition *p, int64_t offset);
void partition_reset(struct partition *p, int64_t offset);
/* Same as partition_truncate(), where the batch at `offset` is corrupt. */
void partition_truncate_corrupt(struct partition *p, int64_t offset);
/* Same as partition_reset(), but keeps the segments with records past `keep_from` beside the log
 * (journal/format/kept.h). */
void partition_reset_keeping(struct partition *p, int64_t offset, int64_t keep_from);
/* The same without a log line. The producers continue from `snapshot`, unless it is empty. */
void partition_reset_to_snapshot(struct partition *p, int64_t offset, int64_t keep_from,
                                 struct slice snapshot);
/* The core gives up its role, and takes that of the metadata when the log is ready again. */
void partition_resign(struct partition *p);

/* Sets the whole log aside (DESIGN 6.18). In this turn the partition begins to close; it then opens
 * again with an empty log. So the ISR and the ELR must not count on it. `why` is static, and
 * follows "because" in the log. */
void partition_set_aside(struct partition *p, const char *why);

/* Returns whether records from `offset` on may have replaced earlier ones of their keys. A
 * truncation would lose those keys, so a mirrored log is copied again, with this log line. */
bool partition_may_have_compacted(const struct partition *p, int64_t offset);
void partition_log_recopy(const struct partition *p, int64_t offset);

/* Add the partition to the host's lists, or remove it. All are idempotent. */
void partition_mark_changed(struct partition *p);
void partition_mark_dirty(struct partition *p);
void partition_unmark_changed(struct partition *p);
void partition_unmark_dirty(struct partition *p);

/* An I/O error has occurred in a log directory. Takes it offline (disks.h). */
void host_fail_dir(struct partition_host *host, uint32_t dir, const char *why);

#endif
