#include "tests/sim/mirror/mirror_run.h"

#include <inttypes.h>

#include "common/base/check.h"
#include "proto/mirror/settings.h"
#include "tests/sim/clients/group_requests.h"
#include "tests/sim/mirror/link_faults.h"
#include "tests/sim/mirror/mirror_clients.h"
#include "tests/sim/mirror/mirror_progress.h"
#include "tests/sim/mirror/operator.h"
#include "tests/sim/oracles/final_check.h"
#include "tests/sim/run_state.h"

#define STEP_MS 200u
#define PATIENCE_MS 6000u /* Then the faults end, so that a step can succeed. */
#define STEP_MAX_MS 90000u

struct side {
    struct run *run;
    struct mirror_history history;
    struct client *operator_client;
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
    uint64_t since_us; /* For the conditions below. */
    char why[PROGRESS_WHY_SIZE];
};

/* Both clusters at once, because the end of the faults heals all links of the world. */
static void set_faults(struct mirror_run *m, bool has_faults)
{
    m->has_faults = m->link.is_on = has_faults;
    (has_faults ? nemesis_resume : nemesis_end)(&m->source.run->nemesis);
    (has_faults ? nemesis_resume : nemesis_end)(&m->target.run->nemesis);
}

static void set_quiet(struct client *c, bool is_quiet)
{
    c->is_quiet = is_quiet;
    if (sim_node_state(c->node) == SIM_RUNNING) sim_node_wake(c->node);
}

