/* run.h -- runs one seed, for main.c. A run owns a cluster and its clients. It has a safety phase
 * with faults, a liveness phase in which the cluster must converge, and a final check. */
#ifndef TESTS_SIM_RUN_H
#define TESTS_SIM_RUN_H

#include <stdio.h>

#include "tests/sim/clients/clients.h"
#include "tests/sim/ledger/ledger.h"
#include "tests/sim/mirror/mirror_history.h"
#include "tests/sim/mistakes/mistakes.h"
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
    struct tier_counts tiers;
    struct mirror_counts mirror;
    struct ledger_counts ledger;
    struct mistake_counts mistakes;
    struct sim_s3_counts store;
    struct sim_counts world;
};

/* Output streams; NULL disables one. */
struct run_print {
    FILE *out;   /* Options and client statistics. */
    FILE *logs;  /* The last lines of every node, if it fails. */
    FILE *failure_report; /* The failure report (failure_report.h). */
};

struct run_result run_seed(const struct cluster_options *options, const struct run_print *print);

/* Called when the code under test crashes: sets `violation` and prints the failure report. */
void run_report_crash(char *violation, size_t size, FILE *logs, FILE *failure_report);

/* ---- The parts of run_seed(), which mirror/mirror_run.c arranges for two clusters. ---- */

/* Starts no node. With a `peer`, the cluster is in its world, and is closed after it. */
struct run *run_open(const struct cluster_options *options, struct run *peer);
void run_close(struct run *r);

/* The phases return false on a violation. */
bool run_start(struct run *r); /* Starts the nodes and all clients. */
/* Starts the clients that write records. */
void run_open_writers(struct run *r);
/* Ends the faults, waits for convergence, stops the writers, and checks the logs. */
bool run_finish(struct run *r);
/* Waits until all partitions have all replicas in sync, and all images are equal. */
bool run_await_health(struct run *r);
/* Returns what that would wait for now, or NULL. */
const char *run_find_unhealthy(struct run *r);

/* Also prints the clients, and the report of a failure. */
struct run_result run_conclude(struct run *r, const struct run_print *print);

#endif
