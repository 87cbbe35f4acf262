#include "tests/sim/faults/absences.h"

#include <string.h>

#include "common/base/check.h"
#include "tests/sim/clients/clients.h"
#include "tests/sim/clients/mover.h"
#include "tests/sim/oracles/true_time.h"
#include "tests/sim/run_state.h"

#define SECOND_US 1000000ull
#define BEFORE_US (3 * SECOND_US) /* The logs get records that the absent replicas keep. */
#define SPREAD_US (4 * SECOND_US) /* The absences of a round begin within this time. */
#define AFTER_US (7 * SECOND_US)  /* From the last return to the end of the round. */
#define IDLE_FROM_US (BEFORE_US + SPREAD_US + 10 * SECOND_US)
#define RETRY_US 100000
#define CHECK_US 500000
#define CLOCK_MAX_US (15 * SECOND_US)
#define RESTART_US 100000

#define X(name) #name,
static const char *const KIND_NAMES[] = {ABSENCE_KINDS(X)};
#undef X

static uint64_t now_us(const struct absences *a)
{
    return sim_now_us(a->run->cluster.sim);
}

static void call_in(struct absences *a, uint64_t us, void (*call)(void *arg), void *arg)
{
    sim_at(a->run->cluster.sim, now_us(a) + us, call, arg);
}

static uint64_t round_length_us(const struct absences *a)
{
    return a->run->cluster.options.absence.length_ms * 1000ull + a->idle_us;
}

static bool is_free(const struct cluster_node *n)
{
    return n->busy == 0 && sim_node_state(n->node) == SIM_RUNNING;
}

/* ---- Nodes ---- */

static void move_back(void *absences)
{
    mover_move_back(((struct absences *)absences)->mover);
}

static void move_away(void *absences)
{
    mover_move_away(((struct absences *)absences)->mover);
}

/* The consumers then read from the start, from the broker that has returned. */
static void elect(void *absences)
{
    struct run *r = ((struct absences *)absences)->run;
    mover_elect(r->absences.mover);
    for (uint32_t i = 0; i < r->consumer_count; i++) consumer_rewind_soon(r->consumers[i]);
}

/* With short waits, the balancer moves the replicas away. Otherwise an operator may. */
static void plan_moves(struct absences *a, const struct cluster_node *broker)
{
    bool heals = a->run->cluster.options.first_broker_count > 0;
    mover_watch(a->mover, (int32_t)broker->index + 1);
    bool moves = prng_chance(&a->details, 2, 3);
    if (moves && !heals) call_in(a, prng_range(&a->details, 0, 3 * SECOND_US), move_away, a);
    if (moves) call_in(a, a->length_us, move_back, a);
    call_in(a, a->length_us + AFTER_US / 2, elect, a);
    call_in(a, a->length_us + AFTER_US * 3 / 4, elect, a);
}

static bool remove_brokers(struct absences *a, bool is_rack)
{
    static const enum fault_kind ways[] = {FAULT_kill_broker, FAULT_pause_broker, FAULT_isolate,
                                           FAULT_stop_broker};
    struct cluster *c = &a->run->cluster;
    struct cluster_node *first =
        &c->brokers[prng_range(&a->details, 0, c->options.broker_count - 1)];
    if (!is_free(first)) return false;

    enum fault_kind way = ways[prng_range(&a->details, 0, 3)];
    const char *rack = cluster_rack(&c->options, first->index);
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        struct cluster_node *n = &c->brokers[i];
        bool is_beside = is_rack && strcmp(cluster_rack(&c->options, i), rack) == 0;
        if ((n == first || is_beside) && is_free(n))
            nemesis_inject(&a->run->nemesis, way, n, NULL, a->length_us);
    }
    plan_moves(a, first);
    return true;
}

static bool remove_controller(struct absences *a)
{
    static const enum fault_kind ways[] = {FAULT_kill_controller, FAULT_pause_controller,
                                           FAULT_isolate, FAULT_stop_controller};
    struct cluster *c = &a->run->cluster;
    struct cluster_node *n =
        &c->controllers[prng_range(&a->details, 0, c->options.controller_count - 1)];
    if (!is_free(n)) return false;

    nemesis_inject(&a->run->nemesis, ways[prng_range(&a->details, 0, 3)], n, NULL, a->length_us);
    return true;
}

/* ---- The bucket and the clients ---- */

static void return_bucket(void *absences)
{
    store_faults_hold(&((struct absences *)absences)->run->store_faults, false);
}

static bool remove_bucket(struct absences *a)
{
    store_faults_hold(&a->run->store_faults, true);
    call_in(a, a->length_us, return_bucket, a);
    return true;
}

static bool remove_client(struct absences *a, struct client *const *clients, uint32_t count)
{
    if (count == 0) return false;

    clients[prng_range(&a->details, 0, count - 1)]->away_until_us = now_us(a) + a->length_us;
    return true;
}

