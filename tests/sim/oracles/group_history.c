#include "tests/sim/oracles/group_history.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "tests/sim/oracles/true_time.h"

#define RESPONSE_MAX_US 10000000 /* Members wait no longer for the response to a commit. */

/* Forgets the group if it may have been deleted. */
static void maybe_expire(struct group_history *n, uint32_t group)
{
    if (!true_time_expires_groups(n->cluster)) return;
    uint64_t used_us =
        n->acked_us[group] > RESPONSE_MAX_US ? n->acked_us[group] - RESPONSE_MAX_US : 0;
    const char name[] = {'g', (char)('0' + group), '\0'};
    if (n->acked_us[group] > 0 && !true_time_expires_offsets(n->cluster, name, used_us)) return;

    uint32_t kept = 0;
    for (uint32_t i = 0; i < n->count; i++) {
        if (n->owners[i].group != group) n->owners[kept++] = n->owners[i];
    }
    n->count = kept;
    n->newest[group] = 0;
    n->acked_us[group] = 0;
    memset(n->acked[group], 0, sizeof n->acked[group]);
    memset(n->taken[group], 0, sizeof n->taken[group]);
}

void group_history_owner(struct group_history *n, uint32_t group, int32_t generation,
                         uint32_t partition_index, const char *who)
{
    CHECK(group < GROUPS_MAX);
    maybe_expire(n, group);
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
    maybe_expire(n, group);
    if (n->taken[group][partition_index] < epoch) n->taken[group][partition_index] = epoch;
}

void group_history_tried(struct group_history *n, uint32_t group, uint32_t partition_index,
                         int64_t offset)
{
    CHECK(partition_index < GROUP_PARTITIONS_MAX);
    maybe_expire(n, group);
    if (n->tried[group][partition_index] < offset) n->tried[group][partition_index] = offset;
}

void group_history_acked(struct group_history *n, uint32_t group, uint32_t partition_index,
                         int64_t offset)
{
    CHECK(offset <= n->tried[group][partition_index]);
    n->commits++;
    n->acked_us[group] = sim_now_us(n->sim);
    if (n->acked[group][partition_index] < offset) n->acked[group][partition_index] = offset;
}

void group_history_fetched(struct group_history *n, uint32_t group, uint32_t partition_index,
                           int64_t offset, int64_t acked, const char *who)
{
    n->fetches++;
    maybe_expire(n, group);
    if (acked > n->acked[group][partition_index]) acked = n->acked[group][partition_index];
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
