/* throttling.h -- chooses the throttle of a replica that catches up, on its leader and on its own
 * broker. Runs on the thread of the shard that owns the partition.
 *
 *   (1) A member of the ISR has none: the high watermark would wait for it.
 *   (2) Nor has a replica whose last fetch has reached the high watermark. It joins the ISR with a
 *       prompt fetch, while other replicas keep the throttle closed.
 *   (3) A replica that the balancer adds has the throttle of automatic moves, and no other.
 *   (4) Any other has the user's throttle, if its topic lists it (KIP-73).
 */
#ifndef BROKER_PARTITION_STEPS_THROTTLING_H
#define BROKER_PARTITION_STEPS_THROTTLING_H

#include "broker/partition/state/types.h"

/* On the leader; `id` is negative for a consumer. Returns NULL if there is no throttle. */
struct throttle *throttling_of_follower(const struct partition *p, int32_t id);

/* On a follower. Returns NULL if there is no throttle. */
struct throttle *throttling_of_self(const struct partition *p);

/* A fetch has brought that replica up to `end`. */
void throttling_on_fetched(struct partition *p, int32_t id, int64_t end, int64_t high_watermark);

/* The metadata of the partition have changed. */
void throttling_on_assign(struct partition *p);

#endif
