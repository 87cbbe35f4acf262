/* surplus_replicas.h -- removes the logs that this broker has no replica for, once their records
 * are durable elsewhere (DESIGN 6.15, 6.18).
 *
 *   found     The replica moved while this broker, or its log directory, was away. The directory
 *             keeps its name, so that the replica can come back. As for any deleted replica, the
 *             checkpoint first stops listing it.
 *   leaving   A partition has closed it, and has renamed it (log_dirs/dirs.h).
 *
 * Closing a log syncs it, so each may have the only durable copy of the latest records. It first
 * waits five seconds, in which the other replicas sync.
 *
 * A log is removed when the leader of its partition has answered (leader_check.h). One from before
 * the start also waits until all replicas are in sync. A log goes to the quarantine as soon as the
 * replicas may lack its records; until then it is no entry. A shard runs one job at a time.
 *
 * The replicas of a tiered partition need not have what the manifest lists. So the bucket is
 * searched for those records of the log before the leader is asked. If it lacks some, or if its end
 * is below the leader's local start and the log has records in between, the log goes to the
 * quarantine. While the store does not respond, the log waits.
 */
#ifndef BROKER_MAINTENANCE_SURPLUS_REPLICAS_H
#define BROKER_MAINTENANCE_SURPLUS_REPLICAS_H

#include "broker/quarantine/entry.h"
#include "broker/state/state.h"

#define SURPLUS_REPLICAS_JOB_KIND 0x53520000u

/* The metadata have become current, and no partition has opened this directory. Returns false if it
 * stays for certain. */
bool surplus_replicas_add(struct shard *s, const char *topic, int32_t number);
/* The same for all logs that were leaving at the last stop. */
void surplus_replicas_begin(struct shard *s);
/* A partition is about to be deleted; it has closed. In between, its log counts as leaving. */
void surplus_replicas_on_deleting(struct shard *s, const struct partition *p);
void surplus_replicas_on_closed(struct shard *s, const struct partition *p);

/* Leaves the directory to a new replica of that name. Returns false while it is being renamed. If
 * an operator has chosen a copy for the partition, the directory goes to the quarantine first. */
bool surplus_replicas_release(struct shard *s, const char *topic, int32_t number);

uint64_t surplus_replicas_turn(struct shard *s); /* Returns the time of its next call. */

/* Returns the directory for which a new replica may have waited, or NULL. */
const struct dir_entry *surplus_replicas_on_job(struct shard *s, struct job *job);

/* Adds the logs of its partition to an OP_LOG_SIZE, if that has no leader. */
void surplus_replicas_list(const struct shard *s, struct op *op);
/* Counts the same logs, of all partitions, in the report of each log directory. Clears its
 * `is_listed` until the logs that the start has found are inspected. */
void surplus_replicas_add_last_copies(const struct shard *s, struct last_copies *dirs);

/* Adds the sizes of the logs that wait for their removal. */
void surplus_replicas_add_loads(const struct shard *s, struct shard_loads *out);

void surplus_replicas_close(struct shard *s);

#endif
