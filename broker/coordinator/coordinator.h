/* coordinator.h -- creates and ends a shard's coordinators as leadership moves, and runs them. A
 * service calls these functions on the shard's thread.
 *
 *                  leads (begin)           all is read and committed (activate)
 *        (none) ------------------> LOADING ----------------------------> ACTIVE
 *           ^                          |                                     |
 *           +--------------------------+-------------------------------------+
 *                    leadership lost, or a new epoch (end): NOT_COORDINATOR
 */
#ifndef BROKER_COORDINATOR_COORDINATOR_H
#define BROKER_COORDINATOR_COORDINATOR_H

#include "broker/coordinator/types.h"

/* Loads partitions, appends and completes writes. Returns the time of the next turn. */
uint64_t coordinators_turn(struct coordinators *cs);

/* A partition's role, epoch or state has changed, or its disk was full. Any partition. */
void coordinators_on_moved(struct coordinators *cs, struct partition *p);

/* Handles a completed COORDINATOR_JOB_LOAD of any service. */
void coordinators_on_job(struct job *job);

void coordinators_init(struct coordinators *cs, const struct coordinator_ops *ops, struct env *env,
                       const struct broker_options *options);
void coordinators_close(struct coordinators *cs);

#endif
