#include "broker/net/authentication/pending.h"

#include <stdlib.h>

#include "broker/net/authentication/failures.h"
#include "common/check.h"
#include "common/zeroed.h"
#include "proto/topic_configs.h"

/* Of one listener, on all shards: the connections, and the sum of their largest frames. */
#define PENDING_MAX 4096u
#define PENDING_MAX_BYTES (128u * 1024 * 1024)
#define PENDING_MIN_PER_SHARD 32u
#define RUNNING_MAX 2 /* One runs while the other returns. */
#define TIMEOUT_DEFAULT_MS 10000

static uint32_t pool_count_max(const struct shard *s, const struct listener_security *l)
{
    const struct broker_options *o = s->options;
    uint32_t count = PENDING_MAX;
    if (l->receive_max_bytes > PENDING_MAX_BYTES / count)
        count = PENDING_MAX_BYTES / l->receive_max_bytes;
    /* Otherwise unauthenticated clients could use up max.connections. */
    int64_t all = broker_config_or(&s->image, o->id, "max.connections", o->node.connection_max);
    if (all > 0 && count > all / 2) count = (uint32_t)(all / 2);
    count /= o->shard_count;
    return count > PENDING_MIN_PER_SHARD ? count : PENDING_MIN_PER_SHARD;
}

void pending_open(struct shard *s)
{
    struct authentication *a = s->authentication;
    TAILQ_INIT(&a->holding);
    TAILQ_INIT(&a->running);
    for (uint32_t i = 0; i < LOGIN_JOB_QUEUES; i++) TAILQ_INIT(&a->job_queues[i]);
    env_random(s->env, &a->address_seed, sizeof a->address_seed);
    for (uint32_t i = 0; i < s->options->listener_count; i++) {
        struct login_listener *l = &a->listeners[i];
        for (uint32_t j = 0; j < LOGIN_ADDRESS_QUEUES; j++) TAILQ_INIT(&l->pool.exchanges[j]);
    }
}

void pending_move(struct exchange *x, struct exchange_list *queue)
{
    if (x->queue != NULL) TAILQ_REMOVE(x->queue, x, queue_link);
    x->queue = queue;
    if (queue != NULL) TAILQ_INSERT_TAIL(queue, x, queue_link);
}

static void free_exchange(struct exchange *x)
{
    CHECK(x->conn == NULL);

    pending_move(x, NULL);
    sasl_server_close(&x->session);
    crypto_wipe(&x->derived, sizeof x->derived);
    if (x->held != NULL) crypto_wipe(x->held->data, x->held->size);
    buf_unref(x->held);
    buf_unref(x->refusal);
    free(x);
}

void pending_close(struct shard *s)
{
    struct authentication *a = s->authentication;
    CHECK(a->queued_count == 0);
    CHECK(a->counters.pending == 0);

    while (!TAILQ_EMPTY(&a->running)) free_exchange(TAILQ_FIRST(&a->running));
    timers_close(&a->timers);
}

/* ---- Jobs. ---- */

/* The seed keeps clients from choosing the queue of another address. */
static uint32_t queue_of(const struct authentication *a, const char *address)
{
    uint64_t hash = a->address_seed;
    for (; *address != '\0'; address++) {
        hash = (hash ^ (uint8_t)*address) * 0x9e3779b97f4a7c15u;
        hash ^= hash >> 32;
    }
    return (uint32_t)(hash % LOGIN_ADDRESS_QUEUES);
}

void pending_queue_job(struct shard *s, struct exchange *x)
{
    struct authentication *a = s->authentication;
    CHECK(x->job.run != NULL);
    CHECK(!x->is_queued);

    uint32_t index = x->is_reauthentication ? LOGIN_ADDRESS_QUEUES : queue_of(a, x->conn->address);
    pending_move(x, &a->job_queues[index]);
    x->is_queued = true;
    a->queued_count++;
}

