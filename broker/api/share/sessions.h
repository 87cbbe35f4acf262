/* sessions.h -- share sessions: the partitions that a member fetches from this broker. A session
 * lives on the shard of its connection, and closes with it. Its records are then released. */
#ifndef BROKER_API_SHARE_SESSIONS_H
#define BROKER_API_SHARE_SESSIONS_H

#include "broker/api/share/types.h"

/* Returns the member's session, or NULL. */
struct share_session *share_session_find(struct shard *s, struct slice group, struct slice member);

/* Returns an empty session, or NULL at the limit. The one on this shard keeps its records. */
struct share_session *share_session_open(struct shard *s, struct conn *c, struct slice group,
                                         struct slice member);

/* The session's latest request has arrived on this connection. */
void share_session_attach(struct shard *s, struct share_session *session, struct conn *c);

/* Takes over `parts`. Returns false, and frees them, if the memory for sessions is used up. */
MUST_USE bool share_session_set_parts(struct shard *s, struct share_session *session,
                                      struct share_part *parts, uint32_t count);

/* Frees the session. Its waiting fetches get no records. The caller releases those that it has. */
void share_session_close(struct shard *s, struct share_session *session);

/* For the shard: the memory of its sessions; it closes, before its connections. */
uint64_t share_sessions_bytes(const struct shard *s);
void share_sessions_close(struct shard *s);

#endif
