/* epoch_check.h -- recognizes older metadata by the leader epochs in the logs (DESIGN 6.19).
 *
 * The controllers refuse a broker whose copy of the metadata is ahead of them. But a directory may
 * have no copy, or one that lags. So each log that is opened at a start is compared with its
 * partition, before it takes a role. After a failure, the shard applies no more metadata, and the
 * controller link keeps the broker fenced. */
#ifndef BROKER_PARTITION_STORAGE_EPOCH_CHECK_H
#define BROKER_PARTITION_STORAGE_EPOCH_CHECK_H

#include "broker/partition/state/types.h"

/* `is_proven`: the metadata contain the broker's copy. */
void epoch_check_begin(struct partition_host *host, bool is_proven);

/* Call it in the turn in which the log opens, because the check ends with the last opening. A role
 * can come later. `state` is NULL if the partition is deleted. */
void epoch_check_on_opened(struct partition *p, const struct meta_partition *state);

#endif
