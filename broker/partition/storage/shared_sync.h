/* shared_sync.h -- one sync of a log directory's file system for many partitions.
 *
 * A partition that is created or stopped needs several syncs. If more than `own_syncs_max` do so at
 * once, the others skip their syncs and wait for one syncfs. It runs on the directory's background
 * lane. Partitions that arrive meanwhile wait for the next one.
 */
#ifndef BROKER_PARTITION_STORAGE_SHARED_SYNC_H
#define BROKER_PARTITION_STORAGE_SHARED_SYNC_H

#include "broker/partition/state/types.h"

void shared_sync_init(struct partition_host *host);

/* The partition has finished its writes, and waits for a sync that starts after this call. */
void shared_sync_add(struct partition *p);

/* Starts the syncs that are due. Called at the end of each turn. */
void shared_sync_turn(struct partition_host *host);

/* For a completed job of kind PARTITION_JOB_SYNC: returns its next partition, or NULL after the
 * last one. If the job has failed, the log directory is offline. */
struct partition *shared_sync_take(struct partition_host *host, struct job *job);

#endif
