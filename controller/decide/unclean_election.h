/* unclean_election.h -- elects a replica that may lack committed records, on request or by the
 * setting unclean.leader.election.enable (DESIGN 6.16). Pure.
 *
 *   Used by:  elect_leaders_api.c, and the active controller for each report of a log end offset.
 *             Brokers repeat their reports each second, so an election needs no timer and no scan.
 *
 * Without a request, a partition waits
 *   - while a live replica is eligible (leader_recovery.h), or has not reported;
 *   - not at all if every replica has reported;
 *   - for restart_ms if brokers seem to restart, or if the best log is empty or a move's new copy;
 *   - otherwise for failure_ms.
 * Both times count from the first report, and begin again after a time without reports. A partition
 * that waits for an operator's work gets no such election: for a copy that is set aside, or for its
 * first leader after an import or a recovery of the quorum. */
#ifndef CONTROLLER_DECIDE_UNCLEAN_ELECTION_H
#define CONTROLLER_DECIDE_UNCLEAN_ELECTION_H

#include "controller/decide/leader_recovery.h"

struct unclean_wait {
    uint64_t now_ms;
    uint64_t failure_ms;
    uint64_t restart_ms;
    /* A broker of the partition has connected to this controller within restart_ms. */
    bool has_new_session;
};

/* Elects the live replica with the most up-to-date log, if the partition has waited long enough.
 * The topic must allow it. */
void decide_unclean_election(const struct meta_image *image, const struct log_ends *ends,
                             const struct meta_topic *topic, int32_t number,
                             const struct unclean_wait *wait, struct decision *d);

/* Returns whether the topic gets unclean elections without a request. */
bool topic_allows_unclean_election(const struct meta_image *image, const struct meta_topic *topic);

/* Makes that replica the leader of a partition that has none. Records that only other replicas
 * have are lost. */
void unclean_elect(const struct meta_image *image, const struct log_ends *ends,
                   const struct meta_topic *topic, int32_t number, int32_t id,
                   struct election election, struct decision *d);

#endif
