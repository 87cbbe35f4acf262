/* trim.h -- the offset below which DeleteRecords has deleted a partition's records (DESIGN 6.21).
 * Pure. From META_LEVEL_HISTORY on, the controllers commit it before the client is answered.
 *
 *   (1) Within a history, the trim never decreases.
 *   (2) A trim reaches only those records of another history that the trimmed log had, too, or
 *       lacked only because of a hole: the user has named the same records of the same epoch.
 *   (3) A fork inherits the trim, unless its decision sets the one that applies to the log that it
 *       continues. The partition remembers the last trim that it has given up in that way.
 *       Above the cut of a rewind, an election takes it back only up to the end of the elected log.
 *   (4) A trim also raises the start of the partition's objects (meta_tier.h).
 *
 * Two histories have the same records below their common end, but that is only a lower bound. So an
 * election also records the leader epochs that the elected log has above its fork offset. Another
 * log with such an epoch has the same records up to the lower of the two ends (KIP-279).
 */
#ifndef PROTO_META_TRIM_H
#define PROTO_META_TRIM_H

#include "proto/meta/meta.h"

#define ELECTED_EPOCHS_MAX 4 /* An election leaves room for the epochs of earlier ones. */

/* Returns the offset below which a user has deleted the records of any log with these histories
 * (meta_log_histories()); 0: none. */
int64_t trim_of(const struct meta_partition *p, const struct histories *log);

/* The same for a log whose records of `epoch` end at `end`. The result is at least trim_of(). */
int64_t trim_of_epoch(const struct meta_partition *p, const struct histories *log, int32_t epoch,
                      int64_t end);

/* Returns the offset from which the current history surely has none of those records. A negative
 * `epoch` stands for any epochs. */
int64_t trim_shared_end(const struct meta_partition *p, const struct histories *log, int32_t epoch,
                        int64_t end);

/* Returns an upper bound of trim_of_epoch() for all logs; 0: it equals trim_of(). */
int64_t trim_of_any_epoch(const struct meta_partition *p);

/* Sets the trim of the history that the record forks from `p`. */
void trim_set_for_fork(struct meta_record *r, const struct meta_partition *p, int64_t trim);

/* For meta_apply(): sets the trims of `next`, which has its histories. `before` are those of `old`,
 * whose memory it takes over. */
void trim_inherit(const struct meta_partition *old, const struct histories *before,
                  const struct meta_record *r, struct meta_partition *next);

/* Copy the trims to and from the record of a snapshot. */
void trim_store(const struct meta_partition *p, struct meta_record *r);
void trim_load(const struct meta_record *r, struct meta_partition *p);

#endif
