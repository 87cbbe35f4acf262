/* trim.h -- the offset below which DeleteRecords has deleted a partition's records (DESIGN 6.21).
 * Pure. From META_LEVEL_HISTORY on, the controllers commit it before the client is answered.
 *
 *   (1) Within a history, the trim never decreases.
 *   (2) A trim reaches a log of another history only up to their common end.
 *   (3) A fork inherits the trim, unless its decision sets the one that applies to the log that it
 *       continues. The partition remembers the last trim that it has given up in that way.
 *   (4) A trim also raises the start of the partition's objects (meta_tier.h).
 */
#ifndef PROTO_META_TRIM_H
#define PROTO_META_TRIM_H

#include "proto/meta/meta.h"

/* Returns the offset below which a user has deleted the records of a log with these histories
 * (meta_log_histories()); 0: none. */
int64_t trim_of(const struct meta_partition *p, const struct histories *log);

/* Sets the trim of the history that the record forks from `p`. */
void trim_set_for_fork(struct meta_record *r, const struct meta_partition *p, int64_t trim);

/* For meta_apply(): sets the trims of `next`, which has its histories. `before` are those of `old`.
 */
void trim_inherit(const struct meta_partition *old, const struct histories *before,
                  const struct meta_record *r, struct meta_partition *next);

#endif
