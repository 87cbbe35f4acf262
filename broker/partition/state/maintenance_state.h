/* maintenance_state.h -- the state that cleaner.c, log_ends.c and loads.c keep in a partition. */
#ifndef BROKER_PARTITION_STATE_MAINTENANCE_STATE_H
#define BROKER_PARTITION_STATE_MAINTENANCE_STATE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

struct partition_cleaner {
    uint64_t last_pass;    /* Its number among the passes of the shard; 0: none. */
    bool has_failed;       /* That pass made no progress. */
    bool ran_out_of_space; /* In the last pass. The other fields are from that time. */
    uint64_t free_bytes;   /* Beyond the space that compaction must leave. */
    uint64_t dirty_bytes;
};

struct partition_log_ends {
    int32_t reported_epoch; /* The last leaderless epoch for which the log end was reported. */
    bool is_listed;         /* In shard->leaderless. */
    TAILQ_ENTRY(partition) link;
};

struct load_counter {
    uint64_t bytes;          /* In the current period, and in the replica's current role. */
    uint64_t previous_bytes; /* In the period before it. */
};

/* Produce requests and consumers' fetches add to the counters. */
struct partition_load {
    struct load_counter in;
    struct load_counter out;
};

#define PARTITION_LOG_ENDS_INIT ((struct partition_log_ends){.reported_epoch = -1})

#endif
