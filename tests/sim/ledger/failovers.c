/* [unreported] at a failover: the copy is complete until the time that the command names. Also
 * what a reversal need not copy back. */
#include <string.h>

#include "broker/mirror/source/types.h"
#include "broker/state/state.h"
#include "tests/sim/ledger/ledger_state.h"

#define LOOKUP_US 30000000 /* The mirror asks for the source's leaders this often. */

/* Returns whether the broker on that host has the controllers of a copy of its cluster. */
static bool serves_copy(const struct ledger *l, const char *host)
{
    for (uint32_t i = 0; i < l->cluster_count; i++) {
        const struct cluster *c = l->clusters[i].cluster;
        for (uint32_t k = 0; k < c->options.broker_count; k++) {
            const struct cluster_node *n = &c->brokers[k];
            if (n->node == NULL || strcmp(sim_node_name(n->node), host) != 0) continue;
            return ledger_cluster(n->wrong_quorum != NULL ? n->wrong_quorum : c)->copied_us > 0;
        }
    }
    return false;
}

void failovers_after_turn(struct ledger_cluster *c, const struct cluster_node *n, uint32_t shard)
{
    const struct shard *owner = n->broker.shards[shard];
    if (!c->cluster->is_past_guarantees || owner == NULL || owner->is_halted) return;
    const struct mirror_sources *all = owner->host.mirror.sources;
    if (all == NULL) return;

    for (const struct source_link *l = all->by_conn; l != NULL; l = l->conn_hh.next) {
        if (l->state == LINK_READY && serves_copy(c->cluster->ledger, l->address.host))
            c->asked_copy_us = sim_now_us(c->cluster->sim);
    }
}

void failovers_on_leader(struct ledger_log *log, const struct partition *leader)
{
    const struct meta_partition *state = ledger_partition(log);
    bool is_deposed = state != NULL && state->leader_epoch > leader->replica.leader_epoch;
    if (!log->cluster->is_past_guarantees || is_deposed) return;

    for (uint32_t i = 0; i < log->count; i++) {
        struct ledger_entry *e = log->entries[i];
        if (alarms_lacks_batch(leader, e->base_offset, e->batch_epoch))
            e->lacked_until_us = UINT64_MAX;
    }
}

/* Returns those of the entry's `records` whose absence no statement or request explains. */
static uint16_t unexplained(const struct ledger_entry *e, uint16_t records)
{
    return reports_omit(e, asked_to_keep(e, records));
}

/* The time may be that of a response from a copy of the source (docs/known-gaps.md). Returns those
 * of the entry's `records` that the copy did not have by then. */
static uint16_t unknown_to_copy(const struct ledger_entry *e, uint16_t records, uint64_t until_us)
{
    for (const struct ledger_entry *x = ledger_same_id(e); x != NULL; x = x->same_id) {
        if (x->log->is_copy && x->log->parent == e->log && x->base_offset == e->base_offset &&
            x->committed_us < until_us)
            records &= (uint16_t)(~unexplained(x, records) | x->excepted);
    }
    return records;
}

/* The mirror may have followed a deposed leader that still responded (docs/mirrors.md). */
static bool is_of_unknown_successor(const struct ledger_entry *e, uint64_t until_us)
{
    return e->log->deposed_us >= until_us && e->leader_epoch > e->log->deposed_epoch &&
           e->committed_us + LOOKUP_US >= until_us;
}

void ledger_reported_complete(const struct ledger_log *copy, const struct ledger_log *source,
                              uint64_t until_us)
{
    for (uint32_t i = 0; i < source->count && source->entries[i]->committed_us < until_us; i++) {
        const struct ledger_entry *e = source->entries[i];
        /* A gap is reported by itself. */
        if (e->base_offset < copy->local_start_max) continue;
        if (ledger_find(copy, e->batch.first_id, e->base_offset) != NULL) continue;
        uint16_t missing = ledger_excuse(e, unexplained(e, e->batch.records));
        if (ledger_cluster(copy->cluster)->asked_copy_us >= until_us) {
            uint16_t unknown = unknown_to_copy(e, missing, until_us);
            ledger_use(EXCEPTION_copied_source, e, unknown);
            missing &= (uint16_t)~unknown;
        }
        if (missing == 0) continue;
        if (is_of_unknown_successor(e, until_us) &&
            ledger_use(EXCEPTION_deposed_source, e, missing))
            continue;
        /* The source's own statement is not due yet, and the loss may still be undone. */
        if (e->lacked_until_us >= until_us && ledger_use(EXCEPTION_lost_at_source, e, missing))
            continue;

        sim_violation(
            copy->ledger->sim,
            "[unreported] the failover calls %s%s-%d complete until %llu ms, but it lacks "
            "offset %lld, committed at %llu ms",
            copy->cluster->options.prefix, copy->topic, copy->number,
            (unsigned long long)(until_us / 1000),
            (long long)(e->base_offset + mask_first(missing)),
            (unsigned long long)(e->committed_us / 1000));
        return;
    }
}

bool ledger_may_start_at(const struct ledger_log *log, int64_t offset)
{
    bool has_had_any = false;
    for (uint32_t i = 0; i < log->count; i++) {
        const struct ledger_entry *e = log->entries[i];
        if (e->base_offset >= offset) continue;

        uint16_t kept = asked_to_keep(e, e->batch.records & (uint16_t)~e->excepted);
        if (kept != 0 && e->base_offset + mask_first(kept) < offset) return false;
        has_had_any = true;
    }
    return has_had_any;
}
