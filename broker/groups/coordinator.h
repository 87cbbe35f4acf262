/* coordinator.h -- the group coordinators of a shard, one per partition of __consumer_offsets that
 * it leads.
 *
 * A coordinator owns its groups, their offsets and their pending writes. The shard calls these
 * functions on its thread. Coordinators use their partitions and the image, but no connections:
 * requests arrive as cross-shard requests (struct group_request).
 */
#ifndef BROKER_GROUPS_COORDINATOR_H
#define BROKER_GROUPS_COORDINATOR_H

#include "broker/groups/types.h"

void groups_init(struct groups *gs, struct env *env, const struct broker_options *options,
                 const struct meta_image *image, struct calls *calls);

void groups_on_topic_deleted(struct groups *gs, struct uuid topic_id);

/* A request begins; it is answered now or later (coordinators_next_finished). */
void groups_start(struct groups *gs, struct group_request *req);

/* Loads groups, runs timers, appends and completes writes. Returns the time of the next turn. */
uint64_t groups_turn(struct groups *gs);

void groups_close(struct groups *gs);

#endif
