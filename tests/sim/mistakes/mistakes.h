/* mistakes.h -- the mistakes phase, for run.c. It follows the final check, on the same clusters and
 * data, and goes beyond the guarantees. mistake.h says how to add a mistake.
 *
 * 1. cluster.is_past_guarantees is set. The clients of the earlier phases stop, and the oracles of
 *    oracles.h end. The ledger's go on (ledger.h). So do [crash], [halt] and [answers]. Those of
 *    unclean_elections.h begin.
 * 2. Writers and moves begin, and the nemesis resumes at a third of its rate.
 * 3. Two to four mistakes are made. Each lasts a while, and its remedy begins some time after that.
 *    They overlap.
 * 4. The faults end. The remedies go on until every partition has a leader and a complete ISR, and
 *    accepts records. The group must commit, and no transaction may stay open ([liveness]).
 * 5. The reader reads everything.
 */
#ifndef TESTS_SIM_MISTAKES_MISTAKES_H
#define TESTS_SIM_MISTAKES_MISTAKES_H

#include "tests/sim/cluster/cluster.h"

/* A row X(name) needs a `const struct mistake_type mistake_name`. The last one is not drawn like
 * the others: a run with cluster_options.unclean begins with it. */
/* clang-format off */
#define MISTAKES(X)     \
    X(source_lost) X(source_away) X(source_wiped) X(forgotten_producer) X(mirror_overtaken) \
    X(unequal_retention) X(planned_switch) \
    X(lost_objects)     \
    X(wrong_keys)       \
    X(lost_logs)        \
    X(lost_cluster)     \
    X(old_files)        \
    X(hasty_copy)       \
    X(moved_node)       \
    X(lost_disks)       \
    X(late_replica)     \
    X(unmounted_disks)  \
    X(old_disks)        \
    X(wrong_dirs)       \
    X(deleted_folders)  \
    X(failed_move)      \
    X(wrong_clock)      \
    X(flipped_bits)     \
    X(old_controllers)  \
    X(lost_controllers) \
    X(cluster_copy)     \
    X(power_failure)    \
    X(lagging_replicas)

#define REMEDIES(X)     \
    X(doctor) X(copy_taken_back) X(transaction_aborted) X(log_repair) \
    X(new_disk) \
    X(quorum_recovery)  \
    X(second_recovery)  \
    X(voter_added)      \
    X(copy_kept)        \
    X(mirror_failover) X(mirror_reversal) X(mirror_rewind) \
    X(mirror_accepted_gaps) X(mirror_verified) X(copied_again) \
    X(mirror_switch) X(killed_switch) X(cancelled_switch) \
    X(bucket_kept) X(killed_takeover) X(clone_owns_bucket) X(late_schema) \
    X(restore) X(accept_loss) X(takeover) X(trim) X(skip_download) X(open_abort) \
    X(unclean_election) X(automatic_election)

#define MISTAKE_COUNTS(X) MISTAKES(X) REMEDIES(X)

enum mistake_kind {
#define X(name) MISTAKE_##name,
    MISTAKES(X)
#undef X
    MISTAKE_KIND_COUNT
};

struct mistake_counts {
#define X(name) uint64_t name;
    MISTAKE_COUNTS(X)
#undef X
};
/* clang-format on */

_Static_assert(MISTAKE_KIND_COUNT <= 64, "cluster_options.mistake_kinds has a bit for each");

const char *mistake_name(enum mistake_kind kind);
enum mistake_kind mistake_find(const char *name); /* MISTAKE_KIND_COUNT: unknown. */

struct mistakes;

/* Runs the phase for the cluster and its peer, if the options have one. Returns false on a
 * violation. It sets r->mistakes. */
bool mistakes_run(struct run *r);

/* These accept NULL. */
bool mistakes_expect_halt(const struct mistakes *m, const char *why);
struct mistake_counts mistakes_counts(const struct mistakes *m);
void mistakes_print(const struct mistakes *m, FILE *to);
void mistakes_close(struct mistakes *m); /* After the world. */

#endif
