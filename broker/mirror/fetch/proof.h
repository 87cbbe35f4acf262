/* proof.h -- decides whether a copy may have missed a tombstone or a marker (DESIGN 17.9).
 *
 *   a late gap --> DOUBTED --second pass--> PROVED
 *                                +--------> MISSED --the log is copied again--> WHOLE
 *
 * A gap in the source's offsets is *late* unless this leader has fetched without interruption, and
 * its log was current within half of delete.retention.ms. No time is stored. */
#ifndef BROKER_MIRROR_FETCH_PROOF_H
#define BROKER_MIRROR_FETCH_PROOF_H

#include "broker/mirror/fetch/types.h"

/* These surround mirrored_append(). The first sets is_late and stale_end. */
void proof_prepare(struct mirror_fetch *f, struct mirrored_records *records);
void proof_on_outcome(struct mirror_fetch *f, const struct mirrored_records *records,
                      const struct mirrored_outcome *outcome);

/* A response lists the partition. Call it before anything of that is used. */
void proof_on_listed(struct mirror_fetch *f);

/* The source is a mirror, and doubts the log that this one was copied from. */
void proof_on_unproved_source(struct mirror_fetch *f);

/* Sends the report that is due, or begins a second pass. */
void proof_advance(struct mirror_fetch *f);

#endif
