/* waiters_state.h -- the state that waiters.c keeps in a partition and its host. */
#ifndef BROKER_PARTITION_STATE_WAITERS_STATE_H
#define BROKER_PARTITION_STATE_WAITERS_STATE_H

#include <stdint.h>

#include "broker/partition/state/op.h"

/* A service of the shard that reads the partition without an op. */
struct partition_watcher {
    /* More may be readable now. It may remove this watcher, but must not use the partition. */
    void (*on_change)(struct partition_watcher *watcher);
    bool is_listed;
    LIST_ENTRY(partition_watcher) link;
};

struct partition_waiters {
    LIST_HEAD(, partition_watcher) watchers;
    struct op_list held;      /* Produce, while appends are paused. */
    struct op_list written;   /* acks=0 and acks=1, ordered by end offset. */
    struct op_list committed; /* acks=all, ordered by end offset. */
    struct op_list fetches;
    struct op_list producer_lookups; /* Produce (producer_lookup.h). */
    struct op_list time_lookups;     /* ListOffsets by time; OffsetForLeaderEpoch. */
    struct op_list deletes;          /* DeleteRecords, until the whole ISR has deleted them. */
    struct op_list starts;           /* ReplicaStart, until the snapshot is built. */
    uint64_t last_cookie;            /* Identifies the latest look-up by time. */
    uint64_t refused_ms;             /* When a batch last failed with a retriable error. */
};

struct host_waiters {
    uint64_t full_reported_ms;       /* When a refusal because of a full disk was last reported. */
    LIST_HEAD(, read_job) read_jobs; /* Of read/batch_reader.h. */
};

#endif
