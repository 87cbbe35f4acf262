#include "tests/sim/oracles/oracles.h"

#include <stdlib.h>
#include <string.h>

#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/recorded_history.h"
#include "broker/partition/write/copied_tail.h"
#include "broker/shard.h"
#include "common/base/check.h"
#include "common/base/crc32c.h"
#include "tests/sim/mirror/mirror_history.h"
#include "tests/sim/oracles/compaction_check.h"
#include "tests/sim/oracles/exceptions.h"
#include "tests/sim/oracles/histories.h"
#include "tests/sim/oracles/idle_partitions.h"
#include "tests/sim/oracles/leases.h"
#include "tests/sim/oracles/oracles_meta.h"
#include "tests/sim/share/share_outcomes.h"
#include "tests/sim/tiered/bucket_check.h"

#define SCRATCH_BYTES (8u * 1024 * 1024)

void oracles_open(struct oracles *o, struct cluster *cluster, struct history *history)
{
    *o = (struct oracles){.cluster = cluster, .history = history, .txns = {.history = history}};
    o->scratch = (struct arena){.base = malloc(SCRATCH_BYTES), .size = SCRATCH_BYTES};
    CHECK(o->scratch.base != NULL);
    if (cluster->options.tier.is_on) {
        o->tiers = (struct tier_history){
            .history = history, .txns = &o->txns, .image = &o->committed_image};
        bucket_check_open(&o->tiers);
    }
    if (cluster->options.share_group_count == 0) return;

    o->share =
        (struct share_history){.history = history, .txns = &o->txns, .image = &o->committed_image};
    share_outcomes_open(&o->share);
}

void oracles_close(struct oracles *o)
{
    for (uint32_t i = 0; i < CLUSTER_BROKERS_MAX; i++) {
        free(o->brokers[i].views);
        for (uint32_t k = 0; k < CLUSTER_SHARDS_MAX; k++) free(o->brokers[i].places[k]);
    }
    share_outcomes_close(&o->share);
    share_history_close(&o->share);
    tier_history_close(&o->tiers);
    txn_history_close(&o->txns);
    meta_image_close(&o->committed_image);
    decision_log_close(&o->decision_log);
    free(o->balancer.proposals);
    free(o->terms);
    free(o->decisions);
    free(o->scratch.base);
    *o = (struct oracles){0};
}

/* ---- Partitions. ---- */

struct reading {
    struct oracles *o;
    uint32_t part;
    const char *who;
    bool is_corrupt; /* The nemesis has corrupted one of its batches. */
    bool is_internal;
    int64_t log_start;
};

/* One turn can commit a batch and delete it, as after a pause. Its file is still there. A mirror's
 * history already continues at the new start (mirror_history.c). */
static bool continues_history(const struct reading *r, const struct record_batch_header *header)
{
    const struct part_info *log = &r->o->history->parts[r->part];
    bool is_copy = log->copy.is_mirrored || header->partition_leader_epoch < log->copy.own_epoch;
    return !r->is_internal && !is_copy && header->base_offset == log->committed_end;
}

static bool visit_batch(void *arg, struct slice batch, const struct record_batch_header *header)
{
    struct reading *r = arg;
    bool is_deleted = batch_last_offset(header) < r->log_start;
    if (is_deleted && !continues_history(r, header)) return true;
    if (r->is_corrupt && kafka_batch_check_crc(batch) != BATCH_OK) return true;
    if (r->is_internal) {
        if (mirror_history_share_batch(r->o->mirror, r->part, header))
            share_outcomes_batch(&r->o->share, r->part, batch);
    } else {
        mirror_history_batch(r->o->mirror, r->part, batch, header, r->who);
        history_committed(r->o->history, r->part, batch, header, r->who);
    }
    return sim_violated(r->o->history->sim) == NULL;
}

