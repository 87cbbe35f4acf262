/* Mistakes with the disks and clocks of brokers, whatever the state of the other replicas. */
#include "tests/sim/command/command.h"
#include "tests/sim/faults/operator_faults.h"
#include "tests/sim/mistakes/mistake.h"
#include "tests/sim/mistakes/reassigner.h"
#include "tests/sim/oracles/true_time.h"

#define LENGTH_MIN_MS 500
#define LENGTH_MAX_MS 10000
#define SPREAD_MAX_MS 1500
#define MOVE_MAX_MS 3000
#define MOVE_STEP_MS 10
#define DAY_MS INT64_C(86400000)

static uint64_t draw_length_us(struct mistake *m)
{
    return prng_range(&m->prng, LENGTH_MIN_MS, LENGTH_MAX_MS) * 1000;
}

static bool is_free(const struct cluster_node *n)
{
    return n->busy == 0 && !n->is_full && !n->is_broken && n->log_dirs[0] == NULL &&
           sim_node_state(n->node) == SIM_RUNNING;
}

/* Asks to move a partition from one of its brokers to a new one, which it returns; or NULL. */
static struct cluster_node *start_move(struct mistake *m, const struct meta_topic *t,
                                       int32_t number, int32_t from)
{
    struct cluster *c = &m->run->cluster;
    struct id_set to = t->partitions[number].replicas;
    uint32_t count = c->options.broker_count, first = (uint32_t)prng_range(&m->prng, 0, count - 1);
    for (uint32_t i = 0; i < count && id_set_has(&to, from); i++) {
        int32_t id = (int32_t)((first + i) % count) + 1;
        if (id_set_has(&to, id)) continue;

        to = id_set_without(&to, &(struct id_set){.count = 1, .ids = {from}});
        to.ids[to.count++] = id;
        reassigner_assign(mistake_reassigner(m), t->name, number, to);
        return &c->brokers[id - 1];
    }
    return NULL;
}

/* ---- The faults of operator_faults.h, on several brokers. The nemesis ends them. ---- */

/* Returns a bit per broker: one, those of a partition, or all. */
static uint32_t draw_brokers(struct mistake *m)
{
    uint32_t count = m->run->cluster.options.broker_count, brokers = 0;
    int32_t number = 0;
    const struct meta_topic *t = mistake_draw_partition(m, &number);
    uint64_t choice = prng_range(&m->prng, 0, 3);
    if (t == NULL || choice == 0) return (1u << count) - 1;

    const struct id_set *replicas = &t->partitions[number].replicas;
    uint64_t one = prng_range(&m->prng, 0, replicas->count - 1);
    for (uint32_t i = 0; i < replicas->count; i++) {
        if (i == one || choice == 1 || (choice == 2 && prng_chance(&m->prng, 1, 2)))
            brokers |= 1u << (replicas->ids[i] - 1);
    }
    return brokers;
}

static bool mishandle(struct mistake *m, enum fault_kind kind)
{
    struct cluster *c = &m->run->cluster;
    uint32_t brokers = draw_brokers(m);
    bool is_at_once = prng_chance(&m->prng, 1, 2), has_any = false;
    uint64_t length_us = draw_length_us(m);
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        struct cluster_node *n = &c->brokers[i];
        if ((brokers >> i & 1) == 0 || !is_free(n)) continue;

        /* Otherwise it may get an even older one, of the safety phase. */
        if (kind == FAULT_old_disk && (!operator_has_backup(n) || prng_chance(&m->prng, 1, 2)))
            operator_back_up(n, prng_chance(&m->prng, 1, 3) ? SIM_COPY_SYNCED : SIM_COPY_CURRENT);
        nemesis_inject(&m->run->nemesis, kind, n, NULL, is_at_once ? length_us : draw_length_us(m));
        has_any = true;
        if (!is_at_once) (void)mistake_wait(m, prng_range(&m->prng, 0, SPREAD_MAX_MS));
    }
    /* A balancer would move the log that is served meanwhile, too. */
    int32_t number = 0;
    (void)mistake_wait(m, prng_range(&m->prng, 0, SPREAD_MAX_MS));
    const struct meta_topic *t = mistake_draw_partition(m, &number);
    if (t != NULL && has_any) (void)start_move(m, t, number, __builtin_ctz(brokers) + 1);
    return has_any;
}

/* The nemesis waits for this mark, and removes it only in runs with such faults of its own. */
static const char *remedy_disks(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        if (c->brokers[i].busy == 0) c->brokers[i].is_mistaken = false;
    }
    return remedy_recover_partitions(m);
}

static bool unmount(struct mistake *m)
{
    return mishandle(m, FAULT_unmount);
}

