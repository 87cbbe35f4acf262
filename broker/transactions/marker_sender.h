/* marker_sender.h -- sends the markers of a prepared transaction to the leaders of its partitions,
 * until each is committed. Runs on the coordinator's shard. */
#ifndef BROKER_TRANSACTIONS_MARKER_SENDER_H
#define BROKER_TRANSACTIONS_MARKER_SENDER_H

#include "broker/transactions/types.h"

/* Called later, once per partition. Also for a partition that no longer exists. */
typedef void marker_done(struct txn_entry *e, struct txn_partition *partition);

void marker_sender_start(struct txn_entry *e, marker_done *done);
void marker_sender_cancel(struct txn_entry *e);

#endif
