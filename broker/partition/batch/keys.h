/* keys.h -- finds the records of a batch that have no key.
 *
 * A compacted topic keeps the last record of each key, so it cannot store records without a key.
 * The produce response lists them (KIP-467). Pure.
 */
#ifndef BROKER_PARTITION_BATCH_KEYS_H
#define BROKER_PARTITION_BATCH_KEYS_H

#include "common/base/bytes.h"

/* Returns the number of records without a key in a valid batch. `indexes` receives the indexes of
 * the first `max` of them within the batch. It decompresses at most *plain_left_bytes, and
 * subtracts what it has used. Returns 0 if that is not enough. */
int32_t batch_keyless(struct slice batch, size_t *plain_left_bytes, int32_t *indexes, int32_t max);

#endif