void pending_submit_jobs(struct shard *s)
{
    struct authentication *a = s->authentication;
    while (a->queued_count > 0 && a->running_count < RUNNING_MAX) {
        struct exchange *x = TAILQ_FIRST(&a->job_queues[a->job_queue_next]);
        a->job_queue_next = (a->job_queue_next + 1) % LOGIN_JOB_QUEUES;
        if (x == NULL) continue;

        pending_move(x, &a->running);
        x->is_queued = false;
        a->queued_count--;
        a->running_count++;
        s->jobs_out++;
        x->job =
            (struct job){.link.kind = LOGIN_JOB_KIND, .run = x->job.run, .lane = ENV_LANE_COMPUTE};
        env_submit(s->env, &x->job);
    }
}

struct exchange *pending_on_job(struct shard *s, struct job *job)
{
    struct authentication *a = s->authentication;
    struct exchange *x = (struct exchange *)(void *)job;
    CHECK(x->queue == &a->running);
    CHECK(s->jobs_out > 0);

    pending_move(x, NULL);
    a->running_count--;
    s->jobs_out--;
    if (x->conn != NULL) return x;
    free_exchange(x);
    return NULL;
}

/* ---- Beginning and end. ---- */

void pending_drop(struct shard *s, struct conn *c)
{
    env_close(s->env, c->id, false);
    conn_close(s, c, NULL);
}

void pending_start_timer(struct shard *s, struct exchange *x)
{
    uint32_t timeout_ms = s->options->node.security->handshake_timeout_ms;
    if (timeout_ms == 0) timeout_ms = TIMEOUT_DEFAULT_MS;
    timers_set(&s->authentication->timers, &x->timer, env_now_ms(s->env) + timeout_ms);
}

void pending_end(struct shard *s, struct exchange *x)
{
    struct authentication *a = s->authentication;
    CHECK(x->conn->login->exchange == x);

    uint32_t index = queue_of(a, x->conn->address);
    x->conn->login->exchange = NULL;
    x->conn = NULL;
    timers_cancel(&a->timers, &x->timer);
    if (!x->is_reauthentication) {
        TAILQ_REMOVE(&x->listener->pool.exchanges[index], x, pool_link);
        x->listener->pool.counts[index]--;
        x->listener->pool.count--;
        a->counters.pending--;
    }
    a->queued_count -= x->is_queued;
    if (x->queue != &a->running) free_exchange(x);
}

/* A flood from a few addresses closes its own connections. */
static struct conn *oldest_of_largest(const struct pending_pool *pool)
{
    uint32_t largest = 0;
    for (uint32_t i = 1; i < LOGIN_ADDRESS_QUEUES; i++) {
        if (pool->counts[i] > pool->counts[largest]) largest = i;
    }
    return TAILQ_FIRST(&pool->exchanges[largest])->conn;
}

struct exchange *pending_begin(struct shard *s, struct conn *c)
{
    CHECK(c->login->exchange == NULL);

    struct exchange *x = zeroed(sizeof *x);
    x->conn = c;
    x->listener = &s->authentication->listeners[c->listener];
    x->is_reauthentication = c->principal != NULL;
    c->login->exchange = x;
    if (x->is_reauthentication) return x;

    struct pending_pool *pool = &x->listener->pool;
    if (pool->count >= pool_count_max(s, x->listener->security)) {
        struct conn *oldest = oldest_of_largest(pool);
        failure_report(s, oldest, LOGIN_EVICTED,
                       "it is the oldest of %u connections that have not authenticated",
                       pool->count);
        pending_drop(s, oldest);
    }
    uint32_t index = queue_of(s->authentication, c->address);
    TAILQ_INSERT_TAIL(&pool->exchanges[index], x, pool_link);
    pool->counts[index]++;
    pool->count++;
    s->authentication->counters.pending++;
    pending_start_timer(s, x);
    return x;
}
