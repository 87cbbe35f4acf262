/* produce_state.h -- the state that produce.c, producer_lookup.c and in_doubt.c keep in a partition
 * and its host. */
#ifndef BROKER_PARTITION_STATE_PRODUCE_STATE_H
#define BROKER_PARTITION_STATE_PRODUCE_STATE_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/queue.h>

#include "common/base/hash_table.h"

enum doubt_state {
    DOUBT_ASKING,
    DOUBT_ONGOING, /* Its coordinator has confirmed that it is the producer's current one. */
    DOUBT_HANGING, /* No coordinator has its outcome. */
};

/* A transaction that is in doubt. */
struct doubt {
    int64_t producer_id;
    int16_t producer_epoch;
    int64_t first_offset;
    int32_t first_leader_epoch; /* Of its first record that is left; -1: unknown. */
    bool is_restored;           /* It was open when the topic was deleted. */
    enum doubt_state state;
    struct partition *partition; /* NULL: it is dropped. */
    int32_t leader_epoch;
    LIST_ENTRY(doubt) link;
    UT_hash_handle hh;
};

struct partition_produce {
    uint64_t gap_logged_ms; /* When a gap in a producer's sequences was last logged. */
    int32_t restored_epoch; /* As in the metadata. */
    struct doubt *doubts;   /* uthash, by producer ID. */
};

struct host_produce {
    LIST_HEAD(, doubt) new_doubts; /* No coordinator was asked yet. */
    /* Totals for the metrics. */
    uint64_t records, bytes, duplicates, lookups, schema_refusals;
    uint64_t second_records, second_bytes; /* Of clients, in the current second. */
    uint64_t lookup_quiet_until_ms;        /* No failed look-up is logged before this time. */
    uint64_t schema_quiet_until_ms;        /* The same for a refusal because of schemas. */
};

#endif
