#include <stdlib.h>

#include "broker/controller_link/state.h"
#include "common/base/check.h"
#include "proto/kafka/kafka_errors.h"

#define WAIT_FOR_SESSION_MS 2000 /* For a session; then clients should try another broker. */
#define WAIT_FOR_NEXT_MS 10000   /* For the next session: a sent request may have been executed. */
#define TIMEOUT_MAX_MS (3600u * 1000)

static void finish(struct link *l, struct pending *a)
{
    TAILQ_REMOVE(&l->pending, a, link);
    env_give_back(l->env, a->post);
    free(a);
}

static void fail(struct link *l, struct pending *a, int16_t error)
{
    switch (a->post->link.kind) {
    case POST_ADMIN: ((struct post_admin *)(void *)a->post)->error = error; break;
    case POST_ISR: ((struct post_isr *)(void *)a->post)->is_lost = true; break;
    case POST_PRODUCER_IDS: ((struct post_producer_ids *)(void *)a->post)->error = error; break;
    case POST_TIERS: break;
    default: UNREACHABLE();
    }
    finish(l, a);
}

/* The shards repeat proposals, so the link drops them if it has no session. */
static bool is_proposal(const struct post *post)
{
    return post->link.kind == POST_ISR || post->link.kind == POST_TIERS;
}

static void send_request(struct link *l, struct pending *a)
{
    struct rpc_msg msg = {0};
    a->correlation = ++l->next_correlation;
    if (a->post->link.kind == POST_ADMIN) {
        struct post_admin *post = (struct post_admin *)(void *)a->post;
        msg.kind = RPC_ADMIN;
        msg.admin.correlation = a->correlation;
        msg.admin.api_key = post->api_key;
        msg.admin.api_version = post->api_version;
        msg.admin.listener = slice_of_text(post->listener);
        msg.admin.origin = post->origin;
        msg.admin.principal = slice_of_text(post->principal);
        msg.admin.address = slice_of_text(post->address);
        msg.admin.client_id = slice_of(post->client_id, post->client_id_size);
        msg.admin.scram_mechanism = post->login.mechanism;
        msg.admin.token_id = slice_of_text(post->login.token_id);
        msg.admin.login_index = post->login_index;
        msg.admin.body = buf_slice(post->body);
        msg.admin.seed_count = l->options->node.seed_count;
        for (uint32_t i = 0; i < l->options->node.seed_count; i++)
            msg.admin.seeds[i] = slice_of_text(l->options->node.seeds[i]);
    } else if (a->post->link.kind == POST_ISR) {
        struct post_isr *post = (struct post_isr *)(void *)a->post;
        msg.kind = RPC_ALTER_ISR;
        msg.alter_isr.id = l->options->id;
        msg.alter_isr.epoch = l->epoch;
        msg.alter_isr.correlation = a->correlation;
        msg.alter_isr.count = post->count;
        msg.alter_isr.changes = post->changes;
    } else if (a->post->link.kind == POST_TIERS) {
        struct post_tiers *post = (struct post_tiers *)(void *)a->post;
        msg.kind = RPC_ALTER_TIERS;
        msg.alter_tiers.id = l->options->id;
        msg.alter_tiers.epoch = l->epoch;
        msg.alter_tiers.correlation = a->correlation;
        msg.alter_tiers.bucket_id = post->bucket_id;
        msg.alter_tiers.generation = post->generation;
        msg.alter_tiers.count = post->count;
        msg.alter_tiers.changes = post->changes;
    } else {
        msg.kind = RPC_PRODUCER_IDS;
        msg.producer_ids.correlation = a->correlation;
        msg.producer_ids.id = l->options->id;
        msg.producer_ids.epoch = l->epoch;
        msg.producer_ids.wanted = ((struct post_producer_ids *)(void *)a->post)->wanted;
    }
    /* Only a client's own request can be too large: client frames may be larger than ours. */
    if (!link_send(l, l->session, &msg)) fail(l, a, KAFKA_INVALID_REQUEST);
}

