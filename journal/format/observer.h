/* observer.h -- keeps the owner's state (producers) and the ended transactions in step with the
 * log. Appends, recovery and truncation use the same code, so a rebuilt state equals the original.
 *
 * No I/O. It runs on the journal's shard, or in the job that owns the observer (journal.h). */
#ifndef JOURNAL_FORMAT_OBSERVER_H
#define JOURNAL_FORMAT_OBSERVER_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/spans.h"
#include "journal/format/ended.h"
#include "proto/kafka/kafka_batch.h"

/* The callbacks are those of struct journal_options. */
struct observer {
    void (*observe)(void *self, const struct record_batch_header *header, struct slice batch);
    bool (*restore)(void *self, struct slice snapshot);
    void (*save)(void *self, struct writer *out);
    void (*needs)(void *self, void (*add)(void *arg, int64_t last_offset), void *arg);
    const struct spans *(*needed_spans)(const void *self);
    int64_t (*open_since)(const void *self, int64_t producer_id);
    int64_t (*first_open)(const void *self);
    bool (*confirms)(const void *self, const struct record_batch_header *header);
    void *self;
    struct ended *ended;
};

static inline bool observer_is_saved(const struct observer *o)
{
    return o->restore != NULL;
}

/* Passes on the next batch of the log, which is in the segment at segment_base. */
void observer_note(const struct observer *o, int64_t segment_base,
                   const struct record_batch_header *header, struct slice batch);

/* Whether a scan must read this batch completely and validate its checksum. A flipped bit could
 * otherwise open a transaction that never ends, turn an abort into a commit, or change which of a
 * producer's batches count as duplicates. */
bool observer_must_validate(const struct observer *o, const struct record_batch_header *header);

/* Returns the first offset of the oldest open transaction, or INT64_MAX. */
static inline int64_t observer_first_open(const struct observer *o)
{
    int64_t offset = o->first_open == NULL ? -1 : o->first_open(o->self);
    return offset < 0 ? INT64_MAX : offset;
}

/* The log for which a snapshot is restored. */
struct restore_target {
    int64_t log_base; /* Of its first segment. */
    /* The aborted transactions were loaded from files, so the snapshot must confirm them. */
    bool verifies_aborted;
    bool is_read_only; /* Corrupt snapshots stay: another job may be writing them. */
    bool had_mismatch; /* Result: a snapshot did not confirm them. */
};

enum observer_restored {
    OBSERVER_RESTORED,
    OBSERVER_UNSUITABLE, /* The snapshot is valid, but not for this target. */
    OBSERVER_CORRUPT,
};

/* Restores the snapshot of `offset`; an absent one is the initial state. After a failure, another
 * snapshot must be restored. */
enum observer_restored observer_restore(const struct observer *o, struct slice stored,
                                        int64_t offset, struct restore_target *target);

#endif
