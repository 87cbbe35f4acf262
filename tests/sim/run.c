#include "tests/sim/run.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "broker/state/state.h"
#include "common/base/check.h"
#include "tests/sim/balance_phase.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/failure_report.h"
#include "tests/sim/ledger/reader.h"
#include "tests/sim/oracles/final_check.h"
#include "tests/sim/run_state.h"
#include "tests/sim/share/share_clients.h"
#include "tests/sim/share/share_outcomes.h"
#include "tests/sim/tiered/restore_client.h"
#include "tests/sim/tiered/tier_client.h"
#include "tests/sim/tiered/tier_phases.h"

#define START_MAX_MS 60000u
#define CONVERGE_MAX_MS 90000u
#define DRAIN_MAX_MS 90000u
#define FULL_MAX_MS                                                              \
    180000u /* A single slow producer may need over a minute for all partitions. \
             */
#define FULL_BEGINS_MS 2000u
#define ABORT_MAX_MS 5000u /* From a timeout until a client has seen the abort. */
#define STEP_MS 50u
#define HALT_GRACE_US 5000000u /* The longest delay until a node notices a disk error. */

static struct run *current; /* For run_report_crash(). */

/* ---- Hooks. ---- */

static struct run *run_of(struct run *first, const struct sim_node *node)
{
    struct run *peer = first->peer;
    return peer != NULL && cluster_node_of(&peer->cluster, node) != NULL ? peer : first;
}

static void after_turn(void *arg, struct sim_node *node, uint32_t actor)
{
    struct run *r = run_of(arg, node);
    oracles_after_turn(&r->oracles, node, actor);
    ledger_after_turn(&r->cluster, node, actor);
    if (r->nemesis.cluster != NULL) nemesis_after_turn(&r->nemesis, node, actor);
}

static struct sim_delay on_request(void *arg, struct sim_node *node, struct slice frame)
{
    struct run *r = run_of(arg, node);
    if (r->nemesis.cluster == NULL) return (struct sim_delay){0};
    return nemesis_on_request(&r->nemesis, node, frame);
}

static void on_down(void *arg, struct sim_node *node, const char *why)
{
    struct run *r = run_of(arg, node);
    bool is_power_failure = strcmp(why, "power cut") == 0;
    oracles_on_down(&r->oracles, node, is_power_failure);
    bool is_expected =
        is_power_failure || strcmp(why, "killed") == 0 || strcmp(why, "stopped in order") == 0;
    /* A node may halt on a disk failure, on a failed write of the metadata log, or on a new disk
     * that is already full. */
    const struct cluster_node *n = cluster_node_of(&r->cluster, node);
    bool was_disk_full = n != NULL && strstr(why, "no space left") != NULL &&
                         (!n->is_broker || strstr(why, "the directory cannot be created") != NULL);
    if (n != NULL && n->is_broken) is_expected = true;
    if (mistakes_expect_halt(((struct run *)arg)->mistakes, why)) is_expected = true;
    if (was_disk_full && sim_now_us(r->cluster.sim) < n->full_until_us + HALT_GRACE_US)
        is_expected = true;
    if (is_expected || sim_violated(r->cluster.sim) != NULL) return;
    sim_violation(r->cluster.sim, "[halt] %s halts: %s", sim_node_name(node), why);
}

/* ---- Convergence. ---- */

__attribute__((format(printf, 2, 3))) static bool waits(struct run *r, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    (void)vsnprintf(r->waits_for, sizeof r->waits_for, format, args);
    va_end(args);
    return false;
}

static bool are_images_equal(struct run *r, const struct controller *active)
{
    uint64_t index = controller_image(active)->index;
    for (uint32_t i = 0; i < r->cluster.options.controller_count; i++) {
        const struct controller *c = r->cluster.controllers[i].controller;
        if (c == NULL || controller_image(c)->index != index)
            return waits(r, "controller-%u has not applied %llu", i + 1, (unsigned long long)index);
    }
    for (uint32_t i = 0; i < r->cluster.options.broker_count; i++) {
        for (uint32_t k = 0; k < r->cluster.options.shard_count; k++) {
            const struct shard *s = r->cluster.brokers[i].broker.shards[k];
            if (s == NULL || s->image.index != index)
                return waits(r, "broker-%u has not applied %llu", i + 1, (unsigned long long)index);
        }
    }
    return true;
}

