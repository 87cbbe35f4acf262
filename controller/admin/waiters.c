#include "controller/admin/waiters.h"

#include <stdlib.h>

#include "common/base/check.h"
#include "controller/net/conns.h"
#include "controller/quorum/handovers.h"
#include "controller/quorum/voters.h"
#include "proto/kafka/kafka_errors.h"

static struct waiter *add(struct controller *c, const struct controller_conn *conn, uint64_t index,
                          const struct rpc_msg *msg)
{
    struct buf *frame = rpc_encode(msg);
    if (frame == NULL) {
        log_error(c->env, "%s response exceeds the maximum frame size", rpc_kind_name(msg->kind));
        return NULL;
    }
    struct waiter *w = calloc(1, sizeof *w);
    CHECK(w != NULL);
    w->index = index;
    w->conn = conn->id;
    w->kind = msg->kind;
    w->frame = frame;
    w->deadline_ms = ENV_NEVER;
    if (msg->kind == RPC_ADMIN_REPLY) w->correlation = msg->admin_reply.correlation;
    if (msg->kind == RPC_PRODUCER_IDS_REPLY) w->correlation = msg->producer_ids_reply.correlation;
    /* Decisions are made in order of their index, so the list is sorted. */
    const struct waiter *last = TAILQ_LAST(&c->waiters, waiter_list);
    CHECK(last == NULL || last->index <= index);
    TAILQ_INSERT_TAIL(&c->waiters, w, link);
    return w;
}

void wait_for_commit(struct controller *c, const struct controller_conn *conn, uint64_t index,
                     const struct rpc_msg *msg)
{
    (void)add(c, conn, index, msg);
}

void wait_for_all_brokers(struct controller *c, const struct controller_conn *conn, uint64_t index,
                          uint64_t wait_ms, const struct rpc_msg *msg)
{
    struct waiter *w = add(c, conn, index, msg);
    if (w == NULL) return;
    w->everywhere = true;
    w->deadline_ms = env_now_ms(c->env) + wait_ms;
}

void wait_for_all_brokers_strictly(struct controller *c, const struct controller_conn *conn,
                                   uint64_t index, uint64_t wait_ms, const struct rpc_msg *msg)
{
    CHECK(msg->kind == RPC_ADMIN_REPLY);
    struct waiter *w = add(c, conn, index, msg);
    if (w == NULL) return;
    w->everywhere = true;
    w->is_strict = true;
    w->deadline_ms = env_now_ms(c->env) + wait_ms;
}

void wait_for_handovers(struct controller *c, const struct controller_conn *conn, uint64_t index,
                        uint64_t wait_ms, const struct rpc_msg *msg)
{
    CHECK(msg->kind == RPC_ADMIN_REPLY);
    struct waiter *w = add(c, conn, index, msg);
    if (w == NULL) return;
    w->everywhere = true;
    w->handed_over = true;
    w->deadline_ms = env_now_ms(c->env) + wait_ms;
}

void wait_for_learner(struct controller *c, const struct controller_conn *conn, uint64_t index,
                      uint64_t wait_ms, uint32_t learner, const struct rpc_msg *msg)
{
    CHECK(msg->kind == RPC_ADMIN_REPLY);
    struct waiter *w = add(c, conn, index, msg);
    if (w == NULL) return;
    w->learner = learner;
    w->deadline_ms = env_now_ms(c->env) + wait_ms;
}

static void drop(struct controller *c, struct waiter *w)
{
    TAILQ_REMOVE(&c->waiters, w, link);
    buf_unref(w->frame);
    free(w);
}

static void respond(struct controller *c, struct waiter *w)
{
    send_reply(c, w->conn, buf_ref(w->frame));
    drop(c, w);
}

static void respond_error(struct controller *c, struct waiter *w, int16_t error)
{
    struct rpc_msg msg = {.kind = RPC_ADMIN_REPLY};
    msg.admin_reply.correlation = w->correlation;
    msg.admin_reply.error = error;
    send_reply(c, w->conn, rpc_encode(&msg));
    drop(c, w);
}

static bool is_member(const struct meta_image *image, uint32_t id)
{
    for (uint32_t i = 0; i < image->voter_count; i++) {
        if (image->voters[i].id == id) return true;
    }
    return false;
}

/* Is the additional condition (a learner, handovers) met? After handovers, the reply also waits
 * until all brokers have applied their results. */
static bool is_condition_met(struct controller *c, struct waiter *w)
{
    if (w->learner != 0) return !voters_is_learner(c, w->learner);
    if (!w->handed_over) return true;
    if (handovers_are_pending(c, w->index)) return false;

    w->handed_over = false;
    w->index = c->committed.index;
    return true;
}

void waiters_complete(struct controller *c)
{
    uint64_t now_ms = env_now_ms(c->env);
    struct waiter *w, *next;

    for (w = TAILQ_FIRST(&c->waiters); w != NULL; w = next) {
        next = TAILQ_NEXT(w, link);
        if (w->index > c->committed.index) return;
        if (!is_condition_met(c, w)) {
            if (now_ms >= w->deadline_ms) respond_error(c, w, KAFKA_REQUEST_TIMED_OUT);
            continue;
        }
        int32_t laggard =
            w->everywhere ? liveness_laggard(&c->liveness, &c->committed, w->index) : META_NOBODY;
        bool is_late = laggard != META_NOBODY;
        if (CANARY(acl_no_wait) && w->is_strict) is_late = false;
        if (is_late && now_ms < w->deadline_ms) continue;
        if (is_late)
            log_warn(c->env, "decision %llu is committed, but broker %d has not applied it yet",
                     (unsigned long long)w->index, laggard);
        if (is_late && w->is_strict)
            respond_error(c, w, KAFKA_REQUEST_TIMED_OUT);
        else if (w->learner != 0 && !is_member(&c->committed, w->learner))
            respond_error(c, w, KAFKA_VOTER_NOT_FOUND);
        else
            respond(c, w);
    }
}

uint64_t waiters_deadline_ms(const struct controller *c)
{
    uint64_t deadline = ENV_NEVER;
    const struct waiter *w;
    TAILQ_FOREACH(w, &c->waiters, link)
    {
        if (w->index <= c->committed.index && w->deadline_ms < deadline) deadline = w->deadline_ms;
    }
    return deadline;
}

void waiters_fail(struct controller *c)
{
    struct waiter *w;
    while ((w = TAILQ_FIRST(&c->waiters)) != NULL) {
        struct rpc_msg msg = {.kind = w->kind};
        bool can_respond = true;
        bool is_done =
            w->index <= c->committed.index && !w->handed_over && w->learner == 0 && !w->is_strict;
        if (is_done) {
            respond(c, w);
            continue;
        }
        if (w->kind == RPC_ADMIN_REPLY) {
            msg.admin_reply.correlation = w->correlation;
            msg.admin_reply.error = KAFKA_NOT_CONTROLLER;
        } else if (w->kind == RPC_PRODUCER_IDS_REPLY) {
            msg.producer_ids_reply.correlation = w->correlation;
            msg.producer_ids_reply.error = KAFKA_NOT_CONTROLLER;
        } else {
            can_respond = false; /* The closed session reports it. */
        }
        if (can_respond) send_reply(c, w->conn, rpc_encode(&msg));
        drop(c, w);
    }
}

void waiters_close(struct controller *c)
{
    struct waiter *w;
    while ((w = TAILQ_FIRST(&c->waiters)) != NULL) drop(c, w);
}
