/* confirmation.h -- holds a response until this broker is known to be the coordinator.
 *
 * A response that follows a committed write is current. One that comes from memory alone is not: a
 * broker can be replaced before it learns of it, and a lease only limits that time. So the response
 * waits until each in-sync follower has sent a fetch after the state was read. A successor would be
 * one of them. This is the ReadIndex of Raft, and costs one round trip. A leader that is the
 * only ISR member has only its lease.
 */
#ifndef BROKER_COORDINATOR_CONFIRMATION_H
#define BROKER_COORDINATOR_CONFIRMATION_H

#include "broker/coordinator/types.h"

/* The response will depend on the state of this coordinator. */
void coordinator_note_read(struct coordinator_request *req, const struct coordinator *c);

/* Like coordinator_respond(), once the noted coordinators are confirmed. If a coordinator ends or
 * loses its lease first, the request is started again. */
void coordinator_respond_confirmed(struct coordinators *cs, struct coordinator_request *req,
                                   const void *message);

/* The same for a response that is prepared. */
void coordinator_request_confirm(struct coordinators *cs, struct coordinator_request *req);

/* Returns whether the followers have confirmed the leadership after `read_ms`. If not, it asks them
 * to, and lowers *next_ms to the time of the next check. The caller checks the lease. */
bool confirmation_has_come(struct partition *p, uint64_t read_ms, uint64_t *next_ms);

/* Finishes the confirmed requests. Returns the time of the next turn. */
uint64_t confirmations_turn(struct coordinators *cs);

#endif
