/* store_faults.h -- injects outages of the store, and damages objects for a while. It has its own
 * generator and schedule. run.c owns it. */
#ifndef TESTS_SIM_TIERED_STORE_FAULTS_H
#define TESTS_SIM_TIERED_STORE_FAULTS_H

#include "tests/sim/cluster/cluster.h"

struct store_faults {
    struct cluster *cluster;
    struct prng prng;
    bool is_held; /* The outage does not end by its schedule. */
    bool is_over;
    bool has_outage_timer;
    bool has_damage_timer;
};

void store_faults_begin(struct store_faults *f, struct cluster *cluster);

/* Begins or ends an outage for all brokers. */
void store_faults_hold(struct store_faults *f, bool is_down);

/* Repairs all objects, and ends all faults. If `stays_down`, an outage for all brokers follows,
 * until the next call. */
void store_faults_end(struct store_faults *f, bool stays_down);
/* Injects faults again. */
void store_faults_resume(struct store_faults *f);

#endif
