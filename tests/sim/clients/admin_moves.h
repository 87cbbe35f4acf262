/* admin_moves.h -- starts and cancels partition reassignments. Called by admin.c. */
#ifndef TESTS_SIM_CLIENTS_ADMIN_MOVES_H
#define TESTS_SIM_CLIENTS_ADMIN_MOVES_H

#include "tests/sim/clients/client.h"

/* Returns true if a request was sent. */
bool admin_move(struct client *c, const struct client_topic *t);
/* Without replicas, it cancels the move. */
bool admin_move_to(struct client *c, uint32_t broker, const char *name, int32_t number,
                   struct id_set replicas, void *context);

#endif
