/* resolver.h -- asks for the outcomes of the transactions that are in doubt in a shard's partitions
 * (partition/write/in_doubt.h), and ends them. Runs on the partitions' shard.
 *
 * A leader does not know the transactional ID, and a former coordinator may have the answer
 * (outcomes.h). So a round asks each broker in turn, and rounds repeat until the transaction ends.
 */
#ifndef BROKER_TRANSACTIONS_RESOLVER_H
#define BROKER_TRANSACTIONS_RESOLVER_H

#include "broker/transactions/types.h"

/* Starts a call for each new doubt. */
void resolver_turn(struct transactions *ts);

void resolver_close(struct transactions *ts);

#endif
