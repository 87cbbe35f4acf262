/* plan.h -- plans reassignments with the planner of proto/balance/: those that empty brokers,
 * change a replication factor, or spread topics. It sends no request; plan_facts.h gathers its
 * input.
 *
 * Each function returns a plan (moves.h), which the caller owns. New replicas go to brokers that
 * serve and are not cordoned. A partition that is moving counts with its target. */
#ifndef CLI_CLUSTER_PLAN_H
#define CLI_CLUSTER_PLAN_H

#include "cli/topics/moves.h"

struct plan_facts {
    const struct view *view; /* Of all topics. */
    json_t *brokers; /* Of view_brokers(). A row may have "dirs": those of view_directories(). */
    json_t *sizes;   /* Of view_sizes(). */
    json_t *leader_racks;         /* {topic: its leader.racks} */
    uint32_t disk_percentage_max; /* 0: none. */
};

/* After the plan, the brokers `ids` have no replicas. It includes replicas that are already being
 * moved off them: they keep their target, unless that broker is down.
 *
 * NULL: some partitions would have fewer replicas than now; their rows are in `unplaced`. */
json_t *plan_removal(const struct plan_facts *facts, const json_t *ids, json_t *unplaced);

/* After the plan, the partitions of these topics (none: of all) have `count` replicas. It includes
 * those that are on their way to that number.
 *
 * NULL: some partitions have no leader, or too few brokers; their rows are in `unplaced`. */
json_t *plan_factor(const struct plan_facts *facts, const struct strings *topics, uint32_t count,
                    json_t *unplaced);

/* Spreads the replicas and preferred leaders of each of these topics (none: of all) evenly over the
 * brokers `ids` (NULL: those that serve), with few moves. It counts replicas, not bytes. No
 * partition gets fewer racks, unless it must leave a broker. NULL: an error has been printed. */
json_t *plan_balance(const struct plan_facts *facts, const struct strings *topics,
                     const json_t *ids);

#endif
