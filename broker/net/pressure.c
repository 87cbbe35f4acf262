#include "broker/net/pressure.h"

#include "broker/net/request.h"
#include "common/base/canary.h"

#define RELIEF_MS 1000
#define POLL_MS 10 /* No event reports that a send queue has become shorter. */

static bool requests_are_full(const struct shard *s)
{
    return s->frame_bytes + s->kept_bytes > shard_frame_bytes_max(s);
}

static uint64_t backlog_bytes(const struct conn *c)
{
    uint64_t bytes = 0;
    const struct waiting_frame *w;
    TAILQ_FOREACH(w, &c->backlog, link) bytes += w->frame->size;
    return bytes;
}

static bool has_stopped_reading(struct shard *s, const struct conn *c)
{
    uint64_t unread_ms = env_now_ms(s->env) - conn_answered_ms(c, c->response_count);
    return env_queued_bytes(s->env, c->id) > 0 && unread_ms >= PRESSURE_UNREAD_MS;
}

static void relieve(struct shard *s)
{
    if (s->conn_count == 0) return;

    uint64_t responses_each = UINT64_MAX, requests_each = UINT64_MAX;
    if (!TAILQ_EMPTY(&s->deferred))
        responses_each = broker_shard_limit(s->options, MEMORY_RESPONSES) / s->conn_count;
    if (requests_are_full(s)) requests_each = shard_frame_bytes_max(s) / s->conn_count;
    uint32_t closed_count = 0;
    char example[ENV_ADDRESS_MAX];
    struct conn *c, *next;
    HASH_ITER(hh, s->conns, c, next)
    {
        if (c->replica_id >= 0) continue;
        conn_recall_fetches(s, c);
        if (!has_stopped_reading(s, c) || CANARY(unread_kept)) continue;
        if (env_queued_memory(s->env, c->id) <= responses_each && backlog_bytes(c) <= requests_each)
            continue;
        memcpy(example, c->address, sizeof example);
        closed_count++;
        conn_abort(s, c);
    }
    if (closed_count > 0)
        log_warn(s->env,
                 "connections with unread responses are closed: %u, such as from %s; other clients "
                 "wait for their memory (memory.max.bytes)",
                 closed_count, example);
}

uint64_t pressure_turn(struct shard *s)
{
    uint64_t now_ms = env_now_ms(s->env);
    bool holds = requests_are_full(s);
    env_hold_frames(s->env, holds);
    if (!holds && TAILQ_EMPTY(&s->starved) && TAILQ_EMPTY(&s->deferred)) {
        s->relief_due_ms = 0;
        return ENV_NEVER;
    }
    if (s->relief_due_ms == 0) s->relief_due_ms = now_ms + RELIEF_MS;
    if (s->relief_due_ms > now_ms)
        return TAILQ_EMPTY(&s->deferred) ? s->relief_due_ms : now_ms + POLL_MS;

    s->relief_due_ms = now_ms + RELIEF_MS;
    relieve(s);
    return now_ms;
}
