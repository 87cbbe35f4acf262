#include "broker/api/fetch_sessions.h"

#include <stdlib.h>
#include <string.h>

#include "broker/net/request.h"
#include "common/base/check.h"
#include "common/base/hash_table.h"

/* min.incremental.fetch.session.eviction.ms */
#define UNUSED_MS (2 * 60 * 1000)
#define IDLE_MAX_MS 60000
#define DUE_MAX 512 /* Partitions that one fetch activates after IDLE_MAX_MS. */

uint32_t fetch_session_shard(int32_t id)
{
    return (uint32_t)id % RPC_SHARDS_MAX + 1;
}

struct fetch_session *fetch_session_peek(struct shard *s, int32_t id)
{
    struct fetch_session *found = NULL;
    HASH_FIND_INT(s->sessions, &id, found);
    return found;
}

struct fetch_session *fetch_session_find(struct shard *s, int32_t id, uint64_t now_ms)
{
    struct fetch_session *found = fetch_session_peek(s, id);
    if (found == NULL) return NULL;

    /* Move it to the end of the LRU order. */
    HASH_DEL(s->sessions, found);
    HASH_ADD_INT(s->sessions, id, found);
    found->used_ms = now_ms;
    return found;
}

/* It has returned no records for long, so it precedes those that have. */
static void activate(struct fetch_session *session, struct fetch_part *part)
{
    if (!part->is_idle) return;
    part->is_idle = false;
    TAILQ_REMOVE(&session->idle, part, link);
    TAILQ_INSERT_HEAD(&session->active, part, link);
    session->active_count++;
}

static void add_last(struct fetch_session *session, struct fetch_part *part, bool is_idle)
{
    part->is_idle = is_idle;
    if (is_idle) {
        part->idle_since_ms = session->used_ms;
        TAILQ_INSERT_TAIL(&session->idle, part, link);
    } else {
        TAILQ_INSERT_TAIL(&session->active, part, link);
        session->active_count++;
    }
}

static void unlink_part(struct fetch_session *session, struct fetch_part *part)
{
    if (part->is_idle) {
        TAILQ_REMOVE(&session->idle, part, link);
    } else {
        TAILQ_REMOVE(&session->active, part, link);
        session->active_count--;
    }
}

static void free_part(struct shard *s, struct fetch_session *session, struct fetch_part *part)
{
    CHECK(s->session_part_count > 0);

    s->session_part_count--;
    unlink_part(session, part);
    HASH_DEL(session->parts, part);
    free(part->name);
    free(part);
}

void fetch_session_close(struct shard *s, struct fetch_session *session)
{
    struct fetch_part *part, *next;
    HASH_ITER(hh, session->parts, part, next) free_part(s, session, part);
    HASH_DEL(s->sessions, session);
    s->session_count--;
    free(session->principal);
    free(session);
}

void fetch_sessions_close_all(struct shard *s)
{
    struct fetch_session *session, *next;
    HASH_ITER(hh, s->sessions, session, next) fetch_session_close(s, session);
}

/* Evicts the least recently used client session, or a follower's if there is no other. An active
 * client session is evicted only for a follower. An active follower session is never evicted. */
static bool evict(struct shard *s, bool for_replica, uint64_t now_ms)
{
    struct fetch_session *session = s->sessions;
    while (session != NULL && session->is_replica) session = session->hh.next;
    if (session == NULL) session = s->sessions;
    if (session == NULL) return false;

    bool is_unused = now_ms - session->used_ms >= UNUSED_MS;
    if (!is_unused && (session->is_replica || !for_replica)) return false;
    fetch_session_close(s, session);
    return true;
}

struct fetch_session *fetch_session_new(struct shard *s, bool is_replica, uint64_t now_ms)
{
    /* A follower leaves its session behind whenever it closes a connection. */
    struct fetch_session *old, *next;
    HASH_ITER(hh, s->sessions, old, next)
    {
        bool is_unused = now_ms - old->used_ms >= UNUSED_MS;
        if (!is_unused && !is_replica) break;
        if (!old->is_replica) continue;
        if (is_unused || (old->conn != 0 && conn_find(s, old->conn) == NULL))
            fetch_session_close(s, old);
    }
    bool is_full = s->session_count >= s->options->fetch_sessions_max;
    if (is_full && !evict(s, is_replica, now_ms) && !is_replica) return NULL;

    struct fetch_session *session = calloc(1, sizeof *session);
    CHECK(session != NULL);
    struct fetch_session *taken = NULL;
    do {
        /* The ID encodes the shard, so that a client that reconnects to another shard does not
         * match a session there. */
        uint32_t drawn = (uint32_t)prng_range(&s->prng, 1, INT32_MAX / (RPC_SHARDS_MAX + 1));
        session->id = (int32_t)(drawn * RPC_SHARDS_MAX + s->number - 1);
        HASH_FIND_INT(s->sessions, &session->id, taken);
    } while (taken != NULL);
    TAILQ_INIT(&session->active);
    TAILQ_INIT(&session->idle);
    session->epoch = 1;
    session->is_replica = is_replica;
    session->used_ms = now_ms;
    HASH_ADD_INT(s->sessions, id, session);
    s->session_count++;
    return session;
}

struct fetch_part *fetch_session_find_part(struct fetch_session *session, struct uuid topic_id,
                                           int32_t partition)
{
    struct fetch_part_key key = {.topic_id = topic_id, .partition = partition};
    struct fetch_part *found = NULL;
    HASH_FIND(hh, session->parts, &key, sizeof key, found);
    return found;
}

