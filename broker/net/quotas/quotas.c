#include "broker/net/quotas/quotas.h"

#include "broker/net/quotas/connection_rates.h"
#include "broker/net/quotas/throttle_time.h"
#include "common/base/check.h"
#include "common/base/timers.h"
#include "common/base/zeroed.h"
#include "security/quota/buckets.h"

#define FIRST_SHARD 1           /* It creates the buckets and sets the connection rates. */
#define FIRST_WAIT_MAX_MS 20000 /* Clients give up a request after 30 s. */
#define FETCH_MS 1000           /* A Fetch response has at most the bytes of this time. */

#define PRODUCE META_QUOTA_PRODUCER_BYTE_RATE
#define FETCH META_QUOTA_CONSUMER_BYTE_RATE
#define REQUEST META_QUOTA_REQUEST_PERCENTAGE
#define MUTATION META_QUOTA_CONTROLLER_MUTATION_RATE

_Static_assert(TIMER_NEVER == ENV_NEVER, "the deadline of the timers is that of the turn");

/* One kind of quota of one connection. */
struct usage {
    struct quota_limit limit;
    bool is_admitted; /* The first request of this kind has had its wait. */
    bool owes_first;  /* The cost of that request is not known yet. */
    uint64_t paused_until_ms;
    uint64_t paused_by; /* The bucket that caused the pause. */
};

struct conn_quota {
    struct conn *conn;
    struct buf *principal; /* The client of the last request. */
    struct buf *client_id;
    uint64_t generation; /* Of the limits. */
    struct usage usages[QUOTA_KIND_COUNT];
    struct timer timer;
    TAILQ_ENTRY(conn_quota) paused_link;
};

/* shard -> first shard. Back: a reference to the buckets. */
struct post_quotas {
    struct post post;
    struct quota_buckets *buckets;
};

/* The handler that is running. It may free its request and close its connection. */
struct measurement {
    const struct request *request; /* NULL: none. */
    uint64_t since_us;
    struct usage usage;
};

struct quotas {
    bool is_active; /* There are quotas of clients, and the buckets are here. */
    bool has_client_quotas;
    bool has_ip_quotas;
    bool has_asked;
    uint64_t changed_index;
    struct connection_limits limits; /* Those that the first shard has set. */
    uint64_t generation;             /* Rises when the limits of a connection may have changed. */
    struct quota_buckets *buckets;
    struct post_quotas post; /* It owns the reference. */
    struct measurement measurement;
    struct timers timers;
    TAILQ_HEAD(, conn_quota) paused;
    struct quota_counters counters;
};

const struct quota_counters *quotas_counters(const struct shard *s)
{
    return &s->quotas->counters;
}

/* ---- The limits of a connection. ---- */

static bool is_fetch(int16_t api_key)
{
    return api_key == KAFKA_API_FETCH || api_key == KAFKA_API_SHARE_FETCH;
}

static bool is_exempt(const struct conn *c, const struct kafka_api *api)
{
    return c->replica_id >= 0 || c->principal == NULL || api->key == KAFKA_API_REPLICA_HELLO ||
           api->key == KAFKA_API_SASL_HANDSHAKE || api->key == KAFKA_API_SASL_AUTHENTICATE;
}

static void find_limits(struct shard *s, struct conn_quota *cq)
{
    const struct quotas *q = s->quotas;
    struct quota_client client = {buf_slice(cq->principal), buf_slice(cq->client_id)};
    for (enum meta_quota_key kind = 0; kind < QUOTA_KIND_COUNT; kind++) {
        cq->usages[kind].limit = (struct quota_limit){0};
        if (!q->is_active) continue;
        cq->usages[kind].limit = quota_limit_of(q->buckets, &s->image.security,
                                                s->options->node.security, &client, kind);
    }
    cq->generation = q->generation;
}

