/* fetch_state.h -- the state that fetch.c keeps in a partition. */
#ifndef BROKER_PARTITION_STATE_FETCH_STATE_H
#define BROKER_PARTITION_STATE_FETCH_STATE_H

#include <stdint.h>

#include "proto/meta/meta.h"

struct partition_fetch {
    struct id_set with_space; /* Followers that have free space, so they request records. */
    struct id_set offering;   /* Followers that serve consumers (read/nearest.h). */
    int32_t leader_epoch;     /* The epoch in which both are valid. */
    uint64_t follower_read_ms; /* When a consumer last fetched from it as a follower; 0: never. */
};

#endif
