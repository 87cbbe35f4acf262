/* assignor.h -- the `simple` assignor of share groups. Pure except for memory allocation.
 *
 * With M members and P partitions, each partition gets ceil(M / P) members, and the numbers of
 * partitions of any two members differ by at most one. Within these rules, members keep their
 * partitions. */
#ifndef BROKER_GROUPS_SHARE_ASSIGNOR_H
#define BROKER_GROUPS_SHARE_ASSIGNOR_H

#include "broker/groups/consumer/part_set.h"

#define SHARE_ASSIGNOR_NAME "simple"

/* Zeroed except for `before` at the first call. */
struct share_assignee {
    const struct part_set *before;
    struct part_set after;
    uint32_t before_index; /* Earlier calls have used `before` up to here. */
    uint32_t count;        /* Its partitions in this call. */
};

/* Adds `parts` to the members' `after`. The partitions of a later call must sort after these. The
 * search for members begins at `first`, so that several calls do not favour the same ones. */
void share_assign(struct share_assignee *const *members, uint32_t member_count,
                  const struct part_set *parts, uint32_t first);

#endif
