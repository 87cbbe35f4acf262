/* voters.h -- decides whether this node may vote and, on the leader, changes the set of members.
 *
 * Members are added and removed one voter at a time (Raft thesis §4.1), and start as learners.
 *
 * A node with a new directory has no record of its earlier votes. It may belong to a new cluster,
 * or its disk may have been wiped. In the second case it must not vote before the log names its new
 * disk (raft.h, may_vote). The cluster is new if all initial voters, including this node, report
 * that they know of no cluster and no term: if a majority had been wiped, the others would know of
 * one. Before the node votes, it records in its directory that it may, and which disks have made
 * those reports. Until the log names the disks of the voters, only these disks count.
 *
 * A voter with an unknown disk recovers without an operator: the leader sees the new disk id in its
 * hello, removes the old disk from the set, and adds the new one as a learner. When the learner has
 * the log, it becomes a voter again.
 *
 * A learner without a disk id is *held*: it receives the log, but is not promoted. So `jackdaw
 * quorum replace` sees that a new controller works before it changes the voters.
 *
 * turn.c, admin.c and the quorum recovery call it on the controller's thread. */
#ifndef CONTROLLER_QUORUM_VOTERS_H
#define CONTROLLER_QUORUM_VOTERS_H

#include "controller/state/internal.h"

/* Records in the directory that this node may vote, if it has become allowed to. Called after the
 * events of each turn. */
void voters_maybe_enable_voting(struct controller *c);

/* That record is durable. */
void voters_on_may_vote_stored(struct controller *c);

/* On the leader: adds disk ids to the set, replaces wiped disks, and promotes learners that have
 * the log. */
void voters_reconcile(struct controller *c);
uint64_t voters_deadline_ms(const struct controller *c);

/* Make a decision that adds a learner, which becomes a voter automatically; that adds a held
 * learner; that releases one; or that removes a member. They return a Kafka error code, with a
 * message in the decision's arena. */
struct decision;
int16_t voters_add(struct controller *c, const struct node_voter *at, struct uuid disk,
                   struct decision *d, struct slice *why);
int16_t voters_hold(struct controller *c, const struct node_voter *at, struct decision *d,
                    struct slice *why);
int16_t voters_release(struct controller *c, uint32_t id, struct decision *d, struct slice *why);
int16_t voters_remove(struct controller *c, uint32_t id, struct uuid disk, struct decision *d,
                      struct slice *why);

/* Makes the decision that this node is the only voter (quorum_recovery.h). */
void voters_write_sole_voter(struct controller *c, struct decision *d);

/* Is the node still a learner, according to the committed metadata? */
bool voters_is_learner(const struct controller *c, uint32_t id);

#endif
