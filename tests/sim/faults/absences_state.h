/* absences_state.h -- the state of absences.c, which is a part of a run. */
#ifndef TESTS_SIM_FAULTS_ABSENCES_STATE_H
#define TESTS_SIM_FAULTS_ABSENCES_STATE_H

#include "tests/sim/clients/client.h"
#include "tests/sim/oracles/expiry.h"

/* clang-format off */
#define ABSENCE_KINDS(X)                                                                   \
    X(broker) X(rack) X(controller) X(bucket) X(consumer) X(member) X(share_member)        \
    X(producer) X(txn_producer)
/* clang-format on */

enum absence_kind {
#define X(name) ABSENCE_##name,
    ABSENCE_KINDS(X)
#undef X
        ABSENCE_KIND_COUNT
};

struct absence_counts {
    uint64_t kinds[ABSENCE_KIND_COUNT]; /* Absences that have begun. */
    uint64_t clock_jumps;
    uint64_t idle_times;
};

struct absences;

/* The absence of one kind in the current round. */
struct absence {
    struct absences *all;
    enum absence_kind kind;
    uint64_t latest_us; /* If its node has another fault until then, it does not begin. */
};

struct absences {
    struct run *run; /* NULL: the run has no absences. */
    struct prng prng;
    struct prng details; /* Of the absence that begins, ... */
    uint64_t length_us;  /* ... and its length. */
    struct absence kinds[ABSENCE_KIND_COUNT];
    uint64_t last_round_us; /* No round begins later. */
    uint64_t end_us;        /* Of the current round. */
    uint64_t idle_us;       /* The length of its idle time. */
    bool could_resume;      /* The nemesis, before the idle time. */
    bool is_over;
    struct client *mover;
    struct expiry expiry;
    struct cluster_node *clock_node; /* The only one whose clock is ever ahead; or NULL. */
    bool is_clock_ahead;
    struct absence_counts counts;
};

#endif
