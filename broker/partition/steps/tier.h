/* tier.h -- the offsets of a partition with records in the bucket (DESIGN 16). On its shard.
 *
 *      log start          local start       tier end        log end
 *          |---------- bucket ------------------|
 *                              |------------ journal ----------|
 */
#ifndef BROKER_PARTITION_STEPS_TIER_H
#define BROKER_PARTITION_STEPS_TIER_H

#include "broker/partition/state/types.h"

/* Returns whether the metadata decide the log start offset, and limit local retention. */
static inline bool partition_is_tiered(const struct partition *p)
{
    return p->tier.committed != NULL && !p->tier.committed->is_copy;
}

/* Returns the log start offset that clients see. journal_start() is the local one. */
static inline int64_t partition_log_start(const struct partition *p)
{
    int64_t local = journal_start(p->journal);
    if (!partition_is_tiered(p)) return local;

    const struct meta_tier *t = p->tier.committed;
    return t->end > t->start || t->start > local ? t->start : local;
}

/* Returns whether the record at `offset` exists, but not in the local log. */
static inline bool partition_is_remote(const struct partition *p, int64_t offset)
{
    return p->tier.committed != NULL && offset < journal_start(p->journal) &&
           offset >= partition_log_start(p);
}

#endif
