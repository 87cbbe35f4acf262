/* idle_sessions.h -- the fetch sessions in which a partition is idle.
 *
 * The fetches of a session leave its idle partitions out (api/fetch_sessions.h). In their place,
 * the partition remembers the session's ID. Its next change creates a *notice* for each of these
 * sessions, and it forgets them. A needless notice is harmless, so a consumer's session that ends
 * does not unregister.
 *
 * The fetches of a follower's session count for its idle partitions (followers.h). So a partition
 * forgets such a session as soon as the follower lists or removes it, or falls silent. Runs on the
 * shard that owns the partition.
 */
#ifndef BROKER_PARTITION_STEPS_IDLE_SESSIONS_H
#define BROKER_PARTITION_STEPS_IDLE_SESSIONS_H

#include "broker/partition/state/types.h"

/* Beyond this, the oldest session gets a notice. */
#define IDLE_SESSIONS_MAX 64u

/* `follower` is NULL for a consumer. */
void idle_sessions_add(struct partition *p, int32_t session_id, struct follower_session *follower);

/* Forgets the session without a notice. */
void idle_sessions_remove(struct partition *p, int32_t session_id);

/* Forgets the sessions of followers that are silent or may join the ISR now, with a notice. */
void idle_sessions_expire(struct partition *p);

/* A follower that has left the ISR joins again only by a fetch that reaches the core. Its session
 * gets a notice when it is eligible. */
void idle_sessions_on_isr(struct partition *p);

/* Adds the notices to host->notices. With is_urgent, followers get a response at once. Returns
 * whether there was a session. The fetches that wait here no longer count as unchanged
 * (net/kept_fetches.h). */
bool idle_sessions_notify(struct partition *p, bool is_urgent);

void idle_sessions_close(struct partition *p);

#endif
