#include "broker/maintenance/loads.h"

#include <stdlib.h>

#include "broker/maintenance/deleted_replicas.h"
#include "broker/maintenance/disks.h"
#include "broker/maintenance/surplus_replicas.h"
#include "broker/partition/steps/ticks.h"
#include "broker/partition/storage/mover.h"
#include "broker/partition/storage/space.h"
#include "broker/partition/storage/unused_journals.h"
#include "common/base/check.h"

#define SECOND_MS 1000
#define PERIOD_ENOUGH_MS 15000

/* The time over which the rates of one report are averaged. */
struct period {
    uint64_t from_ms;
    uint64_t now_ms;
    bool is_early; /* It includes the previous period, and the current one goes on. */
};

/* A report that closely follows another one would show single batches as high rates. */
static struct period end_period(struct shard *s)
{
    uint64_t now_ms = env_now_ms(s->env);
    if (s->loads_since_ms == 0) s->loads_since_ms = s->loads_before_ms = s->opened_ms;
    uint64_t length_ms = now_ms - s->loads_since_ms;
    if (length_ms < PERIOD_ENOUGH_MS && length_ms < (s->loads_since_ms - s->loads_before_ms) / 2)
        return (struct period){s->loads_before_ms, now_ms, true};

    s->loads_before_ms = s->loads_since_ms;
    s->loads_since_ms = now_ms;
    return (struct period){s->loads_before_ms, now_ms, false};
}

static int64_t take_rate(struct load_counter *c, const struct period *period, uint64_t length_ms)
{
    uint64_t bytes = c->bytes + (period->is_early ? c->previous_bytes : 0);
    if (!period->is_early) *c = (struct load_counter){.previous_bytes = c->bytes};
    return (int64_t)(bytes * SECOND_MS / (length_ms > 0 ? length_ms : 1));
}

static void take_rates(struct partition *p, const struct period *period,
                       struct rpc_replica_load *out)
{
    /* A new leader has counted only since its election. */
    uint64_t length_ms = period->now_ms - period->from_ms;
    uint64_t led_ms = period->now_ms - p->steps.role_ms;
    if (led_ms < SECOND_MS) led_ms = SECOND_MS;
    if (led_ms < length_ms) length_ms = led_ms;
    out->in_rate = take_rate(&p->load.in, period, length_ms);
    out->out_rate = take_rate(&p->load.out, period, length_ms);
}

static void add_replica(struct shard *s, struct partition *p, const struct period *period,
                        struct shard_loads *out)
{
    if (p->mover.unused != NULL) {
        for (uint32_t i = 0; i < s->options->log_dir_count; i++)
            out->dirs[i].removed_bytes += unused_journals_bytes(p, i);
    }
    /* The planner rebuilds a replica on its broker only if it knows its offline directory. */
    uint32_t offline_dir = disks_offline_dir_of(s, p);
    if (offline_dir != DIR_NONE && !disks_may_rebuild(s, p)) return;
    if (offline_dir == DIR_NONE && p->dir == DIR_NONE) return;

    uint64_t size_bytes = p->journal != NULL ? journal_size_bytes(p->journal) : 0;
    if (p->deletion.is_requested) {
        out->dirs[p->dir].removed_bytes += size_bytes;
        return;
    }
    struct rpc_replica_load load = {.topic_id = p->key.topic_id,
                                    .partition = p->key.partition,
                                    .dir = p->dir != DIR_NONE ? p->dir : offline_dir,
                                    .size_bytes = (int64_t)size_bytes};
    int64_t copied_bytes, lag;
    load.is_moving =
        mover_progress(p, &load.dir, &copied_bytes, &lag) || p->opening == OPENING_REBUILD;
    if (partition_leads(p)) take_rates(p, period, &load);
    if (size_bytes == 0 && s->options->log_dir_count == 1) return;

    CHECK(out->count < s->partition_count);
    out->replicas[out->count++] = load;
}

void loads_on_request(struct shard *s, struct post_loads *post)
{
    struct shard_loads *out = post->loads;
    CHECK(out->replicas == NULL);

    out->replicas = malloc((s->partition_count + 1) * sizeof *out->replicas);
    CHECK(out->replicas != NULL);
    for (uint32_t i = 0; i < s->options->log_dir_count; i++) {
        const struct host_dir *d = &s->host.dirs[i];
        out->dirs[i] = (struct shard_dir_load){
            .space = d->space,
            .removed_bytes = space_unprobed_release(&s->host, i) + deleted_replicas_bytes(s, i)};
    }
    surplus_replicas_add_loads(s, out);
    struct period period = end_period(s);
    for (struct partition *p = s->partitions; p != NULL; p = p->hh.next)
        add_replica(s, p, &period, out);
    env_give_back(s->env, &post->post);
}

void loads_on_dir_moves(struct shard *s, struct post_dir_moves *post)
{
    for (struct partition *p = s->partitions; post->cancels && p != NULL; p = p->hh.next) {
        if (mover_is_automatic(p)) mover_cancel(p, "the balancer has cancelled its moves");
    }
    for (uint32_t i = 0; i < post->count && !s->host.is_stopping; i++) {
        const struct rpc_dir_move *move = &post->moves[i];
        struct partition *p = shard_partition(s, move->topic_id, move->partition);
        if (p == NULL || (uint32_t)move->dir >= s->options->log_dir_count) continue;

        if (p->state == PARTITION_FAILED)
            disks_maybe_rebuild(s, p, (uint32_t)move->dir);
        else
            mover_begin_automatic(p, (uint32_t)move->dir);
        if (mover_is_automatic(p)) ticks_add(p);
    }
    env_give_back(s->env, &post->post);
}
