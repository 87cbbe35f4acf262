/* spanning.h -- finds the transactions that span the cut of a rewind, in our own log
 * (DESIGN 17.8). No producer state tells that if the cut is only in the bucket.
 *
 * The tail shows the producers that may have one. The log below the cut is then read backwards, in
 * growing windows, until each of them has a marker or a first batch.
 */
#ifndef BROKER_MIRROR_FETCH_SPANNING_H
#define BROKER_MIRROR_FETCH_SPANNING_H

#include "broker/partition/state/types.h"

enum spanning_state {
    SPANNING_GOES_ON, /* In a later turn. */
    SPANNING_WAITS,   /* The partition is marked as changed when it can advance. */
    SPANNING_DONE,
    SPANNING_FAILED /* Another search may succeed. */
};

struct spanning_result {
    enum spanning_state state;
    int64_t cut;
    int64_t first_offset; /* Of those transactions. The cut if there is none. */
    bool has_lost_batch;  /* The search has ended there, and may have missed some. */
};

struct spanning_search;

/* The owner closes it when the leader epoch ends. The other functions accept NULL. */
struct spanning_search *spanning_open(struct partition *p, int64_t cut);
void spanning_close(struct spanning_search *s);

void spanning_advance(struct spanning_search *s);

/* Without a search, that is SPANNING_DONE for the cut -1. */
struct spanning_result spanning_result_of(const struct spanning_search *s);

#endif
