/* writer.h -- the producer of the mistakes phase. It expects nothing of the cluster: after any
 * error it abandons its batch and its transaction, and forgets the metadata. Only the ledger knows
 * its records.
 *
 * It writes to the permanent topics with acks=all, one batch at a time. In compacted topics, the
 * records have keys, and a quarter are tombstones. A transactional one aborts a third of its
 * transactions. A slow one visits the partitions in turn. */
#ifndef TESTS_SIM_MISTAKES_WRITER_H
#define TESTS_SIM_MISTAKES_WRITER_H

#include "tests/sim/clients/client.h"

struct client *writer_open(struct cluster *cluster, uint32_t number, bool is_transactional);

#endif
