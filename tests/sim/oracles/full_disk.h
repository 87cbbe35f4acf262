/* full_disk.h -- a liveness check of run.c, with one full broker disk and no other fault.
 * Leadership must move to in-sync replicas with free space, so that producers continue (DESIGN
 * 6.11). */
#ifndef TESTS_SIM_ORACLES_FULL_DISK_H
#define TESTS_SIM_ORACLES_FULL_DISK_H

#include "tests/sim/oracles/oracles_state.h"

#define FULL_DISK_PARTS_MAX 256

/* A partition that must progress. */
struct full_disk_part {
    uint32_t part;
    int64_t end; /* The committed end offset. */
};

struct full_disk {
    struct cluster *cluster;
    const struct history *history;
    struct cluster_node *node; /* The broker with the full disk, or NULL. */
    uint32_t part_count;
    struct full_disk_part parts[FULL_DISK_PARTS_MAX];
};

/* Fills the disk of the broker that leads the most partitions with another possible leader. Returns
 * false if there is none. */
bool full_disk_begin(struct full_disk *x, struct cluster *cluster, const struct history *history,
                     const struct meta_image *image);
/* Records the committed end offsets, from which progress is measured. */
void full_disk_record_offsets(struct full_disk *x);
/* Returns the first part without progress since then, or -1. */
int32_t full_disk_stalled_part(const struct full_disk *x);
void full_disk_end(struct full_disk *x);

#endif
