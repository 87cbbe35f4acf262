/* meta_recovery.h -- what brokers must know about a recovery of the quorum or a partition. */
#ifndef PROTO_META_META_RECOVERY_H
#define PROTO_META_META_RECOVERY_H

#include <stddef.h>

#include "proto/meta/meta_tier.h"

/* A recovery raises each leader epoch by this much. It exceeds the number of elections that one
 * partition can have had in the lost part of the log, and allows thousands of recoveries. */
#define RECOVERY_LEADER_EPOCH_GAP (1 << 16)

/* Returns whether the bucket has later records than a log that is set aside. They cannot be
 * replaced, so that log cannot be taken back. `t` may be NULL. */
static inline bool meta_bucket_is_later(const struct meta_tier *t, int32_t epoch, int64_t end)
{
    bool has_objects = t != NULL && !t->is_copy && t->end > t->start;
    return has_objects && (t->end > end || t->end_epoch > epoch);
}

#endif
