/* batches.h -- a log whose bytes, timestamps and leader epochs follow from the offsets. */
#ifndef TESTS_SIM_SCENARIOS_REMOTE_BATCHES_H
#define TESTS_SIM_SCENARIOS_REMOTE_BATCHES_H

#include "proto/kafka/kafka_batch.h"

#define BATCH_RECORDS 3
#define BATCH_BYTES 240
#define EPOCH_RECORDS 300

/* Appends the batch that begins at `offset`, and returns it. */
struct slice add_batch(struct writer *log, int32_t partition, int64_t offset);

int64_t timestamp_of(int64_t offset);
int32_t epoch_of(int64_t offset);

#endif
