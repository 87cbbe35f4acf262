/* partitioner.h -- maps a key (a group ID or transactional ID) to its partition of the internal
 * topic. Pure; any thread may call it. */
#ifndef BROKER_COORDINATOR_PARTITIONER_H
#define BROKER_COORDINATOR_PARTITIONER_H

#include <stdint.h>

#include "common/base/bytes.h"

/* Kafka's choice: abs(String.hashCode()) % partitions, over the UTF-16 units of the key. */
int32_t coordinator_partition(struct slice key, uint32_t partition_count);

/* The same for a key that consists of `head` and `tail`. */
int32_t coordinator_partition_of_parts(struct slice head, struct slice tail,
                                       uint32_t partition_count);

#endif