static void set_client(struct conn_quota *cq, struct slice principal, struct slice client_id)
{
    buf_unref(cq->principal);
    buf_unref(cq->client_id);
    cq->principal = buf_of(principal);
    cq->client_id = buf_of(client_id);
    for (size_t i = 0; i < QUOTA_KIND_COUNT; i++) cq->usages[i].is_admitted = false;
}

/* Each request names its client ID, but it rarely changes within a connection. */
static struct conn_quota *quota_of(struct shard *s, struct conn *c, struct slice client_id)
{
    CHECK(c->principal != NULL);

    if (c->quota == NULL) {
        c->quota = zeroed(sizeof *c->quota);
        c->quota->conn = c;
    }
    struct conn_quota *cq = c->quota;
    struct slice principal = slice_of_text(c->principal);
    client_id = slice_or_empty(client_id);
    bool is_same = cq->principal != NULL && slice_equal(buf_slice(cq->principal), principal) &&
                   slice_equal(buf_slice(cq->client_id), client_id);
    if (!is_same) set_client(cq, principal, client_id);
    if (!is_same || cq->generation != s->quotas->generation) find_limits(s, cq);
    return cq;
}

/* Returns NULL if no quota applies to the request in this frame. */
static struct conn_quota *quota_of_frame(struct shard *s, struct conn *c, const struct buf *frame,
                                         int16_t *api_key)
{
    struct kafka_request_header h;
    struct slice body;
    if (kafka_request_open(buf_slice(frame), &h, &body) != FRAME_OK) return NULL;

    *api_key = h.api_key;
    return is_exempt(c, h.api) ? NULL : quota_of(s, c, h.client_id);
}

/* ---- Pauses. ---- */

static bool is_paused(const struct conn_quota *cq)
{
    return (cq->conn->pauses & CONN_PAUSE_QUOTA) != 0;
}

static uint32_t pause_left_ms(const struct shard *s, const struct conn_quota *cq)
{
    uint64_t now_ms = env_now_ms(s->env);
    uint64_t until_ms = now_ms;
    for (size_t i = 0; i < QUOTA_KIND_COUNT; i++) {
        if (cq->usages[i].paused_until_ms > until_ms) until_ms = cq->usages[i].paused_until_ms;
    }
    return (uint32_t)(until_ms - now_ms);
}

/* Pauses or resumes the connection, as its usages require. */
static void apply_pause(struct shard *s, struct conn_quota *cq)
{
    struct quotas *q = s->quotas;
    uint32_t left_ms = pause_left_ms(s, cq);
    if (left_ms > 0) {
        if (!is_paused(cq)) TAILQ_INSERT_TAIL(&q->paused, cq, paused_link);
        timers_set(&q->timers, &cq->timer, env_now_ms(s->env) + left_ms);
        conn_pause(s, cq->conn, CONN_PAUSE_QUOTA);
    } else if (is_paused(cq)) {
        TAILQ_REMOVE(&q->paused, cq, paused_link);
        timers_cancel(&q->timers, &cq->timer);
        conn_resume(s, cq->conn, CONN_PAUSE_QUOTA);
    }
}

static void throttle(struct shard *s, struct conn_quota *cq, enum meta_quota_key kind,
                     uint32_t delay_ms)
{
    if (delay_ms == 0) return;
    if (delay_ms > QUOTA_DEBT_MAX_MS) delay_ms = QUOTA_DEBT_MAX_MS;

    struct usage *u = &cq->usages[kind];
    uint64_t until_ms = env_now_ms(s->env) + delay_ms;
    s->quotas->counters.throttled_requests[kind]++;
    s->quotas->counters.throttled_ms[kind] += delay_ms;
    if (until_ms <= u->paused_until_ms) return;

    u->paused_until_ms = until_ms;
    u->paused_by = u->limit.bucket;
    apply_pause(s, cq);
}

