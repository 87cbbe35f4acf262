/* count.h -- an atomic counter that several threads change.
 *
 * It counts references to a buffer, or the bytes that several shards have ready for one request.
 * Only the counter is shared: the counted object is used by one thread at a time. */
#ifndef COMMON_BASE_COUNT_H
#define COMMON_BASE_COUNT_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct count {
    _Atomic uint64_t n;
};

static inline uint64_t count_get(const struct count *c)
{
    return atomic_load_explicit(&c->n, memory_order_acquire);
}

/* Only for a counter that no other thread can access yet. */
static inline void count_init(struct count *c, uint64_t n)
{
    atomic_init(&c->n, n);
}

static inline void count_set(struct count *c, uint64_t n)
{
    atomic_store_explicit(&c->n, n, memory_order_release);
}

/* Adds `difference` (two's complement if negative). Returns the new value. */
static inline uint64_t count_add(struct count *c, uint64_t difference)
{
    return atomic_fetch_add_explicit(&c->n, difference, memory_order_acq_rel) + difference;
}

/* For a counter that is a set of bits: adds some, and takes all. Both return the set before. */
static inline uint64_t count_add_bits(struct count *c, uint64_t bits)
{
    return atomic_fetch_or_explicit(&c->n, bits, memory_order_release);
}

static inline uint64_t count_take_bits(struct count *c)
{
    return count_get(c) == 0 ? 0 : atomic_exchange_explicit(&c->n, 0, memory_order_acquire);
}

/* Adds a reference. The caller must already hold one. */
static inline void count_up(struct count *c)
{
    (void)atomic_fetch_add_explicit(&c->n, 1, memory_order_relaxed);
}

/* Releases a reference. Returns true for the last one; all changes by the other holders are then
 * visible. */
static inline bool count_down(struct count *c)
{
    /* With a single reference, no other thread can add one, so no atomic write is needed. */
    if (count_get(c) == 1) return true;
    return atomic_fetch_sub_explicit(&c->n, 1, memory_order_acq_rel) == 1;
}

#endif