static bool are_partitions_healthy(struct run *r, const struct meta_image *image)
{
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct meta_partition *p = &t->partitions[i];
            if (p->leader == META_NOBODY) return waits(r, "%s-%u has no leader", t->name, i);
            if (p->isr.count < p->replicas.count)
                return waits(r, "%s-%u has %u of %u replicas in sync", t->name, i, p->isr.count,
                             p->replicas.count);
        }
    }
    return true;
}

static bool is_structure_valid(struct run *r)
{
    const struct controller *active = cluster_active(&r->cluster);
    if (active == NULL) return waits(r, "there is no active controller");
    const struct meta_image *image = controller_image(active);
    for (uint32_t i = 0; i < r->cluster.options.broker_count; i++) {
        const struct meta_broker *b = meta_broker_find(image, (int32_t)i + 1);
        if (b == NULL || b->fenced || b->stopping) return waits(r, "broker %u is fenced", i + 1);
    }
    for (uint32_t i = 0; i < image->voter_count; i++) {
        const struct meta_image_voter *v = &image->voters[i];
        if (v->is_learner) return waits(r, "controller %u is a learner", v->id);
    }
    if (image->voter_count > 0 && image->voter_count < r->cluster.options.controller_count)
        return waits(r, "%u controllers are in the quorum", image->voter_count);
    return are_partitions_healthy(r, image) && are_images_equal(r, active);
}

/* Convergence ignores temporary and internal topics. */
static bool is_waited_for(const struct history *h, const struct part_info *p)
{
    const struct topic_info *t = &h->topics[p->topic];
    return t->name[0] != 'v' && !topic_is_internal(t);
}

/* A group of the consumer protocol owns all current partitions of its topic. A classic group owns
 * those that existed when it was created. */
static uint32_t assignment_of(struct run *r, uint32_t group)
{
    const struct controller *active = cluster_active(&r->cluster);
    const struct meta_topic *t =
        active == NULL ? NULL : meta_topic_by_name(controller_image(active), slice_of_text("t0"));
    bool may_grow = (r->cluster.options.consumer_groups >> group & 1) != 0 && t != NULL;
    return may_grow ? t->partition_count : r->cluster.options.partition_count[0];
}

/* All members of a group are in one generation, and all shares are assigned and committed. */
static bool are_groups_stable(struct run *r)
{
    for (uint32_t g = 0; g < r->cluster.options.group_count; g++) {
        uint32_t assigned = 0;
        int32_t first = -1;
        for (uint32_t i = 0; i < r->member_count; i++) {
            int32_t generation = -1;
            uint32_t count = 0;
            if (member_group(r->members[i]) != g || member_is_stopped(r->members[i])) continue;
            if (!member_is_stable(r->members[i], &generation, &count))
                return waits(r, "%s of g%u is not stable", r->members[i]->name, g);
            if (first >= 0 && generation != first)
                return waits(r, "members of g%u are in generations %d and %d", g, first,
                             generation);
            first = generation;
            assigned += count;
        }
        if (assigned != assignment_of(r, g))
            return waits(r, "members of g%u own %u of %u partitions", g, assigned,
                         assignment_of(r, g));
    }
    return true;
}

/* Partitions of permanent topics accept records again. */
static bool is_progress_made(struct run *r)
{
    for (uint32_t i = 0; i < r->history.part_count && i < 256; i++) {
        const struct part_info *p = &r->history.parts[i];
        if (!is_waited_for(&r->history, p)) continue;
        if (p->committed_end <= r->settled_ends[i])
            return waits(r, "%s accepts no records", history_part_name(&r->history, i));
    }
    for (uint32_t i = 0; i < r->cluster.options.txn_id_count; i++) {
        if (r->oracles.txns.ids[i].commit_us <= r->settled_us)
            return waits(r, "x%u commits no transaction", i);
    }
    if (r->history.acked < r->cluster.options.acked_min)
        return waits(r, "only %llu records are acknowledged", (unsigned long long)r->history.acked);
    return true;
}

