/* preferences.h -- the log directories that an operator has chosen for replicas that do not exist
 * yet.
 *
 * Kafka's tools send AlterReplicaLogDirs before a reassignment. The choice is kept in memory until
 * the replica is created or the broker stops. Each shard keeps the choices for its own partitions.
 */
#ifndef BROKER_STATE_PREFERENCES_H
#define BROKER_STATE_PREFERENCES_H

#include "broker/state/state.h"

#define PREFERENCES_MAX 100000u /* Per shard; further ones are ignored. */

void preferences_note(struct shard *s, struct uuid topic_id, int32_t partition, uint32_t dir);

/* Returns and removes the chosen directory. Returns DIR_NONE if there is none. */
uint32_t preferences_take(struct shard *s, struct uuid topic_id, int32_t partition);

void preferences_close(struct shard *s);

#endif
