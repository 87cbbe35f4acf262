#include "tests/sim/mirror/mirror_run.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/mirror/settings.h"
#include "tests/sim/clients/group_requests.h"
#include "tests/sim/faults/absences.h"
#include "tests/sim/mirror/deleted_keys.h"
#include "tests/sim/mirror/link_faults.h"
#include "tests/sim/mirror/mirror_clients.h"
#include "tests/sim/mirror/mirror_progress.h"
#include "tests/sim/mirror/old_source.h"
#include "tests/sim/mirror/operator.h"
#include "tests/sim/oracles/exceptions.h"
#include "tests/sim/oracles/final_check.h"
#include "tests/sim/run_conditions.h"
#include "tests/sim/run_phases.h"

#define STEP_MS 200u
#define PATIENCE_MS 6000u /* Then the faults end, so that a step can succeed. */
#define STEP_MAX_MS 90000u
#define CHECK_PAUSE_US 500000u
#define BUSY_MS 20000u /* For the rest of an absence, the clients are slow. */
#define BRIEFLY_BUSY_MS 1500u
#define THROTTLED_BYTES_PER_S 200u

struct side {
    struct run *run;
    struct mirror_history history;
    struct client *operator_client;
    struct client *admin;
    struct client *probe;
    struct client *offsets;
};

struct mirror_run {
    const struct cluster_options *options;
    struct sim *sim;
    struct prng prng;
    struct side source;
    struct side target;
    struct side *copying; /* The cluster that has the mirror now, */
    struct side *copied;  /* and the other one. */
    struct client *late_consumer;
    struct link_faults link;
    struct mirror_counts counts;
    bool has_faults;
    bool has_rewound;
    uint64_t rewound_us; /* When the operator began that. */
    bool is_source_old;
    uint64_t since_us; /* For the conditions below. */
    char why[PROGRESS_WHY_SIZE];
};

/* Both clusters at once, because the end of the faults heals all links of the world. */
static void set_faults(struct mirror_run *m, bool has_faults)
{
    m->has_faults = m->link.is_on = has_faults;
    (has_faults ? run_resume_faults : run_suspend_faults)(m->source.run);
    (has_faults ? run_resume_faults : run_suspend_faults)(m->target.run);
}

static void set_quiet(struct client *c, bool is_quiet)
{
    if (c == NULL) return;

    c->is_quiet = is_quiet;
    if (sim_node_state(c->node) == SIM_RUNNING) sim_node_wake(c->node);
}

/* Repeats a step until it succeeds. `what` begins with the name of the oracle. It may take
 * `max_ms`, but only STEP_MAX_MS with the same m->why. */
static bool achieve_within(struct mirror_run *m, bool (*step)(struct mirror_run *), uint64_t max_ms,
                           const char *what)
{
    bool had_faults = m->has_faults;
    uint64_t begin_us = sim_now_us(m->sim), changed_ms = 0;
    char last[sizeof m->why] = "";
    while (m->why[0] = '\0', !step(m)) {
        uint64_t passed_ms = (sim_now_us(m->sim) - begin_us) / 1000;
        if (strcmp(last, m->why) != 0) changed_ms = passed_ms;
        memcpy(last, m->why, sizeof last);
        if (passed_ms > PATIENCE_MS && m->has_faults) set_faults(m, false);
        if (passed_ms > max_ms || passed_ms > changed_ms + STEP_MAX_MS) {
            sim_violation(m->sim, "%s took more than %" PRIu64 " ms: %s", what, passed_ms,
                          m->why[0] != '\0' ? m->why : operator_cause(m->copying->operator_client));
        }
        if (!sim_run_for_ms(m->sim, STEP_MS)) return false;
    }
    if (had_faults && !m->has_faults) set_faults(m, true);
    return sim_violated(m->sim) == NULL;
}

static bool achieve(struct mirror_run *m, bool (*step)(struct mirror_run *), const char *what)
{
    return achieve_within(m, step, STEP_MAX_MS, what);
}