void link_on_request(struct link *l, struct post *post)
{
    struct pending *a = calloc(1, sizeof *a);
    CHECK(a != NULL);
    a->post = post;
    uint64_t wait_ms = WAIT_FOR_SESSION_MS;
    if (post->link.kind == POST_ADMIN) wait_ms = ((struct post_admin *)(void *)post)->timeout_ms;
    if (wait_ms > TIMEOUT_MAX_MS) wait_ms = TIMEOUT_MAX_MS;
    a->deadline_ms = env_now_ms(l->env) + wait_ms;
    a->unsent_until_ms =
        env_now_ms(l->env) + (wait_ms < WAIT_FOR_SESSION_MS ? wait_ms : WAIT_FOR_SESSION_MS);
    TAILQ_INSERT_TAIL(&l->pending, a, link);
    if (l->phase == LINK_SERVING && !l->stop_was_sent) {
        send_request(l, a);
    } else if (is_proposal(post) || l->stop_was_sent) {
        fail(l, a, KAFKA_NOT_CONTROLLER); /* The leader proposes again in the next session. */
    }
}

void link_send_waiting(struct link *l)
{
    struct pending *a, *next;
    for (a = TAILQ_FIRST(&l->pending); a != NULL; a = next) {
        next = TAILQ_NEXT(a, link);
        if (a->correlation == 0) send_request(l, a);
    }
}

/* The request waits for the next session, as if it had not been sent. */
static void requeue(struct link *l, struct pending *a)
{
    uint64_t until_ms = env_now_ms(l->env) + WAIT_FOR_NEXT_MS;
    a->correlation = 0;
    a->unsent_until_ms = until_ms < a->deadline_ms ? until_ms : a->deadline_ms;
}

/* Requests without a reply are sent again to the next active controller, as Kafka's brokers do. The
 * client sees a delay but no error, or the result of the first attempt ("already exists").
 * Proposals are dropped: the leaders propose again. */
void link_requeue_requests(struct link *l)
{
    struct pending *a, *next;
    for (a = TAILQ_FIRST(&l->pending); a != NULL; a = next) {
        next = TAILQ_NEXT(a, link);
        if (a->correlation == 0) continue;
        if (is_proposal(a->post) || l->stop_was_sent)
            fail(l, a, KAFKA_NOT_CONTROLLER);
        else
            requeue(l, a);
    }
}

void link_refuse_requests(struct link *l)
{
    struct pending *a;
    while ((a = TAILQ_FIRST(&l->pending)) != NULL) fail(l, a, KAFKA_NOT_CONTROLLER);
}

static uint64_t deadline_of(const struct pending *a)
{
    return a->correlation == 0 ? a->unsent_until_ms : a->deadline_ms;
}

void link_expire_requests(struct link *l)
{
    struct pending *a, *next;
    for (a = TAILQ_FIRST(&l->pending); a != NULL; a = next) {
        next = TAILQ_NEXT(a, link);
        if (deadline_of(a) > env_now_ms(l->env)) continue;
        fail(l, a, a->correlation == 0 ? KAFKA_NOT_CONTROLLER : KAFKA_REQUEST_TIMED_OUT);
    }
}

uint64_t link_requests_deadline(const struct link *l)
{
    uint64_t first_ms = ENV_NEVER;
    const struct pending *a;
    TAILQ_FOREACH(a, &l->pending, link)
    {
        if (deadline_of(a) < first_ms) first_ms = deadline_of(a);
    }
    return first_ms;
}

/* The posts belong to the shards, which free them. */
void link_requests_close(struct link *l)
{
    struct pending *a;
    while ((a = TAILQ_FIRST(&l->pending)) != NULL) {
        TAILQ_REMOVE(&l->pending, a, link);
        free(a);
    }
}

/* ---- Reports ---- */

