/* passes.h -- checks what the reader gets. A *pass* reads one log from its start, from one leader
 * in one epoch. Only reader.c uses it. */
#ifndef TESTS_SIM_LEDGER_PASSES_H
#define TESTS_SIM_LEDGER_PASSES_H

#include "tests/sim/ledger/ledger_state.h"

struct pass {
    struct ledger_log *log; /* NULL: there is none. */
    uint64_t number;
    int32_t leader;
    int32_t leader_epoch;
    uint64_t began_us;
    int64_t position;
    bool is_final; /* The cluster is healthy, so the pass must find everything. */
};

struct pass pass_begin(struct ledger_log *log, int32_t leader, int32_t leader_epoch, bool is_final);

enum pass_delivery {
    PASS_DELIVERED,  /* With read_committed. */
    PASS_FILTERED,   /* As aborted. */
    PASS_UNFILTERED, /* With read_uncommitted. */
};

void pass_batch(struct pass *p, struct slice batch, const struct record_batch_header *header,
                enum pass_delivery delivery);
/* It has reached the end. */
void pass_end(struct pass *p);

/* After the final passes: checks the logs that the cluster no longer has, and earlier gaps. */
void passes_conclude(struct cluster *c);

#endif
