/* isr.h -- decisions on the ISR changes and handovers that partition leaders propose
 * (AlterPartition). Pure. */
#ifndef CONTROLLER_DECIDE_ISR_H
#define CONTROLLER_DECIDE_ISR_H

#include "controller/decide/decision.h"
#include "proto/rpc.h"

/* Checks each change of the request; all accepted changes form one decision. `results` has space
 * for one result per change. Accepted changes get the index 0, which the caller replaces with the
 * index of the batch. Refused changes get a Kafka error code:
 *
 *   STALE_BROKER_EPOCH      the sender is not the broker's current incarnation
 *   UNKNOWN_TOPIC_ID, UNKNOWN_TOPIC_OR_PARTITION
 *   INVALID_REQUEST         the sender is not the leader; or the ISR contains a broker that is not
 *                           a replica, contains a broker twice, or omits the leader
 *   FENCED_LEADER_EPOCH     the leader epoch is old
 *   INVALID_UPDATE_VERSION  the change is based on an old state of the partition
 *   NOT_CONTROLLER          the change is based on a newer state than this controller has: the
 *                           sender must ask the active controller
 *   INELIGIBLE_REPLICA      a member is fenced, shutting down, or of another incarnation (KIP-841,
 *                           KIP-903); or the successor is missing or cannot lead (any more)
 *
 * A handover of another term is refused with NOT_CONTROLLER.
 */
void decide_alter_isr(const struct meta_image *image, const struct rpc_msg *request,
                      struct decision *d, struct rpc_isr_result *results);

#endif