/* The step waits until the logs of `side` are read, and m->why has the position. */
static bool await_reading(struct mirror_run *m, const struct side *side,
                          bool (*step)(struct mirror_run *), const char *what)
{
    return achieve_within(m, step, run_reading_max_ms(side->run), what);
}

/* ---- Steps and conditions. ---- */

static bool create_unclean_topic(struct mirror_run *m)
{
    return operator_create_unclean_topic(m->source.operator_client);
}

static bool configure_group(struct mirror_run *m)
{
    return operator_configure_group(m->source.operator_client);
}

static bool are_admins_done(struct mirror_run *m)
{
    (void)snprintf(m->why, sizeof m->why, "the mirror lacks its user or its settings");
    return mirror_admin_is_done(m->source.admin) && mirror_admin_is_done(m->target.admin);
}

static bool create(struct mirror_run *m)
{
    return operator_create(m->target.operator_client);
}

static bool pause_copying(struct mirror_run *m)
{
    return operator_pause(m->copying->operator_client, true);
}

static bool resume_copying(struct mirror_run *m)
{
    return operator_pause(m->copying->operator_client, false);
}

/* A late request can pause it again, and a damaged disk of the source stops a topic. */
static void keep_copying(struct mirror_run *m)
{
    const struct meta_image *image = &m->copying->run->oracles.committed_image;
    const struct meta_mirror *mirror = meta_mirror_by_name(image, slice_of_text(OPERATOR_MIRROR));
    if (mirror_setting_number(mirror_settings_of(mirror), "mirror.paused") != 0)
        (void)operator_pause(m->copying->operator_client, false);

    bool is_stopped = false;
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        is_stopped |= t->mirror != NULL && t->mirror->state == MIRROR_STOPPED &&
                      (t->mirror->stop == MIRROR_STOP_CORRUPT || t->mirror->must_not_cut);
    }
    if (is_stopped) (void)operator_resume(m->copying->operator_client);
}

static bool has_topics(struct mirror_run *m)
{
    keep_copying(m);
    return mirror_has_topics(&m->target.history, m->why);
}

static const struct meta_topic *group_topic_of(const struct side *side)
{
    return meta_topic_by_name(&side->run->oracles.committed_image, slice_of_text(GROUP_TOPIC));
}

static bool compares_offsets(const struct mirror_run *m)
{
    const struct meta_topic *t = group_topic_of(m->copying);
    return t->mirror != NULL && t->mirror->state == MIRROR_COPYING;
}

static bool has_offsets(struct mirror_run *m)
{
    uint32_t count = group_topic_of(m->copied)->partition_count;
    for (uint32_t i = 0; i < count; i++) {
        int64_t here = -1, there = -1;
        bool has_both = offsets_client_fetched(m->copied->offsets, i, m->since_us, &there) &&
                        offsets_client_fetched(m->copying->offsets, i, m->since_us, &here);
        /* After a rollback, the group has committed at the target, where it is only raised. */
        bool may_be_higher = m->has_rewound && m->copying == &m->target;
        if (has_both && (here == there || there < 0 || (may_be_higher && here > there))) continue;
        /* A cluster that has rewound has offsets of its own clients. The later commit wins. */
        if (has_both && m->has_rewound &&
            offsets_client_looks_later(m->copying->offsets, i, m->rewound_us))
            continue;
        (void)snprintf(m->why, sizeof m->why,
                       "m0 has the offset %" PRId64 " for %s-%u, and %" PRId64 " at the source%s",
                       here, GROUP_TOPIC, i, there, has_both ? "" : " (not fetched again)");
        return false;
    }
    return true;
}

static bool has_caught_up(struct mirror_run *m)
{
    keep_copying(m);
    return mirror_has_caught_up(&m->copying->history, m->since_us, m->why) &&
           mirror_has_acls(&m->copying->history, m->why) &&
           (!compares_offsets(m) || has_offsets(m));
}

static bool is_equal(struct mirror_run *m)
{
    keep_copying(m);
    return mirror_has_caught_up(&m->copying->history, UINT64_MAX, m->why) &&
           (!compares_offsets(m) || has_offsets(m));
}

