/* fence.h -- stops the writes to topics while another cluster takes them over. A fenced topic still
 * gets the markers of its transactions. */
#ifndef CLI_MIRROR_SWITCH_FENCE_H
#define CLI_MIRROR_SWITCH_FENCE_H

#include "cli/mirror/commands.h"

/* Returns for each topic the ID of the cluster for which it is fenced, or NULL. The result is in
 * the pool of `m`. NULL: the admin has the failure. */
const char **fences_read(struct metadata *m, struct admin *a);

/* These act on c->names, and return an exit status. `cluster_id` is the other cluster's.
 * fence_lift() fails if a fence is newer than `m`. */
int fence_set(struct mirror_command *c, const struct metadata *m, const char *cluster_id);
int fence_lift(struct mirror_command *c, const struct metadata *m, const char *cluster_id);

/* Waits until the leaders obey the fence, and no transaction is open. The ends are then final. */
int fence_await(struct mirror_command *c, const char *cluster_id);

#endif