/* ---- Rounds ---- */

/* Returns false if it cannot begin now. */
static bool maybe_remove(struct absences *a, enum absence_kind kind)
{
    struct run *r = a->run;
    switch (kind) {
    case ABSENCE_broker: return remove_brokers(a, false);
    case ABSENCE_rack: return remove_brokers(a, true);
    case ABSENCE_controller: return remove_controller(a);
    case ABSENCE_bucket: return r->cluster.options.tier.is_on && remove_bucket(a);
    case ABSENCE_consumer: return remove_client(a, r->consumers, r->consumer_count);
    case ABSENCE_member: return remove_client(a, r->members, r->member_count);
    case ABSENCE_share_member: return remove_client(a, r->workers, r->worker_count);
    case ABSENCE_producer: return remove_client(a, r->producers, r->producer_count);
    case ABSENCE_txn_producer: return remove_client(a, r->txn_producers, r->txn_producer_count);
    case ABSENCE_KIND_COUNT: break;
    }
    UNREACHABLE();
}

/* The generator acts through steps, so that a recording has all of them. */
static bool order_drawn(struct absences *a, enum verb verb, const char *what, uint64_t length_us)
{
    struct step step = {.verb = verb, .time_us = length_us};
    step.draw = (uint32_t)prng_range(&a->prng, 1, NEMESIS_DRAW_MAX);
    (void)snprintf(step.args[0], sizeof step.args[0], "%s", what);
    if (absences_order(a, &step) != NULL) return false;

    recorder_add(&a->run->nemesis.recorder, now_us(a), &step);
    return true;
}

static void begin_absence(void *absence)
{
    struct absence *one = absence;
    struct absences *a = one->all;
    if (order_drawn(a, VERB_absence, KIND_NAMES[one->kind], round_length_us(a))) return;
    if (now_us(a) + RETRY_US <= one->latest_us) call_in(a, RETRY_US, begin_absence, one);
}

static void plan_absence(struct absences *a, enum absence_kind kind)
{
    struct absence *one = &a->kinds[kind];
    one->all = a;
    one->kind = kind;
    one->latest_us = now_us(a) + BEFORE_US + SPREAD_US;
    call_in(a, BEFORE_US + prng_range(&a->prng, 0, SPREAD_US * 3 / 4), begin_absence, one);
}

static void end_idle_time(void *absences)
{
    struct absences *a = absences;
    a->run->nemesis.is_over = false;
    a->run->nemesis.may_resume = a->could_resume;
}

static void become_idle(struct absences *a)
{
    a->run->cluster.clients_away_until_us = now_us(a) + a->length_us;
    a->counts.idle_times++;
    a->could_resume = a->run->nemesis.may_resume;
    a->run->nemesis.is_over = a->run->nemesis.may_resume = true;
    call_in(a, a->length_us, end_idle_time, a);
}

static void begin_idle_time(void *absences)
{
    struct absences *a = absences;
    (void)order_drawn(a, VERB_absence, "idle", a->idle_us);
}

/* Most rounds leave enough nodes and clients for the logs to change meanwhile. */
static void plan_round(struct absences *a)
{
    const struct cluster_options *o = &a->run->cluster.options;
    struct prng *p = &a->prng;
    a->end_us = now_us(a) + BEFORE_US + SPREAD_US + round_length_us(a) + AFTER_US;
    if (a->run->cluster.is_scheduled) return;

    bool is_rack = o->rack_count > 0 && prng_chance(p, 1, 2);
    if (prng_chance(p, 7, 8)) plan_absence(a, is_rack ? ABSENCE_rack : ABSENCE_broker);
    if (prng_chance(p, 1, o->controller_count > 1 ? 3 : 8)) plan_absence(a, ABSENCE_controller);
    if (o->tier.is_on && prng_chance(p, 1, 3)) plan_absence(a, ABSENCE_bucket);
    for (enum absence_kind kind = ABSENCE_consumer; kind < ABSENCE_KIND_COUNT; kind++) {
        if (prng_chance(p, 1, 3)) plan_absence(a, kind);
    }
    if (a->idle_us > 0) call_in(a, IDLE_FROM_US, begin_idle_time, a);
}

static void next_round(void *absences)
{
    struct absences *a = absences;
    if (a->is_over || now_us(a) > a->last_round_us) return;

    a->idle_us = 0;
    plan_round(a);
    call_in(a, a->end_us - now_us(a), next_round, a);
}

/* ---- The clock ---- */

static void set_clock(struct absences *a, bool is_ahead)
{
    if (a->is_clock_ahead == is_ahead) return;

    int64_t ms = a->run->cluster.options.absence.clock_ahead_ms;
    true_time_jump(a->clock_node, is_ahead ? ms : -ms);
    a->is_clock_ahead = is_ahead;
    a->counts.clock_jumps += is_ahead;
}

