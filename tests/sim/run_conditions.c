#include "tests/sim/run_conditions.h"

#include <stdarg.h>
#include <string.h>

#include "broker/state/state.h"
#include "proto/records/txn_records.h"
#include "tests/sim/schemas/schema_run.h"
#include "tests/sim/share/share_clients.h"
#include "tests/sim/share/share_outcomes.h"
#include "tests/sim/tiered/restore_client.h"

#define STEP_MS 50u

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

bool run_is_healthy(struct run *r)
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
    for (uint32_t i = 0; i < r->history.part_count; i++) {
        const struct part_info *p = &r->history.parts[i];
        if (!is_waited_for(&r->history, p)) continue;
        if (p->committed_end <= p->settled_end)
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

static bool has_no_corruption(struct run *r)
{
    const struct cluster_corruption *corruption = find_corruption(r);
    return corruption == NULL || waits(r, "%s on %s is still corrupt", corruption->path,
                                       sim_node_name(r->cluster.brokers[corruption->broker].node));
}

bool run_is_repaired(struct run *r)
{
    return has_no_corruption(r) && run_is_healthy(r);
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

static bool has_nothing_left(struct run *r, const char *left)
{
    return left == NULL || waits(r, "%s", left);
}

bool run_has_schema_topics(struct run *r)
{
    return has_nothing_left(r, schema_run_lacks_topics(r));
}

bool run_has_converged(struct run *r)
{
    if (!r->is_settled) {
        if (!run_is_healthy(r)) return false;
        r->is_settled = true;
        r->settled_us = sim_now_us(r->cluster.sim);
        for (uint32_t i = 0; i < r->history.part_count; i++) {
            r->history.parts[i].settled_end = r->history.parts[i].committed_end;
        }
    }
    return has_no_corruption(r) && is_progress_made(r) && are_groups_stable(r) &&
           are_users_served(r) && has_nothing_left(r, schema_run_lacks_progress(r));
}

bool run_has_failed_over(struct run *r)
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
bool run_has_read_local_records(struct run *r)
{
    for (uint32_t i = 0; i < r->history.part_count; i++) {
        if (!is_waited_for(&r->history, &r->history.parts[i])) continue;
        int64_t tier_end = r->history.parts[i].tier_end;
        for (uint32_t k = 0; k < r->consumer_count; k++) {
            int64_t position = consumer_position(r->consumers[k], i);
            if (position < tier_end || position > r->history.parts[i].settled_end) continue;
            return waits(r, "consumer-%u stays at %lld of %s, whose tier end is %lld", k + 1,
                         (long long)position, history_part_name(&r->history, i),
                         (long long)tier_end);
        }
    }
    return true;
}

/* A producer with acks=1 is done before its last batch is committed. One that has given up is done
 * even before its batch is written. The final check also reads the temporary topics. */
static bool are_logs_committed(struct run *r)
{
    for (uint32_t i = 0; i < r->history.part_count; i++) {
        const struct part_info *part = &r->history.parts[i];
        const struct meta_partition *state = oracles_partition(&r->oracles, i);
        if (topic_is_internal(&r->history.topics[part->topic])) continue;
        if (history_has_live_source(&r->history, part) || state == NULL || state->leader < 1)
            continue;

        const struct partition *p =
            cluster_replica(&r->cluster.brokers[state->leader - 1],
                            r->history.topics[part->topic].id, part->number);
        if (p == NULL || p->journal == NULL) continue;
        if (p->replica.high_watermark < journal_assigned(p->journal))
            return waits(r, "%s is not committed", history_part_name(&r->history, i));
    }
    return true;
}

bool run_is_drained(struct run *r)
{
    for (uint32_t i = 0; i < r->producer_count; i++) {
        if (!producer_is_idle(r->producers[i])) return waits(r, "producer-%u is not done", i + 1);
    }
    for (uint32_t i = 0; i < r->user_count; i++) {
        if (!user_is_idle(r->users[i])) return waits(r, "%s is not done", r->users[i]->name);
    }
    if (!has_nothing_left(r, schema_run_lacks_responses(r))) return false;
    if (!run_is_healthy(r) || !are_logs_committed(r) || !have_readers_caught_up(r)) return false;
    return r->share_admin == NULL ||
           share_outcomes_is_drained(&r->oracles.share, r->waits_for, sizeof r->waits_for);
}

bool run_have_workers_left(struct run *r)
{
    for (uint32_t i = 0; i < r->worker_count; i++) {
        if (!share_member_has_left(r->workers[i]))
            return waits(r, "%s has not left", r->workers[i]->name);
    }
    return run_is_healthy(r);
}

bool run_have_txn_producers_stopped(struct run *r)
{
    for (uint32_t i = 0; i < r->txn_producer_count; i++) {
        if (!txn_producer_is_idle(r->txn_producers[i]))
            return waits(r, "%s is not done", r->txn_producers[i]->name);
    }
    return run_is_healthy(r);
}

bool run_have_transactions_ended(struct run *r)
{
    struct txn_history *t = &r->oracles.txns;
    for (uint32_t i = 0; i < r->history.part_count; i++) {
        const struct txn_part *p = txn_history_update(t, i);
        if (p->first_open == p->span_count || oracles_partition(&r->oracles, i) == NULL) continue;
        if (r->history.parts[i].copy.is_mirrored) continue; /* Only its source can end them. */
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

static bool has_new_txn_coordinator(const struct run *r)
{
    for (uint32_t i = 0; i < r->history.part_count; i++) {
        const struct part_info *p = &r->history.parts[i];
        if (strcmp(r->history.topics[p->topic].name, TRANSACTIONS_TOPIC) != 0) continue;
        if (p->leadership_count > 0 &&
            p->leaderships[p->leadership_count - 1].since_us > r->timeouts_us)
            return true;
    }
    return false;
}

bool run_have_transactions_ended_or_moved(struct run *r)
{
    return run_have_transactions_ended(r) || has_new_txn_coordinator(r);
}

bool run_is_restored(struct run *r)
{
    const char *left =
        r->restore_client == NULL ? NULL : restore_client_what_is_left(r->restore_client);
    return left == NULL || waits(r, "%s", left);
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

bool run_has_settings(struct run *r)
{
    if (r->access_admin != NULL && !access_admin_is_ready(r->access_admin))
        return waits(r, "the users have no rights");
    if (r->share_admin != NULL && !share_admin_is_ready(r->share_admin))
        return waits(r, "the share groups have no settings");
    /* A broker with an older image would use the default settings. */
    return r->share_admin == NULL || have_brokers_applied(r);
}

bool run_has_brokers(struct run *r)
{
    for (uint32_t i = 0; i < cluster_first_broker_count(&r->cluster); i++) {
        const struct meta_broker *b = meta_broker_find(&r->oracles.committed_image, (int32_t)i + 1);
        if (b == NULL || b->fenced) return waits(r, "broker %u is fenced", i + 1);
    }
    return have_brokers_applied(r);
}

bool run_has_started(struct run *r)
{
    if (!admin_is_ready(r->admin)) return waits(r, "the topics have not been created");
    if (!run_has_settings(r)) return false;
    if (r->cluster.options.producer_count == 0) return run_is_healthy(r);
    return r->history.acked > 0 || waits(r, "nothing was acknowledged");
}

bool run_until(struct run *r, bool (*condition)(struct run *), uint64_t max_ms, const char *what)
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