/* Only assigned replicas count. Deleted replicas are not scrubbed, even if a same-name topic
 * exists. Nor is the directory of a replica that was reassigned while its broker was down. */
static const struct cluster_corruption *find_corruption(const struct run *r)
{
    for (uint32_t i = 0; i < r->cluster.corruption_count; i++) {
        const struct cluster_corruption *corruption = &r->cluster.corruptions[i];
        const struct meta_partition *p = meta_partition_find(
            &r->oracles.committed_image, corruption->topic_id, corruption->number);
        if (p != NULL && id_set_has(&p->replicas, (int32_t)corruption->broker + 1))
            return corruption;
    }
    return NULL;
}

static bool are_users_served(struct run *r)
{
    for (uint32_t user = 0; r->user_count > 0 && user < ACCESS_USERS; user++) {
        for (enum access_action action = 0; action < ACCESS_ACTIONS; action++) {
            if (r->oracles.access.served_us[user][action] > r->settled_us) continue;
            return waits(r, "no %s of %s is served", access_action_name(action),
                         access_user_name(user));
        }
    }
    return r->token_user == NULL || r->oracles.access.token_served_us > r->settled_us ||
           waits(r, "no token of the current key is accepted");
}

static bool has_converged(struct run *r)
{
    if (!r->is_settled) {
        if (!is_structure_valid(r)) return false;
        r->is_settled = true;
        r->settled_us = sim_now_us(r->cluster.sim);
        for (uint32_t i = 0; i < r->history.part_count && i < 256; i++) {
            r->settled_ends[i] = r->history.parts[i].committed_end;
        }
    }
    const struct cluster_corruption *corruption = find_corruption(r);
    if (corruption != NULL)
        return waits(r, "%s on %s is still corrupt", corruption->path,
                     sim_node_name(r->cluster.brokers[corruption->broker].node));
    return is_progress_made(r) && are_groups_stable(r) && are_users_served(r);
}

static bool has_failed_over(struct run *r)
{
    int32_t part = full_disk_stalled_part(&r->full_disk);
    return part < 0 ||
           waits(r, "%s accepts no records", history_part_name(&r->history, (uint32_t)part));
}

static bool have_readers_caught_up(struct run *r)
{
    for (uint32_t i = 0; i < r->history.part_count; i++) {
        const struct part_info *p = &r->history.parts[i];
        if (!is_waited_for(&r->history, p)) continue;
        for (uint32_t k = 0; k < r->consumer_count; k++) {
            if (consumer_position(r->consumers[k], i) >= p->committed_end) continue;
            return waits(r, "consumer-%u has read %s up to %lld of %lld", k + 1,
                         history_part_name(&r->history, i),
                         (long long)consumer_position(r->consumers[k], i),
                         (long long)p->committed_end);
        }
    }
    return true;
}

/* A consumer below the tier end may need the store. */
static bool have_local_readers_caught_up(struct run *r)
{
    for (uint32_t i = 0; i < r->history.part_count && i < 256; i++) {
        if (!is_waited_for(&r->history, &r->history.parts[i])) continue;
        int64_t tier_end = r->history.parts[i].tier_end;
        for (uint32_t k = 0; k < r->consumer_count; k++) {
            int64_t position = consumer_position(r->consumers[k], i);
            if (position < tier_end || position > r->settled_ends[i]) continue;
            return waits(r, "consumer-%u stays at %lld of %s, whose tier end is %lld", k + 1,
                         (long long)position, history_part_name(&r->history, i),
                         (long long)tier_end);
        }
    }
    return true;
}

/* A producer with acks=1 is done before its last batch is committed. */
static bool are_logs_committed(struct run *r)
{
    for (uint32_t i = 0; i < r->history.part_count; i++) {
        const struct part_info *part = &r->history.parts[i];
        const struct meta_partition *state = oracles_partition(&r->oracles, i);
        if (!is_waited_for(&r->history, part) || state == NULL || state->leader < 1) continue;

        const struct partition *p =
            cluster_replica(&r->cluster.brokers[state->leader - 1],
                            r->history.topics[part->topic].id, part->number);
        if (p != NULL && p->replica.high_watermark < p->replica.written)
            return waits(r, "%s is not committed", history_part_name(&r->history, i));
    }
    return true;
}