static bool has_name(const struct fetch_part *part, struct slice name)
{
    return part->name != NULL && name.data != NULL && slice_equal(slice_of_text(part->name), name);
}

/* Unknown topics all have the ID zero, so they are compared by name. */
static struct fetch_part *find_part(struct fetch_session *session, struct uuid topic_id,
                                    struct slice name, int32_t partition)
{
    if (!uuid_is_zero(topic_id) || name.size == 0) {
        return fetch_session_find_part(session, topic_id, partition);
    }
    struct fetch_part *part, *next;
    HASH_ITER(hh, session->parts, part, next)
    {
        if (part->key.partition == partition && has_name(part, name)) return part;
    }
    return NULL;
}

static struct uuid id_of_name(const struct shard *s, const char *name)
{
    const struct meta_topic *topic = meta_topic_by_name(&s->image, slice_of_text(name));
    return topic != NULL ? topic->id : (struct uuid){0};
}

void fetch_session_resolve_names(const struct shard *s, struct fetch_session *session)
{
    if (session->image_index == s->image.index) return;
    session->image_index = s->image.index;
    /* No ACL of a topic applies to a follower. */
    if (session->is_replica && session->has_ids) return;

    /* An entry with a new ID moves to the end. The loop visits it again and skips it. */
    struct fetch_part *part, *next;
    HASH_ITER(hh, session->parts, part, next)
    {
        activate(session, part);
        if (part->name == NULL) continue;
        struct uuid id = id_of_name(s, part->name);
        if (uuid_equal(id, part->key.topic_id)) continue;
        HASH_DEL(session->parts, part);
        part->key.topic_id = id;
        part->reported_watermark = -1;
        part->reported_stable = -1;
        part->reported_start = -1;
        HASH_ADD(hh, session->parts, key, sizeof part->key, part);
    }
}

/* Evicts sessions of other clients, least recently used first, until one more partition fits.
 * Followers are exempt: the replicas on this broker bound their sessions. */
static bool evict_for_part(struct shard *s, const struct fetch_session *session)
{
    if (session->is_replica) return true;
    while (s->session_part_count >= s->options->fetch_session_parts_max) {
        struct fetch_session *old = s->sessions;
        while (old != NULL && (old == session || old->is_replica)) old = old->hh.next;
        if (old == NULL) return false;
        fetch_session_close(s, old);
    }
    return true;
}

struct fetch_part *fetch_session_part(struct shard *s, struct fetch_session *session,
                                      struct uuid topic_id, struct slice name, int32_t partition)
{
    struct fetch_part *part = find_part(session, topic_id, name, partition);
    if (part != NULL) {
        activate(session, part);
        return part;
    }
    if (!evict_for_part(s, session)) return NULL;

    s->session_part_count++;
    part = calloc(1, sizeof *part);
    CHECK(part != NULL);
    part->key = (struct fetch_part_key){.topic_id = topic_id, .partition = partition};
    part->reported_watermark = -1;
    part->reported_stable = -1;
    part->reported_start = -1;
    if (name.size > 0) {
        part->name = strndup((const char *)name.data, name.size);
        CHECK(part->name != NULL);
    }
    HASH_ADD(hh, session->parts, key, sizeof part->key, part);
    HASH_KEEP_SPARSE(session->parts);
    add_last(session, part, false);
    return part;
}

void fetch_session_activate_all(struct fetch_session *session)
{
    while (!TAILQ_EMPTY(&session->idle)) activate(session, TAILQ_FIRST(&session->idle));
}

void fetch_session_activate_due(struct fetch_session *session)
{
    for (uint32_t i = 0; i < DUE_MAX && !TAILQ_EMPTY(&session->idle); i++) {
        struct fetch_part *part = TAILQ_FIRST(&session->idle);
        bool is_due = session->used_ms - part->idle_since_ms >= IDLE_MAX_MS;
        if (!is_due && session->active_count > 0) return;
        activate(session, part);
    }
}

bool fetch_session_on_notice(struct fetch_session *session, const struct fetch_notice *notice)
{
    struct fetch_part *part = fetch_session_find_part(session, notice->topic_id, notice->partition);
    if (part == NULL) return false;

    bool was_idle = part->is_idle;
    part->has_notice = true;
    activate(session, part);
    session->lacks_partition |= was_idle;
    session->is_urgent |= was_idle && notice->is_urgent && session->is_replica;
    return was_idle;
}

void fetch_session_on_result(struct fetch_session *session, struct fetch_part *part,
                             const struct fetch_part_result *result)
{
    bool is_overtaken = result->fetch_number < part->result_number;
    /* After an error, a follower ignores the responses in flight. */
    if (is_overtaken && !result->has_error) return;

    if (!is_overtaken) part->result_number = result->fetch_number;
    if (result->is_included) {
        part->reported_watermark = result->has_error ? -1 : result->watermark;
        part->reported_stable = result->has_error ? -1 : result->stable;
        part->reported_start = result->has_error ? -1 : result->start;
    }
    if (result->has_records) {
        unlink_part(session, part);
        add_last(session, part, false);
        return;
    }
    if (!result->may_be_idle || result->has_error) return;
    /* A notice can overtake the result that it outdates. */
    if (part->has_notice || part->is_idle || session->active_count == 1) return;
    unlink_part(session, part);
    add_last(session, part, true);
}

void fetch_session_drop_part(struct shard *s, struct fetch_session *session, struct uuid topic_id,
                             struct slice name, int32_t partition)
{
    struct fetch_part *part = find_part(session, topic_id, name, partition);
    if (part != NULL) free_part(s, session, part);
}