/* The high watermark has advanced: validates the batches below it. */
static void read_committed(struct oracles *o, struct cluster_node *n, const struct partition *p,
                           uint32_t part, struct replica_view *view)
{
    const struct topic_info *topic = &o->history->topics[o->history->parts[part].topic];
    bool is_internal = topic_is_internal(topic);
    if (is_internal && !share_outcomes_reads(topic)) return;

    char dir[512];
    cluster_directory(n, p->topic, p->key.topic_id, p->key.partition, dir, sizeof dir);
    struct reading reading = {
        .o = o,
        .part = part,
        .who = sim_node_name(n->node),
        .is_internal = is_internal,
        .log_start = p->replica.log_start,
        .is_corrupt = cluster_is_corrupt(o->cluster, n, p->key.topic_id, p->key.partition)};
    view->log.is_compacted = o->history->parts[part].is_compacted || topic->name[0] == '_';
    view->log.repair = cluster_repair;
    view->log.repair_arg = n;
    (void)disk_log_read(&view->log, sim_node_fs(n->node), dir, p->replica.high_watermark,
                        visit_batch, &reading);
    (void)txn_history_update(&o->txns, part);
}

static bool skip_batch(void *arg, struct slice batch, const struct record_batch_header *header)
{
    (void)arg, (void)batch, (void)header;
    return true;
}

/* A replica may have compacted above the high watermark that it has stored. Only the comparison of
 * a copied tail truncates there. */
static int64_t find_gap(struct cluster_node *n, const struct partition *p)
{
    int64_t watermark = p->replica.high_watermark;
    if (!p->config.is_compacted || p->follow.tail_reader == NULL || copied_tail_end(p) == 0)
        return watermark;

    char dir[512];
    cluster_directory(n, p->topic, p->key.topic_id, p->key.partition, dir, sizeof dir);
    struct disk_log log = {.repair = cluster_repair, .repair_arg = n};
    bool exists = disk_log_read(&log, sim_node_fs(n->node), dir, watermark, skip_batch, NULL);
    return exists ? log.next : watermark;
}

static void note_watermark(struct cluster_node *n, const struct partition *p,
                           struct replica_view *view)
{
    if (view->watermark != p->replica.high_watermark) view->gap_from = p->replica.high_watermark;
    if (p->state == PARTITION_READY) view->gap_from = find_gap(n, p);
    view->watermark = p->replica.high_watermark;
}

static struct replica_view *view_of(struct node_view *node, uint32_t part)
{
    if (part >= node->view_count) {
        uint32_t count = part + 16;
        node->views = realloc(node->views, count * sizeof node->views[0]);
        CHECK(node->views != NULL);
        for (uint32_t i = node->view_count; i < count; i++)
            node->views[i] = (struct replica_view){.leader_epoch = -1};
        node->view_count = count;
    }
    return &node->views[part];
}

/* Refreshes the cached lookups if they are stale. */
static const struct partition_cache *refresh_cache(struct oracles *o, struct partition_cache *note,
                                                   const struct partition *p)
{
    bool is_same = note->decision_count > 0 && note->number == p->key.partition &&
                   uuid_equal(note->topic_id, p->key.topic_id);
    if (is_same && note->decision_count == o->decision_count) return note;

    uint32_t part = history_part(o->history, p->key.topic_id, p->topic, p->key.partition);
    *note = (struct partition_cache){.topic_id = p->key.topic_id,
                                     .number = p->key.partition,
                                     .part = part,
                                     .decision_count = o->decision_count,
                                     .state = oracles_partition(o, part)};
    return note;
}

static struct partition_cache *place_of(struct node_view *node, uint32_t shard, uint32_t index)
{
    if (index >= node->place_count[shard]) {
        uint32_t count = index + 16;
        node->places[shard] = realloc(node->places[shard], count * sizeof node->places[shard][0]);
        CHECK(node->places[shard] != NULL);
        memset(&node->places[shard][node->place_count[shard]], 0,
               (count - node->place_count[shard]) * sizeof node->places[shard][0]);
        node->place_count[shard] = count;
    }
    return &node->places[shard][index];
}

/* Records why a log and the metadata may differ about a fork. That outlasts its cause, because an
 * election can take over the histories of the elected log. */
static void note_forks(struct part_info *log, const struct partition *p,
                       const struct meta_partition *state)
{
    if (recorded_history_needs_tick(p)) log->has_unwritten_fork = true;
    if (state != NULL && state->ancestors != NULL && state->ancestors->count + 1 == HISTORIES_MAX)
        log->has_full_histories = true;
}

