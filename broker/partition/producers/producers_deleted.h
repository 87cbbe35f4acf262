/* producers_deleted.h -- open transactions whose records are all deleted. Pure. */
#ifndef BROKER_PARTITION_PRODUCERS_PRODUCERS_DELETED_H
#define BROKER_PARTITION_PRODUCERS_PRODUCERS_DELETED_H

#include "broker/partition/producers/producers_state.h"

/* Ends the transactions whose last batch is below `log_start`, without a marker. A later batch of
 * such a producer opens a new one. Returns whether there were any. */
bool producers_end_deleted(struct producers *p, int64_t log_start);

#endif
