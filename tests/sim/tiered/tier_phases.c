#include "tests/sim/tiered/tier_phases.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/source_start.h"
#include "proto/config/topic_configs.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/tiered/bucket_check.h"
#include "tests/sim/tiered/tier_client.h"

#define SETTLE_MAX_MS 120000u
#define ELECTION_MAX_MS 60000u
#define ISOLATION_MS 7000u /* Until it is fenced, so that its last proposals do not count. */
#define QUIET_MS 8000u
#define IDLE_MAX_MS 150000u /* The delivery timeout, and a request timeout for each queued batch. \
                             */
#define STEP_MS 250u
#define FOREVER_US (3600ull * 1000 * 1000)

static bool uploads(const struct partition *p)
{
    const struct tier_config *c = &p->config.tier;
    return (c->is_enabled || p->config.is_compacted) && !c->is_copy_disabled;
}

/* ---- The unclean election ---- */

struct election {
    struct oracles *o;
    struct client *const *producers;
    uint32_t producer_count;
    uint32_t part;
    int32_t id;       /* The broker that is elected. */
    int64_t left_end; /* The committed log ended here when it stopped. */
};

/* The other replicas must be able to commit without one. The bucket must keep their records. */
static bool is_suitable(struct oracles *o, uint32_t part)
{
    const struct part_info *log = &o->history->parts[part];
    const struct meta_partition *state = oracles_partition(o, part);
    if (state == NULL || log->is_compacted || o->history->topics[log->topic].name[0] != 't')
        return false;
    if (cluster_has_retention(o->cluster, o->history->topics[log->topic].name)) return false;

    const struct partition *p = tier_history_replica(&o->tiers, part, state->leader);
    return p != NULL && uploads(p) && p->config.tier.upload_interval_ms >= 0 &&
           state->isr.count == state->replicas.count && state->isr.count > p->config.min_isr;
}

static bool is_left_behind(void *election)
{
    const struct election *e = election;
    const struct meta_partition *state = oracles_partition(e->o, e->part);
    return e->o->history->parts[e->part].committed_end > e->left_end &&
           !id_set_has(&state->isr, e->id) && !id_set_has(&state->elr, e->id);
}

static bool are_producers_idle(void *election)
{
    const struct election *e = election;
    for (uint32_t i = 0; i < e->producer_count; i++) {
        if (!producer_is_idle(e->producers[i])) return false;
    }
    return true;
}

static bool is_uploaded(void *election)
{
    const struct election *e = election;
    const struct meta_partition *state = oracles_partition(e->o, e->part);
    const struct partition *p = tier_history_replica(&e->o->tiers, e->part, state->leader);
    return p != NULL && state->tier != NULL && state->tier->end == journal_assigned(p->journal);
}

static bool is_elected(void *election)
{
    const struct election *e = election;
    return oracles_partition(e->o, e->part)->leader == e->id;
}

static bool await_for(struct election *e, bool (*is_done)(void *election), uint32_t max_ms,
                      const char *what)
{
    struct sim *sim = e->o->cluster->sim;
    if (sim_run_while_not(sim, is_done, e, sim_now_us(sim) + max_ms * 1000ull)) return true;
    sim_violation(sim, "[liveness] %s %s within %u ms", history_part_name(e->o->history, e->part),
                  what, max_ms);
    return false;
}

static bool await(struct election *e, bool (*is_done)(void *election), const char *what)
{
    return await_for(e, is_done, ELECTION_MAX_MS, what);
}

static void set_quiet(struct client *const *producers, uint32_t count, bool is_quiet)
{
    for (uint32_t i = 0; i < count; i++) {
        producers[i]->is_quiet = is_quiet;
        producers[i]->is_slow = false;
        sim_node_wake(producers[i]->node);
    }
}

/* A leader is isolated first, so that it has records that are never committed. */
static bool stop_candidate(struct nemesis *n, struct election *e)
{
    struct cluster_node *node = &n->cluster->brokers[e->id - 1];
    if (oracles_partition(e->o, e->part)->leader == e->id) {
        nemesis_inject(n, FAULT_isolate_leader, node, NULL, ISOLATION_MS * 1000);
        if (!sim_run_for_ms(n->cluster->sim, 1400)) return false;
    }
    nemesis_inject(n, FAULT_kill_broker, node, NULL, FOREVER_US);
    e->left_end = e->o->history->parts[e->part].committed_end;
    return await(e, is_left_behind, "commits no record without one replica");
}

