/* plan.h -- plans the reassignments that empty a broker before it is removed, and those that
 * balance the brokers. Called by `jackdaw brokers` and `jackdaw partitions`. It sends no request.
 */
#ifndef CLI_CLUSTER_PLAN_H
#define CLI_CLUSTER_PLAN_H

#include "cli/topics/moves.h"

/* Returns a plan (moves.h) after which the broker has no replicas. Each replica moves to a broker
 * that is running and not drained. A rack that has no other replica of the partition is preferred,
 * then the broker with the fewest bytes (or replicas, if the sizes are unknown). The plan includes
 * replicas that are already being moved off the broker: they keep their target, unless that broker
 * is down.
 *
 * NULL: some partitions would have fewer replicas than now; their rows are in `unplaced`. */
json_t *plan_removal(const struct view *v, const json_t *brokers, const json_t *sizes,
                     json_int_t broker, json_t *unplaced);

/* Returns a plan that spreads the replicas and preferred leaders of these topics (none: of all)
 * evenly over the brokers `ids` (NULL: those that serve), with few moves. No partition gets fewer
 * racks, unless it must leave a broker. NULL: an error has been printed. */
json_t *plan_balance(const struct view *v, const json_t *brokers, const struct strings *topics,
                     const json_t *ids);

#endif
