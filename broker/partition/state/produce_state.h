/* produce_state.h -- the state that produce.c and producer_lookup.c keep in a partition and its
 * host. */
#ifndef BROKER_PARTITION_STATE_PRODUCE_STATE_H
#define BROKER_PARTITION_STATE_PRODUCE_STATE_H

#include <stdint.h>

struct partition_produce {
    uint64_t gap_logged_ms; /* When a gap in a producer's sequences was last logged. */
    int32_t restored_epoch; /* As in the metadata. */
};

/* Totals for the metrics. */
struct host_produce {
    uint64_t records, bytes, duplicates, lookups, schema_refusals;
    uint64_t second_records, second_bytes; /* Of clients, in the current second. */
    uint64_t lookup_quiet_until_ms; /* No failed look-up is logged before this time. */
    uint64_t schema_quiet_until_ms; /* The same for a refusal because of schemas. */
};

#endif
