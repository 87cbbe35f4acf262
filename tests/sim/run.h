/* run.h -- runs one seed, for main.c. A run owns a cluster, or two with a mirror, and their
 * clients. It has a safety phase with faults, a liveness phase in which each cluster must converge,
 * and a final check. */
#ifndef TESTS_SIM_RUN_H
#define TESTS_SIM_RUN_H

#include <stdio.h>

#include "tests/sim/clients/clients.h"
#include "tests/sim/faults/absences_state.h"
#include "tests/sim/ledger/ledger.h"
#include "tests/sim/mirror/mirror_history.h"
#include "tests/sim/mistakes/mistakes.h"
#include "tests/sim/schedule/schedule.h"
#include "tests/sim/schemas/schema_history.h"
#include "tests/sim/security/access_history.h"
#include "tests/sim/share/share_history.h"
#include "tests/sim/tiered/tier_history.h"

#define RUN_VIOLATION_SIZE 1024

struct run_result {
    char violation[RUN_VIOLATION_SIZE]; /* "": none. */
    uint64_t seed;
    uint64_t trace_hash;
    uint64_t simulated_ms;
    uint64_t sent0;  /* Records sent with acks=0, */
    uint64_t acked1; /* acknowledged with acks=1, */
    uint64_t acked;  /* with acks=1 or all. */
    uint64_t abandoned;
    uint64_t read;
    uint64_t follower_reads;
    uint64_t lost_explained;
    uint64_t leader_changes;
    uint64_t terms;
    uint64_t decisions;
    uint64_t faults[FAULT_KIND_COUNT];
    uint64_t actions[ACTION_COUNT]; /* Of the admin. */
    struct txn_counts txns;
    struct access_counts access;
    struct share_counts share;
    struct schema_counts schemas;
    struct tier_counts tiers;
    struct mirror_counts mirror;
    struct absence_counts absences;
    struct ledger_counts ledger;
    struct mistake_counts mistakes;
    struct sim_s3_counts store;
    struct sim_counts world;
};

/* Both may be NULL. */
struct run_steps {
    const struct schedule *schedule; /* Replaces the drawn faults of the first cluster. */
    struct schedule *record;         /* Gets the steps that take effect. */
};

/* Output streams; NULL disables one. */
struct run_print {
    FILE *out;   /* Options and client statistics. */
    FILE *logs;  /* The last lines of every node, if it fails. */
    FILE *failure_report; /* The failure report (failure_report.h). */
};

struct run_result run_seed(const struct cluster_options *options, struct run_steps steps,
                           const struct run_print *print);

/* Opens a further cluster in the world of `first`, and starts no node. The options need a `prefix`
 * and a `salt` of their own. Its brokers use the S3 server of `first`; of its own cluster.s3, only
 * the endpoint is set. The first run of the world owns and closes it. */
struct run *run_open_beside(struct run *first, const struct cluster_options *options);

/* Called when the code under test crashes: sets `violation` and prints the failure report. */
void run_report_crash(char *violation, size_t size, FILE *logs, FILE *failure_report);

#endif