/* Returns the delay. */
static uint32_t charge(struct shard *s, struct usage *u, uint64_t amount)
{
    if (u->limit.bucket == 0) return 0;

    uint32_t units = amount < UINT32_MAX ? (uint32_t)amount : UINT32_MAX;
    if (u->owes_first) {
        struct quota_limit first = quota_limit_second(&u->limit);
        (void)quota_charge(s->quotas->buckets, &first, units, env_now_ms(s->env));
        u->owes_first = false;
    }
    return quota_charge(s->quotas->buckets, &u->limit, units, env_now_ms(s->env));
}

/* ---- The first request of a connection. ---- */

/* A pause follows a request, so it does not limit a client that opens a connection for each one.
 * First requests therefore have a second bucket, and wait for it before they are handled. Returns
 * false if the wait is too long. */
static bool admit(struct shard *s, struct conn_quota *cq, enum meta_quota_key kind,
                  const struct buf *frame)
{
    struct usage *u = &cq->usages[kind];
    if (u->is_admitted) return true;
    u->is_admitted = true;
    if (u->limit.bucket == 0) return true;

    struct quota_limit first = quota_limit_second(&u->limit);
    uint32_t wait_ms = quota_delay_ms(s->quotas->buckets, &first, env_now_ms(s->env));
    if (wait_ms > FIRST_WAIT_MAX_MS && kind != REQUEST) return false;

    if (kind == PRODUCE)
        (void)quota_charge(s->quotas->buckets, &first, frame->size, env_now_ms(s->env));
    u->owes_first = kind != PRODUCE;
    throttle(s, cq, kind, wait_ms);
    return true;
}

static void put_back(struct shard *s, struct conn *c, struct buf *frame)
{
    struct waiting_frame *w = zeroed(sizeof *w);
    w->frame = frame;
    s->kept_bytes += frame->size;
    TAILQ_INSERT_HEAD(&c->backlog, w, link);
}

bool quotas_on_frame(struct shard *s, struct conn *c, struct buf *frame)
{
    if (!s->quotas->is_active) return false;
    int16_t api_key;
    struct conn_quota *cq = quota_of_frame(s, c, frame, &api_key);
    if (cq == NULL) return false;

    bool is_admitted = admit(s, cq, REQUEST, frame);
    if (api_key == KAFKA_API_PRODUCE) is_admitted = admit(s, cq, PRODUCE, frame);
    if (is_fetch(api_key)) is_admitted = admit(s, cq, FETCH, frame);
    if (!is_admitted) {
        s->quotas->counters.connections_closed++;
        buf_unref(frame);
        conn_close(s, c, "its client opens connections faster than its quota of bytes allows");
        return true;
    }
    if (!is_paused(cq)) return false;

    put_back(s, c, frame);
    return true;
}

/* ---- Requests. ---- */

void quotas_before_handler(struct shard *s, struct request *r, struct slice client_id)
{
    struct quotas *q = s->quotas;
    if (!q->is_active || is_exempt(r->conn, r->api)) return;

    struct conn_quota *cq = quota_of(s, r->conn, client_id);
    /* The pause begins before the response, so that pipelined requests wait too. */
    if (r->api->key == KAFKA_API_PRODUCE)
        throttle(s, cq, PRODUCE, charge(s, &cq->usages[PRODUCE], r->size_bytes));
    struct usage *u = &cq->usages[REQUEST];
    if (u->limit.bucket == 0) return;

    r->time_limit = u->limit;
    r->is_first = u->owes_first;
    q->measurement =
        (struct measurement){.request = r, .since_us = env_clock_us(s->env), .usage = *u};
    u->owes_first = false;
}

/* `c` is NULL if the handler has closed the connection. */
static void end_measurement(struct shard *s, struct conn *c)
{
    struct measurement *m = &s->quotas->measurement;
    CHECK(m->request != NULL);

    m->request = NULL;
    uint32_t delay_ms = charge(s, &m->usage, env_clock_us(s->env) - m->since_us);
    if (c != NULL) throttle(s, c->quota, REQUEST, delay_ms);
}