static bool is_proved(struct mirror_run *m)
{
    keep_copying(m);
    return mirror_is_proved(&m->target.history, m->why);
}

static bool has_rights_and_groups(struct mirror_run *m)
{
    keep_copying(m);
    return mirror_has_acls(&m->target.history, m->why) &&
           mirror_has_share_groups(&m->target.history, m->why);
}

static bool has_settings(struct mirror_run *m)
{
    if (run_has_settings(m->target.run)) return true;

    (void)snprintf(m->why, sizeof m->why, "%s", m->target.run->waits_for);
    return false;
}

static bool catch_up(struct mirror_run *m)
{
    keep_copying(m);
    return operator_catch_up(m->target.operator_client);
}

static bool narrow(struct mirror_run *m)
{
    return operator_narrow(m->target.operator_client);
}

static bool finish(struct mirror_run *m)
{
    struct client *c = m->target.operator_client;
    if (m->options->mirror.rolls_back) return operator_promote_topics(c);
    return (prng_chance(&m->prng, 1, 3) || operator_promote_topics(c)) && operator_finish(c);
}

static bool accepts_writes(struct mirror_run *m)
{
    return mirror_accepts_writes(&m->target.history, m->why);
}

static bool has_lowered_offsets(struct mirror_run *m)
{
    return offsets_client_has_none_ahead(m->target.offsets, m->since_us, m->why, sizeof m->why);
}

static bool has_aborted(struct mirror_run *m)
{
    return mirror_has_aborted(&m->target.history, m->why);
}

static bool rewind_topics(struct mirror_run *m)
{
    return operator_rewind(m->copying->operator_client);
}

static bool is_probe_idle(struct mirror_run *m)
{
    (void)snprintf(m->why, sizeof m->why, "the probe's batch is not acknowledged");
    return probe_client_is_idle(m->target.probe);
}

/* ---- Phases. ---- */

static void operate(struct mirror_run *m)
{
    struct client *c = m->copying->operator_client;
    uint64_t action = prng_range(&m->prng, 0, 5);
    if (action == 0) (void)operator_pause(c, true);
    if (action >= 1 && action <= 3) (void)operator_pause(c, false);
    if (action >= 3) (void)operator_resume(c);
}

static bool copy_for(struct mirror_run *m, uint64_t duration_ms)
{
    uint32_t pause_ms = m->options->mirror.operator_pause_ms;
    uint64_t end_us = sim_now_us(m->sim) + duration_ms * 1000;
    while (sim_now_us(m->sim) < end_us) {
        if (pause_ms > 0) operate(m);
        if (!m->has_rewound) run_maybe_restore(m->source.run);
        if (!sim_run_for_ms(m->sim, pause_ms > 0 ? prng_range(&m->prng, 1, 2 * pause_ms) : 1000))
            return false;
    }
    return true;
}

static bool maybe_kill(struct side *side, int32_t id, uint64_t length_ms)
{
    struct cluster_node *n = id < 1 ? NULL : &side->run->cluster.brokers[id - 1];
    if (n == NULL || n->busy > 0 || sim_node_state(n->node) != SIM_RUNNING) return false;

    nemesis_inject(&side->run->nemesis, FAULT_kill_broker, n, NULL, length_ms * 1000);
    return true;
}

static void set_slow(struct run *r, bool is_slow)
{
    for (uint32_t i = 0; i < r->producer_count; i++) r->producers[i]->is_slow = is_slow;
    for (uint32_t i = 0; i < r->txn_producer_count; i++) r->txn_producers[i]->is_slow = is_slow;
}

/* The clients of `writing` go on. */
static bool pass_time(struct mirror_run *m, struct side *writing, uint64_t length_ms,
                      uint64_t busy_ms)
{
    if (busy_ms > length_ms) busy_ms = length_ms;
    if (!sim_run_for_ms(m->sim, busy_ms)) return false;

    set_slow(writing->run, true);
    if (!sim_run_for_ms(m->sim, length_ms - busy_ms)) return false;
    set_slow(writing->run, false);
    return true;
}

