/* shard.h -- one shard of a broker. It owns partitions and the connections that it has accepted,
 * and runs on a thread of its own.
 *
 * The event loop calls shard_turn() again and again. Each turn
 *   - handles the new events and applies metadata changes,
 *   - splits requests by owner, processes them, and joins the results,
 *   - writes what was appended, with one write per partition,
 *   - sends the fetches of followers and the responses to clients.
 */
#ifndef BROKER_SHARD_H
#define BROKER_SHARD_H

#include "broker/base/options.h"
#include "broker/state/state.h"
#include "common/env.h"

struct shard;

/* Creates the shard. `env` belongs to an actor from 1 on (posts.h). The shard opens its listeners
 * when the link reports that the log directories are in use by this process. `options` must outlive
 * the shard. */
struct shard *shard_open(struct env *env, const struct broker_options *options);

/* An env_turn_fn. */
uint64_t shard_turn(void *shard, const struct env_event *events, uint32_t count);

void shard_close(struct shard *shard, bool world_is_gone);

#endif
