/* source_start.h -- what the log start offset of a mirror's source means for a replica
 * (DESIGN 17.5). Runs on the shard that owns the partition. It removes nothing.
 *
 *   (1) Only this cluster's retention or trim destroys a copied record. The other records below the
 *       source's start go to the quarantine, where they expire.
 *   (2) After a reversal, a partition keeps the records that the source lacks.
 */
#ifndef BROKER_PARTITION_STORAGE_SOURCE_START_H
#define BROKER_PARTITION_STORAGE_SOURCE_START_H

#include "broker/partition/state/types.h"

/* Returns whether a reversal keeps records that the source lacks. The source's log start offset is
 * then ignored, and the leader applies the topic's retention. */
bool mirrored_keeps_start(const struct partition *p);

/* Returns whether such a log is compacted, and begins below `source_start`. The source cannot show
 * which keys of those records it has deleted since. */
bool mirrored_keeps_keys(const struct partition *p, int64_t source_start);

/* Returns whether the log start offset may be that of a source. It also holds before the replica
 * has its first role. */
static inline bool source_start_applies(const struct partition *p)
{
    return p->config.is_mirrored || partition_is_mirrored(p);
}

/* Return the first offset that this cluster's retention and trim would keep: of the local segments,
 * and of the partition. The second one keeps all that is only in the bucket and not trimmed. */
int64_t source_start_local_keep_from(const struct partition *p);
int64_t source_start_keep_from(const struct partition *p);

/* Returns the argument of journal_keep() for these offsets. */
struct kept_range source_start_range(int64_t from, int64_t end);

/* Returns whether retention.ms and retention.bytes may raise the log start offset now. That of a
 * mirror usually follows the source's instead. The local retention of a tiered topic stays. */
bool own_retention_applies(const struct partition *p);

#endif
