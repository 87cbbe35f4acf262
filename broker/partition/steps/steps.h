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

/* Forgets producers whose records have left the log and whose time has expired (producers.h). */
void partition_forget_producers(struct partition *p);

/* Syncs the log when flush.messages records are unsynced. If only synced records count, also syncs
 * older records that were written before this setting applied: nothing else would sync them, and
 * the high watermark would not advance. */
void partition_maybe_sync(struct partition *p);

/* A batch was appended to the journal. */
void partition_appended(struct partition *p);

/* The core gives up its role, and takes that of the metadata when the log is ready again. */
void partition_resign(struct partition *p);

/* Returns verdict_doubt() of the partition's log. */
const char *partition_doubt(const struct partition *p);

/* Records below this offset may have replaced earlier ones of their keys. A truncation there would
 * lose those keys. */
int64_t partition_compacted_below(const struct partition *p);

/* Add the partition to the host's lists, or remove it. All are idempotent. */
void partition_mark_changed(struct partition *p);
void partition_mark_dirty(struct partition *p);
void partition_unmark_changed(struct partition *p);
void partition_unmark_dirty(struct partition *p);

/* An I/O error has occurred in a log directory. Takes it offline (disks.h). */
void host_fail_dir(struct partition_host *host, uint32_t dir, const char *why);

#endif
