/* goals.h -- the passes of the planner, one for each goal. Each changes the draft, and harms no
 * earlier goal. Only for the files of the planner. */
#ifndef PROTO_BALANCE_GOALS_H
#define PROTO_BALANCE_GOALS_H

#include "proto/balance/draft.h"

/* ---- repair.c: goals of single partitions. ---- */

void repair_replicas(struct draft *d);
void repair_racks(struct draft *d);
void repair_leader_racks(struct draft *d);

/* Whether two replicas share a rack, although a rack with an active broker has none. */
bool repair_lacks_rack(const struct draft *d, const struct draft_partition *p);

/* Returns the best broker for `slot`, with at most `rack_used_max` other replicas in its rack, or
 * DRAFT_NONE. */
uint32_t repair_target(struct draft *d, const struct draft_partition *p, uint32_t slot,
                       enum space_need need, uint32_t rack_used_max);

/* Moves the replica in `slot`, which the broker had before the plan, to its directory `to`. */
void repair_move_within(struct draft *d, struct draft_partition *p, uint32_t slot, uint8_t to,
                        enum meta_move_reason reason);

/* ---- relief.c ---- */

void relieve_disks(struct draft *d);

/* ---- even_replicas.c, even_leaders.c, even_weights.c. They need the shares. ---- */

void even_replicas(struct draft *d);
void even_leaders(struct draft *d);
void even_bytes(struct draft *d);
void even_traffic(struct draft *d);

#endif
