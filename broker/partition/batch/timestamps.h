/* timestamps.h -- finds the timestamps of a compressed batch whose header cannot be right.
 *
 * Normally the header of a compressed batch is trusted. But sarama leaves max_timestamp at -1.
 * Retention would then delete the records immediately, and no look-up by time would find them.
 * Pure.
 */
#ifndef BROKER_PARTITION_BATCH_TIMESTAMPS_H
#define BROKER_PARTITION_BATCH_TIMESTAMPS_H

#include "proto/kafka/kafka_batch.h"

/* Returns whether the batch is compressed and its max_timestamp is missing or before its first
 * timestamp. */
bool batch_needs_timestamp_scan(const struct batch_facts *facts);

/* Reads the timestamps from the records, as for uncompressed batches. Returns false if they cannot
 * be decompressed or do not match the header. Allocates memory as batch_keyless() does. */
bool batch_scan_timestamps(struct slice batch, size_t plain_max_bytes, struct batch_facts *facts);

#endif