/* The clock jumps while the process runs, or while it is down. */
static void switch_clock(struct absences *a)
{
    struct cluster_node *n = a->clock_node;
    enum fault_kind kind = n->is_broker ? FAULT_kill_broker : FAULT_kill_controller;
    if (is_free(n) && prng_chance(&a->details, 1, 3))
        nemesis_inject(&a->run->nemesis, kind, n, NULL, RESTART_US);
    set_clock(a, !a->is_clock_ahead);
}

static void next_switch(void *absences)
{
    struct absences *a = absences;
    if (a->is_over) return;

    if (!a->run->nemesis.is_over) (void)order_drawn(a, VERB_clock, "", 0);
    call_in(a, prng_range(&a->prng, 1, CLOCK_MAX_US), next_switch, a);
}

const char *absences_order(struct absences *a, const struct step *step)
{
    if (a->run == NULL) return "it needs \"features absences\"";
    if (a->is_over) return "the safety phase has ended";

    a->details = prng_from_seed(step->draw);
    a->length_us = step->time_us;
    if (step->verb == VERB_clock) {
        if (a->clock_node != NULL) switch_clock(a);
        return a->clock_node != NULL ? NULL : "this seed has drawn no wrong clock";
    }
    if (strcmp(step->args[0], "idle") == 0) {
        become_idle(a);
        return NULL;
    }
    enum absence_kind kind = 0;
    while (kind < ABSENCE_KIND_COUNT && strcmp(KIND_NAMES[kind], step->args[0]) != 0) kind++;
    if (kind == ABSENCE_KIND_COUNT) return "there is no such kind of absence";
    if (!maybe_remove(a, kind)) return "the run has no such target without a fault";

    a->counts.kinds[kind]++;
    return NULL;
}

/* ---- The phases of a run ---- */

static void check(void *absences)
{
    struct absences *a = absences;
    if (a->run->cluster.is_past_guarantees) return;

    expiry_check(&a->expiry, &a->run->oracles);
    bool is_idle = now_us(a) < a->run->cluster.clients_away_until_us;
    call_in(a, is_idle ? 20 * CHECK_US : CHECK_US, check, a);
}

void absences_open(struct absences *a, struct run *r)
{
    struct cluster *c = &r->cluster;
    if (c->options.absence.length_ms == 0) return;

    *a = (struct absences){.run = r, .prng = sim_prng(c->sim, c->options.salt + 13000)};
    /* Only one clock of the world may be wrong. */
    if (c->options.absence.clock_ahead_ms == 0 || c->options.mirror.is_target) return;

    struct prng *p = &a->prng;
    a->clock_node = prng_chance(p, 2, 3)
                        ? &c->brokers[prng_range(p, 0, c->options.broker_count - 1)]
                        : &c->controllers[prng_range(p, 0, c->options.controller_count - 1)];
    set_clock(a, prng_chance(p, 1, 4));
}

void absences_begin(struct absences *a)
{
    if (a->run == NULL) return;

    const struct cluster_options *o = &a->run->cluster.options;
    CHECK(IDLE_FROM_US < BEFORE_US + o->absence.length_ms * 1000ull);
    a->mover = mover_open(&a->run->oracles);
    a->last_round_us = now_us(a) + o->duration_ms * 1000 * 2 / 3;
    a->idle_us = o->absence.idle_ms * 1000ull;
    plan_round(a);
    call_in(a, a->end_us - now_us(a), next_round, a);
    call_in(a, CHECK_US, check, a);
    if (a->clock_node != NULL && !a->run->cluster.is_scheduled)
        call_in(a, prng_range(&a->prng, 1, CLOCK_MAX_US), next_switch, a);
}

bool absences_end(struct absences *a)
{
    if (a->run == NULL) return true;

    a->last_round_us = 0;
    if (now_us(a) < a->end_us && !sim_run_until(a->run->cluster.sim, a->end_us)) return false;
    a->is_over = a->mover->is_quiet = true;
    /* The store refuses a wrong clock, and the cut-over of a mirror compares clocks. */
    const struct cluster_options *o = &a->run->cluster.options;
    struct prng own = sim_prng(a->run->cluster.sim, o->salt + 13001);
    if (o->tier.is_on || o->mirror.is_on || prng_chance(&own, 1, 2)) set_clock(a, false);
    return true;
}

void absences_print(const struct absences *a, FILE *to)
{
    if (a->run == NULL) return;

    const struct absence_options *o = &a->run->cluster.options.absence;
    (void)fprintf(to, "absences of %u ms, and %u ms idle\n", o->length_ms, o->idle_ms);
    if (a->clock_node == NULL) return;
    (void)fprintf(to, "the clock of %s was %lld ms ahead %llu times\n",
                  sim_node_name(a->clock_node->node), (long long)o->clock_ahead_ms,
                  (unsigned long long)a->counts.clock_jumps);
}

void absences_close(struct absences *a)
{
    client_close(a->mover);
    *a = (struct absences){0};
}
