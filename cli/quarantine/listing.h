/* listing.h -- asks a broker for the entries of its quarantine. */
#ifndef CLI_QUARANTINE_LISTING_H
#define CLI_QUARANTINE_LISTING_H

#include "cli/client/admin.h"
#include "cli/health/copies.h"

/* A zeroed struct is empty. */
struct quarantine_listing {
    struct set_aside_array entries;
    int32_t log_count;       /* 0: the broker has no replica, and no former one is waiting. */
    const char *offline_dir; /* These two: a log directory that is not listed, or NULL. */
    const char *stale_dir;
    bool is_down; /* For the caller: the broker was not asked. */
};

/* Adds the broker's entries. False: a failure is recorded. */
bool quarantine_read(struct admin *a, struct pool *pool, int32_t broker,
                     struct quarantine_listing *out);

/* Prints the last copies of the listing on standard error, after `kind`. Returns their number. */
int32_t quarantine_print_last_copies(struct pool *pool, const struct quarantine_listing *l,
                                     const char *kind);

#endif
