/* letters.h -- collects dead letters, and builds their record batch. Pure. */
#ifndef BROKER_SHARE_DEAD_LETTERS_LETTERS_H
#define BROKER_SHARE_DEAD_LETTERS_LETTERS_H

#include "broker/share/key.h"
#include "proto/kafka/kafka_batch.h"
#include "proto/msg/share/share_leader_data.h"

#define LETTERS_MAX 256 /* In a batch. Each state write repeats their offsets. */

/* The first members are set by the caller. The others are zero at first. */
struct letters {
    const struct share_key *key;
    const char *topic; /* Of the records. */
    size_t size_max;   /* Of the batch. */
    uint32_t count;
    struct share_letter records[LETTERS_MAX];
    struct record copies[LETTERS_MAX]; /* Their slices are owned. Zeroed: no copy. */
    size_t copied_bytes;
};

/* Returns an upper bound for the size of a batch of `count` letters without copies. */
size_t letters_base_bytes(const struct letters *l, uint32_t count);

/* Returns an upper bound for the bytes that a copy of the record adds. */
size_t letters_copy_bytes(const struct record *record);

/* Adds a copy of the record to a letter. */
void letters_copy(struct letters *l, uint32_t index, const struct record *record);

void letters_truncate(struct letters *l, uint32_t count);

/* Appends the batch. There must be a letter. */
void letters_build(const struct letters *l, int64_t producer_id, int32_t sequence, int64_t wall_ms,
                   struct writer *out);

void letters_close(struct letters *l);

#endif
