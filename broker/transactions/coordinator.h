/* coordinator.h -- the transaction coordinators of a shard, one per partition of
 * __transaction_state that it leads. The shard calls these functions on its thread. It passes
 * changes of partitions to `base` (coordinator/coordinator.h). */
#ifndef BROKER_TRANSACTIONS_COORDINATOR_H
#define BROKER_TRANSACTIONS_COORDINATOR_H

#include "broker/transactions/types.h"

/* A request begins; it is finished now or later (coordinators_next_finished). */
void transactions_start(struct transactions *ts, struct coordinator_request *req);

/* Aborts the ongoing transactions that include the topic. A leader of an earlier release aborts
 * their records without asking, so they must not commit elsewhere. */
void transactions_on_topic_restored(struct transactions *ts, const char *topic);

/* Runs timers, writes and calls. Returns the time of the next turn. */
uint64_t transactions_turn(struct transactions *ts);

void transactions_init(struct transactions *ts, struct partition_host *partitions,
                       struct calls *calls);
void transactions_close(struct transactions *ts); /* Before the calls and the partitions. */

#endif
