/* standby.h -- the operator of the mirror between the two clusters of a run, in the mistakes phase.
 * Any mistake can stop a topic, so the phase itself calls standby_step(). The mistakes of mirrors.c
 * only set the stage.
 *
 *   NONE -> REVERSING -> COPYING -> FAILING_OVER -> PROMOTED -> REVERSING, with the roles swapped
 *                                              \--> ALONE, if the source is given up
 *   COPYING -> SWITCHING -> COPYING, with the roles swapped unless it is cancelled; or FAILING_OVER
 */
#ifndef TESTS_SIM_MISTAKES_STANDBY_H
#define TESTS_SIM_MISTAKES_STANDBY_H

#include "tests/sim/mistakes/mistakes.h"

enum standby_stage {
    STANDBY_ALONE, /* There is no second cluster. */
    STANDBY_NONE,  /* Both clusters accept writes. */
    STANDBY_REVERSING,
    STANDBY_COPYING,
    STANDBY_SWITCHING,
    STANDBY_FAILING_OVER,
    STANDBY_PROMOTED, /* The old source accepts writes, too, until `due_us`. */
};

struct switching {
    uint64_t began_us;
    uint64_t index; /* Of the metadata of `own` at that time. */
    uint32_t try_count;
    bool cancels;        /* After the first try, if that has promoted nothing. */
    bool is_undisturbed; /* No other mistake can have lost the fence, so [switch] applies. */
};

struct standby {
    enum standby_stage stage;
    struct run *own; /* It has the mirror. */
    struct run *source;
    const struct run *destroyed; /* No remedy can work there. NULL: none. */
    /* Where a failover has ended the rewind of a tiered topic, by `is_target`. NULL: none. */
    const struct run *ended_rewinds[2];
    bool is_source_retired;
    bool may_be_paused; /* By a mistake. */
    bool must_verify;   /* The writers have stopped. */
    bool may_lag;       /* A slow source need not keep up with its writers. */
    bool is_verified;
    char name[16];
    uint32_t name_count;
    char excluded[128];      /* The options of a reversal. */
    char repaired[256];      /* The topics of standby_on_repaired(), each between spaces. */
    uint64_t promoted_index; /* Topics that are promoted after it must rewind; 0: none. */
    uint64_t due_us;         /* Of the next command. */
    struct switching switching;
    struct prng prng;
    struct mistake_counts *counts;
    char waits_for[320];
};

/* Runs the next command, if one is due. Returns NULL if the mirror needs nothing and has caught up,
 * or else what it waits for. */
const char *standby_step(struct standby *s);

void standby_init(struct standby *s, struct run *first, struct mistake_counts *counts);
bool standby_has(const struct standby *s, const struct run *r);
void standby_on_retired(struct standby *s, const struct run *r);

/* `log repair` has given up records in one of the clusters. The other one keeps them, so `mirror
 * verify` rightly finds a difference. */
void standby_on_repaired(struct standby *s, const char *topic);

/* In STANDBY_NONE: `own` will rewind its topics, and follow the other cluster. */
void standby_begin_reversal(struct standby *s, struct run *own);

/* Returns how many offsets the mirror lacks that it must read through a small cache for the bucket
 * of its source. */
int64_t standby_slow_lag(const struct standby *s);

/* Returns the leader's high watermark, or -1. */
int64_t standby_end_of(struct run *r, const char *topic, uint32_t number);

/* ---- switch.c ---- */

/* In STANDBY_COPYING: `own` will take the writes, and the source will mirror it. */
void switch_begin(struct standby *s, bool cancels);
/* In STANDBY_SWITCHING, for standby_step(). */
const char *switch_step(struct standby *s);
/* In STANDBY_NONE: older metadata may have a fence, or lack the mirror that a fence was set for.
 * Returns NULL if there is no fence. */
const char *switch_lift_orphans(struct standby *s);
/* Returns whether a permanent topic has the fence of a switch. */
bool switch_has_fence(const struct run *r);

#endif
