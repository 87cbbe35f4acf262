/* histories.h -- [history]: the history that a replica has recorded is true for its records
 * (proto/meta/history.h).
 *
 * All leaders of a history have every record that it has inherited. So if the last record of a log
 * is from before the fork, the log is of that history only if the leader has that record, or has
 * yet to download it from the bucket. A takeover keeps the ISR, whose members may lack the
 * uncommitted tail of the first leader. So there, the last committed record counts. */
#ifndef TESTS_SIM_ORACLES_HISTORIES_H
#define TESTS_SIM_ORACLES_HISTORIES_H

#include "tests/sim/cluster/cluster.h"

/* After a turn of that shard, also past the guarantees. */
void histories_check(const struct cluster_node *n, uint32_t shard_index);

#endif