/* Returns whether a replica that nobody counts on has cut records whose leader epochs cannot be
 * compared with the leader's, and none that the histories prove. */
static bool has_cut_other_epochs(const struct partition *p, const struct replica_view *view)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    int32_t self = p->host->options->id;
    if (state == NULL) return false;
    if (id_set_has(&state->isr, self) || id_set_has(&state->elr, self)) return false;

    struct history_match m = partition_match(p, state);
    int64_t end = p->replica.written;
    if (p->replica.high_watermark != end || end < m.common_end) return false;
    return view->last_epoch >= m.comparable_epoch_end || end == m.comparable_end;
}

static void check_ends(struct oracles *o, struct cluster_node *n, const struct partition *p,
                       uint32_t part, const struct replica_view *view)
{
    const struct replica *r = &p->replica;
    if (r->log_start > r->high_watermark || r->high_watermark > r->written) {
        sim_violation(o->cluster->sim, "[watermark] %s, %s: start %lld, watermark %lld, end %lld",
                      sim_node_name(n->node), history_part_name(o->history, part),
                      (long long)r->log_start, (long long)r->high_watermark, (long long)r->written);
    }
    if (topic_is_unclean(p->topic)) return;
    /* A recreated replica has none. */
    if (r->high_watermark < view->watermark && r->log_start < r->written) {
        struct excused what = excused_part(o->history, part, r->high_watermark, view->watermark);
        bool is_refetched = r->high_watermark >= view->gap_from || view->is_corrupt ||
                            cluster_is_corrupt(o->cluster, n, p->key.topic_id, p->key.partition);
        if (is_refetched && exception_use(EXCEPTION_refetched_log, what)) return;
        if (has_cut_other_epochs(p, view)) {
            const struct part_info *log = &o->history->parts[part];
            if (log->has_full_histories && exception_use(EXCEPTION_forgotten_fork, what)) return;
            if (log->has_unwritten_fork && exception_use(EXCEPTION_unwritten_fork, what)) return;
        }
        sim_violation(
            o->cluster->sim,
            "[watermark] %s, %s: the high watermark decreased from %lld to %lld (leader epoch %d)",
            sim_node_name(n->node), history_part_name(o->history, part), (long long)view->watermark,
            (long long)r->high_watermark, r->leader_epoch);
    }
}

/* Checks that the replica has every committed record. */
static void check_complete(struct oracles *o, struct cluster_node *n, const struct partition *p,
                           uint32_t part, const char *what)
{
    int64_t end = o->history->parts[part].committed_end;
    if (p->replica.written >= end) return;
    /* It resets its log to the tier end before it serves. */
    if (tier_history_is_unclean(&o->tiers, part, (int32_t)n->index + 1) &&
        exception_use(EXCEPTION_unclean_election,
                      excused_part(o->history, part, p->replica.written, end)))
        return;

    sim_violation(o->cluster->sim,
                  "[complete] %s %s %s in epoch %d with log end offset %lld, but the committed log "
                  "ends at %lld",
                  sim_node_name(n->node), what, history_part_name(o->history, part),
                  p->replica.leader_epoch, (long long)p->replica.written, (long long)end);
}

static void check_role(struct oracles *o, struct cluster_node *n, const struct partition *p,
                       const struct partition_cache *place, const struct replica_view *view)
{
    const struct replica *r = &p->replica;
    int32_t id = (int32_t)n->index + 1;
    uint32_t part = place->part;
    const struct meta_partition *state = place->state;
    if (state != NULL && id_set_has(&state->isr, id) && r->leader_epoch == state->leader_epoch) {
        check_complete(o, n, p, part, "is in the ISR of");
    }
    if (r->role != REPLICA_LEADER || r->leader_epoch == view->leader_epoch) return;

    if (state != NULL && r->leader_epoch == state->leader_epoch) {
        check_complete(o, n, p, part, "leads");
    }
    const struct part_info *note = &o->history->parts[part];
    for (uint32_t i = 0; i < note->leadership_count; i++) {
        if (note->leaderships[i].leader_epoch != r->leader_epoch) continue;
        note->leaderships[i].began_us = sim_now_us(o->cluster->sim);
        if (note->leaderships[i].leader == id) return;
        sim_violation(o->cluster->sim,
                      "[epoch] %s leads %s in epoch %d, which belongs to broker %d",
                      sim_node_name(n->node), history_part_name(o->history, part), r->leader_epoch,
                      note->leaderships[i].leader);
        return;
    }
    sim_violation(o->cluster->sim, "[epoch] %s leads %s in epoch %d, which is not in the metadata",
                  sim_node_name(n->node), history_part_name(o->history, part), r->leader_epoch);
}

