#include "tests/sim/oracles/idle_partitions.h"

#include "broker/api/fetch_sessions.h"
#include "broker/net/kept_fetches.h"
#include "broker/partition/partition.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/write/follow.h"

/* A follower is not told a start above the log end. An append moves that before it is written. */
static bool is_start(const struct partition *p, int64_t reported, bool is_follower)
{
    int64_t start = partition_log_start(p);
    return reported == start || (is_follower && reported == p->replica.written && reported < start);
}

static bool is_current(const struct partition *p, const struct fetch_part *part, bool is_follower)
{
    bool is_same_epoch = part->leader_epoch == -1 || part->leader_epoch == p->replica.leader_epoch;
    bool serves = partition_leads(p) || p->host->options->selects_by_rack;
    bool knows_watermark = part->watermark >= p->replica.high_watermark;
    if (!serves || !is_same_epoch || !knows_watermark || part->offset != p->replica.written)
        return false;
    /* The error of an earlier fetch can follow the result that made it idle. */
    if (part->reported_watermark == -1) return true;
    return part->reported_watermark == p->replica.high_watermark &&
           part->reported_stable == partition_last_stable(p) &&
           is_start(p, part->reported_start, is_follower);
}

/* A session that the partition still remembers has had no notice. */
static void check_sessions(const struct cluster_node *n, const struct partition *p)
{
    for (uint32_t i = 0; i < p->idle_sessions.count; i++) {
        int32_t id = p->idle_sessions.items[i].id;
        struct fetch_session *session =
            fetch_session_peek(n->broker.shards[fetch_session_shard(id) - 1], id);
        if (session == NULL) continue;
        const struct fetch_part *part =
            fetch_session_find_part(session, p->key.topic_id, p->key.partition);
        if (part == NULL || !part->is_idle || is_current(p, part, session->is_replica)) continue;
        sim_violation(n->cluster->sim,
                      "[idle] %s-%d on %s has changed, but fetch session %d had no notice: its "
                      "offset is %lld in epoch %d, the log ends at %lld in epoch %d; it knows the "
                      "high watermark %lld, and was told %lld of %lld, the last stable offset %lld "
                      "of %lld, and the log start %lld of %lld",
                      p->topic, p->key.partition, sim_node_name(n->node), id,
                      (long long)part->offset, part->leader_epoch, (long long)p->replica.written,
                      p->replica.leader_epoch, (long long)part->watermark,
                      (long long)part->reported_watermark, (long long)p->replica.high_watermark,
                      (long long)part->reported_stable, (long long)partition_last_stable(p),
                      (long long)part->reported_start, (long long)partition_log_start(p));
    }
}

static bool is_published(const struct partition *p, const struct op *op)
{
    const struct kept_op *published = &op->group->kept->ops[op - op->group->ops];
    int32_t epoch = op->current_leader_epoch;
    if (epoch != -1 && epoch != p->replica.leader_epoch) return false;
    if (!partition_leads(p) && !op->fetch.is_from_follower) return false;
    return op->fetch.offset == p->replica.written &&
           published->high_watermark == p->replica.high_watermark &&
           published->last_stable == partition_last_stable(p) &&
           is_start(p, published->start, op->group->replica_id >= 0);
}

/* A throttle may hold a follower back. */
static bool sleeps_with_records(const struct partition *p, const struct op *op)
{
    const struct op_group *g = op->group;
    if (g->replica_id != OP_OF_CONSUMER || g->min_bytes > 1 || g->is_woken || g->is_due)
        return false;
    if (p->state != PARTITION_READY || op->fetch.state != OP_FETCH_READY) return false;
    return op->fetch.offset < partition_visible_end(p, op);
}

static void check_waiting(const struct cluster_node *n, const struct partition *p)
{
    const struct op *op;
    TAILQ_FOREACH(op, &p->waiters.fetches, wait)
    {
        bool is_stale = op_group_is_unchanged(op->group) && !is_published(p, op);
        if (!is_stale && !sleeps_with_records(p, op)) continue;
        sim_violation(n->cluster->sim,
                      "[idle] %s-%d on %s %s: its offset is %lld, the high watermark is %lld",
                      p->topic, p->key.partition, sim_node_name(n->node),
                      is_stale ? "has changed, but a kept fetch counts as unchanged"
                               : "has records, but a fetch sleeps",
                      (long long)op->fetch.offset, (long long)p->replica.high_watermark);
    }
}

static void check_fetcher(const struct cluster_node *n, const struct partition *p)
{
    const struct partition_fetcher *f = &p->fetcher;
    if (f->leader == META_NOBODY || f->part.is_changed || f->is_queued || p->steps.is_changed)
        return;
    if (f->part.in_session && p->state == PARTITION_READY) {
        struct partition_position at = partition_position(p);
        bool is_repairing = at.is_for_corruption || f->sent.is_for_corruption;
        if (at.leader_epoch == f->sent.leader_epoch &&
            (at.offset == f->sent.offset || is_repairing))
            return;
    }
    sim_violation(n->cluster->sim, "[idle] %s-%d on %s has changed, but its fetcher skips it",
                  p->topic, p->key.partition, sim_node_name(n->node));
}

void idle_partitions_check(const struct cluster_node *n, uint32_t shard)
{
    const struct shard *s = n->broker.shards[shard];
    for (const struct partition *p = s->partitions; p != NULL && !s->is_halted; p = p->hh.next) {
        check_sessions(n, p);
        check_waiting(n, p);
        check_fetcher(n, p);
        if (!p->steps.is_ticking && partition_needs_tick(p))
            sim_violation(n->cluster->sim, "[idle] %s-%d on %s needs a tick, but gets none",
                          p->topic, p->key.partition, sim_node_name(n->node));
    }
}
