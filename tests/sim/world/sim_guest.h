/* sim_guest.h -- short-lived processes that the harness drives from outside a turn, such as a
 * command. A guest shares its host's network, disk and clock, and ends if the host loses power.
 * sim_options.on_down is not called for it. */
#ifndef TESTS_SIM_WORLD_SIM_GUEST_H
#define TESTS_SIM_WORLD_SIM_GUEST_H

#include "tests/sim/world/sim_world.h"

/* Returns the node with this name on this host. The first call adds it. */
struct sim_node *sim_guest(struct sim *sim, const char *name, const char *host);
bool sim_is_guest(const struct sim_node *node);

/* The disk, with its faults, and HTTP. Its files and locks last until the process ends. An HTTP
 * request returns at once, and then calls `wait` with the time that it takes. */
struct fs *sim_guest_fs(struct sim_node *node, void (*wait)(uint64_t us));

/* Returns whether a host has this name. */
bool sim_has_host(const struct sim *sim, const char *name);

#endif
