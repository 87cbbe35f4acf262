/* kafka_rebatch.h -- rewrites a batch with a subset of its records, for compaction.
 *
 *   rebatch_begin -> rebatch_add for each remaining record -> rebatch_write -> rebatch_close
 *
 * The new batch keeps the base offset, the last offset, the producer's id, epoch and sequence, the
 * leader epoch, the codec, and the offsets and timestamps of the remaining records, as in Kafka. A
 * batch without records is an empty header: it keeps the offset range and the producer's state. */
#ifndef PROTO_KAFKA_KAFKA_REBATCH_H
#define PROTO_KAFKA_KAFKA_REBATCH_H

#include "common/base/err.h"
#include "proto/kafka/kafka_batch.h"

struct rebatch {
    struct record_batch_header header;
    struct writer records;
    int32_t count;
    int64_t max_timestamp;
    int32_t level; /* Of its codec (kafka_compress()). */
};

/* Returns the time from which tombstones of this batch may be deleted; -1: not set. */
static inline int64_t batch_delete_horizon(const struct record_batch_header *h)
{
    return (h->attributes & BATCH_DELETE_HORIZON) != 0 ? h->base_timestamp : -1;
}

/* delete_horizon_ms: a new one, stored in place of the base timestamp; -1: keep that of the
 * batch. */
struct rebatch rebatch_begin(const struct record_batch_header *header, int64_t delete_horizon_ms,
                             size_t size_max);

/* Adds a record from kafka_record_next(). */
void rebatch_add(struct rebatch *r, const struct record *record);

/* Appends the batch. False: it is too large. */
MUST_USE bool rebatch_write(struct rebatch *r, struct writer *out);

void rebatch_close(struct rebatch *r);

/* Appends an empty batch header for the offsets [offset, end), whose records are lost. It fails
 * only if the writer fails. */
void kafka_batch_build_hole(int64_t offset, int64_t end, int32_t leader_epoch, int64_t time_ms,
                            struct writer *out);

/* Removes its producer, transaction and delete horizon, in place. Updates the checksum. */
void kafka_batch_make_plain(uint8_t *batch, size_t size);

#endif
