/* space.h -- whether a broker's disks can take a replica. */
#ifndef PROTO_BALANCE_SPACE_H
#define PROTO_BALANCE_SPACE_H

#include "proto/balance/draft_state.h"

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