/* Repeats a step until it succeeds. `what` begins with the name of the oracle. */
static bool achieve(struct mirror_run *m, bool (*step)(struct mirror_run *), const char *what)
{
    bool had_faults = m->has_faults;
    uint64_t begin_us = sim_now_us(m->sim);
    while (m->why[0] = '\0', !step(m)) {
        uint64_t passed_ms = (sim_now_us(m->sim) - begin_us) / 1000;
        if (passed_ms > PATIENCE_MS && m->has_faults) set_faults(m, false);
        if (passed_ms > STEP_MAX_MS) {
            sim_violation(m->sim, "%s took more than %u ms: %s", what, STEP_MAX_MS,
                          m->why[0] != '\0' ? m->why : operator_cause(m->copying->operator_client));
        }
        if (!sim_run_for_ms(m->sim, STEP_MS)) return false;
    }
    if (had_faults && !m->has_faults) set_faults(m, true);
    return sim_violated(m->sim) == NULL;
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

static bool create(struct mirror_run *m)
{
    return operator_create(m->target.operator_client);
}

static bool pause_copying(struct mirror_run *m)
{
    return operator_pause(m->copying->operator_client, true);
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
                      t->mirror->stop == MIRROR_STOP_CORRUPT;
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

/* A cluster that has rewound has offsets of its own clients. */
static bool compares_offsets(const struct mirror_run *m)
{
    const struct meta_topic *t = group_topic_of(m->copying);
    if (t->mirror == NULL || t->mirror->state != MIRROR_COPYING) return false;
    return !m->has_rewound || mirror_has_true_clocks(&m->source.run->cluster);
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
           (!compares_offsets(m) || has_offsets(m));
}

static bool is_equal(struct mirror_run *m)
{
    keep_copying(m);
    return mirror_has_caught_up(&m->copying->history, UINT64_MAX, m->why) &&
           (!compares_offsets(m) || has_offsets(m));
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
        if (!sim_run_for_ms(m->sim, pause_ms > 0 ? prng_range(&m->prng, 1, 2 * pause_ms) : 1000))
            return false;
    }
    return true;
}

static bool maybe_kill(struct mirror_run *m, int32_t id, uint64_t length_ms)
{
    struct cluster_node *n = id < 1 ? NULL : &m->source.run->cluster.brokers[id - 1];
    if (n == NULL || n->busy > 0 || sim_node_state(n->node) != SIM_RUNNING) return false;

    nemesis_inject(&m->source.run->nemesis, FAULT_kill_broker, n, NULL, length_ms * 1000);
    return true;
}

/* The follower is down while the leader commits, and then the leader while the follower returns.
 * Other faults may prevent it. */
static bool elect_unclean(struct mirror_run *m)
{
    const struct meta_image *image = &m->source.run->oracles.committed_image;
    struct meta_partition p =
        meta_topic_by_name(image, slice_of_text(UNCLEAN_TOPIC))->partitions[0];
    uint64_t away_ms = m->options->controller.broker_session_timeout_ms + 2000;
    if (!maybe_kill(m, p.replicas.ids[p.replicas.ids[0] == p.leader], away_ms)) return true;
    if (!sim_run_for_ms(m->sim, away_ms - 10)) return false;
    if (!maybe_kill(m, p.leader, 2 * away_ms)) return true;

    uint64_t end_us = sim_now_us(m->sim) + 2 * away_ms * 1000;
    while (sim_now_us(m->sim) < end_us && !operator_elect_unclean(m->source.operator_client)) {
        if (!sim_run_for_ms(m->sim, STEP_MS)) return false;
    }
    return true;
}

/* The producers go on meanwhile. */
static bool settle(struct mirror_run *m)
{
    struct client *admins[] = {m->source.run->admin, m->target.run->admin};
    set_faults(m, false);
    set_quiet(m->source.probe, true);
    set_quiet(m->source.offsets, true);
    for (size_t i = 0; i < 2; i++) set_quiet(admins[i], true);
    m->since_us = sim_now_us(m->sim);
    if (!run_await_health(m->source.run) || !run_await_health(m->target.run)) return false;
    if (!achieve(m, has_caught_up, "[liveness] catching up")) return false;

    set_quiet(m->source.offsets, false);
    for (size_t i = 0; i < 2; i++) set_quiet(admins[i], false);
    set_faults(m, true);
    return true;
}

static bool copy(struct mirror_run *m)
{
    const struct mirror_run_options *o = &m->options->mirror;
    if (!achieve(m, configure_group, "[liveness] IncrementalAlterConfigs")) return false;
    if (o->elects_unclean && !achieve(m, create_unclean_topic, "[liveness] CreateTopics"))
        return false;
    set_faults(m, true);
    if (!sim_run_for_ms(m->sim, o->delay_ms)) return false;
    if (!achieve(m, create, "[liveness] creating the mirror")) return false;
    if (!copy_for(m, m->options->duration_ms / 2)) return false;
    if (o->elects_unclean && !elect_unclean(m)) return false;
    if (!copy_for(m, m->options->duration_ms / 2)) return false;
    if (o->settles && !settle(m)) return false;
    return achieve(m, has_topics, "[liveness] creating the topics");
}

static bool finish_source(struct mirror_run *m)
{
    set_faults(m, false);
    set_quiet(m->source.probe, true);
    set_quiet(m->source.offsets, true);
    return run_finish(m->source.run);
}

/* A paused mirror has a lag when the source has stopped. */
static bool promote(struct mirror_run *m)
{
    if (prng_chance(&m->prng, 1, 2) && !achieve(m, pause_copying, "[liveness] pausing"))
        return false;
    if (!finish_source(m)) return false;

    set_faults(m, true);
    if (!achieve(m, catch_up, "[liveness] catching up for the promotion")) return false;
    mirror_check_promoted(&m->target.history);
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
    if (!sim_run_for_ms(m->sim, prng_range(&m->prng, 0, 2000))) return false;
    if (!achieve(m, finish, "[liveness] the failover")) return false;

    m->counts.failovers++;
    return true;
}

static bool cut_over(struct mirror_run *m)
{
    bool fails_over = m->options->mirror.fails_over;
    set_quiet(m->target.offsets, !fails_over);
    if (!(fails_over ? fail_over(m) : promote(m))) return false;

    set_quiet(m->target.offsets, false);
    if (!achieve(m, accepts_writes, "[promoted] waiting for the leaders")) return false;
    run_open_writers(m->target.run);
    if (!sim_run_for_ms(m->sim, m->options->duration_ms / 4)) return false;

    link_faults_cut(&m->link, false);
    set_faults(m, false);
    return achieve(m, has_aborted, "[promoted] aborting");
}

/* Its consumers have read the tail. */
static void stop_clients(struct run *r)
{
    for (uint32_t i = 0; i < r->consumer_count; i++) sim_node_kill(r->consumers[i]->node);
    for (uint32_t i = 0; i < r->member_count; i++) sim_node_kill(r->members[i]->node);
    if (r->txn_observer != NULL) sim_node_kill(r->txn_observer->node);
}

static bool rewind_side(struct mirror_run *m, struct side *side, struct side *other)
{
    stop_clients(side->run);
    m->copying = side;
    m->copied = other;
    m->has_rewound = true;
    set_faults(m, true);
    return achieve(m, rewind_topics, "[liveness] the rewind") &&
           copy_for(m, m->options->duration_ms / 3);
}

static bool finish_target(struct mirror_run *m)
{
    set_faults(m, false);
    set_quiet(m->target.probe, true);
    set_quiet(m->target.offsets, true);
    return achieve(m, is_probe_idle, "[liveness] writing") && run_finish(m->target.run);
}

static bool has_read_all(struct mirror_run *m)
{
    const struct history *h = &m->copying->run->history;
    for (uint32_t i = 0; i < h->part_count; i++) {
        if (h->topics[h->parts[i].topic].name[0] != 't') continue;
        int64_t position = consumer_position(m->late_consumer, i);
        if (!h->parts[i].copy.is_mirrored || position >= h->parts[i].committed_end) continue;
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
    if (!achieve(m, is_equal, "[liveness] copying after the rewind") || !run_await_health(r))
        return;

    m->late_consumer = consumer_open(&r->cluster, &r->oracles.txns, r->consumer_count);
    m->late_consumer->is_slow = true;
    if (!achieve(m, has_read_all, "[liveness] reading after the rewind")) return;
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

static bool start_side(struct side *side)
{
    struct run *r = side->run;
    if (!run_start(r)) return false;

    side->operator_client = operator_open(&side->history);
    side->probe = probe_client_open(&side->history);
    side->offsets = offsets_client_open(&side->history);
    return true;
}

static void run_phases(struct mirror_run *m)
{
    struct run *source = m->source.run, *target = m->target.run;
    if (!start_side(&m->target) || !start_side(&m->source)) return;

    target->consumers[target->consumer_count++] = consumer_open_moved(
        &target->cluster, &target->oracles.txns, source->consumers[0], &m->counts);
    nemesis_open(&source->nemesis, &source->cluster, &source->oracles);
    nemesis_open(&target->nemesis, &target->cluster, &target->oracles);
    source->nemesis.may_resume = target->nemesis.may_resume = true;
    link_faults_open(&m->link, &source->cluster, &target->cluster, &m->counts);
    set_faults(m, false);

    if (copy(m) && cut_over(m) && finish_both(m) && m->has_rewound) check_rewound(m);
}

static void join(struct mirror_run *m, struct side *side, struct side *other)
{
    side->history = (struct mirror_history){
        .own = &side->run->oracles, .source = &other->run->oracles, .counts = &m->counts};
    side->run->oracles.mirror = &side->history;
    side->run->history.peer = &other->run->history;
}

static void close_side(struct side *side)
{
    run_close(side->run);
    client_close(side->operator_client);
    client_close(side->probe);
    client_close(side->offsets);
}

struct run_result mirror_run_seed(const struct cluster_options *options,
                                  const struct run_print *print)
{
    CHECK(options->mirror.is_on);
    if (print->out != NULL) cluster_options_print(options, print->out);

    struct cluster_options target = cluster_options_target(options);
    struct mirror_run m = {.options = options, .copying = &m.target, .copied = &m.source};
    m.source.run = run_open(options, NULL);
    m.target.run = run_open(&target, m.source.run);
    m.sim = m.source.run->cluster.sim;
    m.prng = sim_prng(m.sim, 13400);
    join(&m, &m.source, &m.target);
    join(&m, &m.target, &m.source);
    run_phases(&m);
    if (sim_violated(m.sim) == NULL) (void)mistakes_run(m.source.run);

    struct run_result result = run_conclude(m.source.run, print);
    result.mirror = m.counts;
    close_side(&m.source);
    close_side(&m.target);
    client_close(m.late_consumer);
    return result;
}