static bool elect(struct nemesis *n, struct client *tier_client, struct client *const *producers,
                  uint32_t producer_count)
{
    struct oracles *o = n->oracles;
    struct election e = {.o = o, .producers = producers, .producer_count = producer_count};
    while (e.part < o->history->part_count && !is_suitable(o, e.part)) e.part++;
    if (e.part == o->history->part_count) return true;

    const struct meta_partition *state = oracles_partition(o, e.part);
    struct id_set replicas = state->replicas;
    e.id = prng_chance(&n->prng, 1, 2) ? state->leader
                                       : replicas.ids[prng_range(&n->prng, 0, replicas.count - 1)];
    set_quiet(producers, producer_count, false);
    if (!stop_candidate(n, &e)) return false;
    set_quiet(producers, producer_count, true);
    if (!sim_run_for_ms(n->cluster->sim, QUIET_MS)) return false;
    /* The new leader cannot recognize a retry of a batch that it has never had. */
    if (!await_for(&e, are_producers_idle, IDLE_MAX_MS, "waits in vain for idle producers"))
        return false;
    if (!await(&e, is_uploaded, "is not uploaded")) return false;

    for (uint32_t i = 0; i < replicas.count; i++) {
        struct cluster_node *other = &n->cluster->brokers[replicas.ids[i] - 1];
        if (replicas.ids[i] != e.id) nemesis_inject(n, FAULT_kill_broker, other, NULL, FOREVER_US);
    }
    cluster_start(&n->cluster->brokers[e.id - 1]);
    tier_history_part(&o->tiers, e.part)->unclean_leader = e.id;
    tier_history_part(&o->tiers, e.part)->unclean_end = o->history->parts[e.part].committed_end;
    tier_client_elect(tier_client, e.part);
    if (!await(&e, is_elected, "gets no leader by an unclean election")) return false;

    o->tiers.counts.unclean_elections++;
    set_quiet(producers, producer_count, false);
    if (!sim_run_for_ms(n->cluster->sim, prng_range(&n->prng, 1, 2000))) return false;
    nemesis_end(n);
    if (!sim_run_for_ms(n->cluster->sim, 2000)) return false;
    set_quiet(producers, producer_count, true);
    return true;
}

static bool is_balancer_still(void *election)
{
    const struct meta_image *image = &((struct election *)election)->o->committed_image;
    return cluster_config_number(image, BALANCER_PAUSED) != 0 && image->totals.balancing == 0;
}

bool tier_phases_elect_unclean(struct nemesis *n, struct client *tier_client,
                               struct client *const *producers, uint32_t producer_count)
{
    /* The balancer would replace the replica that stays behind. */
    if (n->cluster->options.first_broker_count > 0) {
        tier_client_pause_balancer(tier_client, true);
        if (!await(&(struct election){.o = n->oracles}, is_balancer_still,
                   "waits in vain for the balancer to pause"))
            return false;
    }
    bool has_passed = elect(n, tier_client, producers, producer_count);
    tier_client_pause_balancer(tier_client, false);
    return has_passed;
}

/* ---- The end of a run ---- */

struct segments {
    uint32_t count;
    int64_t second_base;
    uint64_t later_bytes; /* Of all but the first. */
};

static void visit_segment(void *segments, const struct fs_entry *entry)
{
    struct segments *s = segments;
    if (strlen(entry->name) != 24 || strcmp(entry->name + 20, ".log") != 0) return;

    if (s->count == 1) s->second_base = strtoll(entry->name, NULL, 10);
    if (s->count++ > 0) s->later_bytes += entry->size_bytes;
}

static bool keeps_expired_segment(struct oracles *o, uint32_t part, int32_t id)
{
    const struct partition *p = tier_history_replica(&o->tiers, part, id);
    if (p == NULL || !partition_is_tiered(p) || !uploads(p)) return false;

    char dir[512];
    struct segments s = {0};
    struct cluster_node *node = &o->cluster->brokers[id - 1];
    struct fs *fs = sim_node_fs(node->node);
    cluster_directory(node, p->topic, p->key.topic_id, p->key.partition, dir, sizeof dir);
    int64_t limit = p->config.tier.local_retention_bytes;
    return fs->ops->list(fs, dir, visit_segment, &s) == 0 && s.count > 1 && limit >= 0 &&
           s.second_base <= p->tier.committed->end && s.later_bytes > (uint64_t)limit;
}