void quotas_after_handler(struct shard *s, uint64_t conn)
{
    if (s->quotas->measurement.request != NULL) end_measurement(s, conn_find(s, conn));
}

uint64_t quotas_fetch_max_bytes(struct shard *s, const struct request *r, uint64_t max_bytes)
{
    if (!s->quotas->is_active) return max_bytes;
    int16_t api_key;
    const struct conn_quota *cq = quota_of_frame(s, r->conn, r->frame, &api_key);
    if (cq == NULL || cq->usages[FETCH].limit.bucket == 0) return max_bytes;

    /* Each second of debt and each pipelined fetch halves the size. The pause of n connections
     * with one bucket then grows with log n, not with n. */
    const struct quota_limit *limit = &cq->usages[FETCH].limit;
    uint32_t halvings = quota_delay_ms(s->quotas->buckets, limit, env_now_ms(s->env)) / FETCH_MS;
    const struct request *other;
    TAILQ_FOREACH(other, &r->conn->requests, link)
    {
        halvings += other != r && is_fetch(other->api->key) && !other->is_done;
    }
    uint64_t bytes = limit->rate.per_1000_s / (1000 * 1000 / FETCH_MS);
    bytes = halvings < 64 ? bytes >> halvings : 0;
    if (bytes == 0) bytes = 1; /* A fetch without data must still wait. */
    return bytes < max_bytes ? bytes : max_bytes;
}

/* Charges the jobs of a request, such as those that have validated its batches. Returns the delay.
 */
static uint32_t charge_jobs(struct shard *s, const struct request *r)
{
    uint64_t took_us = r->job_us;
    for (uint32_t i = 0; i < r->group_count; i++) took_us += r->groups[i]->validated_us;
    if (took_us == 0) return 0;

    struct usage u = {.limit = r->time_limit, .owes_first = r->is_first};
    return charge(s, &u, took_us);
}

void quotas_on_abandoned(struct shard *s, struct request *r)
{
    CHECK(r->conn == NULL);
    (void)charge_jobs(s, r);
}

void quotas_on_response(struct shard *s, struct request *r)
{
    struct quotas *q = s->quotas;
    if (!q->is_active && r->throttle_ms == 0) return;
    if (q->measurement.request == r) end_measurement(s, r->conn);
    int16_t api_key;
    struct conn_quota *cq = quota_of_frame(s, r->conn, r->frame, &api_key);
    if (cq == NULL) return;

    if (is_fetch(api_key)) {
        uint64_t size = 0;
        for (uint32_t i = 0; i < r->piece_count; i++) size += r->pieces[i].size;
        throttle(s, cq, FETCH, charge(s, &cq->usages[FETCH], size));
    }
    /* The quota may have changed since the handler. */
    if (r->time_limit.bucket == cq->usages[REQUEST].limit.bucket)
        throttle(s, cq, REQUEST, charge_jobs(s, r));
    throttle(s, cq, MUTATION, r->throttle_ms);
    uint32_t throttle_ms = pause_left_ms(s, cq);
    if (throttle_ms > 0 && r->piece_count > 0)
        (void)throttle_time_set(r->pieces[0].buf, r->api, r->version, throttle_ms);
}

void quotas_on_closed(struct shard *s, struct conn *c)
{
    struct conn_quota *cq = c->quota;
    if (cq == NULL) return;

    if (is_paused(cq)) {
        TAILQ_REMOVE(&s->quotas->paused, cq, paused_link);
        timers_cancel(&s->quotas->timers, &cq->timer);
    }
    buf_unref(cq->principal);
    buf_unref(cq->client_id);
    free(cq);
    c->quota = NULL;
}

/* ---- Changes of the quotas. ---- */

