#include "tests/sim/oracles/group_history.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"

void group_history_owner(struct group_history *n, uint32_t group, int32_t generation,
                         uint32_t partition_index, const char *who)
{
    CHECK(group < GROUPS_MAX);
    if (n->newest[group] < generation) n->newest[group] = generation;
    for (uint32_t i = n->count; i-- > 0;) {
        const struct partition_owner *o = &n->owners[i];
        if (o->group != group || o->generation != generation ||
            o->partition_index != partition_index)
            continue;
        if (strcmp(o->who, who) == 0) return;
        sim_violation(
            n->sim,
            "[owner] partition %u of group g%u is assigned to %s in generation %d, and also to %s",
            partition_index, group, o->who, generation, who);
        return;
    }
    if (n->count == n->capacity) {
        n->capacity = n->capacity == 0 ? 64 : n->capacity * 2;
        n->owners = realloc(n->owners, n->capacity * sizeof n->owners[0]);
        CHECK(n->owners != NULL);
    }
    struct partition_owner *o = &n->owners[n->count++];
    *o = (struct partition_owner){
        .group = group, .generation = generation, .partition_index = partition_index};
    (void)snprintf(o->who, sizeof o->who, "%s", who);
}

/* Each process has a range of partition numbers of its own, above those of the topic. */
void group_history_in_process(struct group_history *n, uint32_t group, int32_t epoch,
                              uint32_t partition_index, uint32_t process, const char *who)
{
    _Static_assert(GROUP_PARTITIONS_MAX <= 1000, "the ranges do not overlap");
    group_history_owner(n, group, epoch, (process + 1) * 1000 + partition_index, who);
}

void group_history_taken(struct group_history *n, uint32_t group, int32_t epoch,
                         uint32_t partition_index)
{
    CHECK(group < GROUPS_MAX && partition_index < GROUP_PARTITIONS_MAX);
    if (n->taken[group][partition_index] < epoch) n->taken[group][partition_index] = epoch;
}

void group_history_tried(struct group_history *n, uint32_t group, uint32_t partition_index,
                         int64_t offset)
{
    CHECK(partition_index < GROUP_PARTITIONS_MAX);
    if (n->tried[group][partition_index] < offset) n->tried[group][partition_index] = offset;
}

void group_history_acked(struct group_history *n, uint32_t group, uint32_t partition_index,
                         int64_t offset)
{
    CHECK(offset <= n->tried[group][partition_index]);
    n->commits++;
    if (n->acked[group][partition_index] < offset) n->acked[group][partition_index] = offset;
}

void group_history_fetched(struct group_history *n, uint32_t group, uint32_t partition_index,
                           int64_t offset, int64_t acked, const char *who)
{
    n->fetches++;
    if (offset < acked) {
        sim_violation(n->sim,
                      "[back] %s fetched committed offset %lld for partition %u of group g%u, but "
                      "%lld was acknowledged",
                      who, (long long)offset, partition_index, group, (long long)acked);
    } else if (offset > n->tried[group][partition_index]) {
        sim_violation(n->sim,
                      "[invented] %s fetched offset %lld for partition %u of group g%u, which no "
                      "member committed",
                      who, (long long)offset, partition_index, group);
    }
}

void group_history_print(const struct group_history *n, FILE *to)
{
    (void)fprintf(
        to, "groups: %u partitions assigned, %llu commits acknowledged, %llu offsets fetched\n",
        n->count, (unsigned long long)n->commits, (unsigned long long)n->fetches);
}

void group_history_close(struct group_history *n)
{
    free(n->owners);
    *n = (struct group_history){0};
}
