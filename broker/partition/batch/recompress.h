/* recompress.h -- recompresses a batch for a topic whose compression.type is not "producer".
 * Pure. */
#ifndef BROKER_PARTITION_BATCH_RECOMPRESS_H
#define BROKER_PARTITION_BATCH_RECOMPRESS_H

#include "common/base/buf.h"
#include "proto/kafka/kafka_batch.h"

/* Returns the valid batch in the new codec, with the same offsets, timestamps and sequences. The
 * caller owns the result. `level` is that of kafka_compress(). Returns NULL if the batch cannot be
 * decompressed or exceeds the limit after decompression. */
struct buf *batch_recompress(struct slice batch, const struct record_batch_header *header,
                             enum batch_codec codec, int32_t level, size_t plain_max_bytes);

#endif
