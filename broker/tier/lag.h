/* lag.h -- since when the stable records of a log have waited for their upload. Pure. The result
 * may be too early, but is never too late. */
#ifndef BROKER_TIER_LAG_H
#define BROKER_TIER_LAG_H

#include <stdint.h>

#define UPLOAD_LAG_MARKS 8

/* A zeroed struct has seen no records. */
struct upload_lag {
    struct {
        int64_t end;       /* The records from the previous mark up to this offset ... */
        uint64_t since_ms; /* ... became stable at this time or later. */
    } marks[UPLOAD_LAG_MARKS];
    uint32_t count;
    uint64_t changed_ms; /* When the log first changed after the last update; 0: it has not. */
};

/* The bucket has the records below `uploaded`, and those below `stable` wait. */
void upload_lag_update(struct upload_lag *lag, int64_t uploaded, int64_t stable, uint64_t now_ms);

/* Returns UINT64_MAX if no record waits. */
static inline uint64_t upload_lag_since_ms(const struct upload_lag *lag)
{
    return lag->count > 0 ? lag->marks[0].since_ms : UINT64_MAX;
}

#endif
