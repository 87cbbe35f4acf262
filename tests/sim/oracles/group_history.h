/* group_history.h -- records and checks the assignments and committed offsets that group members
 * receive. The run owns the history; the members write to it.
 *
 *   [owner]    A partition has one owner per generation, across coordinators.
 *              Streams groups: so it has in each process, counting standby tasks.
 *   [fence]    Once a generation is complete, members of older ones cannot commit. Consumer
 *              protocol: no commit for a partition that was acquired in a newer member epoch.
 *   [back]     A fetched offset is never below an acknowledged commit.
 *   [invented] A fetched offset is never above every attempted commit.
 *
 * A group without members loses its offsets after offsets.retention.minutes, and is deleted when it
 * has none. Its generations then begin again.
 *
 * The partitions are those of topic t0. A static member is identified by its instance id.
 */
#ifndef TESTS_SIM_ORACLES_GROUP_HISTORY_H
#define TESTS_SIM_ORACLES_GROUP_HISTORY_H

#include <stdio.h>

#include "common/base/bytes.h"
#include "tests/sim/cluster/cluster.h"

#define GROUPS_MAX 4
#define GROUP_PARTITIONS_MAX CLUSTER_PARTITIONS_MAX
#define GROUPS_WHO_SIZE 96

struct partition_owner {
    uint32_t group;
    int32_t generation;
    uint32_t partition_index;
    char who[GROUPS_WHO_SIZE];
};

/* Zeroed is empty. */
struct group_history {
    struct sim *sim;
    const struct cluster *cluster;
    uint32_t count;
    uint32_t capacity;
    struct partition_owner *owners;
    int32_t newest[GROUPS_MAX]; /* The latest generation in which a member got its assignment. */
    int64_t acked[GROUPS_MAX][GROUP_PARTITIONS_MAX];
    int64_t tried[GROUPS_MAX][GROUP_PARTITIONS_MAX];
    /* Consumer protocol: the latest epoch in which a member acquired the partition. */
    int32_t taken[GROUPS_MAX][GROUP_PARTITIONS_MAX];
    uint64_t acked_us[GROUPS_MAX]; /* Of the last commit; 0: the group may have no offsets. */
    /* Totals. */
    uint64_t commits;
    uint64_t fetches;
};

void group_history_owner(struct group_history *n, uint32_t group, int32_t generation,
                         uint32_t partition_index, const char *who);
void group_history_in_process(struct group_history *n, uint32_t group, int32_t epoch,
                              uint32_t partition_index, uint32_t process, const char *who);
void group_history_taken(struct group_history *n, uint32_t group, int32_t epoch,
                         uint32_t partition_index);
void group_history_tried(struct group_history *n, uint32_t group, uint32_t partition_index,
                         int64_t offset);
void group_history_acked(struct group_history *n, uint32_t group, uint32_t partition_index,
                         int64_t offset);
/* `acked` is what was acknowledged when the fetch was sent. */
void group_history_fetched(struct group_history *n, uint32_t group, uint32_t partition_index,
                           int64_t offset, int64_t acked, const char *who);
void group_history_print(const struct group_history *n, FILE *to);
void group_history_close(struct group_history *n);

#endif