/* A replica of the last topic, which is the compacted one, misses the return of the mirror. */
static void maybe_leave_behind(struct mirror_run *m, struct side *side)
{
    char name[] = {'t', (char)('0' + m->options->topic_count - 1), '\0'};
    const struct meta_topic *t =
        meta_topic_by_name(&side->run->oracles.committed_image, slice_of_text(name));
    if (t == NULL || t->partition_count == 0 || prng_chance(&m->prng, 1, 4)) return;

    const struct id_set *replicas = &t->partitions[0].replicas;
    int32_t id = replicas->ids[prng_range(&m->prng, 0, replicas->count - 1)];
    (void)maybe_kill(side, id, prng_range(&m->prng, 3000, 7000));
}

static bool set_absent(struct mirror_run *m, bool is_absent)
{
    const struct mirror_run_options *o = &m->options->mirror;
    switch (o->absence) {
    case ABSENCE_PAUSED:
        return achieve(m, is_absent ? pause_copying : resume_copying, "[liveness] pausing");
    case ABSENCE_CUT_OFF: link_faults_cut(&m->link, is_absent); return true;
    case ABSENCE_THROTTLED:
        mirror_admin_set_rate(m->target.admin, is_absent ? THROTTLED_BYTES_PER_S : o->rate_bytes);
        return achieve(m, are_admins_done, "[liveness] throttling");
    case ABSENCE_NONE: break;
    }
    UNREACHABLE();
}

static bool stay_away(struct mirror_run *m)
{
    if (!set_absent(m, true) || !pass_time(m, &m->source, m->options->mirror.absence_ms, BUSY_MS))
        return false;

    m->counts.absences++;
    maybe_leave_behind(m, &m->target);
    return set_absent(m, false);
}

/* The follower is down while the leader commits, and then the leader while the follower returns.
 * Other faults may prevent it. */
static bool elect_unclean(struct mirror_run *m)
{
    const struct meta_image *image = &m->source.run->oracles.committed_image;
    struct meta_partition p =
        meta_topic_by_name(image, slice_of_text(UNCLEAN_TOPIC))->partitions[0];
    uint64_t away_ms = m->options->controller.broker_session_timeout_ms + 2000;
    if (!maybe_kill(&m->source, p.replicas.ids[p.replicas.ids[0] == p.leader], away_ms))
        return true;
    if (!sim_run_for_ms(m->sim, away_ms - 10)) return false;
    if (!maybe_kill(&m->source, p.leader, 2 * away_ms)) return true;

    uint64_t end_us = sim_now_us(m->sim) + 2 * away_ms * 1000;
    while (sim_now_us(m->sim) < end_us && !operator_elect_unclean(m->source.operator_client)) {
        if (!sim_run_for_ms(m->sim, STEP_MS)) return false;
    }
    return true;
}

/* The producers go on meanwhile. */
static bool settle(struct mirror_run *m)
{
    struct client *admins[] = {m->source.run->admin, m->target.run->admin,
                               m->source.run->access_admin};
    if (!absences_end(&m->source.run->absences) || !absences_end(&m->target.run->absences))
        return false;

    set_faults(m, false);
    set_quiet(m->source.probe, true);
    set_quiet(m->source.offsets, true);
    for (size_t i = 0; i < 3; i++) set_quiet(admins[i], true);
    m->since_us = sim_now_us(m->sim);
    if (!run_await_health(m->source.run) || !run_await_health(m->target.run)) return false;
    if (!await_reading(m, m->copied, has_caught_up, "[liveness] catching up")) return false;

    set_quiet(m->source.offsets, false);
    for (size_t i = 0; i < 3; i++) set_quiet(admins[i], false);
    set_faults(m, true);
    return true;
}

/* A connection keeps its versions, so the brokers differ until the last one is reset. */
static bool change_release(struct mirror_run *m)
{
    const struct cluster *source = &m->source.run->cluster, *target = &m->target.run->cluster;
    m->is_source_old = !m->is_source_old;
    for (uint32_t i = 0; i < source->options.broker_count; i++) {
        for (uint32_t k = 0; k < target->options.broker_count; k++)
            sim_reset_connections(target->brokers[k].node, source->brokers[i].node);
        if (!sim_run_for_ms(m->sim, prng_range(&m->prng, 0, 1000))) return false;
    }
    return true;
}

