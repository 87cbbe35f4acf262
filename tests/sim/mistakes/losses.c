/* Mistakes that lose more replicas at once than the guarantees allow. */
#include "tests/sim/mistakes/mistake.h"
#include "tests/sim/mistakes/reassigner.h"
#include "tests/sim/world/sim_files.h"

#define DOWN_MAX_MS 4000
#define MOVE_MAX_MS 15000
#define MOVE_STEP_MS 500

static void inject(struct mistake *m, enum fault_kind kind, struct cluster_node *n)
{
    nemesis_inject(&m->run->nemesis, kind, n, NULL, prng_range(&m->prng, 20, DOWN_MAX_MS) * 1000);
}

static struct cluster_node *broker_of(const struct mistake *m, int32_t id)
{
    return &m->run->cluster.brokers[id - 1];
}

/* ---- The disks of all replicas of a partition are lost, or of all but one. ---- */

/* In a run with failing disks, one of a broker's two is replaced by an empty one. */
static bool replace_one_disk(struct mistake *m, struct cluster_node *n)
{
    if (n->cluster->options.disk_pause_ms == 0 || cluster_dir_count(n) < 2) return false;
    if (n->busy > 0 || n->is_full || n->is_broken) return false;

    mistake_hold(n);
    sim_files_remove(n->node, cluster_dir(n, (uint32_t)prng_range(&m->prng, 0, 1)));
    nemesis_note_loss(&m->run->nemesis, n);
    mistake_release(n);
    return true;
}

static bool lose_disks(struct mistake *m)
{
    int32_t number = 0;
    const struct meta_topic *t = mistake_draw_partition(m, &number);
    if (t == NULL) return false;

    struct id_set replicas = t->partitions[number].replicas;
    uint64_t spared = replicas.count > 1 ? prng_range(&m->prng, 0, 2 * replicas.count - 1) : 1;
    for (uint32_t i = 0; i < replicas.count; i++) {
        struct cluster_node *n = broker_of(m, replicas.ids[i]);
        if (i == spared || (i == 0 && replace_one_disk(m, n))) continue;
        inject(m, FAULT_wipe_broker, n);
    }
    return true;
}

const struct mistake_type mistake_lost_disks = {.make = lose_disks,
                                                .remedy = remedy_recover_partitions};

/* ---- A broker is down. Its partition goes on without it, or moves away. Then the disks of the
 * other replicas are lost, and it returns with the only copy of the older records. ---- */

struct late_replica {
    struct cluster_node *away;
    struct uuid topic_id;
    char topic[32];
    int32_t number;
};

static bool has_several_brokers(const struct mistake *m)
{
    return m->run->cluster.options.broker_count > 1;
}

static const struct meta_partition *state_of(const struct mistake *m)
{
    const struct late_replica *s = m->state;
    return meta_partition_find(&m->run->oracles.committed_image, s->topic_id, s->number);
}

/* Other faults may prevent it. */
static void move_away(struct mistake *m)
{
    const struct late_replica *s = m->state;
    int32_t id = (int32_t)s->away->index + 1;
    struct id_set to = state_of(m)->replicas;
    for (int32_t other = 1; other <= (int32_t)m->run->cluster.options.broker_count; other++) {
        if (id_set_has(&to, other)) continue;
        to.ids[to.count++] = other;
        break;
    }
    to = id_set_without(&to, &(struct id_set){.count = 1, .ids = {id}});
    for (uint32_t ms = 0; ms < MOVE_MAX_MS; ms += MOVE_STEP_MS) {
        if (state_of(m) == NULL || !id_set_has(&state_of(m)->replicas, id)) return;
        reassigner_assign(mistake_reassigner(m), s->topic, s->number, to);
        if (!mistake_wait(m, MOVE_STEP_MS)) return;
    }
}

static bool leave_behind(struct mistake *m)
{
    struct late_replica *s = m->state;
    const struct meta_topic *t = mistake_draw_partition(m, &s->number);
    if (t == NULL || t->partitions[s->number].replicas.count < 2) return false;
    const struct id_set *replicas = &t->partitions[s->number].replicas;
    s->away = broker_of(m, replicas->ids[prng_range(&m->prng, 0, replicas->count - 1)]);
    if (s->away->busy > 0) return false;

    s->topic_id = t->id;
    (void)snprintf(s->topic, sizeof s->topic, "%.31s", t->name);
    mistake_hold(s->away);
    if (prng_chance(&m->prng, 2, 3)) move_away(m);
    (void)mistake_wait(m, prng_range(&m->prng, 0, DOWN_MAX_MS));

    const struct meta_partition *p = state_of(m);
    for (uint32_t i = 0; p != NULL && i < p->replicas.count; i++) {
        struct cluster_node *n = broker_of(m, p->replicas.ids[i]);
        if (n != s->away) inject(m, FAULT_wipe_broker, n);
    }
    return true;
}

static void bring_back(struct mistake *m)
{
    mistake_release(((struct late_replica *)m->state)->away);
}

const struct mistake_type mistake_late_replica = {.state_size = sizeof(struct late_replica),
                                                  .applies = has_several_brokers,
                                                  .make = leave_behind,
                                                  .end = bring_back,
                                                  .remedy = remedy_recover_partitions};

/* ---- All hosts lose power, and the topics are not flushed. ---- */

static bool has_unflushed_topics(const struct mistake *m)
{
    return m->run->cluster.options.power != POWER_ANY;
}

static bool cut_power(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    for (uint32_t i = 0; i < c->options.broker_count; i++)
        inject(m, FAULT_power_cut, &c->brokers[i]);
    for (uint32_t i = 0; i < c->options.controller_count; i++)
        inject(m, FAULT_power_cut_controller, &c->controllers[i]);
    return true;
}

const struct mistake_type mistake_power_failure = {
    .applies = has_unflushed_topics, .make = cut_power, .remedy = remedy_recover_partitions};
