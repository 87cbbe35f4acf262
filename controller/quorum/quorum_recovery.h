/* quorum_recovery.h -- recovers a quorum that has permanently lost its majority, from one
 * controller's disk.
 *
 *   Used by:  turn.c, when the node was started only for this (controller_options.recover).
 *             It runs on the controller's thread.
 *
 * The node does not listen. With CONTROLLER_RECOVER_PLAN it reads its directory, reports what a
 * recovery would result in, and stops. With CONTROLLER_RECOVER_DO it starts as the only voter, so
 * that Raft commits all entries of its log. It then makes the decision that it is the only voter,
 * and stops. Decisions that only the lost controllers had are lost. Therefore an operator has to
 * request the recovery, and metadata that the lost decisions may have changed is invalidated
 * (decide/quorum_recovery.h).
 */
#ifndef CONTROLLER_QUORUM_QUORUM_RECOVERY_H
#define CONTROLLER_QUORUM_QUORUM_RECOVERY_H

#include "common/text/strbuf.h"
#include "controller/state/internal.h"

/* The end of a plan. */
#define QUORUM_RECOVERY_AFTERWARDS                                                                 \
    "  afterwards: start this controller. Never start the others on their old log.dirs: empty\n"   \
    "    the directories, and add each controller with `jackdaw quorum add`\n"                     \
    "  brokers that have applied lost decisions exit when they connect: restart them. They\n"      \
    "    keep the directories of lost topics and moves, but do not serve them\n"                   \
    "  older limits of retention and compaction delete records. Brokers raise them to those in\n"  \
    "    their metadata.copy, and log that. If no broker has that file, check the settings with\n" \
    "    `jackdaw configs --bootstrap-controller` before you start the brokers\n"                  \
    "  each partition waits until all replicas report their log end offsets, then elects the\n"    \
    "    most up-to-date one. If a broker is permanently lost: `jackdaw partitions recover`\n"

/* Writes the state of the disk and the result of a recovery to c->report. False: the disk has
 * nothing to recover from, and the node has been halted. */
bool quorum_recovery_plan(struct controller *c, uint64_t term);

void quorum_recovery_report_brokers(struct strbuf *w, const struct meta_image *image);

/* The set of members with which Raft starts: this node alone. */
struct raft_membership quorum_recovery_membership(const struct controller *c);

/* Continues the recovery; called once per turn. True: it is complete and durable, and the node may
 * stop. */
bool quorum_recovery_run(struct controller *c);

#endif