static void check_stable(struct oracles *o, struct cluster_node *n, const struct partition *p,
                         uint32_t part, struct replica_view *view)
{
    if (p->replica.role != REPLICA_LEADER || p->state != PARTITION_READY) return;

    struct txn_offsets now = {partition_log_start(p), partition_last_stable(p), view->watermark};
    if (memcmp(&now, &view->checked, sizeof now) == 0) return;
    view->checked = now;
    txn_history_check_stable(&o->txns, part, now, sim_node_name(n->node));
}

static void accept_retention(struct oracles *o, struct cluster_node *n, uint32_t part,
                             int64_t start)
{
    struct part_info *log = &o->history->parts[part];
    struct topic_limits limits =
        cluster_options_limits(&o->cluster->options, o->history->topics[log->topic].name);
    bool is_by_time = limits.bytes == 0 && !log->copy.is_mirrored;
    if (is_by_time && !retention_may_expire(&o->txns, part, start, limits.ms)) {
        sim_violation(o->cluster->sim, "[early] %s has deleted %s below %lld before retention.ms",
                      sim_node_name(n->node), history_part_name(o->history, part),
                      (long long)start);
    }
    log->delete_before = start;
}

static void check_partition(struct oracles *o, struct cluster_node *n, const struct partition *p,
                            struct partition_cache *note)
{
    struct node_view *node = &o->brokers[n->index];
    bool is_ready = p->state == PARTITION_READY || p->state == PARTITION_TRUNCATING;
    /* A replica that is added again during its removal reopens its log, as after a restart. */
    if (!is_ready && p->state != PARTITION_FAILED && !p->deletion.keeps_files) return;

    const struct partition_cache *place = refresh_cache(o, note, p);
    uint32_t part = place->part;
    struct replica_view *view = view_of(node, part);
    note_forks(&o->history->parts[part], p, place->state);
    mirror_history_comparison(o->mirror, part, p);
    if (mirror_history_is_rewinding(o->mirror, part, p, n->index)) {
        *view = (struct replica_view){.leader_epoch = -1};
        return;
    }
    /* The state from before its disk failed, in the same turn. */
    bool has_just_failed = p->state == PARTITION_FAILED && view->incarnation == node->incarnation &&
                           view->leader_epoch >= 0 && p->replica.high_watermark > view->read_up_to;
    if (has_just_failed) {
        mirror_history_replica(o->mirror, part, p, sim_node_name(n->node));
        view->read_up_to = p->replica.high_watermark;
        read_committed(o, n, p, part, view);
    }
    if (!is_ready) {
        view->watermark = 0; /* If the replica returns, it is recreated. */
        return;
    }
    if (view->incarnation != node->incarnation) {
        view->incarnation = node->incarnation;
        view->watermark = 0;
        view->read_up_to = 0;
        view->leader_epoch = -1;
    }
    o->partition_checks++;
    check_ends(o, n, p, part, view);
    check_role(o, n, p, place, view);
    /* A recreated replica: in a new directory, or reset to the leader's log start offset. */
    if (p->replica.written < view->log.next) view->log = (struct disk_log){0};
    note_watermark(n, p, view);
    view->last_epoch = partition_last_epoch(p);
    view->is_corrupt = journal_corruption(p->journal) != NULL;
    int32_t led_epoch = view->leader_epoch;
    view->leader_epoch = p->replica.role == REPLICA_LEADER ? p->replica.leader_epoch : -1;
    /* During a truncation the files still hold removed records. A leader that truncates after a
     * full disk does so at its log end, and keeps serving its followers. */
    bool is_as_written = p->state == PARTITION_READY || p->replica.role == REPLICA_LEADER;
    if (!is_as_written) return;
    struct part_info *log = &o->history->parts[part];
    mirror_history_replica(o->mirror, part, p, sim_node_name(n->node));
    if (o->tiers.history == NULL && log->delete_before < p->replica.log_start &&
        cluster_has_retention(o->cluster, p->topic))
        accept_retention(o, n, part, p->replica.log_start);
    if (view->watermark != view->read_up_to) read_committed(o, n, p, part, view);
    view->read_up_to = view->watermark;
    bool has_changed = view->leader_epoch != led_epoch || view->local_start != p->replica.log_start;
    view->local_start = p->replica.log_start;
    if (o->tiers.history != NULL)
        tier_history_check_replica(&o->tiers, part, p, has_changed, sim_node_name(n->node));
    if (!topic_is_internal(&o->history->topics[log->topic])) check_stable(o, n, p, part, view);
}

