/* source_batches.h -- builds the batches of a mirror's source, and passes them to a leader. */
#ifndef TESTS_SIM_SCENARIOS_MIRRORED_SOURCE_BATCHES_H
#define TESTS_SIM_SCENARIOS_MIRRORED_SOURCE_BATCHES_H

#include "broker/partition/write/mirrored.h"

struct source_batch {
    int64_t offset;
    int32_t count; /* Of records; 0: one. */
    int32_t epoch;
    int64_t producer_id; /* 0: none. */
    int16_t producer_epoch;
    int32_t sequence;
    enum { SOURCE_PLAIN, SOURCE_TRANSACTIONAL, SOURCE_COMMIT, SOURCE_ABORT, SOURCE_EMPTIED } kind;
    int64_t timestamp_ms;
    uint32_t value_size;
};

void source_batch_write(struct source_batch b, struct writer *out);

/* Passes `bytes` with the offsets of `response`. */
struct mirrored_outcome source_respond(struct partition *p, struct slice bytes,
                                       struct mirrored_records response);

/* Passes one batch. The source has more, and its oldest transaction is open. */
struct mirrored_outcome source_pass(struct partition *p, struct source_batch b);

/* The same, and the batch must be appended. */
#define SOURCE_COPY(p, ...) source_copy((p), (struct source_batch){__VA_ARGS__})
void source_copy(struct partition *p, struct source_batch b);

/* Sets the checksum of the only batch in `out`. */
void source_batch_seal(struct writer *out);

#endif