static bool use_old_disks(struct mistake *m)
{
    return mishandle(m, FAULT_old_disk);
}

static bool use_wrong_dirs(struct mistake *m)
{
    return mishandle(m, FAULT_wrong_dir);
}

static bool remove_folders(struct mistake *m)
{
    return mishandle(m, prng_chance(&m->prng, 1, 2) ? FAULT_rm_stopped : FAULT_rm_running);
}

const struct mistake_type mistake_unmounted_disks = {.make = unmount, .remedy = remedy_disks};
const struct mistake_type mistake_old_disks = {.make = use_old_disks, .remedy = remedy_disks};
const struct mistake_type mistake_wrong_dirs = {.make = use_wrong_dirs, .remedy = remedy_disks};
const struct mistake_type mistake_deleted_folders = {.make = remove_folders,
                                                     .remedy = remedy_disks};

/* ---- The target of a move fills, and the source fails. ---- */

static bool fail_move(struct mistake *m)
{
    static const enum fault_kind FAILURES[] = {FAULT_wipe_broker, FAULT_power_cut, FAULT_dead_dir};
    struct cluster *c = &m->run->cluster;
    int32_t number = 0;
    const struct meta_topic *t = mistake_draw_partition(m, &number);
    if (t == NULL || t->partitions[number].leader == META_NOBODY) return false;

    struct uuid topic_id = t->id;
    struct cluster_node *source = &c->brokers[t->partitions[number].leader - 1];
    struct cluster_node *target = start_move(m, t, number, t->partitions[number].leader);
    if (target == NULL) return false;
    for (uint32_t ms = 0; cluster_replica(target, topic_id, number) == NULL; ms += MOVE_STEP_MS) {
        if (ms >= MOVE_MAX_MS || !mistake_wait(m, MOVE_STEP_MS)) return false;
    }
    if (!is_free(target)) return false;

    nemesis_inject(&m->run->nemesis, FAULT_fill_broker, target, NULL, draw_length_us(m));
    (void)mistake_wait(m, prng_range(&m->prng, 0, SPREAD_MAX_MS));
    if (is_free(source))
        nemesis_inject(&m->run->nemesis, FAILURES[prng_range(&m->prng, 0, 2)], source, NULL,
                       draw_length_us(m));
    return true;
}

const struct mistake_type mistake_failed_move = {.make = fail_move,
                                                 .remedy = remedy_recover_partitions};

/* ---- One host's clock is further ahead than the retention of a topic. ---- */

struct wrong_clock {
    struct cluster_node *node;
    int64_t ahead_ms;
};

/* The manual allows one wrong clock. */
static bool has_right_clocks(const struct mistake *m)
{
    return !m->run->absences.is_clock_ahead;
}

static bool set_clock_ahead(struct mistake *m)
{
    struct wrong_clock *s = m->state;
    struct cluster *c = &m->run->cluster;
    int32_t number = 0;
    const struct meta_topic *t = mistake_draw_partition(m, &number);
    if (t == NULL || t->partitions[number].leader == META_NOBODY) return false;

    s->node = &c->brokers[t->partitions[number].leader - 1];
    if (prng_chance(&m->prng, 1, 5))
        s->node = &c->controllers[prng_range(&m->prng, 0, c->options.controller_count - 1)];
    if (!cluster_has_retention(c, t->name))
        (void)command_run(c, "configs set topic %s retention.ms=1d", t->name);

    /* A broker takes these at its next start. */
    struct broker_options *b = &c->options.broker;
    b->retention_first_ms = b->retention_check_ms = 1000;
    bool is_slow = s->node->is_broker && s->node->broker.options.retention_check_ms > 1000;
    bool is_down = prng_chance(&m->prng, 1, 2);
    if ((is_slow || is_down) && s->node->busy == 0) {
        sim_node_kill(s->node->node);
        cluster_start(s->node);
    }
    if (!is_down) (void)mistake_wait(m, SPREAD_MAX_MS);

    s->ahead_ms = (2 * DAY_MS) << prng_range(&m->prng, 0, 10);
    m->run->absences.is_clock_ahead = true;
    true_time_jump(s->node, s->ahead_ms);
    (void)mistake_wait(m, SPREAD_MAX_MS);
    return true;
}

static void set_clock_back(struct mistake *m)
{
    const struct wrong_clock *s = m->state;
    true_time_jump(s->node, -s->ahead_ms);
    m->run->absences.is_clock_ahead = false;
}

const struct mistake_type mistake_wrong_clock = {.state_size = sizeof(struct wrong_clock),
                                                 .applies = has_right_clocks,
                                                 .make = set_clock_ahead,
                                                 .end = set_clock_back,
                                                 .remedy = remedy_recover_partitions};
