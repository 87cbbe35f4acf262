/* throttle.h -- limits bytes per second: of replicas that catch up (KIP-73) or move, and of
 * compaction. Pure.
 *
 * The shard that owns a throttle uses it. Bytes are counted after they are sent, so the balance can
 * become negative. Then the throttle is closed until the balance is positive again.
 *
 * The throttles of all shards may draw on one *pool*. The rate then holds for their sum, whichever
 * shards have work. No shard waits for another: if the pool is in use, it goes on with its copy of
 * the balance, and reports its bytes with the next call.
 *
 *   (1) A throttle saves at most one second's worth of bytes; a pool, a quarter of that.
 *   (2) A closed pool opens with THROTTLE_STEP_MS's worth, so that its users send few, large parts.
 */
#ifndef BROKER_PARTITION_REPLICA_THROTTLE_H
#define BROKER_PARTITION_REPLICA_THROTTLE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/count.h"

#define THROTTLE_NONE UINT64_MAX
#define THROTTLE_STEP_MS 40

/* The pools of a broker. Users set the rates of the first four, and balancer_rate() is that of
 * the others. */
enum throttle_kind {
    THROTTLE_LEADING,   /* Bytes to followers that catch up. */
    THROTTLE_FOLLOWING, /* Bytes to replicas here that catch up. */
    THROTTLE_MOVING,    /* Moves between log directories. */
    THROTTLE_TIER_COPY, /* Uploads to the bucket. */
    THROTTLE_AUTO_LEADING,
    THROTTLE_AUTO_FOLLOWING,
    THROTTLE_AUTO_MOVING,
    THROTTLE_TIER_FETCH, /* Records from the bucket to clients; it has a setting. */
    THROTTLE_KINDS,
};

struct throttle_budget {
    int64_t balance; /* In thousandths of a byte, so that a millisecond adds a whole number. */
    uint64_t at_ms;  /* The time of the balance. */
    bool is_open;
};

/* Zeroed is empty. Only the shard that raises `users` to 1 accesses the other fields. */
struct throttle_pool {
    struct count users;
    uint64_t rate;
    struct throttle_budget budget;
};

/* A zeroed throttle allows nothing. */
struct throttle {
    uint64_t rate; /* Bytes per second; THROTTLE_NONE: no limit. */
    struct throttle_budget budget;
    struct throttle_pool *pool; /* NULL: none. */
    int64_t unreported;         /* The change of the balance that the pool does not have yet. */
};

/* Returns how many bytes may be sent now; 0: it is closed. The caller may exceed this by one
 * batch. */
uint64_t throttle_allowance(struct throttle *t, uint64_t now_ms);

static inline bool throttle_is_open(struct throttle *t, uint64_t now_ms)
{
    return throttle_allowance(t, now_ms) > 0;
}

void throttle_spend(struct throttle *t, uint64_t bytes, uint64_t now_ms);
/* Takes back bytes that were counted but not sent. */
void throttle_refund(struct throttle *t, uint64_t bytes, uint64_t now_ms);

/* Changes the rate. A negative balance remains. */
void throttle_set(struct throttle *t, uint64_t rate, uint64_t now_ms);

/* Returns the time at which the throttle opens; UINT64_MAX: never at this rate. */
uint64_t throttle_opens_ms(struct throttle *t, uint64_t now_ms);

/* Returns when a user of a closed pool tries again: soon after it opens, or the rate may have
 * changed. The time varies with `user`, so that the same one does not always come first. */
uint64_t throttle_retry_ms(struct throttle *t, uint64_t user, uint64_t now_ms);

#endif
