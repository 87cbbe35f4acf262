/* surplus_replicas.h -- removes the directories of replicas that moved to other brokers while this
 * broker, or its log directory, was away (DESIGN 6.15).
 *
 * Each directory is inspected once after the start. It is removed when its partition has a leader
 * and all replicas in sync. As for any deleted replica, the checkpoint first stops listing it, and
 * then it is renamed, so that the next start finishes an interrupted removal. A shard runs one job
 * at a time.
 */
#ifndef BROKER_MAINTENANCE_SURPLUS_REPLICAS_H
#define BROKER_MAINTENANCE_SURPLUS_REPLICAS_H

#include "broker/state/state.h"

#define SURPLUS_REPLICAS_JOB_KIND 0x53520000u

/* The metadata have become current, and no partition has opened this directory. Returns false if it
 * stays for certain. */
bool surplus_replicas_add(struct shard *s, const char *topic, int32_t number);

/* A partition that has no replica here has changed. */
void surplus_replicas_on_partition(struct shard *s, const char *topic, int32_t number);
void surplus_replicas_on_checkpoint(struct shard *s);

/* Leaves the directory to a new replica of that name. Returns false while it is being renamed. */
bool surplus_replicas_release(struct shard *s, const char *topic, int32_t number);

/* Returns the directory whose renaming has ended, or NULL. A new replica may wait for it. */
const struct dir_entry *surplus_replicas_on_job(struct shard *s, struct job *job);

/* Adds the sizes of the directories that wait for their removal. */
void surplus_replicas_add_loads(const struct shard *s, struct shard_loads *out);

void surplus_replicas_close(struct shard *s);

#endif
