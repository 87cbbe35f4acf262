/* draft.h -- the cluster as it will be after the moves planned so far. Only for the files of the
 * planner. Brokers and racks are indexes here, and a slot is a position in a list of replicas.
 *
 * Invariants:
 *   1. A broker's loads are the sums over the replicas that it has in the draft.
 *   2. Only the difference between a partition's origin and its draft becomes a move. A replica
 *      that moves twice is copied once, and one that returns is not copied.
 *   3. Space and memory that a move frees are never given to another move.
 */
#ifndef PROTO_BALANCE_DRAFT_H
#define PROTO_BALANCE_DRAFT_H

#include "proto/balance/space.h"

/* ---- draft_open.c ---- */

void draft_init(struct draft *d, const struct planner_input *input, struct planner_plan *plan);
void draft_close(struct draft *d);

/* ---- draft.c ---- */

/* Puts `to` in a slot. The slot after the last one adds a replica; DRAFT_NONE removes one. */
void draft_replace(struct draft *d, struct draft_partition *p, uint32_t slot, uint32_t to,
                   enum meta_move_reason reason);

/* Moves the replica in `slot` to the earlier slot `to`. */
void draft_promote(struct draft *d, struct draft_partition *p, uint32_t slot, uint32_t to,
                   enum meta_move_reason reason);

/* Whether `to` can get a replica of the partition, apart from racks and disks. */
bool draft_accepts(const struct draft *d, const struct draft_partition *p, uint32_t slot,
                   uint32_t to);

/* Whether the replica can move to `to` for balance, without harm to racks, disks or leader.racks.
 */
bool draft_may_move(const struct draft *d, const struct draft_partition *p, uint32_t slot,
                    uint32_t to);

/* Whether the replica can become the preferred leader for balance. */
bool draft_may_lead(const struct draft *d, const struct draft_partition *p, uint32_t slot);

/* Adds the partition to the loads (1), or subtracts it (-1). */
void draft_count(struct draft *d, const struct draft_partition *p, int sign);

/* Sets `is_steady`. */
void draft_assess(const struct draft *d, struct draft_partition *p);

/* Fills the lists of the brokers, unless `has_lists` is set. */
void draft_list(struct draft *d);

uint32_t draft_topic_count(const struct draft *d, uint32_t topic, uint32_t broker, bool leads);

/* Returns how much more even the topic becomes if one of its replicas or leaderships moves, from
 * -DRAFT_ONE to DRAFT_ONE. It is relative, so that small topics spread as early as large ones. */
int64_t draft_topic_gain(const struct draft *d, uint32_t topic, uint32_t from, uint32_t to,
                         bool leads);

/* Returns the topic's replicas by broker. Valid until the next call or change. */
const uint32_t *draft_topic_holds(const struct draft *d, uint32_t topic);

/* The heaviest first. */
void draft_sort(struct draft_candidate *candidates, uint32_t count);

/* Returns zeroed memory, also for a count of 0. */
void *draft_alloc(size_t count, size_t size);

static inline const struct planner_partition *draft_given(const struct draft *d,
                                                          const struct draft_partition *p)
{
    return &d->input->partitions[p - d->partitions];
}

/* Returns the partition after `index` in an order that mixes the topics. It begins with 0. */
static inline uint32_t draft_scattered(const struct draft *d, uint32_t index)
{
    index += d->stride;
    return index >= d->input->partition_count ? index - d->input->partition_count : index;
}

static inline uint32_t draft_slot(const struct draft_partition *p, uint32_t broker)
{
    for (uint32_t i = 0; i < p->count; i++) {
        if (p->brokers[i] == broker) return i;
    }
    return DRAFT_NONE;
}

static inline uint32_t draft_origin_slot(const struct draft_partition *p, uint32_t broker)
{
    for (uint32_t i = 0; i < p->origin_count; i++) {
        if (p->origin[i] == broker) return i;
    }
    return DRAFT_NONE;
}

/* Returns the directory of a replica for which the input has `dir`. */
static inline uint8_t draft_known_dir(const struct draft_broker *b, uint8_t dir)
{
    return b->dir_count == 1 ? 0 : dir < b->dir_count ? dir : PLANNER_NO_DIR;
}

static inline bool draft_is_added(const struct draft_partition *p, uint32_t slot)
{
    return draft_origin_slot(p, p->brokers[slot]) == DRAFT_NONE;
}

/* Returns the replicas in the rack of `broker`, without the one in the slot `except`. */
static inline uint32_t draft_rack_used(const struct draft *d, const struct draft_partition *p,
                                       uint32_t broker, uint32_t except)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->count; i++)
        count += i != except && d->brokers[p->brokers[i]].rack == d->brokers[broker].rack;
    return count;
}

static inline uint8_t draft_choice(const struct draft *d, const struct draft_partition *p,
                                   uint32_t broker)
{
    const uint8_t *choices = d->topics[p->topic].choices;
    return choices == NULL ? RANK_UNLISTED : choices[broker];
}

/* What the preferred leader has in addition to a follower. */
static inline struct weight draft_leader_weight(const struct draft_partition *p)
{
    return (struct weight){{0, DRAFT_ONE, 0, p->out_rate + p->in_rate * (p->count - 1)}};
}

static inline struct weight draft_weight(const struct draft_partition *p, uint32_t slot)
{
    struct weight w = slot == 0 ? draft_leader_weight(p) : (struct weight){{0}};
    w.of[MEASURE_REPLICAS] = DRAFT_ONE;
    w.of[MEASURE_BYTES] = p->size_bytes;
    w.of[MEASURE_TRAFFIC] += p->in_rate;
    return w;
}

static inline bool draft_is_giant(const struct draft_partition *p, enum measure m)
{
    return (p->giant_mask >> m & 1) != 0;
}

#endif
