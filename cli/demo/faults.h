/* faults.h -- the faults of --kill, on a local cluster. No step waits, so the producers go on.
 *
 *   CALM --pause_followers--> PAUSED --kill_leader--> KILLED --resume_followers--> RESUMED
 *        --start_victim--> STARTED --all replicas are in sync--> DONE
 *
 * Followers usually copy a record within a millisecond, so a kill alone seldom loses one. A paused
 * follower still gets the response to its last fetch, through its socket. The records after that
 * are only on the leader. The pause is shorter than replica.hang.time.max.ms, so the followers stay
 * in sync, and one is elected at once. If the leader has not got ahead by then, as after a stall,
 * start_over returns to CALM. */
#ifndef CLI_DEMO_FAULTS_H
#define CLI_DEMO_FAULTS_H

#include "cli/demo/types.h"

/* Returns whether the cluster allows the faults. Otherwise it prints why not. `is_new`: the topic
 * is yet to be created. */
bool faults_are_possible(const struct demo *d, bool is_new);

/* Takes the next step if it is due. False: a step has failed, and an error has been printed. */
bool faults_update(struct demo *d);

/* Resumes and starts the brokers that the faults have left paused or dead. Returns an exit status.
 */
int faults_undo(struct demo *d);

#endif
