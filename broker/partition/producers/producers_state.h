/* producers_state.h -- the state that the files producers*.c keep in a partition. */
#ifndef BROKER_PARTITION_PRODUCERS_PRODUCERS_STATE_H
#define BROKER_PARTITION_PRODUCERS_PRODUCERS_STATE_H

#include "broker/partition/producers/refusals.h"
#include "common/base/hash_table.h"
#include "common/base/spans.h"

#define PRODUCERS_BATCHES 5

struct producer_batch {
    int32_t first_sequence;
    int32_t last_sequence;
    int64_t first_offset;
    int64_t timestamp_ms;
};

static inline int64_t producer_batch_last_offset(const struct producer_batch *b)
{
    return b->first_offset + (((int64_t)b->last_sequence - b->first_sequence) & INT32_MAX);
}

struct producer {
    int64_t id;
    int16_t epoch; /* -1: it is unknown, but pinned or searched for in the log. */
    uint8_t count; /* 0: a marker began this epoch, or its batches have no sequences. */
    bool is_loading;
    bool is_searched;          /* In the bucket. */
    int32_t first_sequence;    /* All from this one on were appended; -1: none. */
    int32_t coordinator_epoch; /* Of its last marker; -1: none. */
    uint32_t pin_count;
    int64_t txn_first_offset; /* -1: no transaction is open. */
    int64_t noted_offset;     /* producers_note_open() first saw this txn_first_offset ... */
    uint64_t noted_ms;        /* ... at this time; 0: never. */
    int64_t last_offset; /* Of the last of `batches`, or else of its epoch's marker; -1: unknown. */
    int64_t seen_offset; /* Of its last batch or marker. */
    int64_t timestamp_ms;  /* Of the same. */
    int64_t unread_offset; /* Batches up to here may be missing from this entry; -1: none is. */
    uint64_t gone_ms; /* When its last batch was first seen to have left the log; 0: it has not. */
    struct producer_batch batches[PRODUCERS_BATCHES]; /* Oldest first. */
    struct producer *prev, *next;                     /* In `open` or `evictable`. */
    UT_hash_handle hh;
};

/* A zeroed one is empty. It may be moved. */
struct producers {
    struct producer *by_id;
    struct producer *open;      /* Those with an open transaction, by its first offset. */
    struct producer *evictable; /* The least recently used is first. */
    uint32_t evictable_count;
    uint32_t limit;       /* Of evictable_count; 0: none. The owner sets it. */
    struct spans evicted; /* Where the last batches of evicted producers are. */
    bool is_writing;      /* False: all batches are written, and a job may be the caller. */
    /* The log may have transaction markers. A snapshot does not store it, but implies it. */
    bool may_have_markers;
    int64_t written;
    /* Batches of earlier leader epochs are a mirror's; 0: none is. The owner sets it. */
    int32_t promoted_epoch;
    int32_t cleared_epoch;    /* The entries have nothing from before this epoch; 0: unknown. */
    struct refusals refusals; /* Always owned by the shard, never by a job. */
};

#endif
