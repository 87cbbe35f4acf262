/* loss_note.h -- keeps, in a replica's directory, the offset from which its election may have lost
 * committed records (steps/unclean.h). On the partition's shard.
 *
 * The file only makes reports more exact. So it is not synced, and an error is ignored.
 * The job of directory_prepare() reads it.
 */
#ifndef BROKER_PARTITION_STORAGE_LOSS_NOTE_H
#define BROKER_PARTITION_STORAGE_LOSS_NOTE_H

#include "broker/partition/state/types.h"

#define PARTITION_JOB_LOSS_NOTE 0x50060000u

/* Returns the note, merged with what `jackdaw log repair` has given up. */
struct loss_note loss_note_of(const struct partition *p);
/* Lowers an offset from which records may be lost to that of a repair in the last 24 hours. */
int64_t loss_note_with_repair(const struct partition *p, int64_t offset);

/* Updates p->steps.loss_note, and writes it. A lower offset from the last 24 hours stays. */
void loss_note_add(struct partition *p, int32_t epoch, int64_t offset);
/* For a follower of that election's leader, whose log has no record that shows it. */
void loss_note_set_epoch(struct partition *p, int32_t epoch);
void loss_note_on_job(struct job *job);

#endif
