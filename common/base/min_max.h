/* min_max.h -- the lower and the higher of two offsets, times or counts. */
#ifndef COMMON_BASE_MIN_MAX_H
#define COMMON_BASE_MIN_MAX_H

#include <stdint.h>

static inline int64_t lower(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static inline int64_t higher(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static inline uint64_t lower_u64(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t higher_u64(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

#endif