/* Ends the pauses whose quota was changed or deleted. */
static void renew_limits(struct shard *s)
{
    struct quotas *q = s->quotas;
    q->is_active = q->has_client_quotas && q->buckets != NULL;
    q->generation++;
    struct conn_quota *next;
    for (struct conn_quota *cq = TAILQ_FIRST(&q->paused); cq != NULL; cq = next) {
        next = TAILQ_NEXT(cq, paused_link);
        find_limits(s, cq);
        for (struct usage *u = cq->usages; u < cq->usages + QUOTA_KIND_COUNT; u++) {
            if (u->paused_by != u->limit.bucket) u->paused_until_ms = 0;
        }
        apply_pause(s, cq);
    }
}

static void create_buckets(struct shard *s)
{
    CHECK(s->number == FIRST_SHARD);
    if (s->quotas->buckets != NULL) return;

    struct uuid seed;
    env_random(s->env, seed.bytes, sizeof seed.bytes);
    s->quotas->buckets = s->quotas->post.buckets = quota_buckets_new(seed);
}

static void get_buckets(struct shard *s)
{
    struct quotas *q = s->quotas;
    if (s->number == FIRST_SHARD) {
        create_buckets(s);
    } else if (!q->has_asked && !s->host.is_stopping) {
        q->has_asked = true;
        q->post.post.link.kind = POST_QUOTAS;
        shard_post(s, FIRST_SHARD, &q->post.post); /* shard -> first shard */
    }
}

void quotas_on_post(struct shard *s, struct post *post)
{
    struct post_quotas *p = (struct post_quotas *)(void *)post;
    if (post->is_back) {
        CHECK(p == &s->quotas->post);
        s->quotas->buckets = p->buckets;
        renew_limits(s);
        return;
    }
    create_buckets(s);
    p->buckets = quota_buckets_ref(s->quotas->buckets);
    env_give_back(s->env, post);
}

static void on_image(struct shard *s)
{
    struct quotas *q = s->quotas;
    const struct meta_security *security = &s->image.security;
    if (q->changed_index == security->quotas_index) return;

    bool had_ip_quotas = q->has_ip_quotas;
    q->changed_index = security->quotas_index;
    q->has_client_quotas = q->has_ip_quotas = false;
    for (const struct meta_quota *m = security->quotas; m != NULL; m = m->hh.next) {
        bool is_ip = m->entity.names[META_QUOTA_IP].data != NULL;
        q->has_ip_quotas |= is_ip;
        q->has_client_quotas |= !is_ip;
    }
    if (s->number == FIRST_SHARD && (had_ip_quotas || q->has_ip_quotas)) connection_rates_set(s);
    if (q->has_client_quotas) get_buckets(s);
    renew_limits(s);
}

static void maybe_change_limits(struct shard *s)
{
    struct connection_limits old = s->quotas->limits, new = connection_limits_of(s);
    s->quotas->limits = new;
    if (new.rate != old.rate || new.count != old.count ||
        new.count_per_address != old.count_per_address)
        connection_rates_set(s);
}

void quotas_open(struct shard *s)
{
    s->quotas = zeroed(sizeof *s->quotas);
    TAILQ_INIT(&s->quotas->paused);
    if (s->number != FIRST_SHARD) return;

    connection_rates_warn(s);
    connection_rates_set(s);
}

void quotas_close(struct shard *s)
{
    struct quotas *q = s->quotas;
    if (q == NULL) return;
    CHECK(TAILQ_EMPTY(&q->paused));

    quota_buckets_unref(q->post.buckets);
    timers_close(&q->timers);
    free(q);
    s->quotas = NULL;
}

uint64_t quotas_turn(struct shard *s, bool image_changed)
{
    struct quotas *q = s->quotas;
    if (image_changed) on_image(s);
    if (image_changed && s->number == FIRST_SHARD) maybe_change_limits(s);
    if (TAILQ_EMPTY(&q->paused)) return ENV_NEVER;

    struct timer *due;
    while ((due = timers_due(&q->timers, env_now_ms(s->env))) != NULL)
        apply_pause(s, TIMER_OWNER(due, struct conn_quota, timer));
    return timers_deadline(&q->timers);
}