bool mirror_run_copy(struct mirror_run *m)
{
    const struct mirror_run_options *o = &m->options->mirror;
    m->has_faults = m->link.is_on = true;
    if (!sim_run_for_ms(m->sim, o->delay_ms)) return false;
    if (!achieve(m, create, "[liveness] creating the mirror")) return false;
    if (!copy_for(m, m->options->duration_ms / 2)) return false;
    if (o->old_source > OLD_SOURCE_ALWAYS && !change_release(m)) return false;
    if (o->elects_unclean && !elect_unclean(m)) return false;
    if (o->absence != ABSENCE_NONE && !stay_away(m)) return false;
    if (!copy_for(m, m->options->duration_ms / 2)) return false;
    if (o->settles && !settle(m)) return false;
    return achieve(m, has_topics, "[liveness] creating the topics");
}

static bool finish_source(struct mirror_run *m)
{
    set_faults(m, false);
    set_quiet(m->source.probe, true);
    set_quiet(m->source.offsets, true);
    return run_finish_cluster(m->source.run);
}

/* A paused mirror has a lag when the source has stopped. */
static bool promote(struct mirror_run *m)
{
    if (prng_chance(&m->prng, 1, 2) && !achieve(m, pause_copying, "[liveness] pausing"))
        return false;
    if (!finish_source(m)) return false;

    set_faults(m, true);
    if (!achieve(m, is_proved, "[liveness] proving the copies")) return false;
    if (!achieve(m, catch_up, "[liveness] catching up for the promotion")) return false;
    mirror_check_promoted(&m->target.history);
    if (!achieve(m, has_rights_and_groups, "[promoted] copying ACLs and share groups"))
        return false;
    bool has_copied_offsets = compares_offsets(m);
    if (!achieve(m, finish, "[liveness] the promotion")) return false;

    m->counts.promotions++;
    m->since_us = sim_now_us(m->sim);
    return !has_copied_offsets || achieve(m, has_offsets, "[promoted] waiting for the offsets");
}

/* The source's clients go on, so its logs diverge. */
static bool fail_over(struct mirror_run *m)
{
    set_quiet(m->source.run->admin, true);
    if (m->options->mirror.rolls_back && !achieve(m, narrow, "[liveness] altering the mirror"))
        return false;
    link_faults_cut(&m->link, true);
    if (m->options->mirror.has_long_tail && !sim_run_for_ms(m->sim, BUSY_MS)) return false;
    if (!sim_run_for_ms(m->sim, prng_range(&m->prng, 0, 2000))) return false;
    if (!achieve(m, finish, "[liveness] the failover")) return false;

    m->counts.failovers++;
    return true;
}

/* The members go on from the copied offsets. */
static bool open_clients(struct mirror_run *m)
{
    struct run *target = m->target.run;
    run_open_writers(target);
    if (!achieve(m, has_settings, "[liveness] configuring the target")) return false;

    memcpy(target->groups.tried, m->source.run->groups.tried, sizeof target->groups.tried);
    run_open_groups(target);
    return true;
}

static bool cut_over(struct mirror_run *m)
{
    bool fails_over = m->options->mirror.fails_over;
    set_quiet(m->target.offsets, !fails_over);
    if (!(fails_over ? fail_over(m) : promote(m))) return false;

    set_quiet(m->target.offsets, false);
    if (!achieve(m, accepts_writes, "[promoted] waiting for the leaders")) return false;
    m->since_us = sim_now_us(m->sim);
    if (!achieve(m, has_lowered_offsets, "[ahead] lowering the offsets")) return false;
    if (!open_clients(m) || !sim_run_for_ms(m->sim, m->options->duration_ms / 4)) return false;

    link_faults_cut(&m->link, false);
    set_faults(m, false);
    return achieve(m, has_aborted, "[promoted] aborting");
}

