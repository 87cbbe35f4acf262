/* first_sync_state.h -- the state that first_sync.c keeps in a partition. */
#ifndef BROKER_PARTITION_STATE_FIRST_SYNC_STATE_H
#define BROKER_PARTITION_STATE_FIRST_SYNC_STATE_H

#include <stdbool.h>
#include <stdint.h>

#include "proto/meta/meta.h"

struct partition_first_sync {
    bool is_due;          /* Also set by a reset of the log. */
    struct id_set adding; /* The replicas that a reassignment was adding at the last assignment. */
    int64_t added_at;     /* The high watermark when the first of them was added; 0: unknown. */
};

#endif
