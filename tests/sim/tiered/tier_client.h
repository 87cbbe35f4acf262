/* tier_client.h -- the client of a run with tiered storage. It switches the tiering of topics
 * between on, read-only and off, moves replicas between log directories, and looks up offsets in
 * both tiers. run.c owns it.
 *
 *   [lookup]    ListOffsets and OffsetForLeaderEpoch return what the committed log says.
 */
#ifndef TESTS_SIM_TIERED_TIER_CLIENT_H
#define TESTS_SIM_TIERED_TIER_CLIENT_H

#include "tests/sim/clients/client.h"
#include "tests/sim/tiered/tier_history.h"

/* Once it is slow, it only looks up offsets. */
struct client *tier_client_open(struct tier_history *tiers);

/* Requests the pause of the balancer, or its end, until the metadata have it. */
void tier_client_pause_balancer(struct client *c, bool is_paused);

/* Requests an unclean election of the partition's unclean_leader, until that broker leads. */
void tier_client_elect(struct client *c, uint32_t part);

#endif