static bool is_drained(struct run *r)
{
    for (uint32_t i = 0; i < r->producer_count; i++) {
        if (!producer_is_idle(r->producers[i])) return waits(r, "producer-%u is not done", i + 1);
    }
    for (uint32_t i = 0; i < r->user_count; i++) {
        if (!user_is_idle(r->users[i])) return waits(r, "%s is not done", r->users[i]->name);
    }
    if (!is_structure_valid(r) || !are_logs_committed(r) || !have_readers_caught_up(r))
        return false;
    return r->share_admin == NULL ||
           share_outcomes_is_drained(&r->oracles.share, r->waits_for, sizeof r->waits_for);
}

static bool have_workers_left(struct run *r)
{
    for (uint32_t i = 0; i < r->worker_count; i++) {
        if (!share_member_has_left(r->workers[i]))
            return waits(r, "%s has not left", r->workers[i]->name);
    }
    return is_structure_valid(r);
}

static bool have_txn_producers_stopped(struct run *r)
{
    for (uint32_t i = 0; i < r->txn_producer_count; i++) {
        if (!txn_producer_is_idle(r->txn_producers[i]))
            return waits(r, "%s is not done", r->txn_producers[i]->name);
    }
    return is_structure_valid(r);
}

static bool have_transactions_ended(struct run *r)
{
    struct txn_history *t = &r->oracles.txns;
    for (uint32_t i = 0; i < r->history.part_count; i++) {
        const struct txn_part *p = txn_history_update(t, i);
        if (p->first_open == p->span_count || oracles_partition(&r->oracles, i) == NULL) continue;
        const struct txn_span *span = &p->spans[p->first_open];
        return waits(r, "transaction %u of x%u is open at %lld of %s", span->txn,
                     txn_history_find(t, span->txn)->id, (long long)span->first_offset,
                     history_part_name(&r->history, i));
    }
    for (uint32_t i = 0; i < r->cluster.options.txn_id_count; i++) {
        if (t->ids[i].offset_us <= r->stopped_us)
            return waits(r, "the offset of x%u is not stable", i);
    }
    return true;
}

/* Runs until the condition holds. Returns false on a violation; a timeout is one. `what` begins
 * with the name of the oracle. */
static bool run_until(struct run *r, bool (*condition)(struct run *), uint64_t max_ms,
                      const char *what)
{
    uint64_t end = sim_now_us(r->cluster.sim) + max_ms * 1000;
    while (sim_now_us(r->cluster.sim) < end) {
        if (!sim_run_for_ms(r->cluster.sim, STEP_MS)) return false;
        if (condition(r)) return true;
    }
    sim_violation(r->cluster.sim, "%s took more than %llu ms%s: %s", what,
                  (unsigned long long)max_ms,
                  r->cluster.options.mirror.is_target ? " at the target" : "", r->waits_for);
    return false;
}

/* ---- The phases. ---- */

static void open_producers(struct run *r)
{
    for (uint32_t i = 0; i < r->cluster.options.producer_count; i++)
        r->producers[r->producer_count++] = producer_open(&r->cluster, &r->history, i);
}

static void open_clients(struct run *r)
{
    const struct cluster_options *o = &r->cluster.options;
    r->admin = admin_open(&r->cluster, &r->history);
    if (o->has_reader) r->reader = reader_open(&r->cluster);
    if (o->access_pause_ms > 0) {
        r->access_admin = access_admin_open(&r->oracles.access);
        r->token_user = token_user_open(&r->oracles.access);
    }
    if (o->share_group_count > 0) r->share_admin = share_admin_open(&r->oracles.share);
    if (!o->mirror.is_target) open_producers(r);
    for (uint32_t i = 0; i < o->consumer_count; i++) {
        r->consumers[r->consumer_count++] = consumer_open(&r->cluster, &r->oracles.txns, i);
    }
}

