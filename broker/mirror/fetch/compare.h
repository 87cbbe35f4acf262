/* compare.h -- compares our batch before the fetch position with the source's. A source that is
 * restored from a copy of its disks uses its leader epoch again, so only the content tells. */
#ifndef BROKER_MIRROR_FETCH_COMPARE_H
#define BROKER_MIRROR_FETCH_COMPARE_H

#include "broker/mirror/fetch/types.h"

enum comparison {
    COMPARISON_ABSENT, /* A side has compacted the batch, or we have lost or deleted it. */
    COMPARISON_SAME,
    COMPARISON_DIFFERS,
    COMPARISON_LATER_EPOCH, /* In a rewind: our epoch ends earlier than the source has said. */
    COMPARISON_NO_RECORDS,  /* The response has no complete batch. */
    COMPARISON_CORRUPT,     /* The source's batch is. */
    COMPARISON_UNREADABLE,  /* Ours cannot be read now. That proves nothing. */
    COMPARISON_WAIT,        /* Our batch is not in memory yet. The records must be fetched again. */
};

/* The source may have changed its log. The comparison begins again. */
void compare_reset(struct mirror_fetch *f);

/* Returns whether our log, and a source whose log begins here, cover the batch. A rewind needs
 * only the source's. */
bool compare_is_possible(const struct mirror_fetch *f, int64_t source_start);

/* `records` are the response to a fetch of FETCH_STEP_BATCH. */
enum comparison compare_records(struct mirror_fetch *f, struct slice records);

/* Records that the comparison goes on without the batch. `where` completes "is lost or corrupt". */
void compare_note_lost(struct mirror_fetch *f, const char *where);

/* Continues a read of our batch. */
void compare_advance(struct mirror_fetch *f);

/* Returns whether neither another read nor another replica can supply our batch at `offset`. */
bool compare_is_lost(struct partition *p, int64_t offset, enum batch_failure failure);

#endif
