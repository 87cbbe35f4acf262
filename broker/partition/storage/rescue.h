/* rescue.h -- a replica whose files were removed, renamed or replaced while it was open.
 *
 * A write finds that (journal/jobs/write.c), or maintenance/missing_files.h does. The replica is
 * then FAILED with FAILURE_REMOVED, and reported as lost. It keeps the segments that it had open,
 * because only this process can still read a deleted one. A job repeats these steps:
 *
 *   1. If the log directory is missing, nothing is written: the disk may be unmounted.
 *   2. Unless an ISR without this replica leads, deleted segments are written back to their place.
 *   3. The only replica of a partition waits until all its segments are there.
 *
 * The replica is then opened again. One of several first waits until the metadata no longer count
 * on it (DESIGN 6.11). The partition calls this module on the thread of its shard.
 */
#ifndef BROKER_PARTITION_STORAGE_RESCUE_H
#define BROKER_PARTITION_STORAGE_RESCUE_H

#include "broker/partition/state/types.h"

/* The replica has just failed. */
void rescue_begin(struct partition *p);

/* Returns whether the only replica has not looked for its segments yet. It may have lost none. */
bool rescue_delays_report(const struct partition *p);

/* Starts the job, unless it is running. */
void rescue_start(struct partition *p);
/* The same for a stop: only if there may be segments to save. Returns whether it has started. */
bool rescue_start_last(struct partition *p);
bool rescue_is_running(const struct partition *p);

/* For a completed job of kind PARTITION_JOB_RESCUE. Logs what an operator has to do. Returns
 * whether the replica may be opened again. */
bool rescue_on_job(struct partition *p);
struct partition *rescue_owner(const struct job *job);

void rescue_close(struct partition *p);

#endif
