/* mistake.h -- what a mistake is, and what the phase offers to it. To add one, define its
 * `struct mistake_type` in a file of this directory, and add a row to MISTAKES in mistakes.h.
 *
 *   applies --> make ----- a few seconds -----> end ----- a few seconds -----> remedy, remedy, ...
 *
 * Other mistakes, their remedies and the nemesis act in between, and also while one of these
 * functions runs the world. So nothing that `make` has seen is certain later, and a pointer into an
 * image is valid only until the world runs.
 *
 * - Draw from m->prng. Announce to the ledger what a command asks to delete, what a restore or a
 *   copy inherits, and what a command's output reports as lost (ledger.h).
 * - The phase starts every node that is down, unless a fault or mistake_hold() holds it.
 * - run->oracles.committed_image follows the active controller, also when the metadata go back.
 * - A client that is opened in this phase stays. It must not use history.h.
 */
#ifndef TESTS_SIM_MISTAKES_MISTAKE_H
#define TESTS_SIM_MISTAKES_MISTAKE_H

#include "tests/sim/mistakes/mistakes.h"
#include "tests/sim/run.h"
#include "tests/sim/run_phases.h"

#define MISTAKE_HALTS_MAX 5
#define MISTAKE_COPY_PREFIX "k." /* Of the hosts of a copy of the cluster. */

struct mistake {
    const struct mistake_type *type;
    struct mistakes *phase;
    struct run *run;               /* The cluster in which it is made. */
    struct mistake_counts *counts; /* A remedy counts itself here. */
    struct prng prng;
    void *state; /* type->state_size bytes, zeroed before `make`. */
};

/* Only `make` is required. */
struct mistake_type {
    size_t state_size;
    /* Returns whether it can be made now. It changes nothing. */
    bool (*applies)(const struct mistake *m);
    /* It may run the world. Returns false if it has given up and left nothing to end or remedy. */
    bool (*make)(struct mistake *m);
    /* Removes the cause: the disk is mounted again, the clock is set back. It is called once, and
     * must release the nodes that the mistake holds. */
    void (*end)(struct mistake *m);
    /* Does what the manual says. It is called a few times a second until the phase ends, because
     * another mistake may undo its work. Returns NULL if nothing is left to do, or else what it
     * waits for, which [liveness] prints. It may run the world. */
    const char *(*remedy)(struct mistake *m);
    /* Frees what `state` points to. The world is closed by then. */
    void (*close)(struct mistake *m);
    /* `end` and `remedy` go on when the cluster is retired, because they concern another one. */
    bool outlives_cluster;
    /* A copy of the cluster has the damage, too. So `remedy` is also called with the copy as
     * m->run, and the same state. */
    bool is_inherited;
    /* Parts of the documented reasons for which a node may halt from `make` on. */
    const char *halts[MISTAKE_HALTS_MAX];
};

#define X(name) extern const struct mistake_type mistake_##name;
MISTAKES(X)
#undef X

/* Runs the world. Returns false on a violation. */
bool mistake_wait(struct mistake *m, uint64_t ms);

/* Kills the process. Neither the nemesis nor the phase starts it until it is released. A fault that
 * has begun earlier does, so prefer a node with busy == 0. */
void mistake_hold(struct cluster_node *n);
void mistake_release(struct cluster_node *n);
/* The same for all nodes. The cluster has no faults in between. */
void mistake_hold_all(struct run *r);
void mistake_release_all(struct run *r);

/* Draws a partition that the ledger follows, of a permanent topic. Returns NULL if there is none.
 */
const struct meta_topic *mistake_draw_partition(struct mistake *m, int32_t *number);

/* Returns the options of the run's first cluster. */
const struct cluster_options *mistake_options(const struct mistake *m);

/* Returns the server that has the cluster's bucket. */
struct sim_s3 *mistake_store(const struct mistake *m);
/* Ends its errors, delays and outages. */
void mistake_end_store_faults(const struct mistake *m);

/* Returns the cluster's client for moves (reassigner.h). */
struct client *mistake_reassigner(const struct mistake *m);

/* The writers end their transactions, and begin no others. `make` must resume them. */
void mistake_pause_writers(struct mistake *m, bool is_paused);

/* Returns the mirror between the two clusters of a run (standby.h); NULL: there is no such pair. */
struct standby *mistake_standby(const struct mistake *m);

/* A restore or a copy has started another cluster (run_open() with a peer, which the mistake owns).
 * From now on it has writers and a reader, gets mistakes, and must serve at the end. */
void mistake_add_cluster(struct mistake *m, struct run *r);
/* The cluster is given up. Its writers stop, nothing starts its nodes, and it need not serve. Its
 * disks still count as copies. Logs that live on elsewhere need ledger_inherit(). */
void mistake_retire_cluster(struct mistake *m, struct run *r);
bool mistake_is_retired(const struct mistake *m);
/* Returns whether m->run is a copy of a cluster. */
bool mistake_is_in_copy(const struct mistake *m);

/* ---- Remedies that several mistakes share (remedies.c). ---- */

/* While a partition has no leader, it calls remedy_ask_doctor() now and then. */
const char *remedy_recover_partitions(struct mistake *m);

/* Runs `jackdaw doctor`, and follows its advice on partitions, disks and transactions. Returns
 * NULL if nothing was to be done. The phase calls it, too, when the faults have ended. */
const char *remedy_ask_doctor(struct mistake *m);

/* If `log dump` finds damage in the directory, it stops the broker and runs `log repair`. */
void remedy_repair_log(struct mistake *m, struct cluster_node *n, const char *dir,
                       const char *topic);

/* Returns NULL if read_committed consumers can read all partitions to their ends. */
const char *remedy_find_open_transaction(struct run *r);

struct takeover {
    bool has_begun;
    bool keeps_bucket;
    bool accepts_loss; /* The command has asked for that. */
    bool waits_longer; /* Likewise. */
    uint64_t due_us;   /* Of the next command; 0: the cluster owns its bucket. */
};

/* The operator's memory, per cluster. */
struct remedies {
    uint64_t next_us; /* `doctor` does not run earlier. */
    bool has_chosen_copy;
    struct takeover takeover;
};

struct remedies *mistake_remedies(const struct mistake *m);

#endif
