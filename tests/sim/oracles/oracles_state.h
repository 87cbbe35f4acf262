/* oracles_state.h -- the oracles' state. The run owns it, the oracles write it, and the nemesis and
 * the failure report read it. */
#ifndef TESTS_SIM_ORACLES_ORACLES_STATE_H
#define TESTS_SIM_ORACLES_ORACLES_STATE_H

#include "tests/sim/cluster/decision_log.h"
#include "tests/sim/cluster/disk_log.h"
#include "tests/sim/oracles/clean_stops.h"
#include "tests/sim/oracles/txn_history.h"
#include "tests/sim/oracles/unclean_elections.h"
#include "tests/sim/security/access_history.h"
#include "tests/sim/share/share_history.h"
#include "tests/sim/tiered/tier_history.h"

/* The last observed state of a replica. */
struct replica_view {
    uint32_t incarnation; /* Of the broker's process; 0: never seen. */
    int64_t watermark;
    int64_t gap_from; /* Where a gap below the watermark begins; else the watermark. */
    struct txn_offsets checked; /* As a leader. */
    int64_t read_up_to; /* The log is compared below it. */
    int64_t local_start;
    int32_t leader_epoch;
    int32_t last_epoch; /* Of its last record. */
    bool is_corrupt; /* It found a corrupt or unreadable batch, and may truncate there. */
    struct disk_log log;
};

/* Cached lookups for the n-th partition of a shard. Every turn checks all partitions, but their
 * history index and metadata seldom change. */
struct partition_cache {
    struct uuid topic_id;
    int32_t number;
    uint32_t part;
    uint64_t decision_count; /* `state` is valid until the next decision. */
    const struct meta_partition *state;
};

/* The last observed state of a process. */
struct node_view {
    uint32_t incarnation;
    uint64_t commit_index; /* Compared so far. */
    uint64_t kept_index;   /* Controller: committed, and durable on this disk. */
    uint64_t image_index[CLUSTER_SHARDS_MAX];
    uint32_t view_count;
    struct replica_view *views; /* By part. */
    uint32_t place_count[CLUSTER_SHARDS_MAX];
    struct partition_cache *places[CLUSTER_SHARDS_MAX];
};

struct term_info {
    uint64_t term;
    uint32_t leader;
};

struct decision_info {
    uint32_t crc;
    uint32_t size;
    uint64_t image_hash;
};

/* When a broker was fenced last. Index 0: never. */
struct fencing {
    uint64_t index;
    uint64_t at_ms;
};

struct proposal_time {
    uint64_t term;
    uint64_t index;
    int64_t at_ms;
};

/* For balancer.h. Times are the world's, at which the active controller made a decision. */
struct balancer_facts {
    struct proposal_time *proposals; /* Of all terms, until their index is committed. */
    uint32_t proposal_count;
    uint32_t proposal_capacity;
    int64_t away_ms[CLUSTER_BROKERS_MAX];
    bool was_drained[CLUSTER_BROKERS_MAX]; /* During its present absence. */
    int64_t stop_ms; /* The last controlled shutdown that is a step of a rolling restart. */
    int32_t restarted_id;
    uint64_t decision_count;
};

struct oracles {
    struct cluster *cluster;
    struct history *history;
    struct txn_history txns;
    struct access_history access; /* Zeroed in a run without security. */
    struct share_history share;
    struct tier_history tiers; /* Zeroed in a run without tiered storage. */
    struct mirror_history *mirror; /* NULL in a run of one cluster. */
    uint32_t term_count;
    uint32_t term_capacity;
    struct term_info *terms;
    struct meta_image committed_image; /* The result of applying all committed decisions. */
    uint64_t decision_count; /* decisions[i] is that of index i + 1. */
    uint64_t decision_capacity;
    struct decision_info *decisions;
    struct arena scratch;
    struct node_view controllers[CLUSTER_CONTROLLERS_MAX];
    struct node_view brokers[CLUSTER_BROKERS_MAX];
    struct balancer_facts balancer;
    struct unclean_watch unclean;
    struct stop_watch stops[CLUSTER_BROKERS_MAX];
    struct fencing fencings[CLUSTER_BROKERS_MAX];
    uint32_t incarnations[2][CLUSTER_BROKERS_MAX];
    struct decision_log decision_log;       /* For the failure report. */
    uint64_t partition_checks;
    uint64_t image_checks;
};

/* A partition's state in the committed metadata; NULL: it does not exist. */
static inline const struct meta_partition *oracles_partition(const struct oracles *o, uint32_t part)
{
    const struct part_info *p = &o->history->parts[part];
    return meta_partition_find(&o->committed_image, o->history->topics[p->topic].id, p->number);
}

#endif
