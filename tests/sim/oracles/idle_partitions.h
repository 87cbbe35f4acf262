/* idle_partitions.h -- the [idle] oracle: a fetch leaves out no partition that has changed, and
 * does not sleep if it has records. */
#ifndef TESTS_SIM_ORACLES_IDLE_PARTITIONS_H
#define TESTS_SIM_ORACLES_IDLE_PARTITIONS_H

#include "tests/sim/cluster/cluster.h"

/* Checks the partitions of a shard after its turn: those that are idle in a fetch session of this
 * broker, those at which a fetch waits, and those that its own fetchers skip. */
void idle_partitions_check(const struct cluster_node *n, uint32_t shard);

#endif
