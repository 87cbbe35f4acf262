/* reassign.h -- decisions to reassign partitions (KIP-455) and to unregister brokers. Pure.
 *
 *   requested  here: the new replicas are added, the old ones stay until they are not needed.
 *   completed  by any change of the partition after which all added replicas are in sync, and at
 *              least min.insync.replicas of the target set (partitions.h). A leader that is to be
 *              removed hands over first (handovers.h).
 *   cancelled  here: only the added replicas are removed.
 */
#ifndef CONTROLLER_DECIDE_TOPICS_REASSIGN_H
#define CONTROLLER_DECIDE_TOPICS_REASSIGN_H

#include "controller/decide/decision.h"
#include "proto/msg/cluster/alter_partition_reassignments.h"
#include "proto/msg/cluster/unregister_broker.h"

/* Handles each partition separately; an error does not affect the others. Returns 0 or
 * -ERR_LIMIT. */
MUST_USE int decide_alter_reassignments(const struct meta_image *image,
                                        const struct alter_reassignments_request *request,
                                        struct decision *d,
                                        struct alter_reassignments_response *reply);

/* Begins, changes or cancels a move of the balancer. False: that is not possible. */
bool decide_balancer_move(const struct meta_image *image, const struct meta_topic *topic,
                          int32_t number, const struct id_set *target, int32_t reason,
                          struct decision *d);

/* Unregisters a broker. It must be down and hold no replica: its partitions have to be reassigned
 * first. */
void decide_unregister(const struct meta_image *image,
                       const struct unregister_broker_request *request, struct decision *d,
                       struct unregister_broker_response *reply);

#endif
