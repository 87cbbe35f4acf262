#include "tests/sim/oracles/clean_stops.h"

#include "broker/controller_link/state.h"
#include "broker/state/state.h"

static bool has_sound_disk(const struct cluster_node *n)
{
    return !n->is_full && !n->is_broken && !n->is_mistaken && !n->has_lost && n->halt_cause == NULL;
}

/* An open log keeps its statement only if it differs from it (loss.h). */
static void check_logs(const struct cluster_node *n, const struct shard *s)
{
    for (const struct partition *p = s->partitions; p != NULL; p = p->hh.next) {
        if (p->state != PARTITION_READY || p->checkpoint.stored.closed.end == 0) continue;
        sim_violation(n->cluster->sim, "[closed] %s finds that %s-%d was changed while it was down",
                      sim_node_name(n->node), p->topic, p->key.partition);
    }
}

void clean_stops_check(struct stop_watch *w, const struct cluster_node *n, uint32_t actor)
{
    const struct link *l = n->broker.link;
    if (l == NULL) return;

    if (!has_sound_disk(n) && w->last == RUN_END_CLEAN) w->last = RUN_END_OTHER;
    w->may_write = l->epoch >= 0 && !l->is_stopping;
    w->is_sound = l->is_marked && l->start_rc == 0 && has_sound_disk(n);
    for (uint32_t i = 0; i < l->options->log_dir_count; i++) w->is_sound &= !l->is_dir_offline[i];
    if (actor > 0 && w->last == RUN_END_CLEAN && !l->is_marked)
        check_logs(n, n->broker.shards[actor - 1]);
}

void clean_stops_on_down(struct stop_watch *w, bool is_power_failure)
{
    w->last = is_power_failure && w->may_write ? RUN_END_POWER_FAILURE : RUN_END_OTHER;
    w->may_write = false;
}

bool clean_stops_on_stopped(struct stop_watch *w, const struct cluster_node *n)
{
    if (n->cluster->is_past_guarantees || !has_sound_disk(n)) return false;
    if (!n->is_broker) return true;

    if (w->is_sound) w->last = RUN_END_CLEAN;
    return w->is_sound;
}

void clean_stops_on_registration(const struct stop_watch *w, const struct cluster_node *n,
                                 const struct meta_record *r)
{
    const struct link *l = n->broker.link;
    if (l == NULL || !uuid_equal(l->incarnation, r->broker.incarnation) || l->epoch >= 0) return;

    bool is_complete = r->broker.intact_since != 0;
    if (w->last == (is_complete ? RUN_END_POWER_FAILURE : RUN_END_CLEAN)) {
        sim_violation(n->cluster->sim, "[closed] the logs of %s count as %s",
                      sim_node_name(n->node),
                      is_complete ? "complete after a power failure"
                                  : "incomplete after a controlled shutdown");
    }
}
