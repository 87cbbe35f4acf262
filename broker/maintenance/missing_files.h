/* missing_files.h -- finds idle replicas whose files were removed (partition/storage/rescue.h).
 *
 * Every two seconds, a job on each disk looks for the active segments of the next partitions. So
 * the cost has a limit, and a pass takes longer with many partitions. A replica that is written to
 * does not depend on this: its writes check the file. Runs on the thread of the shard.
 */
#ifndef BROKER_MAINTENANCE_MISSING_FILES_H
#define BROKER_MAINTENANCE_MISSING_FILES_H

#include "broker/state/state.h"

#define MISSING_FILES_JOB_KIND 0x4d460000u

/* Called at each tick of the shard. */
void missing_files_tick(struct shard *s);
void missing_files_on_job(struct shard *s, struct job *job);

/* The partition is about to be freed. */
void missing_files_forget(struct shard *s, const struct partition *p);
void missing_files_close(struct shard *s);

#endif
