/* directory_users.h -- the partitions that need the same directory. A topic that is deleted and
 * created again has another ID, but the same name. Its replica waits until the older ones have
 * closed. Only replicas that are being deleted, or have waited, are listed. */
#ifndef BROKER_STATE_DIRECTORY_USERS_H
#define BROKER_STATE_DIRECTORY_USERS_H

#include "broker/state/state.h"

/* Does nothing if the partition is listed already. */
void directory_users_add(struct shard *s, struct partition *p);
void directory_users_remove(struct shard *s, struct partition *p);

/* Returns whether a partition that is being deleted still uses the directory. */
bool directory_users_is_taken(const struct shard *s, const char *topic, int32_t number);

/* Returns the oldest partition that waits for the directory and may use it now; else NULL. */
struct partition *directory_users_next(const struct shard *s, const char *topic, int32_t number);

#endif
