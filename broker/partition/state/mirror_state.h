/* mirror_state.h -- the data of mirrors in a partition and in its shard (DESIGN 17). Each pointer
 * is NULL until its module needs it. */
#ifndef BROKER_PARTITION_STATE_MIRROR_STATE_H
#define BROKER_PARTITION_STATE_MIRROR_STATE_H

#include <stdbool.h>
#include <stdint.h>

struct partition_mirror {
    /* Owned by write/mirrored.h. */
    uint8_t state;          /* enum mirror_state, from the image; 0: never mirrored. */
    int32_t promoted_epoch; /* Batches of earlier epochs are the source's; 0: none. */
    int64_t rewind_offset;  /* REWINDING: from the image. */
    int64_t source_end;     /* The source's high watermark, as the leader last saw it. */
    int64_t source_start;

    struct mirror_fetch *fetch; /* broker/mirror/fetch/ */
};

struct host_mirror {
    struct mirror_sources *sources;
    struct mirror_queries *queries;
    struct mirror_fetchers *fetchers;
    struct mirror_syncs *syncs;
    uint64_t copied_bytes;
    uint64_t copied_records;
};

#endif
