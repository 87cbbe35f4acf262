/* mirror_state.h -- the data of mirrors in a partition and in its shard (DESIGN 17). Each pointer
 * is NULL until its module needs it. */
#ifndef BROKER_PARTITION_STATE_MIRROR_STATE_H
#define BROKER_PARTITION_STATE_MIRROR_STATE_H

#include <stdbool.h>
#include <stdint.h>

struct partition_mirror {
    /* Owned by write/mirror_roles.h and write/mirrored.h. */
    uint8_t state;         /* enum mirror_state, from the image; 0: never mirrored. */
    int64_t rewind_offset; /* REWINDING: from the image. */
    int64_t source_end;    /* The source's high watermark, as the leader last saw it. */
    int64_t source_start;
    int64_t skip_offset; /* If above the log end: the copy continues here. */
    int64_t gap_offset;  /* The end of the last gap that the source's compaction has left. */
    int64_t stale_end;   /* Records below it were copied more than delete.retention.ms ago. */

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
