/* replica_scan.h -- finds which acknowledged records each replica of a partition holds, for failure
 * reports. It reads the disks, so it works at any time, even for brokers that are down. */
#ifndef TESTS_SIM_CLUSTER_REPLICA_SCAN_H
#define TESTS_SIM_CLUSTER_REPLICA_SCAN_H

#include "broker/partition/replica/replica.h"
#include "tests/sim/cluster/history.h"

struct scanned_replica {
    bool exists; /* There is a directory. */
    int64_t first;
    int64_t end;   /* The log end offset. */
    int32_t epoch; /* Of its last batch. */
    /* In-memory state; a truncation may be pending. NULL: broker down, or no replica. */
    const struct replica *live;
    uint64_t missing; /* Acknowledged records that are not at their offsets. */
    uint64_t doubled; /* Records of idempotent producers that it has more than once. */
};

/* By record id. */
struct record_locations {
    uint16_t at_offset; /* Bit per broker: has the record at its acknowledged offset. */
    uint16_t anywhere;  /* Bit per broker: has the record at any offset. */
    uint8_t most;       /* The most occurrences in one replica. */
    int64_t first_at;   /* The first and last offset over all replicas. */
    int64_t last_at;
    int32_t sequence; /* The record's sequence; -1: unknown, or not idempotent. */
};

struct replica_scan {
    const struct history *history;
    uint32_t part;
    struct scanned_replica of[CLUSTER_BROKERS_MAX];
    struct record_locations *marks; /* history->record_count of them. */
};

void replica_scan_read(struct replica_scan *c, const struct history *history, uint32_t part);
void replica_scan_close(struct replica_scan *c);

/* True if the record was acknowledged at an offset that is neither deleted nor in the bucket. */
bool replica_scan_is_required(const struct replica_scan *c, uint64_t id);
/* True if the broker has the record at its acknowledged offset, on disk and in memory. */
bool replica_scan_has(const struct replica_scan *c, uint64_t id, uint32_t broker_index);

#endif
