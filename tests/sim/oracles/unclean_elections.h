/* unclean_elections.h -- checks the elections that unclean.leader.election.enable causes, when the
 * active controller proposes them (DESIGN 6.16). For the mistakes phase; before it, [isr] allows
 * none. The ledger's oracles require the report of each loss, and the saved tails.
 *
 *   [unclean]  The setting is on for the topic. No live replica has a log that continues the
 *              elected one. The partition has waited for its other replicas, and longer after a
 *              start of the elected broker or a change of the controller.
 *   [offline]  A partition with the setting and a live replica gets a leader.
 */
#ifndef TESTS_SIM_ORACLES_UNCLEAN_ELECTIONS_H
#define TESTS_SIM_ORACLES_UNCLEAN_ELECTIONS_H

#include "tests/sim/cluster/cluster.h"

#define UNCLEAN_WATCHED_MAX 64

struct leaderless {
    struct uuid topic_id;
    int32_t number;
    int32_t leader_epoch;
    uint64_t since_us;
    struct id_set live;
    uint64_t due_for_us; /* For this time, the same live replicas could have been elected. */
};

/* A zeroed one is valid. It follows one term at a time. */
struct unclean_watch {
    uint64_t term;
    uint64_t index;
    uint64_t turn_us;
    int64_t broker_epochs[CLUSTER_BROKERS_MAX];
    uint64_t joined_us[CLUSTER_BROKERS_MAX]; /* Its registration, or the start of the term. */
    uint32_t count;
    struct leaderless partitions[UNCLEAN_WATCHED_MAX];
    uint64_t election_count;
};

struct partition;

/* Returns whether a log has the last record of another one, and later records. That record must be
 * in one of the epochs that the log reports: otherwise the controller cannot tell the later records
 * from a stale tail (best_log.h). If that record has expired and left no epoch, it must be below
 * the longer log's high watermark. */
bool log_continues(const struct partition *longer, const struct partition *shorter);

/* Returns whether a log has missed a mirror's rewind and ends above the cut, while `rewound` has
 * followed that rewind and reaches the cut. If it ends at the cut, it need not have recorded it. */
bool log_is_given_up(const struct partition *log, const struct partition *rewound);

/* After each turn of a controller. */
void unclean_elections_check(struct unclean_watch *w, const struct cluster_node *n);

/* Returns the time after which [offline] fails. */
uint64_t unclean_elections_limit_ms(const struct cluster *c);

#endif
