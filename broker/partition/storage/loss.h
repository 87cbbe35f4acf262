/* loss.h -- detects and handles a log that ends below its committed offset.
 *
 * This happens when the newest segments were deleted manually or lost with a file system. The high
 * watermark in the checkpoint file reveals it. The checkpoint is written with a delay, so a small
 * loss can remain undetected after a crash. After a controlled shutdown, the log must end exactly
 * where it was closed. The partition calls this module on the thread of its shard; disks.c and
 * log_ends.c report to the controllers.
 *
 *   found when the log is opened --no other replica--> offline, until `jackdaw log repair`
 *     --the metadata still count on it--> reported to the controllers as lost (disks.h)
 *     --they no longer do, and there is no leader--> healthy: reports its log end offset, and that
 *         it had more records
 *     --there is a leader--> takes its role, and fetches the missing records
 *
 * Until then the replica has no role, and the checkpoint files keep the old watermark, so that
 * another start finds the loss again. A truncation that a leader has caused is not mistaken for a
 * loss: the checkpoint files are updated before the log grows again. Nor are unsynced records that
 * were lost in a power failure, or the records that a mirror's rewind has just removed. That
 * rewind may have ended without this replica; its recorded history then lacks the cut.
 *
 * A directory that is missing or has no segment is a loss whatever the checkpoint says, unless the
 * partition is newer than the index that the previous run has stored (log_dirs/last_run.h). That
 * index does not advance while a new replica has no log yet. The directory is created again only
 * when the metadata no longer count on it, so that another start finds this loss again, too.
 */
#ifndef BROKER_PARTITION_STORAGE_LOSS_H
#define BROKER_PARTITION_STORAGE_LOSS_H

#include "broker/partition/state/types.h"
#include "broker/partition/storage/directory.h"

/* A new replica holds that index back until its log is open, it is deleted, or it has failed. A
 * full disk does not end the wait, because the metadata still count on the replica. */
void loss_begin_opening(struct partition *p);
void loss_maybe_end_opening(struct partition *p);

/* Returns whether the metadata count on the records in a directory that has existed. */
bool loss_needs_directory(const struct partition *p);
/* Returns whether that directory had a segment, whose loss the checkpoint would not reveal. */
bool loss_needs_segment(const struct partition *p);
/* Returns whether an election must be told of a missing log, also after a restart. */
bool loss_needs_statement(const struct partition *p);
void loss_on_prepared(struct partition *p, const struct prepare_job *prepare);

/* Derives the expected log end offset from the checkpoint, before the log is opened. is_complete:
 * there was no power failure since the log was written. A truncation at a corrupt batch is not a
 * loss, because other replicas have the records. */
void loss_set_expected_end(struct partition *p, bool is_complete, bool truncates_corruption);

/* Returns the statement for the checkpoint. There is one when a stop has synced the log. */
struct closed_log loss_closed_log(const struct partition *p);

/* Checks the log after it was opened. Returns false if the only replica has lost records at its
 * end; `why` describes the loss. */
bool loss_check_log(struct partition *p, char why[DIR_WHY_SIZE]);

/* Returns whether a closed log could not be opened because it is corrupt. It is unchanged and keeps
 * its statement, so the start after a repair still notices all that it lacks. */
bool loss_is_only_corrupt(const struct partition *p);

/* Returns whether the metadata still count on the lost records. */
bool loss_is_unreported(const struct partition *p);

/* The metadata have changed. Returns whether the replica may take the role that they assign. */
bool loss_allows_role(struct partition *p);

#endif
