/* mirror_history_state.h -- the state of mirror_history.h, which the whole directory reads. */
#ifndef TESTS_SIM_MIRROR_MIRROR_HISTORY_STATE_H
#define TESTS_SIM_MIRROR_MIRROR_HISTORY_STATE_H

#include "tests/sim/oracles/oracles_state.h"

/* clang-format off */
#define MIRROR_COUNTS(X)                                                                       \
    X(batches_copied) X(compaction_gaps) X(starts_passed) X(link_faults) X(pauses) X(resumes)  \
    X(stops_deleted) X(stops_truncated) X(writes_refused) X(offsets_copied) X(offsets_kept)    \
    X(consumers_ahead) X(consumers_truncated) X(promotions) X(failovers) X(left_open)          \
    X(same_producer_ids) X(rewinds) X(tails_saved) X(absences) X(outages) X(recopies)          \
    X(lost_markers) X(gaps_counted)
/* clang-format on */

struct mirror_counts {
#define X(name) uint64_t name;
    MIRROR_COUNTS(X)
#undef X
};

struct mirror_history {
    struct oracles *own;
    struct oracles *source;
    struct mirror_counts *counts; /* Of both clusters. */
    uint32_t unclean_elections;   /* In this cluster. */
};

#endif