static void open_members(struct run *r)
{
    CHECK(r->cluster.options.member_count <= CLIENTS_MAX);
    r->groups.sim = r->cluster.sim;
    for (uint32_t i = 0; i < r->cluster.options.member_count; i++) {
        r->members[r->member_count++] = member_open(&r->cluster, &r->history, &r->groups, i);
    }
    for (uint32_t i = 0; i < r->cluster.options.share_member_count; i++)
        r->workers[r->worker_count++] = share_member_open(&r->oracles.share, i);
}

static void open_transactions(struct run *r)
{
    if (r->cluster.options.txn_id_count == 0) return;

    for (uint32_t i = 0; i < r->cluster.options.txn_producer_count; i++)
        r->txn_producers[r->txn_producer_count++] =
            txn_producer_open(&r->cluster, &r->oracles.txns, i);
    r->txn_observer = txn_observer_open(&r->cluster, &r->oracles.txns);
}

static void open_users(struct run *r)
{
    if (r->access_admin == NULL) return;

    for (uint32_t i = 0; i < USER_CLIENTS; i++)
        r->users[r->user_count++] = user_open(&r->oracles.access, i);
}

static bool have_brokers_applied(struct run *r)
{
    for (uint32_t i = 0; i < r->cluster.options.broker_count; i++) {
        for (uint32_t k = 0; k < r->cluster.options.shard_count; k++) {
            const struct shard *s = r->cluster.brokers[i].broker.shards[k];
            if (s != NULL && s->image.index < r->oracles.committed_image.index)
                return waits(r, "broker-%u has not applied the metadata", i + 1);
        }
    }
    return true;
}

static bool has_started(struct run *r)
{
    if (!admin_is_ready(r->admin)) return waits(r, "the topics have not been created");
    if (r->access_admin != NULL && !access_admin_is_ready(r->access_admin))
        return waits(r, "the users have no rights");
    if (r->share_admin != NULL && !share_admin_is_ready(r->share_admin))
        return waits(r, "the share groups have no settings");
    /* A broker with an older image would use the default settings. */
    if (r->share_admin != NULL && !have_brokers_applied(r)) return false;
    return r->history.acked > 0 || waits(r, "nothing was acknowledged");
}

static bool safety(struct run *r)
{
    const struct cluster_options *o = &r->cluster.options;
    uint64_t begin = sim_now_us(r->cluster.sim);
    nemesis_open(&r->nemesis, &r->cluster, &r->oracles);
    if (o->first_broker_count > 0) balance_phase_add_brokers(&r->nemesis);
    if (o->tier.is_on) {
        r->tier_client = tier_client_open(&r->oracles.tiers);
        if (o->tier.restores) r->restore_client = restore_client_open(&r->oracles.tiers);
        store_faults_begin(&r->store_faults, &r->cluster);
    }
    for (;;) {
        uint64_t passed_ms = (sim_now_us(r->cluster.sim) - begin) / 1000;
        bool is_enough = passed_ms >= o->duration_ms && r->history.acked >= o->acked_min;
        if (is_enough || passed_ms >= o->duration_max_ms) return true;
        if (!sim_run_for_ms(r->cluster.sim, 1000)) return false;
    }
}

/* One broker's disk is full, and there is no other fault. */
static bool full_disk(struct run *r)
{
    const struct controller *active = cluster_active(&r->cluster);
    if (r->cluster.options.disk_pause_ms == 0 || active == NULL) return true;
    if (!full_disk_begin(&r->full_disk, &r->cluster, &r->history, controller_image(active)))
        return true;

    if (!sim_run_for_ms(r->cluster.sim, FULL_BEGINS_MS)) return false;
    full_disk_record_offsets(&r->full_disk);
    bool is_healthy =
        run_until(r, has_failed_over, FULL_MAX_MS, "[liveness] failover from a full disk");
    full_disk_end(&r->full_disk);
    return is_healthy;
}

