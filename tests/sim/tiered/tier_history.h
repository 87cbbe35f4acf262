/* tier_history.h -- follows the offsets of each partition in a run with tiered storage, and checks
 * them against the committed log (history.h). The oracles own it.
 *
 *   [start]     The log start offset rises only by DeleteRecords, by retention, or when tiering is
 *               switched off. Once a leader has taken it from the metadata, it never decreases.
 *   [local]     A replica deletes only records that are committed in the bucket.
 *   [producers] A replica recognizes the last batch of each idempotent producer, unless it
 *               has evicted the producer.
 */
#ifndef TESTS_SIM_TIERED_TIER_HISTORY_H
#define TESTS_SIM_TIERED_TIER_HISTORY_H

#include "journal/remote/manifest.h"
#include "tests/sim/oracles/txn_history.h"

/* clang-format off */
#define TIER_COUNTS(X)                                                                        \
    X(commits) X(pages) X(copies) X(copies_compacted) X(remote_reads) X(remote_lookups)       \
    X(remote_epochs) X(retentions) X(switches) X(local_deletions) X(outage_phases)            \
    X(unclean_elections) X(restored_tiers) X(restored_copies) X(dir_moves)
/* clang-format on */

struct tier_counts {
#define X(name) uint64_t name;
    TIER_COUNTS(X)
#undef X
};

/* A manifest, with the objects of its pages. Zeroed: none. */
struct listing {
    struct object_id id;
    struct object_entries pages;
    struct object_entries objects;
};

struct tier_part {
    struct remote_dir dir;      /* Empty while the cluster has no bucket ID. */
    struct meta_tier committed; /* Zeroed: none. */
    struct listing of_committed;
    struct listing of_newest; /* The highest name that was ever written. */
    int64_t local_start_max;  /* Of all replicas. */
    int64_t uncommitted_max;  /* The most records that a replica had above its high watermark. */
    int64_t start;            /* The highest log start offset of a tiered leader, ... */
    int32_t start_epoch;      /* ... and the leader epoch in which it was seen first. */
    uint64_t gone_index;      /* The decision that made the deletion of its topic final; 0: none. */
    int32_t unclean_leader;   /* This broker may be elected although it is not in sync; 0: none. */
    int64_t unclean_end;      /* Of the committed log, at that time. */
};

struct tier_history {
    struct history *history; /* NULL: the run has no tiered storage. */
    struct txn_history *txns;
    const struct meta_image *image; /* The committed one. */
    uint32_t part_count;
    uint32_t part_capacity;
    struct tier_part *parts;                   /* As in the history. */
    struct tier_counts counts;
};

void tier_history_close(struct tier_history *t);

/* The pointer is valid until the next call. */
struct tier_part *tier_history_part(struct tier_history *t, uint32_t part);

static inline bool tier_history_is_unclean(const struct tier_history *t, uint32_t part, int32_t id)
{
    return part < t->part_count && t->parts[part].unclean_leader == id &&
           t->history->parts[part].committed_end <= t->parts[part].unclean_end;
}

/* Returns the end of the objects that were deleted by switching tiering off; 0: none. */
int64_t tier_history_untiered_end(const struct tier_history *t, uint32_t part);

/* Returns the highest offset at which a replica may start because those objects are deleted. */
int64_t tier_history_untiered_start(struct tier_history *t, uint32_t part);

/* After each turn of the replica's shard. has_changed: its leadership or its local start. */
void tier_history_check_replica(struct tier_history *t, uint32_t part, const struct partition *p,
                                bool has_changed, const char *who);

/* `who` has deleted the records below `start` from both tiers. */
void tier_history_deleted(struct tier_history *t, uint32_t part, int64_t start, const char *who);

/* Returns the size of the committed batches from `offset` on. */
uint64_t tier_history_bytes_from(const struct tier_history *t, uint32_t part, int64_t offset);

/* Returns the broker's replica, or NULL if it is not ready. */
const struct partition *tier_history_replica(const struct tier_history *t, uint32_t part,
                                             int32_t broker_id);

void listing_close(struct listing *l);

#endif
