/* starts.h -- sends ReplicaStart for the followers of a shard that cannot continue their logs,
 * because the leader has the next records only in the bucket (partition/read/replica_start.h).
 *
 * It is a service of the shard. A few requests are in flight at a time, since each response has a
 * snapshot. After any failure the follower fetches again, and the leader's response decides. One
 * that lacks its producers does not fetch, so it asks again.
 */
#ifndef BROKER_REPLICATION_STARTS_H
#define BROKER_REPLICATION_STARTS_H

#include "broker/state/state.h"

void starts_on_moved(struct shard *s, struct partition *p);
void starts_close(struct shard *s);

#endif
