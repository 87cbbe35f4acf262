/* batches.h -- a log whose bytes, timestamps and leader epochs follow from the offsets. */
#ifndef TESTS_SIM_SCENARIOS_REMOTE_BATCHES_H
#define TESTS_SIM_SCENARIOS_REMOTE_BATCHES_H

#include "journal/remote/manifest.h"
#include "proto/kafka/kafka_batch.h"

#define BATCH_RECORDS 3
#define BATCH_BYTES 240
#define EPOCH_RECORDS 300
#define BLOCK_RECORDS 12
#define OBJECT_RECORDS 120
#define BLOCK_BYTES (BLOCK_RECORDS / BATCH_RECORDS * BATCH_BYTES)
#define LEADER_EPOCH 40
#define NEWEST_MS 5000000
#define ABORTED_COUNT 4

extern const struct aborted_txn ABORTED[ABORTED_COUNT];

/* Appends the batch that begins at `offset`, and returns it. */
struct slice add_batch(struct writer *log, int32_t partition, int64_t offset);

int64_t timestamp_of(int64_t offset);
int32_t epoch_of(int64_t offset);

/* These open `b` and add the batches of an object. The compacted one has one, at `offset`. */
void build_object(struct object_builder *b, const struct writer *log, int64_t number,
                  struct writer *out);
void build_compacted_object(struct object_builder *b, int64_t base, int64_t offset,
                            struct writer *out);

#endif
