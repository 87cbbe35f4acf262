/* status.h -- the state of uploads, for metrics and tools. Runs on the thread of the shard. The
 * functions change nothing, and also work without a store. */
#ifndef BROKER_TIER_STATUS_H
#define BROKER_TIER_STATUS_H

#include "broker/partition/state/types.h"
#include "broker/tier/recovery/comparison.h"

/* A partition's uploads on its leader. p->tier.committed has the rest. */
struct tier_status {
    bool is_uploading;   /* It leads, and its new records go to the bucket. Else there is no lag. */
    bool is_failing;     /* The last attempt has failed. */
    uint64_t lag_bytes;  /* An estimate of the stable records that are not in the bucket. */
    uint64_t lag_ms;     /* How long the oldest of them has waited, at most since the election. */
    uint64_t overdue_ms; /* How long an upload has been due without progress; 0: none is due. */
    const char *cause;   /* Of the failure, or "". Valid until the turn ends. */
};

struct tier_status tier_status_of(const struct partition *p);

/* Returns the fault for which a mirror's rewind waits, or NULL. Valid until the turn ends. */
const char *tier_rewind_fault(const struct partition *p);

/* Returns the result of the leader's last search. */
struct tier_comparison tier_comparison_of(const struct partition *p);

/* Returns how many partitions that the shard leads wait for a search, or for its verdict's commit.
 * One that waits for an operator (tier_download_loss()) reports missing objects instead. */
uint32_t tier_uncompared_count(const struct partition_host *host);

struct tier_shard_status {
    bool is_marker_missing; /* The store responds, but it is not the cluster's. */
    bool is_foreign;        /* The cluster does not own the directory. Only shard 1 reports it. */
    bool is_store_down;     /* Requests fail repeatedly. */
    const char *cause;      /* Of these three, or "". Valid until the turn ends. */
    uint32_t failing_count; /* Partitions with is_failing. */
    uint64_t garbage_count; /* Objects that the last sweeps have left for a later one. */
};

struct tier_shard_status tier_shard_status(const struct partition_host *host);

#endif
