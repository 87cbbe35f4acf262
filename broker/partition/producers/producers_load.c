/* Completes the state of a producer from its batches in the log, from the newest to the oldest. */
#include <string.h>

#include "broker/partition/producers/producers.h"
#include "broker/partition/producers/producers_table.h"
#include "common/base/check.h"

static bool precedes(int32_t a, int32_t b)
{
    return a != b && sequence_distance(a, b) <= SEQUENCES_PAST;
}

/* Returns whether an older batch in the log could change the verdict. */
static bool may_repeat_unread(const struct producer *known, const struct record_batch_header *batch)
{
    CHECK(known->count > 0);

    bool is_full = known->count == PRODUCERS_BATCHES;
    int32_t oldest = is_full ? known->first_sequence : known->batches[0].first_sequence;
    return batch->producer_epoch == known->epoch && precedes(batch->base_sequence, oldest);
}

bool producers_must_load(const struct producers *p, const struct record_batch_header *batch,
                         int64_t log_start, struct span *out)
{
    int64_t id = batch->producer_id;
    const struct producer *known = producers_find(p, id);
    *out = (struct span){id, id, log_start, known != NULL ? known->unread_offset : INT64_MAX};
    if (out->last_offset < log_start) return false;

    if (known != NULL && batch_is_control(batch)) {
        if (known->coordinator_epoch >= 0) return false;
    } else if (known != NULL && known->count > 0) {
        return may_repeat_unread(known, batch);
    }
    const struct span *span = spans_find(&p->evicted, id);
    if (span == NULL) return false;

    if (span->first_offset > out->first_offset) out->first_offset = span->first_offset;
    /* Batches that a snapshot has left out lie above the span, and must not be skipped. */
    bool has_batches = known != NULL && known->count > 0;
    if (!has_batches && span->last_offset < out->last_offset) out->last_offset = span->last_offset;
    return out->first_offset <= out->last_offset;
}

bool producers_is_loading(const struct producers *p, int64_t id)
{
    const struct producer *known = producers_find(p, id);
    return known != NULL && known->is_loading;
}

bool producers_has_batches(const struct producers *p, int64_t id)
{
    const struct producer *known = producers_find(p, id);
    return known != NULL && known->count > 0;
}

void producers_begin_load(struct producers *p, int64_t id)
{
    struct producer *known = producers_begin_change(p, id);
    CHECK(!known->is_loading);
    known->is_loading = true;
    producers_end_change(p, known);
}

void producers_end_load(struct producers *p, int64_t id, int64_t read_from)
{
    struct producer *known = producers_begin_change(p, id);
    CHECK(known->is_loading);
    known->is_loading = false;
    if (read_from <= known->unread_offset) known->unread_offset = read_from - 1;
    producers_end_change(p, known);
    producers_evict(p);
}

void producers_begin_search(struct producers *p, int64_t id)
{
    struct producer *known = producers_begin_change(p, id);
    known->is_searched = true;
    producers_end_change(p, known);
}

/* It evicts nothing, because the caller is about to use the entry. */
void producers_end_search(struct producers *p, int64_t id)
{
    struct producer *known = producers_find(p, id);
    if (known == NULL || !known->is_searched) return;

    known->is_searched = false;
    producers_end_change(p, known);
}

static void prepend(struct producer *known, struct producer_batch batch)
{
    if (known->count == 0) known->last_offset = producer_batch_last_offset(&batch);
    if (known->count == 0 || precedes(batch.first_sequence, known->first_sequence))
        known->first_sequence = batch.first_sequence;
    if (known->count == PRODUCERS_BATCHES) return;

    memmove(&known->batches[1], &known->batches[0], known->count * sizeof batch);
    known->batches[0] = batch;
    known->count++;
}

void producers_load(struct producers *p, const struct record_batch_header *batch,
                    int32_t coordinator_epoch)
{
    struct producer *known = producers_find(p, batch->producer_id);
    CHECK(known != NULL);
    CHECK(known->is_loading);
    int64_t offset = batch_last_offset(batch);
    if (offset > known->unread_offset || !producers_is_tracked(batch)) return;
    if (p->promoted_epoch > 0 && batch->partition_leader_epoch < p->promoted_epoch) {
        known->unread_offset = -1; /* A producer of the mirror's source had the same ID. */
        return;
    }

    if (offset > known->seen_offset) {
        known->seen_offset = offset;
        known->timestamp_ms = batch->max_timestamp;
    }
    if (known->count == 0 && batch->producer_epoch > known->epoch) {
        known->epoch = batch->producer_epoch;
        known->last_offset = offset;
    }
    if (batch_is_control(batch)) {
        if (known->coordinator_epoch < 0) known->coordinator_epoch = coordinator_epoch;
    } else if (batch->producer_epoch != known->epoch) {
        /* The current epoch has no older batches. Only a marker can still be missing. */
        if (known->coordinator_epoch >= 0 || !batch_is_transactional(batch))
            known->unread_offset = -1;
    } else if (batch->base_sequence >= 0) {
        prepend(known, producer_batch_of(batch));
    }
}