/* Without a session the message is dropped. The shard sends it again. */
static void send_report(struct link *l, const struct rpc_msg *msg, struct post *post)
{
    if (l->phase == LINK_SERVING) CHECK(link_send(l, l->session, msg));
    env_give_back(l->env, post);
}

void link_send_log_ends(struct link *l, struct post_log_ends *post)
{
    struct rpc_msg msg = {.kind = RPC_LOG_ENDS};
    msg.log_ends.id = l->options->id;
    msg.log_ends.epoch = l->epoch;
    msg.log_ends.count = post->count;
    msg.log_ends.ends = post->ends;
    send_report(l, &msg, &post->post);
}

void link_send_disks(struct link *l, struct post_replica_disks *post)
{
    struct rpc_msg msg = {.kind = RPC_DISKS};
    msg.disks.id = l->options->id;
    msg.disks.epoch = l->epoch;
    msg.disks.count = post->count;
    msg.disks.replicas = post->replicas;
    send_report(l, &msg, &post->post);
}

/* ---- Replies ---- */

/* Returns NULL if the request no longer waits. */
static struct pending *find(struct link *l, uint64_t correlation, uint32_t kind)
{
    struct pending *a;
    TAILQ_FOREACH(a, &l->pending, link)
    {
        if (a->correlation != correlation || correlation == 0) continue;
        return a->post->link.kind == kind ? a : NULL;
    }
    return NULL;
}

/* The controller has lost leadership. Its session ends, and the request is sent to the next active
 * controller. */
static bool maybe_requeue(struct link *l, struct pending *a, int16_t error)
{
    if (error != KAFKA_NOT_CONTROLLER || l->stop_was_sent) return false;
    requeue(l, a);
    return true;
}

void link_on_admin_reply(struct link *l, const struct rpc_msg *msg)
{
    struct pending *a = find(l, msg->admin_reply.correlation, POST_ADMIN);
    if (a == NULL || maybe_requeue(l, a, msg->admin_reply.error)) return;
    struct post_admin *post = (struct post_admin *)(void *)a->post;
    post->error = msg->admin_reply.error;
    post->throttle_ms = msg->admin_reply.throttle_ms;
    if (post->error == 0) post->response = buf_of(msg->admin_reply.body);
    finish(l, a);
}

void link_on_isr_reply(struct link *l, const struct rpc_msg *msg)
{
    struct pending *a = find(l, msg->alter_isr_reply.correlation, POST_ISR);
    if (a == NULL) return;
    struct post_isr *post = (struct post_isr *)(void *)a->post;
    post->is_lost = msg->alter_isr_reply.count != post->count;
    for (uint32_t i = 0; i < post->count && !post->is_lost; i++) {
        post->results[i] = msg->alter_isr_reply.results[i];
    }
    finish(l, a);
}

void link_on_tiers_reply(struct link *l, const struct rpc_msg *msg)
{
    struct pending *a = find(l, msg->alter_tiers_reply.correlation, POST_TIERS);
    if (a == NULL) return;
    struct post_tiers *post = (struct post_tiers *)(void *)a->post;
    for (uint32_t i = 0; i < msg->alter_tiers_reply.count; i++) {
        uint32_t position = msg->alter_tiers_reply.refusals[i].position;
        if (position < post->count) post->is_refused[position] = true;
    }
    finish(l, a);
}

void link_on_producer_ids_reply(struct link *l, const struct rpc_msg *msg)
{
    struct pending *a = find(l, msg->producer_ids_reply.correlation, POST_PRODUCER_IDS);
    if (a == NULL || maybe_requeue(l, a, msg->producer_ids_reply.error)) return;
    struct post_producer_ids *post = (struct post_producer_ids *)(void *)a->post;
    post->error = msg->producer_ids_reply.error;
    post->first = msg->producer_ids_reply.first;
    post->count = msg->producer_ids_reply.count;
    finish(l, a);
}