/* The producers leave their last transactions open. */
static bool abandon_transactions(struct run *r)
{
    if (r->txn_producer_count == 0) return true;

    r->txn_observer->is_quiet = true;
    for (uint32_t i = 0; i < r->txn_producer_count; i++) r->txn_producers[i]->is_quiet = true;
    if (!run_until(r, have_txn_producers_stopped, DRAIN_MAX_MS, "[liveness] stopping"))
        return false;
    r->stopped_us = sim_now_us(r->cluster.sim);
    uint64_t max_ms = r->cluster.options.broker.transactions.timeout_max_ms + ABORT_MAX_MS;
    return run_until(r, have_transactions_ended, max_ms, "[timeout] aborting");
}

static bool stop_workers(struct run *r)
{
    if (r->share_admin == NULL) return true;

    for (uint32_t i = 0; i < r->worker_count; i++) r->workers[i]->is_quiet = true;
    if (!run_until(r, have_workers_left, DRAIN_MAX_MS, "[liveness] leaving")) return false;
    share_outcomes_final_check(&r->oracles.share);
    const struct share_counts *counts = &r->oracles.share.counts;
    if (r->cluster.options.fault_pause_ms == 0 && counts->deliveries > 100 && counts->accepted == 0)
        sim_violation(r->cluster.sim, "[liveness] the oracles have seen no acceptance take effect");
    return sim_violated(r->cluster.sim) == NULL;
}

static void rewind_consumers(struct run *r, bool is_partial)
{
    for (uint32_t i = 0; i < r->consumer_count; i++) consumer_rewind(r->consumers[i], is_partial);
}

/* With tiered storage, the store may be down meanwhile. Each consumer then has partitions that need
 * it, and others that do not. */
static bool converge(struct run *r)
{
    bool is_down = r->cluster.options.tier.converges_in_outage;
    if (r->tier_client != NULL) {
        r->tier_client->is_slow = true;
        store_faults_end(&r->store_faults, is_down);
        rewind_consumers(r, is_down);
    }
    const char *what = is_down ? "[outage] convergence" : "[liveness] convergence";
    if (!run_until(r, has_converged, CONVERGE_MAX_MS, what)) return false;
    if (!is_down) return true;

    if (!run_until(r, have_local_readers_caught_up, DRAIN_MAX_MS, "[outage] reading")) return false;
    r->oracles.tiers.counts.outage_phases++;
    store_faults_end(&r->store_faults, false);
    rewind_consumers(r, false);
    return true;
}

static bool drain(struct run *r)
{
    return run_until(r, is_drained, DRAIN_MAX_MS, "[liveness] draining");
}

static bool is_restored(struct run *r)
{
    const char *left =
        r->restore_client == NULL ? NULL : restore_client_what_is_left(r->restore_client);
    return left == NULL || waits(r, "%s", left);
}

static bool settle_tiers(struct run *r)
{
    if (r->tier_client == NULL) return true;
    if (!run_until(r, is_restored, DRAIN_MAX_MS, "[restored] the restore")) return false;

    if (r->cluster.options.tier.elects_unclean) {
        if (!tier_phases_elect_unclean(&r->nemesis, r->tier_client, r->producers,
                                       r->producer_count))
            return false;
        rewind_consumers(r, false);
        if (!drain(r)) return false;
    }
    return tier_phases_settle(&r->oracles) && drain(r);
}

static bool liveness(struct run *r)
{
    nemesis_end(&r->nemesis);
    r->admin->is_quiet = true;
    /* Unless the run needs more acknowledged records. */
    bool is_slow = r->history.acked >= r->cluster.options.acked_min;
    for (uint32_t i = 0; i < r->producer_count; i++) r->producers[i]->is_slow = is_slow;
    for (uint32_t i = 0; i < r->consumer_count; i++) r->consumers[i]->is_slow = true;
    for (uint32_t i = 0; i < r->member_count; i++) r->members[i]->is_slow = true;
    for (uint32_t i = 0; i < r->txn_producer_count; i++) r->txn_producers[i]->is_slow = true;
    if (r->access_admin != NULL) r->access_admin->is_slow = r->token_user->is_slow = true;
    if (r->share_admin != NULL) r->share_admin->is_quiet = true;
    for (uint32_t i = 0; i < r->worker_count; i++) r->workers[i]->is_slow = true;
    if (!converge(r)) return false;
    if (r->access_admin != NULL) r->access_admin->is_quiet = r->token_user->is_quiet = true;
    for (uint32_t i = 0; i < r->user_count; i++) r->users[i]->is_quiet = true;
    if (r->cluster.options.first_broker_count > 0 && !balance_phase_run(&r->nemesis)) return false;
    if (!full_disk(r)) return false;
    for (uint32_t i = 0; i < r->producer_count; i++) r->producers[i]->is_quiet = true;
    if (!abandon_transactions(r)) return false;
    return drain(r) && stop_workers(r) && settle_tiers(r);
}

