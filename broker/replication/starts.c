#include "broker/replication/starts.h"

#include "broker/partition/steps/steps.h"
#include "broker/partition/write/follow.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"

#define IN_FLIGHT_MAX 16
#define RETRY_MS 100

TAILQ_HEAD(follow_list, tier_follow);

struct tier_follow {
    struct broker_call call;
    struct partition *partition;
    int32_t leader_epoch;
    uint64_t due_ms;
    bool is_started;
    TAILQ_ENTRY(tier_follow) link;
};

struct tier_follows {
    struct calls *calls;
    struct follow_list waiting;
    struct follow_list started;
    uint32_t started_count;
};

static bool is_current(const struct tier_follow *f)
{
    const struct partition *p = f->partition;
    return p->state == PARTITION_READY && p->replica.role == REPLICA_FOLLOWER &&
           p->replica.leader_epoch == f->leader_epoch;
}

static void end(struct tier_follows *all, struct tier_follow *f)
{
    if (f->is_started) call_end(&f->call);
    struct follow_list *list = f->is_started ? &all->started : &all->waiting;
    TAILQ_REMOVE(list, f, link);
    all->started_count -= f->is_started;
    follow_cancel_start(f->partition);
    f->partition->tier.follow = NULL;
    free(f);
}

static void attempt(struct broker_call *call)
{
    const struct tier_follow *f = (const struct tier_follow *)(void *)call;
    const struct partition *p = f->partition;
    struct replica_start_request q = {.topic_id = p->key.topic_id,
                                      .partition = p->key.partition,
                                      .leader_epoch = f->leader_epoch,
                                      .offset = p->follow.wanted_start};
    call_send(call, is_current(f) ? p->replica.leader : META_NOBODY, &q);
}

/* starts_on_moved() follows in this turn, and starts the next request. */
static void on_response(struct broker_call *call, const void *response)
{
    struct tier_follow *f = (struct tier_follow *)(void *)call;
    struct partition *p = f->partition;
    bool is_wanted = is_current(f);
    end(p->host->tier.follows, f);
    partition_mark_changed(p);
    if (is_wanted && !follow_on_start(p, response))
        fetcher_delay(&p->fetcher, env_now_ms(p->host->env) + RETRY_MS);
}

static void start_waiting(struct tier_follows *all)
{
    static const struct call_ops ops = {
        .api_key = KAFKA_API_REPLICA_START, .attempt = attempt, .on_response = on_response};
    while (all->started_count < IN_FLIGHT_MAX && !TAILQ_EMPTY(&all->waiting)) {
        struct tier_follow *f = TAILQ_FIRST(&all->waiting);
        TAILQ_REMOVE(&all->waiting, f, link);
        TAILQ_INSERT_TAIL(&all->started, f, link);
        all->started_count++;
        f->is_started = true;
        uint64_t now_ms = env_now_ms(all->calls->env);
        uint32_t delay_ms = f->due_ms > now_ms ? (uint32_t)(f->due_ms - now_ms) : 0;
        call_start_after(all->calls, &f->call, &ops, delay_ms);
    }
}

static void begin(struct shard *s, struct partition *p, int32_t leader_epoch, uint64_t due_ms)
{
    struct tier_follows *all = s->host.tier.follows;
    if (all == NULL) {
        all = s->host.tier.follows = zeroed(sizeof *all);
        all->calls = &s->calls;
        TAILQ_INIT(&all->waiting);
        TAILQ_INIT(&all->started);
    }
    struct tier_follow *f = p->tier.follow = zeroed(sizeof *f);
    f->partition = p;
    f->leader_epoch = leader_epoch;
    f->due_ms = due_ms;
    TAILQ_INSERT_TAIL(&all->waiting, f, link);
}

void starts_on_moved(struct shard *s, struct partition *p)
{
    if (p->follow.wants_start && p->tier.follow == NULL)
        begin(s, p, p->fetcher.sent.leader_epoch, 0);
    if (p->tier.follow != NULL && !is_current(p->tier.follow))
        end(s->host.tier.follows, p->tier.follow);
    if (p->tier.follow == NULL && follow_request_producers(p))
        begin(s, p, p->replica.leader_epoch, p->fetcher.retry_at_ms);
    if (s->host.tier.follows != NULL) start_waiting(s->host.tier.follows);
}

void starts_close(struct shard *s)
{
    struct tier_follows *all = s->host.tier.follows;
    if (all == NULL) return;

    while (!TAILQ_EMPTY(&all->waiting)) end(all, TAILQ_FIRST(&all->waiting));
    while (!TAILQ_EMPTY(&all->started)) end(all, TAILQ_FIRST(&all->started));
    CHECK(all->started_count == 0);
    free(all);
    s->host.tier.follows = NULL;
}