static bool keeps_expired_object(struct oracles *o, uint32_t part, const struct partition *p)
{
    const struct meta_tier *tier = p->tier.committed;
    if (tier->object_count == 0 || p->config.retention_bytes < 0) return false;
    if (!own_retention_applies(p)) return false;

    uint64_t limit = tier->first_bytes + (uint64_t)p->config.retention_bytes;
    /* The leader does not count the rest of a segment that is uploaded in part. */
    if (tier->end < journal_written(p->journal))
        limit += journal_segment_at(p->journal, tier->end).written_bytes;
    return tier_history_bytes_from(&o->tiers, part, tier->start) > limit;
}

/* Returns NULL if nothing is left to do. */
static const char *what_is_left(struct oracles *o, uint32_t part)
{
    const struct history *h = o->history;
    const struct meta_partition *state = oracles_partition(o, part);
    if (state == NULL || topic_is_internal(&h->topics[h->parts[part].topic])) return NULL;
    const struct partition *p = tier_history_replica(&o->tiers, part, state->leader);
    if (p == NULL) return "has no leader";

    const struct meta_tier *tier = &tier_history_part(&o->tiers, part)->committed;
    bool has_interval = p->config.tier.upload_interval_ms >= 0;
    int64_t due = has_interval ? h->parts[part].committed_end : journal_active_base(p->journal);
    if (uploads(p) && tier->end < due && due > partition_log_start(p))
        return "has records that are not uploaded";
    if (tier->object_count > 0 && !p->config.tier.is_enabled && !p->config.is_compacted)
        return "has objects, although tiering is off";
    if (!partition_is_tiered(p)) return NULL;

    if (tier->object_count > 0 && tier->manifest_start < tier->start && uploads(p))
        return "has a manifest with deleted records";
    if (keeps_expired_object(o, part, p)) return "has an object past retention.bytes";
    for (uint32_t i = 0; i < state->replicas.count; i++) {
        if (keeps_expired_segment(o, part, state->replicas.ids[i]))
            return "has a segment past local.retention.bytes";
    }
    return NULL;
}

/* Erasure takes up to two delays (broker/tier/mark.h), and a delay is at least the topic's
 * file.delete.delay.ms. A mirror copies that from its source, where it may be a minute. */
static int64_t erasure_max_ms(struct oracles *o)
{
    int64_t delay_ms = 0;
    for (uint32_t part = 0; part < o->history->part_count; part++) {
        const struct meta_partition *state = oracles_partition(o, part);
        if (state == NULL) continue;
        const struct partition *p = tier_history_replica(&o->tiers, part, state->leader);
        if (p != NULL && p->config.file_delete_delay_ms > delay_ms)
            delay_ms = p->config.file_delete_delay_ms;
    }
    return SETTLE_MAX_MS + 2 * delay_ms;
}

bool tier_phases_settle(struct oracles *o)
{
    struct sim *sim = o->cluster->sim;
    uint64_t since_us = sim_now_us(sim);
    for (uint32_t ms = 0;; ms += STEP_MS) {
        const char *left = NULL;
        uint32_t part = 0;
        while (part < o->history->part_count && (left = what_is_left(o, part)) == NULL) part++;
        const char *orphan = left != NULL ? NULL : bucket_check_find_orphan(&o->tiers, since_us);
        if (left == NULL && orphan == NULL) return true;

        if (ms >= SETTLE_MAX_MS && left != NULL) {
            const struct meta_tier *tier = &tier_history_part(&o->tiers, part)->committed;
            sim_violation(sim, "[settled] %s %s after %u ms; the bucket has %" PRId64 "-%" PRId64,
                          history_part_name(o->history, part), left, ms, tier->start, tier->end);
        } else if (ms >= SETTLE_MAX_MS && ms >= erasure_max_ms(o)) {
            sim_violation(sim, "[orphan] %s still exists after %u ms", orphan, ms);
        }
        if (!sim_run_for_ms(sim, STEP_MS)) return false;
    }
}
