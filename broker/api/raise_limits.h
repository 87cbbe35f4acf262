/* raise_limits.h -- asks the controllers for the limits of retention and compaction that given-up
 * metadata had (log_dirs/later_settings.h). Runs on shard 1. Until the image has them:
 *
 *   (1) After a recovery of the quorum, the replicas of this broker apply the higher limits, and
 *       are not elected. Its copy of the metadata stays, so a restart loses nothing.
 *   (2) A takeover does not take effect (tier/bucket.h).
 */
#ifndef BROKER_API_RAISE_LIMITS_H
#define BROKER_API_RAISE_LIMITS_H

#include "broker/state/state.h"

/* Returns the time of its next turn. */
uint64_t raise_limits_turn(struct shard *s);

#endif
