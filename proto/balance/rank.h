/* rank.h -- which broker gets a new replica. The planner and the placement share it. Pure. */
#ifndef PROTO_BALANCE_RANK_H
#define PROTO_BALANCE_RANK_H

#include "common/base/bytes.h"

#define RANK_UNLISTED UINT8_MAX

/* The first field that differs decides, and less is better. */
struct rank {
    uint32_t rack_used; /* Replicas of the partition in the broker's rack. */
    bool is_disk_full;
    uint8_t leader_rack;  /* From rank_leader_rack(), if the partition needs a replica there. */
    uint32_t topic_holds; /* Its replicas of the topic. */
    uint32_t rack_holds;  /* The replicas in its rack. They count per broker. */
    uint32_t rack_size;
    uint32_t holds;
};

/* Negative: `a` is better. */
static inline int rank_compare(const struct rank *a, const struct rank *b)
{
    if (a->rack_used != b->rack_used) return a->rack_used < b->rack_used ? -1 : 1;
    if (a->is_disk_full != b->is_disk_full) return b->is_disk_full ? -1 : 1;
    if (a->leader_rack != b->leader_rack) return a->leader_rack < b->leader_rack ? -1 : 1;
    if (a->topic_holds != b->topic_holds) return a->topic_holds < b->topic_holds ? -1 : 1;

    /* Half of the new replica counts, so that racks of different sizes take turns evenly. */
    uint64_t rack_a = (2 * (uint64_t)a->rack_holds + 1) * b->rack_size;
    uint64_t rack_b = (2 * (uint64_t)b->rack_holds + 1) * a->rack_size;
    if (rack_a != rack_b) return rack_a < rack_b ? -1 : 1;
    return (a->holds > b->holds) - (a->holds < b->holds);
}

/* Returns the position of `rack` in a value of leader.racks, or RANK_UNLISTED. */
uint8_t rank_leader_rack(struct slice leader_racks, const char *rack);

#endif