static void start_nodes(struct cluster *c)
{
    uint32_t count = c->options.first_broker_count;
    if (count == 0) count = c->options.broker_count;
    for (uint32_t i = 0; i < c->options.controller_count; i++) cluster_start(&c->controllers[i]);
    for (uint32_t i = 0; i < count; i++) cluster_start(&c->brokers[i]);
}

bool run_await_health(struct run *r)
{
    return run_until(r, is_structure_valid, CONVERGE_MAX_MS, "[liveness] convergence");
}

const char *run_find_unhealthy(struct run *r)
{
    return is_structure_valid(r) ? NULL : r->waits_for;
}

bool run_start(struct run *r)
{
    start_nodes(&r->cluster);
    open_clients(r);
    if (r->cluster.options.mirror.is_target) return run_await_health(r);
    if (!run_until(r, has_started, START_MAX_MS, "[liveness] startup")) return false;

    open_members(r);
    open_transactions(r);
    open_users(r);
    return true;
}

void run_open_writers(struct run *r)
{
    CHECK(r->cluster.options.mirror.is_target);
    open_producers(r);
    open_transactions(r);
}

bool run_finish(struct run *r)
{
    rings_check(&r->rings, &r->cluster);
    if (!liveness(r)) return false;
    final_check(&r->cluster, &r->history, &r->oracles, &r->nemesis);
    rings_check(&r->rings, &r->cluster);
    if (sim_violated(r->cluster.sim) != NULL) return false;
    return r->reader == NULL || reader_read_all(r->reader);
}

static struct run_result result_of(struct run *r)
{
    struct run_result out = {
        .seed = r->cluster.options.seed,
        .trace_hash = sim_trace_hash(r->cluster.sim),
        .simulated_ms = sim_now_us(r->cluster.sim) / 1000,
        .sent0 = r->history.acked_by[0],
        .acked1 = r->history.acked_by[1],
        .acked = r->history.acked,
        .abandoned = r->history.abandoned,
        .read = r->history.read,
        .follower_reads = r->history.follower_reads,
        .lost_explained = r->history.lost_explained,
        .leader_changes = r->history.leader_changes,
        .terms = r->oracles.term_count,
        .decisions = r->oracles.decision_count,
        .txns = r->oracles.txns.counts,
        .access = r->oracles.access.counts,
        .share = r->oracles.share.counts,
        .tiers = r->oracles.tiers.counts,
        .ledger = ledger_counts(&r->cluster),
        .mistakes = mistakes_counts(r->mistakes),
        .store = r->cluster.s3.counts,
        .world = *sim_counts(r->cluster.sim),
    };
    out.tiers.remote_reads = r->history.remote_reads;
    memcpy(out.faults, r->nemesis.done, sizeof out.faults);
    if (r->admin != NULL) memcpy(out.actions, admin_actions(r->admin), sizeof out.actions);
    const char *violation = sim_violated(r->cluster.sim);
    if (violation != NULL) (void)snprintf(out.violation, sizeof out.violation, "%s", violation);
    return out;
}

