/* keys.h -- finds records that a topic does not accept: records without a key, or too large ones.
 *
 * A compacted topic keeps the last record of each key, so it cannot store records without a key.
 * The produce response lists them (KIP-467). Pure.
 */
#ifndef BROKER_PARTITION_BATCH_KEYS_H
#define BROKER_PARTITION_BATCH_KEYS_H

#include "common/base/bytes.h"

#define KEYS_UNREADABLE (-1)

/* Returns the number of records without a key in a valid batch. `places` receives the indexes of
 * the first `max` of them within the batch. Returns KEYS_UNREADABLE if the batch cannot be
 * decompressed. Allocates memory for the decompressed records during the call, up to the limit. */
int32_t batch_keyless(struct slice batch, size_t plain_max_bytes, int32_t *places, int32_t max);

/* Returns the size of the largest record after decompression, or KEYS_UNREADABLE. */
int32_t batch_largest_record(struct slice batch, size_t plain_max_bytes);

#endif
