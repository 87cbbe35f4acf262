/* mover.h -- an operator who takes the replicas from an absent broker, gives them back, and makes
 * it their leader. faults/absences.c says when. It reads the committed metadata from the oracles.
 */
#ifndef TESTS_SIM_CLIENTS_MOVER_H
#define TESTS_SIM_CLIENTS_MOVER_H

#include "tests/sim/clients/client.h"
#include "tests/sim/oracles/oracles_state.h"

struct client *mover_open(struct oracles *oracles);

/* Notes the partitions of permanent topics that this broker has. */
void mover_watch(struct client *c, int32_t broker_id);

/* Each of these replaces the previous task, and is repeated for a while if it fails. */
void mover_move_away(struct client *c);
void mover_move_back(struct client *c); /* The broker becomes the preferred leader. */
void mover_elect(struct client *c);

#endif
