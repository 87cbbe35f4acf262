/* recorder.h -- writes what the generators of a drawn run do into a schedule. Each step has `try`,
 * and follows a sleep up to its time. The nemesis of the run's first cluster owns the recorder. */
#ifndef TESTS_SIM_SCHEDULE_RECORDER_H
#define TESTS_SIM_SCHEDULE_RECORDER_H

#include "tests/sim/cluster/cluster.h"
#include "tests/sim/schedule/schedule.h"

struct recorder {
    struct schedule *to; /* NULL: nothing is recorded. */
    uint64_t last_us;    /* The time of the last step. */
};

/* A fault that a generator has drawn, or that a step names. */
struct fault_order {
    enum fault_kind kind;
    struct cluster_node *a;
    struct cluster_node *b; /* Or NULL. */
    uint64_t length_us;
    uint32_t draw; /* The seed of its details. */
};

void recorder_add_fault(struct recorder *r, const struct fault_order *order);
void recorder_add(struct recorder *r, uint64_t now_us, const struct step *step);
/* The faults go on after a pause. The later times count from now. */
void recorder_resume(struct recorder *r, uint64_t now_us);

/* FAULT_KIND_COUNT: such a node has none. */
enum fault_kind recorder_fault_of(enum verb verb, bool is_broker);

#endif