static void check_shard(struct oracles *o, struct cluster_node *n, uint32_t index)
{
    const struct shard *s = n->broker.shards[index];
    if (s == NULL || s->is_halted) return;

    oracles_check_image(o, &s->image, &o->brokers[n->index].image_index[index],
                        sim_node_name(n->node));
    leases_check(o, n, index);
    idle_partitions_check(n, index);
    const struct partition *p;
    uint32_t at = 0;
    for (p = s->partitions; p != NULL && sim_violated(o->cluster->sim) == NULL; p = p->hh.next) {
        check_partition(o, n, p, place_of(&o->brokers[n->index], index, at++));
    }
}

/* ---- The hooks. ---- */

/* Past the guarantees, the metadata may go back. The nemesis gets those that are in force. */
static void follow_active(struct oracles *o, const struct cluster_node *n)
{
    if (n->controller == NULL || n->controller != cluster_active(o->cluster)) return;
    const struct meta_image *image = cluster_committed(o->cluster);
    if (image == NULL) return;
    if (image->index == o->committed_image.index && image->term == o->committed_image.term) return;

    oracles_follow_controller(o, n->controller);
}

void oracles_after_turn(struct oracles *o, struct sim_node *node, uint32_t actor)
{
    struct cluster_node *n = cluster_node_of(o->cluster, node);
    if (n == NULL || sim_violated(o->cluster->sim) != NULL) return;

    if (n->is_broker && actor > 0) histories_check(n, actor - 1);
    if (o->cluster->is_past_guarantees) {
        follow_active(o, n);
        unclean_elections_check(&o->unclean, n);
    } else if (!n->is_broker) {
        oracles_check_controller(o, n);
    } else {
        clean_stops_check(&o->stops[n->index], n, actor);
        if (actor > 0) check_shard(o, n, actor - 1);
    }
}

/* The logs on its disk may have changed. */
static void read_again(struct node_view *view)
{
    for (uint32_t i = 0; i < view->view_count; i++) view->views[i].log = (struct disk_log){0};
}

void oracles_on_down(struct oracles *o, struct sim_node *node, bool is_power_failure)
{
    struct cluster_node *n = cluster_node_of(o->cluster, node);
    if (n == NULL || o->cluster->is_past_guarantees) return;

    struct node_view *view = n->is_broker ? &o->brokers[n->index] : &o->controllers[n->index];
    if (n->is_broker) clean_stops_on_down(&o->stops[n->index], is_power_failure);
    view->incarnation++;
    view->commit_index = 0;
    memset(view->image_index, 0, sizeof view->image_index);
    n->was_powerless_or_wiped |= is_power_failure;
    if (is_power_failure) read_again(view);
}

void oracles_on_wiped(struct oracles *o, struct sim_node *node)
{
    struct cluster_node *n = cluster_node_of(o->cluster, node);
    n->was_powerless_or_wiped = true;
    if (n->is_broker) o->stops[n->index] = (struct stop_watch){0};
    struct node_view *view = n->is_broker ? &o->brokers[n->index] : &o->controllers[n->index];
    view->kept_index = 0;
    read_again(view);
}
