/* retention.h -- moves the start of a replica's local log. Runs on the shard that owns it.
 *
 * Without tiering, the leader applies the topic's retention, and followers use its log start
 * offset. With tiering, the metadata have the log start offset (steps/tier.h), broker/tier/ applies
 * the topic's retention, and each replica applies the local retention by itself. With or
 * without it, each replica applies the trim that the metadata have (proto/meta/trim.h).
 *
 *   (1) Local retention removes only records below the committed tier end.
 *   (2) A leader's log reaches the trim and the tier end, and agrees with the bucket there.
 *   (3) The snapshot of the producers at a new local start is durable first, unless that fails.
 *   (4) It removes records only after this replica has found their objects. With a full disk or a
 *       corrupt batch, it waits a few seconds at most, and keeps only what is known to be missing.
 *   (5) The log start offset and the trim of another history delete no records above the common
 *       end. An elected log takes over that history, but keeps records of later leader epochs.
 *   (6) A follower that begins again above the bucket's records checks by a listing. It saves the
 *       segments whose objects it has not found.
 */
#ifndef BROKER_PARTITION_STORAGE_RETENTION_H
#define BROKER_PARTITION_STORAGE_RETENTION_H

#include "broker/partition/replica/verdict.h"
#include "broker/partition/state/types.h"
#include "journal/jobs/snapshot.h"

/* Called every log.retention.check.interval.ms. */
void retention_apply(struct partition *p);

/* DeleteRecords, on the leader. Returns the trim that must be committed before the response; 0
 * below META_LEVEL_HISTORY. */
int64_t retention_trim(struct partition *p, int64_t offset);

/* Raises the leader's log start offset as retention does: without a trim. */
void retention_delete_below(struct partition *p, int64_t offset);

/* Applies the committed log start offset and the local retention, without a wait for the next
 * check. A full disk or a corrupt batch also removes segments that are in the bucket. */
void retention_on_tier(struct partition *p);

/* Returns the offset below which local retention can remove the segments, as far as is known. */
int64_t retention_replaceable_end(const struct partition *p);

/* Rule 6, before a reset to `offset`. Returns false while the check runs; the caller tries again.
 * Otherwise it ends the proof at the first record that the bucket may lack. */
bool retention_check_reset(struct partition *p, int64_t offset, struct proof *proof);
/* Returns whether that check still runs, so that another try would be in vain. */
bool retention_delays_reset(const struct partition *p);

/* Raises the local start, if the snapshot was stored for that. */
void retention_on_snapshot(struct partition *p, const struct built_snapshot *built);
/* Continues the local retention. After a snapshot that found no space, it tries the segment before.
 * The next check of the disk or of the retention tries the same one again. */
void retention_after_snapshot(struct partition *p, const struct built_snapshot *built);

/* Rule 5. Returns the offset below which the partition's log start offset deletes this log. */
int64_t retention_reach(const struct partition *p, int64_t start);

/* Returns whether the log has records below the committed log start offset that are newer than
 * those which were deleted, as after a recovery of the quorum from another history. Its start must
 * then not rise, and a reset must keep all segments. */
bool retention_is_newer_than_start(const struct partition *p);

/* Rules 2 and 5, before a READY replica takes the role of `state`. Returns true if the role must
 * wait: for the reset, or for the mover before it. */
bool retention_maybe_reset_leader(struct partition *p, const struct meta_partition *state);

#endif
