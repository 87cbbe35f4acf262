/* raft_admit.h -- which responses count, given that one ID can run on several disks in turn.
 *
 * The core knows a peer only by its ID. The shell asks this function before RAFT_RECV, and drops a
 * message that is not admitted. It is pure, like the core. */
#ifndef CONTROLLER_RAFT_RAFT_ADMIT_H
#define CONTROLLER_RAFT_RAFT_ADMIT_H

#include "controller/raft/raft.h"

/* `disk` is that of the sender. `initial_disk` is the one that the sender had when the cluster was
 * created; it stands for that of a voter until the set names one. Either is all zero if unknown.
 * A grant of a vote or a pre-vote has the end of the sender's log in last_index and last_term. */
bool raft_admits(const struct raft *r, const struct raft_msg *m, const uint8_t *disk,
                 const uint8_t *initial_disk);

#endif
