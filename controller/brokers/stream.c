#include "controller/brokers/stream.h"

#include "common/base/check.h"
#include "controller/net/conns.h"
#include "controller/quorum/snapshot.h"

static void begin_snapshot(struct controller *c, struct controller_conn *conn, bool is_current)
{
    struct cursor *at = &conn->cursor;
    CHECK(at->snapshot == NULL);
    at->snapshot = snapshot_share(c, is_current, &at->snapshot_index, &at->snapshot_term);
    at->snapshot_at = 0;
    log_info(c->env, "sending broker %u a snapshot of the metadata at %llu", conn->node_id,
             (unsigned long long)at->snapshot_index);
}

static void push_chunk(struct controller *c, struct controller_conn *conn)
{
    struct cursor *at = &conn->cursor;
    uint64_t size = at->snapshot->size - at->snapshot_at;
    if (size > RPC_CHUNK_MAX_BYTES) size = RPC_CHUNK_MAX_BYTES;

    struct rpc_msg msg = {.kind = RPC_SNAPSHOT_CHUNK};
    msg.snapshot_chunk.last_index = at->snapshot_index;
    msg.snapshot_chunk.last_term = at->snapshot_term;
    msg.snapshot_chunk.term = c->raft.vote.term;
    msg.snapshot_chunk.at = at->snapshot_at;
    msg.snapshot_chunk.total = at->snapshot->size;
    msg.snapshot_chunk.bytes = slice_of(at->snapshot->data + at->snapshot_at, size);
    send_msg(c, conn->id, &msg);

    at->snapshot_at += size;
    if (at->snapshot_at < at->snapshot->size) return;
    at->next_index = at->snapshot_index + 1;
    buf_unref(at->snapshot);
    at->snapshot = NULL;
}

/* Only committed entries are sent: others may still be replaced. */
static uint64_t push_end(const struct controller *c)
{
    if (CANARY(push_uncommitted)) return metalog_next(&c->log) - 1;
    return c->committed.index;
}

static void push_records(struct controller *c, struct controller_conn *conn)
{
    struct cursor *at = &conn->cursor;
    uint64_t last = metalog_last_within(&c->log, at->next_index, push_end(c), RPC_CHUNK_MAX_BYTES);
    struct buf *batches = metalog_join(&c->log, at->next_index, last);

    struct rpc_msg msg = {.kind = RPC_RECORDS};
    msg.records.term = c->raft.vote.term;
    msg.records.first_index = at->next_index;
    msg.records.commit_index = c->committed.index;
    msg.records.batches = buf_slice(batches);
    send_msg(c, conn->id, &msg);
    buf_unref(batches);
    at->next_index = last + 1;
    if (CANARY(push_skips)) at->next_index++;
}

void stream_push(struct controller *c, struct controller_conn *conn)
{
    struct cursor *at = &conn->cursor;
    if (at->next_index == 0) return; /* The broker has not sent its position yet. */
    while (env_queued_bytes(c->env, conn->id) < STREAM_QUEUE_MAX_BYTES) {
        if (at->snapshot == NULL && at->next_index < c->log.first_index)
            begin_snapshot(c, conn, false);
        if (at->snapshot != NULL)
            push_chunk(c, conn);
        else if (at->next_index <= push_end(c))
            push_records(c, conn);
        else
            return;
    }
}

void stream_push_all(struct controller *c)
{
    for (struct controller_conn *conn = c->conns; conn != NULL; conn = conn->hh.next) {
        if (conn->kind == CONN_STREAM) stream_push(c, conn);
    }
}

void stream_on_follow(struct controller *c, struct controller_conn *conn, const struct rpc_msg *msg)
{
    uint64_t index = msg->follow.applied_index;
    uint64_t term = msg->follow.applied_term;
    const struct raft_term_map *terms = &c->raft.terms;
    struct cursor *at = &conn->cursor;

    conn->epoch = msg->follow.epoch;
    buf_unref(at->snapshot);
    at->snapshot = NULL;
    at->next_index = index + 1;
    /* The broker has applied committed entries only. If the term at its index differs, they belong
     * to another cluster, or our log no longer has them. In both cases the broker starts again from
     * a snapshot. In the first case it needs the current one, to see that the quorum was recovered.
     */
    bool is_ours =
        index == 0 || (raft_term_map_has(terms, index) && raft_term_map_term(terms, index) == term);
    if (!is_ours) begin_snapshot(c, conn, index >= terms->start_index);
    stream_push(c, conn);
}

void stream_on_applied(struct controller *c, const struct controller_conn *conn,
                       const struct rpc_msg *msg)
{
    const struct meta_broker *b = meta_broker_find(&c->tentative, msg->applied.id);
    bool is_present = b != NULL && (uint32_t)b->id == conn->node_id &&
                      b->epoch == msg->applied.epoch &&
                      uuid_equal(b->incarnation, conn->incarnation);
    if (is_present) liveness_on_applied(&c->liveness, b->id, msg->applied.index);
}
