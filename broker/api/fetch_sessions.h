/* fetch_sessions.h -- the cache of incremental fetch sessions (KIP-227).
 *
 * A session stores, per partition, the last fetch position and the last reported offsets. The Fetch
 * handler calls these functions. Each shard owns its sessions; a client that reconnects to another
 * shard starts a new one.
 *
 * The cache holds fetch_sessions_max sessions with fetch_session_parts_max partitions in total. A
 * new client session evicts only an idle one, so that active clients do not evict each other.
 */
#ifndef BROKER_API_FETCH_SESSIONS_H
#define BROKER_API_FETCH_SESSIONS_H

#include "broker/state/state.h"

struct fetch_part_key {
    struct uuid topic_id;
    int32_t partition;
};

struct fetch_part {
    struct fetch_part_key key; /* Zero id: a topic not known (yet); `name` says which. */
    char *name; /* Owned; NULL where the request gave an id. */
    int32_t leader_epoch;
    int32_t last_epoch;
    int64_t offset;
    int64_t log_start;
    int64_t cleaned;
    uint32_t max_bytes;
    int64_t reported_watermark; /* -1: nothing yet. */
    int64_t reported_stable;
    int64_t reported_start;
    UT_hash_handle hh; /* In insertion order, which is the response order. */
};

struct fetch_session {
    int32_t id;
    int32_t epoch; /* The next expected epoch. */
    bool is_replica;
    bool has_ids;    /* Its requests name topics by ID. */
    char *principal; /* Owned. Nobody else can use or close the session. */
    uint64_t used_ms;
    uint64_t image_index; /* The metadata index at which the topic IDs were resolved. */
    struct fetch_part *parts;
    UT_hash_handle hh;
};

/* NULL: no such session. Counts as use. */
struct fetch_session *fetch_session_find(struct shard *s, int32_t id, uint64_t now_ms);
/* Returns NULL if the cache is full of active sessions. A follower always gets a session. */
struct fetch_session *fetch_session_new(struct shard *s, bool is_replica, uint64_t now_ms);
void fetch_session_close(struct shard *s, struct fetch_session *session);
void fetch_sessions_close_all(struct shard *s);

/* Finds or adds a partition. `name` may be absent. Returns NULL if the cache is full. */
struct fetch_part *fetch_session_part(struct shard *s, struct fetch_session *session,
                                      struct uuid topic_id, struct slice name, int32_t partition);
struct fetch_part *fetch_session_find_part(struct fetch_session *session, struct uuid topic_id,
                                           int32_t partition);
void fetch_session_drop_part(struct shard *s, struct fetch_session *session, struct uuid topic_id,
                             struct slice name, int32_t partition);

/* Resolves topic names again, because a topic may have been created or recreated. Call it before
 * each request. */
void fetch_session_resolve_names(const struct shard *s, struct fetch_session *session);

/* Moves a partition that has returned records to the end of the order. */
void fetch_session_move_to_end(struct fetch_session *session, struct fetch_part *part);

#endif
