/* absences.h -- keeps brokers, racks, controllers, the bucket and clients away for longer than all
 * timers, and puts one host's clock far ahead. It has its own generator and schedule. run.c owns
 * it. In a run without absences, its functions do nothing.
 *
 * Absences come in *rounds*. Those of a round begin within a few seconds, and overlap. The first
 * round may have an *idle time*, in which all clients are away and no other fault begins.
 */
#ifndef TESTS_SIM_FAULTS_ABSENCES_H
#define TESTS_SIM_FAULTS_ABSENCES_H

#include <stdio.h>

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

struct absences;

/* The absence of one kind in the current round. */
struct absence {
    struct absences *all;
    enum absence_kind kind;
    uint64_t latest_us; /* If its node has another fault until then, it does not begin. */
    uint64_t count;     /* Of all rounds. */
};

struct absences {
    struct run *run; /* NULL: the run has no absences. */
    struct prng prng;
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
    uint64_t clock_count;
};

/* Before the nodes start. */
void absences_open(struct absences *a, struct run *r);
/* After the nemesis has been opened. */
void absences_begin(struct absences *a);
/* Runs the world until the current round is over, and may correct the clock. Returns false on a
 * violation. */
bool absences_end(struct absences *a);
void absences_print(const struct absences *a, FILE *to);
/* After the world has been closed. */
void absences_close(struct absences *a);

#endif