void run_close(struct run *r)
{
    ledger_leave(&r->cluster);
    cluster_close(&r->cluster);
    mistakes_close(r->mistakes);
    client_close(r->reader);
    client_close(r->admin);
    for (uint32_t i = 0; i < r->producer_count; i++) client_close(r->producers[i]);
    for (uint32_t i = 0; i < r->consumer_count; i++) client_close(r->consumers[i]);
    for (uint32_t i = 0; i < r->member_count; i++) client_close(r->members[i]);
    for (uint32_t i = 0; i < r->txn_producer_count; i++) client_close(r->txn_producers[i]);
    client_close(r->txn_observer);
    client_close(r->access_admin);
    client_close(r->token_user);
    for (uint32_t i = 0; i < r->user_count; i++) client_close(r->users[i]);
    client_close(r->share_admin);
    client_close(r->tier_client);
    client_close(r->restore_client);
    for (uint32_t i = 0; i < r->worker_count; i++) client_close(r->workers[i]);
    access_history_close(&r->oracles.access);
    group_history_close(&r->groups);
    nemesis_close(&r->nemesis);
    oracles_close(&r->oracles);
    history_free(&r->history);
    free(r);
    current = NULL;
}

static void print_clients(const struct run *r, FILE *out)
{
    for (uint32_t i = 0; i < r->producer_count; i++) producer_print(r->producers[i], out);
    for (uint32_t i = 0; i < r->txn_producer_count; i++)
        txn_producer_print(r->txn_producers[i], out);
    for (uint32_t i = 0; i < r->consumer_count; i++) consumer_print(r->consumers[i], out);
    for (uint32_t i = 0; i < r->member_count; i++) member_print(r->members[i], out);
    if (r->member_count > 0) group_history_print(&r->groups, out);
    for (uint32_t i = 0; i < r->worker_count; i++) share_member_print(r->workers[i], out);
    admin_print(r->admin, out);
    mistakes_print(r->mistakes, out);
}

static void print_failure(struct run *r, const char *violation, FILE *logs, FILE *failure_report)
{
    struct failure_report of = {.oracles = &r->oracles, .nemesis = &r->nemesis};
    if (logs != NULL) sim_print_logs(r->cluster.sim, logs);
    if (failure_report == NULL) return;

    failure_report_print(&of, violation, failure_report);
    if (r->peer == NULL) return;
    (void)fprintf(failure_report, "the target:\n");
    of = (struct failure_report){.oracles = &r->peer->oracles, .nemesis = &r->peer->nemesis};
    failure_report_print(&of, violation, failure_report);
}

struct run *run_open(const struct cluster_options *options, struct run *peer)
{
    struct run *r = calloc(1, sizeof *r);
    CHECK(r != NULL);
    struct cluster_options o = *options;
    o.world.arg = r;
    o.world.after_turn = after_turn;
    o.world.on_down = on_down;
    if (o.delays_calls) o.world.on_request = on_request;
    if (peer == NULL) {
        current = r;
        cluster_open(&r->cluster, &o);
    } else {
        peer->peer = r;
        cluster_open_in(&r->cluster, &o, peer->cluster.sim);
    }
    ledger_join(&r->cluster, peer == NULL ? NULL : &peer->cluster);
    history_init(&r->history, &r->cluster);
    oracles_open(&r->oracles, &r->cluster, &r->history);
    if (o.access_pause_ms > 0)
        access_history_open(&r->oracles.access, &r->history, &r->oracles.committed_image);
    return r;
}

struct run_result run_conclude(struct run *r, const struct run_print *print)
{
    struct run_result result = result_of(r);
    if (print->out != NULL && r->admin != NULL) print_clients(r, print->out);
    if (print->out != NULL && r->peer != NULL && r->peer->admin != NULL)
        print_clients(r->peer, print->out);
    if (result.violation[0] != '\0')
        print_failure(r, result.violation, print->logs, print->failure_report);
    return result;
}

struct run_result run_seed(const struct cluster_options *options, const struct run_print *print)
{
    if (print->out != NULL) cluster_options_print(options, print->out);
    struct run *r = run_open(options, NULL);
    if (run_start(r) && safety(r) && run_finish(r)) (void)mistakes_run(r);
    struct run_result result = run_conclude(r, print);
    run_close(r);
    return result;
}

void run_report_crash(char *violation, size_t size, FILE *logs, FILE *failure_report)
{
    const char *who = current == NULL ? NULL : sim_in_turn(current->cluster.sim);
    (void)snprintf(violation, size, "[crash] the program under test has crashed%s%s; see above",
                   who == NULL ? "" : " in a turn of ", who == NULL ? "" : who);
    if (current != NULL) print_failure(current, violation, logs, failure_report);
}
