/* last_batch.h -- compares the last batch of a log that has missed a recovery of the quorum with
 * the leader's (DESIGN 6.19). Restored controllers that elect a member of their ISR use leader
 * epochs again without a fork, so only the content tells. For follow.c.
 *
 *   (1) Until then, the follower fetches below the end of the elected log. That fetch cannot get it
 *       into the ISR.
 *   (2) A truncation, or another leader epoch, requires a new comparison.
 *   (3) A batch that the leader has deleted is not proved. One only in the bucket passes.
 */
#ifndef BROKER_PARTITION_WRITE_LAST_BATCH_H
#define BROKER_PARTITION_WRITE_LAST_BATCH_H

#include "broker/partition/state/types.h"

enum last_batch {
    LAST_BATCH_FITS,     /* The leader epochs decide the rest. */
    LAST_BATCH_UNPROVED, /* The leader has another batch, or none. */
    LAST_BATCH_UNKNOWN,  /* One of the two is not at hand now. */
};

/* Returns the offset that the follower must fetch first; -1: none. */
int64_t last_batch_offset(const struct partition *p);
/* `result` is the response to that fetch. */
enum last_batch last_batch_compare(struct partition *p,
                                   const struct partition_fetch_result *result);
/* The follower may fetch at its log end. */
void last_batch_pass(struct partition *p);

void last_batch_on_assign(struct partition *p, const struct meta_partition *state);
/* The leader has accepted the log, or the log is closed. */
void last_batch_close(struct partition *p);

#endif
