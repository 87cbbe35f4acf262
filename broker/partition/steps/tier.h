/* tier.h -- the offsets of a partition with records in the bucket (DESIGN 16). On its shard.
 *
 *      log start          local start       tier end        log end
 *          |---------- bucket ------------------|
 *                              |------------ journal ----------|
 */
#ifndef BROKER_PARTITION_STEPS_TIER_H
#define BROKER_PARTITION_STEPS_TIER_H

#include "broker/partition/state/types.h"
#include "common/base/canary.h"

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

    /* Until the comparison, the bucket may have records below the log that the metadata lack. */
    const struct meta_tier *t = p->tier.committed;
    bool may_have_objects = t->end > t->start || t->check_epoch != 0;
    return may_have_objects || t->start > local ? t->start : local;
}

/* Returns whether the record at `offset` exists, but not in the local log. */
static inline bool partition_is_remote(const struct partition *p, int64_t offset)
{
    return p->tier.committed != NULL && offset < journal_start(p->journal) &&
           offset >= partition_log_start(p);
}

/* Returns an upper bound of the timestamps in the bucket below the local start. The bucket's own
 * maximum also counts the records that are still local. */
static inline int64_t partition_remote_max_timestamp(const struct partition *p)
{
    const struct tier_times *known = &p->tier.times;
    int64_t of_bucket = p->tier.committed->max_timestamp_ms;
    bool is_lower = known->end >= journal_start(p->journal) && known->max_timestamp_ms < of_bucket;
    return is_lower ? known->max_timestamp_ms : of_bucket;
}

/* Takes that bound from the metadata. Local retention extends it by the segments it removes. */
static inline void partition_reset_times(struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    p->tier.times = partition_is_tiered(p) ? (struct tier_times){t->end, t->max_timestamp_ms}
                                           : (struct tier_times){0, -1};
}

/* Returns whether the local log must get the records of its copy in the bucket before it serves
 * clients: after a restore, or if it is empty although the copy is not. */
static inline bool partition_needs_download(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    if (t == NULL || !t->is_copy) return false;
    if (t->needs_download) return true;

    return journal_assigned(p->journal) == 0 && t->object_count > 0 && t->end > t->start &&
           p->config.is_compacted && !p->config.tier.is_copy_disabled;
}

/* Returns whether the leader must compare its log with the bucket before it uploads
 * (broker/tier/recovery/reconcile.h). Earlier releases store a `takeover` of -1 for that. */
static inline bool partition_needs_search(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    if (p->tier.takeover == 0 && (t == NULL || (t->check_epoch == 0 && t->takeover >= 0)))
        return false;
    if (p->host->tier.uploads == NULL || CANARY(tier_trusts_metadata)) return false;
    if (t != NULL) return !partition_needs_download(p);

    const struct partition_config *c = &p->config;
    return !p->is_internal && (c->is_compacted ? !c->tier.is_copy_disabled : c->tier.is_enabled);
}

/* Returns whether clients wait for that, too. The coordinators of the internal topics do not, so
 * their logs replace their copies. */
static inline bool partition_needs_reconciling(const struct partition *p)
{
    return partition_needs_search(p) && !(p->is_internal && p->tier.committed->is_copy);
}

/* Returns what the leader allows meanwhile. */
static inline enum tier_access partition_access(const struct partition *p)
{
    if (!partition_needs_reconciling(p)) return TIER_ACCESS_ALL;
    return p->tier.access_epoch == p->replica.leader_epoch ? p->tier.access : TIER_ACCESS_UNDECIDED;
}

/* Returns whether the transactions of unknown producers wait, although other writes do not. */
static inline bool partition_awaits_markers(const struct partition *p)
{
    return p->tier.may_lack_markers && partition_needs_reconciling(p) &&
           partition_access(p) == TIER_ACCESS_ALL;
}

/* Returns the first offset that was written meanwhile; INT64_MAX: none. */
static inline int64_t partition_unreconciled_from(const struct partition *p)
{
    const struct epochs *epochs = journal_epochs(p->journal);
    int32_t epoch = p->tier.committed != NULL ? p->tier.committed->check_epoch : 0;
    for (uint32_t i = 0; epoch != 0 && i < epochs->count; i++) {
        if (epochs->items[i].epoch >= epoch) return epochs->items[i].start_offset;
    }
    return INT64_MAX;
}

/* Returns whether a mirror's rewind waits for the removal of objects. A copy is removed whole. */
static inline bool partition_has_tail_in_bucket(const struct partition *p)
{
    const struct meta_tier *t = p->tier.committed;
    if (t == NULL || !p->mirror.cuts_bucket || t->end == t->start) return false;
    return t->is_copy || t->end > p->mirror.bucket_cut;
}

/* Returns the leader epoch of the last record, which may be only in the bucket; -1: unknown. */
static inline int32_t partition_last_epoch(const struct partition *p)
{
    int32_t epoch = epochs_last(journal_epochs(p->journal));
    if (epoch >= 0 || !partition_is_tiered(p)) return epoch;

    const struct meta_tier *t = p->tier.committed;
    return journal_assigned(p->journal) == t->end ? t->end_epoch : -1;
}

/* Copies the log's last epochs for an election (best_log.h), and returns their number. */
static inline uint32_t partition_last_epochs(const struct partition *p,
                                             struct log_epoch out[LOG_EPOCHS_MAX])
{
    const struct epochs *all = journal_epochs(p->journal);
    if (all->count == 0) {
        out[0] = (struct log_epoch){partition_last_epoch(p), journal_assigned(p->journal)};
        return out[0].epoch >= 0;
    }
    uint32_t count = all->count < LOG_EPOCHS_MAX ? all->count : LOG_EPOCHS_MAX;
    const struct epoch_start *from = &all->items[all->count - count];
    for (uint32_t i = 0; i < count; i++)
        out[i] = (struct log_epoch){from[i].epoch, from[i].start_offset};
    return count;
}

#endif
