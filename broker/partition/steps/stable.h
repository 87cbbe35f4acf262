/* stable.h -- connects a partition's producers to its journal, which derives the last stable offset
 * and the aborted transactions from them. Runs on the thread of the partition's shard. */
#ifndef BROKER_PARTITION_STEPS_STABLE_H
#define BROKER_PARTITION_STEPS_STABLE_H

#include "broker/partition/state/types.h"
#include "broker/partition/steps/tier.h"

/* Returns the offset up to which read_committed consumers read (journal_last_stable()). */
static inline int64_t partition_last_stable(const struct partition *p)
{
    int64_t stable = journal_last_stable(p->journal);
    if (!partition_is_tiered(p)) return stable;

    /* The local log may begin below the log start offset. */
    int64_t start = p->tier.committed->start;
    return stable < start && start <= p->replica.high_watermark ? start : stable;
}

/* Updates the producers and the transactions. Must follow each journal_append(). */
static inline void partition_note_batch(struct partition *p,
                                        const struct record_batch_header *header,
                                        struct slice batch)
{
    journal_observe(p->journal, header, batch);
}

/* Returns the offset up to which a fetch may read. */
int64_t partition_visible_end(const struct partition *p, const struct op *op);

/* Returns the first hole from `offset` on that no known loss names, or INT64_MAX. A reader waits
 * there (storage/holes.h). */
int64_t partition_readable_end(const struct partition *p, int64_t offset);

/* Sets op->fetch.aborted for the range that was just read. */
void partition_list_aborted(const struct partition *p, struct op *op);

/* Appends to op->fetch.aborted. */
void op_add_aborted(void *op, const struct aborted_txn *txn);

/* Returns the offset below which this replica holds no aborted records (cleaned.h). */
int64_t partition_cleaned(const struct partition *p);

/* Returns the offset below which compaction may remove tombstones and markers. */
int64_t partition_marker_limit(const struct partition *p);

/* Starts to build the snapshot of the producers at `offset`, unless the journal cannot do that now
 * (journal/jobs/snapshot.h). */
void partition_build_snapshot(struct partition *p, int64_t offset, bool stores);

/* Makes `producers` the observer of a journal. */
void partition_observer_options(struct producers *producers, struct journal_options *options);

/* Returns whether the leader appends batches of a log that was compacted elsewhere. */
bool partition_gets_gaps(const struct partition *p);

#endif
