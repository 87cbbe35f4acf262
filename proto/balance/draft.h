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

#include "proto/balance/planner.h"
#include "proto/balance/rank.h"

#define DRAFT_NONE UINT32_MAX

/* The weight of a replica or a leader in the two counts. Shares have fractions of it. */
#define DRAFT_ONE INT64_C(1024)

enum measure { MEASURE_REPLICAS, MEASURE_LEADERS, MEASURE_BYTES, MEASURE_TRAFFIC, MEASURE_COUNT };

/* Distances from a broker's share. Moves start beyond the outer band, and stop in the inner one. */
enum band { BAND_INNER, BAND_OUTER, BAND_COUNT };

struct weight {
    int64_t of[MEASURE_COUNT];
};

struct draft_dir {
    int64_t capacity_bytes; /* 0: unknown. */
    int64_t limit_bytes;
    int64_t margin_bytes;
    int64_t used_bytes;
    int64_t incoming_bytes;
    int64_t outgoing_bytes;
    bool is_closed;
    bool is_offline;
};

/* Indexes of partitions. It may have some twice, and some that have left the broker. */
struct draft_list {
    uint32_t count;
    uint32_t capacity;
    uint32_t cursor;
    uint32_t *items;
};

struct draft_broker {
    int32_t id;
    enum planner_state state;
    uint32_t rack;
    uint32_t replicas_max;
    uint32_t peak_count; /* Its replicas, with those that leave. */
    uint32_t dir_count;
    struct draft_dir *dirs;

    struct weight total;
    struct weight load; /* Without giants. */
    struct weight share;
    struct weight low[BAND_COUNT];
    struct weight high[BAND_COUNT];
    int sign; /* In a pass: 1 if it sheds load, -1 if it takes load, else 0. */

    struct draft_list all;
    struct draft_list loose; /* Those of `all` that may change the rack. */
};

/* Only its active brokers count. */
struct draft_rack {
    uint32_t size;
    struct weight load;
    struct weight share;
};

struct draft_topic {
    uint32_t first; /* Partition. */
    uint32_t count;
    uint32_t *holds; /* By broker. NULL for a small topic, whose partitions are visited instead. */
    uint32_t *leads;
    uint8_t *choices; /* By broker: the position of its rack in leader.racks. NULL: any rack. */
    bool owns_choices;
    uint8_t best_choice; /* Of the brokers that stay. */
};

struct draft_partition {
    uint16_t brokers[META_REPLICAS_MAX];
    uint8_t count;
    uint8_t origin_count;
    uint8_t giant_mask;   /* Bit m: it is too large to be evened out in measure m. */
    uint8_t copy_reason;  /* Of the first change of its brokers. */
    uint8_t order_reason; /* Of the first change of their order. */
    bool is_steady;       /* It is not fixed, and has a leader and all replicas in sync. */
    bool is_held;
    bool is_hot; /* A throttled copy would hardly catch up. */
    uint32_t topic;
    uint32_t sequence; /* Of its first change; 0: none. */
    int64_t size_bytes;
    int64_t in_rate;
    int64_t out_rate;
    uint16_t origin[META_REPLICAS_MAX];
    uint16_t dir_move_mask;          /* By slot of the origin: it moves within its broker. */
    uint8_t dirs[META_REPLICAS_MAX]; /* By slot of `brokers`. */
};

struct draft_candidate {
    int64_t weight;
    uint32_t partition;
};

struct draft {
    const struct planner_input *input;
    struct planner_plan *plan;
    uint32_t broker_count; /* Those of the input by ID, then the unknown ones. */
    uint32_t active_count;
    uint32_t rack_count;
    uint32_t active_rack_count;
    uint32_t live_rack_count; /* With an active or cordoned broker. */
    struct draft_broker *brokers;
    struct draft_rack *racks;
    struct draft_topic *topics;
    struct draft_partition *partitions;
    uint32_t *topic_scratch; /* By broker. */
    uint32_t stride;         /* Of draft_scattered(). */
    uint32_t change_count;
    uint32_t dir_move_capacity;
    bool has_lists;
    bool has_even_racks; /* Those with active brokers have equally many. */
    bool is_crowded;     /* No disk of an active broker is well below its limit. */
};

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

/* ---- space.c ---- */

/* How full a disk may become. */
enum space_need {
    SPACE_FITS,     /* For repairs. */
    SPACE_RELIEVES, /* It is known, and stays a margin below the limit. */
    SPACE_BALANCES, /* It stays two margins below, or is no fuller than the source. */
};

/* Whether `to` has the space for the replica in `slot`. */
bool space_allows(const struct draft *d, const struct draft_partition *p, uint32_t slot,
                  uint32_t to, enum space_need need);

/* False: `to` has no space for any replica of `from` that moves for balance. */
bool space_may_pass(const struct draft *d, uint32_t from, uint32_t to);

/* Returns the open directory with the most space below its limit, or PLANNER_NO_DIR. */
uint8_t space_best_dir(const struct draft_broker *b);

/* Whether a replica of this size takes the broker's best directory beyond its limit. */
bool space_is_full(const struct draft_broker *b, int64_t size_bytes);

/* The bytes that the directory has after all moves. */
static inline int64_t space_level(const struct draft_dir *dir)
{
    return dir->used_bytes + dir->incoming_bytes - dir->outgoing_bytes;
}

static inline bool space_is_over(const struct draft_dir *dir)
{
    return dir->capacity_bytes > 0 && space_level(dir) > dir->limit_bytes;
}

/* The bytes that it can take until it reaches the limit, if no replica leaves before. */
static inline int64_t space_room(const struct draft_dir *dir)
{
    return dir->limit_bytes - dir->used_bytes - dir->incoming_bytes;
}

#endif