/* Its readers have seen the tail. */
static void stop_clients(struct run *r)
{
    for (uint32_t i = 0; i < r->consumer_count; i++) sim_node_kill(r->consumers[i]->node);
    for (uint32_t i = 0; i < r->member_count; i++) sim_node_kill(r->members[i]->node);
    if (r->txn_observer != NULL) sim_node_kill(r->txn_observer->node);
    if (r->tier_client != NULL) sim_node_kill(r->tier_client->node);
    if (r->share_admin != NULL) sim_node_kill(r->share_admin->node);
}

/* All its brokers are down while the other cluster is written and compacted. */
static bool stay_down(struct mirror_run *m, struct side *side, struct side *other)
{
    uint32_t length_ms = m->options->mirror.outage_ms;
    for (uint32_t i = 0; i < side->run->cluster.options.broker_count; i++)
        (void)maybe_kill(side, (int32_t)i + 1, length_ms);
    /* A rewind continues a log only if compaction has left its last batch at the other side. */
    uint64_t busy_ms = prng_chance(&m->prng, 3, 4) ? BRIEFLY_BUSY_MS : BUSY_MS;
    if (!pass_time(m, other, length_ms + 1000, busy_ms)) return false;

    m->counts.outages++;
    maybe_leave_behind(m, side);
    return true;
}

static bool rewind_side(struct mirror_run *m, struct side *side, struct side *other)
{
    stop_clients(side->run);
    m->copying = side;
    m->copied = other;
    m->has_rewound = true;
    set_faults(m, true);
    if (m->options->mirror.outage_ms > 0 && !stay_down(m, side, other)) return false;

    /* A `create` can be repeated only while the mirror has its settings. */
    set_quiet(side->admin, true);
    m->rewound_us = sim_now_us(m->sim);
    if (!achieve(m, rewind_topics, "[liveness] the rewind")) return false;
    set_quiet(side->admin, false);
    return copy_for(m, m->options->duration_ms / 3);
}

static bool finish_target(struct mirror_run *m)
{
    set_faults(m, false);
    set_quiet(m->target.probe, true);
    set_quiet(m->target.offsets, true);
    return achieve(m, is_probe_idle, "[liveness] writing") && run_finish_cluster(m->target.run);
}

/* A stopped topic gets no more markers, so a read_committed consumer cannot go on. */
static bool is_held_by_stop(struct mirror_run *m, uint32_t part, int64_t position)
{
    struct run *r = m->copying->run;
    const struct part_info *log = &r->history.parts[part];
    if (r->history.topics[log->topic].mirror_state != MIRROR_STOPPED) return false;
    if (position < 0 || !consumer_reads_committed(m->late_consumer)) return false;

    return txn_history_first_open(&r->oracles.txns, part, position, log->committed_end) == position;
}

static bool has_read_all(struct mirror_run *m)
{
    const struct history *h = &m->copying->run->history;
    for (uint32_t i = 0; i < h->part_count; i++) {
        if (h->topics[h->parts[i].topic].name[0] != 't') continue;
        int64_t position = consumer_position(m->late_consumer, i);
        if (!h->parts[i].copy.is_mirrored || position >= h->parts[i].committed_end) continue;
        if (is_held_by_stop(m, i, position)) continue;
        (void)snprintf(m->why, sizeof m->why, "%s is read up to %" PRId64, history_part_name(h, i),
                       position);
        return false;
    }
    return true;
}

static void check_rewound(struct mirror_run *m)
{
    struct run *r = m->copying->run;
    m->since_us = sim_now_us(m->sim);
    if (!await_reading(m, m->copied, is_equal, "[liveness] copying after the rewind") ||
        !run_await_repairs(r))
        return;

    m->late_consumer = consumer_open(&r->cluster, &r->oracles.txns, r->consumer_count);
    m->late_consumer->is_slow = true;
    if (!await_reading(m, m->copying, has_read_all, "[liveness] reading after the rewind")) return;
    final_check(&r->cluster, &r->history, &r->oracles, &r->nemesis);
}

