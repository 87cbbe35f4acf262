/* link_faults.h -- cuts, delays and resets the connections between the brokers of two clusters. */
#ifndef TESTS_SIM_MIRROR_LINK_FAULTS_H
#define TESTS_SIM_MIRROR_LINK_FAULTS_H

#include "tests/sim/mirror/mirror_history.h"

struct link_faults {
    struct cluster *clusters[2];
    struct mirror_counts *counts;
    struct prng prng;
    bool is_on;
    bool is_cut;     /* All links are down, whatever other faults end. */
    uint64_t end_us; /* Of the current fault; 0: none. */
    uint64_t next_us;
};

/* Starts the schedule. It injects faults while `is_on`. */
void link_faults_open(struct link_faults *f, struct cluster *a, struct cluster *b,
                      struct mirror_counts *counts);
void link_faults_cut(struct link_faults *f, bool is_cut);

#endif
