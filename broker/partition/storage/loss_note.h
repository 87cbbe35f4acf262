/* loss_note.h -- keeps the epoch of steps/unclean.h in a replica's directory. On the partition's
 * shard.
 *
 * The file only makes reports more exact. So it is not synced, and an error is ignored.
 * The job of directory_prepare() reads it.
 */
#ifndef BROKER_PARTITION_STORAGE_LOSS_NOTE_H
#define BROKER_PARTITION_STORAGE_LOSS_NOTE_H

#include "broker/partition/state/types.h"

#define PARTITION_JOB_LOSS_NOTE 0x50060000u

/* For a follower of that election's leader, whose log has no record that shows it. */
void loss_note_set_epoch(struct partition *p, int32_t epoch);
void loss_note_on_job(struct job *job);

#endif
