/* loads.h -- a shard's side of the balancer (controller/balancer/README.md): its part of a load
 * report, and the moves between log directories that the balancer requests.
 *
 * A report reads only counters in memory. It steps no partition and starts no job. The shard calls
 * this module on its own thread.
 */
#ifndef BROKER_MAINTENANCE_LOADS_H
#define BROKER_MAINTENANCE_LOADS_H

#include "broker/state/state.h"

/* link -> shard. Both return the post. */
void loads_on_request(struct shard *s, struct post_loads *post);
void loads_on_dir_moves(struct shard *s, struct post_dir_moves *post);

#endif