static bool finish_both(struct mirror_run *m)
{
    const struct mirror_run_options *o = &m->options->mirror;
    if (o->rolls_back)
        return finish_target(m) && rewind_side(m, &m->target, &m->source) && finish_source(m);
    if (o->fails_over && !finish_source(m)) return false;
    return (!o->reverses || rewind_side(m, &m->source, &m->target)) && finish_target(m);
}

bool mirror_run_finish(struct mirror_run *m)
{
    if (!cut_over(m) || !finish_both(m)) return false;
    if (m->has_rewound) check_rewound(m);
    return sim_violated(m->sim) == NULL;
}

/* ---- The start and the end. ---- */

static void check_copies(void *mirror_run)
{
    struct mirror_run *m = mirror_run;
    if (m->source.run->cluster.is_past_guarantees) return;

    deleted_keys_check(&m->copying->history);
    if (m->is_source_old) mirror_history_old_source(&m->copying->history);
    sim_at(m->sim, sim_now_us(m->sim) + CHECK_PAUSE_US, check_copies, m);
}

static void start_side(struct side *side)
{
    side->operator_client = operator_open(&side->history);
    side->admin = mirror_admin_open(&side->history);
    side->probe = probe_client_open(&side->history);
    side->offsets = offsets_client_open(&side->history);
}

bool mirror_run_start(struct mirror_run *m)
{
    struct run *source = m->source.run, *target = m->target.run;
    start_side(&m->target);
    start_side(&m->source);
    target->consumers[target->consumer_count++] = consumer_open_moved(
        &target->cluster, &target->oracles.txns, source->consumers[0], &m->counts);
    link_faults_open(&m->link, &source->cluster, &target->cluster, &m->counts);
    check_copies(m);

    if (!achieve(m, configure_group, "[liveness] IncrementalAlterConfigs")) return false;
    if (!achieve(m, are_admins_done, "[liveness] creating the mirror's user")) return false;
    return !m->options->mirror.elects_unclean ||
           achieve(m, create_unclean_topic, "[liveness] CreateTopics");
}

static void join(struct mirror_run *m, struct side *side, struct side *other)
{
    side->history = (struct mirror_history){
        .own = &side->run->oracles, .source = &other->run->oracles, .counts = &m->counts};
    side->run->oracles.mirror = &side->history;
    side->run->history.peer = &other->run->history;
}

struct mirror_run *mirror_run_open(struct run *source, struct run *target)
{
    CHECK(source->cluster.options.mirror.is_on);
    CHECK(target->cluster.options.mirror.is_target);

    struct mirror_run *m = zeroed(sizeof *m);
    *m = (struct mirror_run){.options = &source->cluster.options,
                             .sim = source->cluster.sim,
                             .prng = sim_prng(source->cluster.sim, 13400),
                             .source.run = source,
                             .target.run = target,
                             .copying = &m->target,
                             .copied = &m->source};
    enum old_source old = m->options->mirror.old_source;
    m->is_source_old = old == OLD_SOURCE_ALWAYS || old == OLD_SOURCE_AT_FIRST;
    join(m, &m->source, &m->target);
    join(m, &m->target, &m->source);
    return m;
}

/* Only a mirror connects the clusters. After a reversal, the target is as old as the source was. */
void mirror_run_on_response(struct mirror_run *m, const struct sim_node *client,
                            const struct sim_node *server, struct buf *frame)
{
    if (m->is_source_old && cluster_node_of(&m->copying->run->cluster, client) != NULL &&
        cluster_node_of(&m->copied->run->cluster, server) != NULL)
        old_source_limit_versions(frame);
}

struct mirror_counts mirror_run_counts(const struct mirror_run *m)
{
    return m->counts;
}

static void close_side(struct side *side)
{
    client_close(side->operator_client);
    client_close(side->admin);
    client_close(side->probe);
    client_close(side->offsets);
}

void mirror_run_close(struct mirror_run *m)
{
    if (m == NULL) return;

    close_side(&m->source);
    close_side(&m->target);
    client_close(m->late_consumer);
    free(m);
}
