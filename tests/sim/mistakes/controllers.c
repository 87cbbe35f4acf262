/* Mistakes that take the controllers' metadata back in time, or lose them. */
#include <string.h>

#include "broker/state/state.h"
#include "tests/sim/command/command.h"
#include "tests/sim/mistakes/quorum.h"
#include "tests/sim/mistakes/reassigner.h"
#include "tests/sim/world/sim_files.h"

#define STEP_MS 100
#define CHANGES_MAX_MS 5000
#define CREATE_MAX_MS 3000
#define START_MAX_MS 5000
#define WRITES_MS 3000
#define PAUSE_MS 10000
#define REPEATS_MAX 24

struct accident {
    struct quorum_remedy remedy;
    uint32_t held;           /* Bit per broker. */
    struct meta_image saved; /* As of the backup. */
    uint64_t saved_us;
    uint64_t restored_us;
};

static bool is_in_order(const struct mistake *m)
{
    /* `quorum recover` in a copy would ask the brokers of its original, and refuse. */
    if (strcmp(m->run->cluster.options.prefix, MISTAKE_COPY_PREFIX) == 0) return false;
    return quorum_is_in_order(&m->run->cluster);
}

/* ---- What happens before. ---- */

static const struct meta_image *image_of(const struct mistake *m)
{
    return &m->run->oracles.committed_image;
}

/* The writers and the options take it for t0. */
static void create_topic(struct mistake *m)
{
    char name[32];
    (void)snprintf(name, sizeof name, "t0.%llu",
                   (unsigned long long)(sim_now_us(m->run->cluster.sim) / 1000));
    for (uint32_t ms = 0; ms < CREATE_MAX_MS; ms += STEP_MS) {
        if (meta_topic_by_name(image_of(m), slice_of_text(name)) != NULL) return;
        if (ms % 1000 == 0) reassigner_create(mistake_reassigner(m), name);
        if (!mistake_wait(m, STEP_MS)) return;
    }
}

static struct cluster_node *draw_free_broker(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    struct cluster_node *n = &c->brokers[prng_range(&m->prng, 0, c->options.broker_count - 1)];
    return n->busy == 0 && sim_node_state(n->node) == SIM_RUNNING ? n : NULL;
}

static void restart_brokers(struct mistake *m)
{
    for (uint64_t left = prng_range(&m->prng, 1, 4); left > 0; left--) {
        struct cluster_node *n = draw_free_broker(m);
        if (n != NULL) nemesis_inject(&m->run->nemesis, FAULT_kill_broker, n, NULL, 100000);
        (void)mistake_wait(m, 800);
    }
}

static void hold_broker(struct accident *a, struct cluster_node *n)
{
    if (n == NULL || n->busy > 0) return;
    mistake_hold(n);
    a->held |= 1u << n->index;
}

/* The phase moves partitions meanwhile, and writes. One broker may miss all that. */
static void change_metadata(struct mistake *m)
{
    if (prng_chance(&m->prng, 1, 4)) hold_broker(m->state, draw_free_broker(m));
    if (prng_chance(&m->prng, 3, 4)) create_topic(m);
    if (prng_chance(&m->prng, 1, 2)) restart_brokers(m);
    (void)mistake_wait(m, prng_range(&m->prng, 0, CHANGES_MAX_MS));
}

static void hold_brokers(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    for (uint32_t i = 0; i < c->options.broker_count; i++) hold_broker(m->state, &c->brokers[i]);
}

static void release_brokers(struct mistake *m)
{
    struct accident *a = m->state;
    for (uint32_t i = 0; i < m->run->cluster.options.broker_count; i++) {
        if (a->held >> i & 1) mistake_release(&m->run->cluster.brokers[i]);
    }
    a->held = 0;
}

static void draw_remedy(struct mistake *m)
{
    struct quorum_remedy *q = &((struct accident *)m->state)->remedy;
    quorum_remedy_init(q, &m->run->cluster);
    q->survivor = (uint32_t)prng_range(&m->prng, 0, m->run->cluster.options.controller_count - 1);
    if (prng_chance(&m->prng, 1, 2))
        q->source = (enum quorum_source)prng_range(&m->prng, SOURCE_ONE_BROKER, SOURCE_CONTROLLER);
    q->undoes = prng_chance(&m->prng, 1, 2);
}

static const char *remedy(struct mistake *m)
{
    return remedy_quorum(m, &((struct accident *)m->state)->remedy);
}

/* ---- Controllers are restored from a backup, and the brokers are not. ---- */

static void backup_path(const struct cluster_node *n, char path[FS_PATH_MAX])
{
    (void)snprintf(path, FS_PATH_MAX, "/controllers/%s", sim_node_host(n->node));
}

static bool back_up(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    bool stops = prng_chance(&m->prng, 2, 3), is_complete = true;
    if (stops && !quorum_hold(m, true)) return false;
    quorum_await_intact_disks(m);

    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        char path[FS_PATH_MAX];
        backup_path(&c->controllers[i], path);
        is_complete &= sim_files_copy(c->controllers[i].node, CLUSTER_LOG_DIR,
                                      sim_files_archive(c->sim), path, SIM_COPY_SYNCED);
    }
    if (stops) quorum_release(c);
    return is_complete;
}

static void restore(struct cluster_node *n)
{
    char path[FS_PATH_MAX];
    backup_path(n, path);
    (void)sim_files_copy(sim_files_archive(n->cluster->sim), path, n->node, CLUSTER_LOG_DIR,
                         SIM_COPY_CURRENT);
    n->cluster->has_restored_controller = true;
}

/* Returns false if a fault holds it. */
static bool restore_one(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    struct cluster_node *n =
        &c->controllers[prng_range(&m->prng, 0, c->options.controller_count - 1)];
    if (n->busy > 0) return false;

    mistake_hold(n);
    restore(n);
    mistake_release(n);
    return true;
}

static void restart_cluster_often(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    for (uint32_t round = 0; round < c->options.broker_count + 1; round++) {
        for (uint32_t i = 0; i < c->options.broker_count; i++) {
            if (c->brokers[i].busy == 0)
                nemesis_inject(&m->run->nemesis, FAULT_kill_broker, &c->brokers[i], NULL, 200000);
        }
        (void)mistake_wait(m, 800);
    }
    (void)mistake_wait(m, WRITES_MS);
}

/* The restored controllers raise an epoch, too, for each leader that they fence. */
static bool has_later_epoch(const struct accident *a, const struct cluster_node *n)
{
    for (const struct meta_topic *t = a->saved.topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            const struct meta_partition *old = &t->partitions[i];
            const struct partition *p = cluster_replica(n, t->id, (int32_t)i);
            if (p == NULL || !id_set_has(&old->replicas, (int32_t)n->index + 1)) continue;
            if (epochs_last(journal_epochs(p->journal)) >
                old->leader_epoch + (int32_t)old->replicas.count + 1)
                return true;
        }
    }
    return false;
}

/* Without metadata.copy, the manual promises only that later leader epochs are recognized. */
static bool have_all_later_epochs(const struct mistake *m)
{
    const struct cluster *c = &m->run->cluster;
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        if (c->brokers[i].busy > 0 || !has_later_epoch(m->state, &c->brokers[i])) return false;
    }
    return true;
}

/* As the directories of an earlier release. */
static void remove_metadata_copies(struct mistake *m)
{
    struct accident *a = m->state;
    struct cluster *c = &m->run->cluster;
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        if ((a->held >> i & 1) == 0) continue;
        sim_files_remove(c->brokers[i].node, CLUSTER_LOG_DIR "/" META_COPY_FILE);
        sim_files_remove(c->brokers[i].node, CLUSTER_LOG_DIR_2 "/" META_COPY_FILE);
    }
}

static void await_active(struct mistake *m)
{
    for (uint32_t ms = 0; ms < START_MAX_MS; ms += STEP_MS) {
        if (cluster_active(&m->run->cluster) != NULL || !mistake_wait(m, STEP_MS)) return;
    }
}

/* The operator repeats changes of settings. The log then has the indexes that the brokers know. */
static void catch_up(struct mistake *m, uint64_t index)
{
    struct cluster *c = &m->run->cluster;
    await_active(m);
    for (uint32_t i = 0; i < REPEATS_MAX && cluster_active(c) != NULL; i++) {
        if (controller_image(cluster_active(c))->index >= index) return;
        struct command_result r = command_run(
            c, "configs set cluster max.connections=%u --bootstrap-controller %s:%d --timeout 2",
            100000 + i, sim_node_host(c->controllers[0].node), CLUSTER_RAFT_PORT);
        if (r.status != 0) return;
    }
}

/* They keep their metadata and their open logs. After one more election, the controllers have
 * another term at the brokers' index, and would send them a snapshot. */
static void pause_brokers(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    for (struct cluster_node *n = c->brokers; n < c->brokers + c->options.broker_count; n++) {
        if (n->busy == 0 && sim_node_state(n->node) == SIM_RUNNING)
            nemesis_inject(&m->run->nemesis, FAULT_pause_broker, n, NULL, PAUSE_MS * 1000);
    }
    await_active(m);
    if (prng_chance(&m->prng, 2, 3) && quorum_hold(m, false)) quorum_release(c);
}

static bool restore_several(struct mistake *m, uint32_t count)
{
    struct cluster *c = &m->run->cluster;
    uint32_t first = (uint32_t)prng_range(&m->prng, 0, c->options.controller_count - 1);
    bool stops_brokers = prng_chance(&m->prng, 2, 3);
    bool lacks_copies = stops_brokers && prng_chance(&m->prng, 1, 2);
    if (lacks_copies) restart_cluster_often(m);
    if (!quorum_hold(m, false)) return false;

    uint64_t index = image_of(m)->index;
    lacks_copies = lacks_copies && have_all_later_epochs(m);
    if (stops_brokers) hold_brokers(m);
    if (lacks_copies) remove_metadata_copies(m);
    for (uint32_t i = 0; i < count; i++)
        restore(&c->controllers[(first + i) % c->options.controller_count]);
    quorum_release(c);
    if (lacks_copies || !prng_chance(&m->prng, 3, 4)) return true;

    if (!stops_brokers) pause_brokers(m);
    catch_up(m, index);
    return true;
}

/* Only a recovery without the brokers' copies brings the old limits back. */
static void lift_retention(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    const struct accident *a = m->state;
    if (a->remedy.source != SOURCE_CONTROLLER || c->options.mirror.is_on) return;

    for (const struct meta_topic *t = a->saved.topics_by_name; t != NULL; t = t->by_name.next) {
        if (!cluster_has_retention(c, t->name)) continue;
        (void)command_run(c, "configs set topic %s retention.ms=-1 retention.bytes=-1", t->name);
        return;
    }
}

static bool restore_controllers(struct mistake *m)
{
    uint32_t all = m->run->cluster.options.controller_count;
    uint64_t extent = prng_range(&m->prng, 0, 5);
    draw_remedy(m);
    if (!back_up(m)) return false;

    struct accident *a = m->state;
    meta_image_copy(&a->saved, image_of(m));
    a->saved_us = sim_now_us(m->run->cluster.sim);
    lift_retention(m);
    change_metadata(m);
    bool is_made =
        extent == 0 ? restore_one(m) : restore_several(m, extent == 1 ? all / 2 + 1 : all);
    meta_image_close(&a->saved);
    a->restored_us = sim_now_us(m->run->cluster.sim);
    if (!is_made) release_brokers(m);
    return is_made;
}

/* The brokers that have refused the controllers may lose their disks before the recovery. A copy
 * of the cluster gets no recovery: it is stopped if a broker refuses. */
static const char *remedy_restored(struct mistake *m)
{
    const struct accident *a = m->state;
    struct cluster *c = &m->run->cluster;
    bool is_copy = mistake_is_in_copy(m);
    const char *left = is_copy ? NULL : remedy(m);
    bool runs_on = is_copy ? quorum_is_in_order(c) && cluster_committed(c) != NULL : left == NULL;
    if (runs_on) ledger_restore_unnoticed(c, image_of(m), a->saved_us, a->restored_us);
    return left;
}

const struct mistake_type mistake_old_controllers = {.state_size = sizeof(struct accident),
                                                     .applies = is_in_order,
                                                     .make = restore_controllers,
                                                     .end = release_brokers,
                                                     .remedy = remedy_restored,
                                                     .is_inherited = true,
                                                     .halts = QUORUM_HALTS};

/* ---- Most controllers, or all, start with empty disks. ---- */

/* `old_controllers` may have removed them all. Only the controllers then have any metadata. */
static bool has_any_metadata_copy(const struct cluster *c)
{
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        struct sim_node *node = c->brokers[i].node;
        if (sim_files_disk_has(node, CLUSTER_LOG_DIR, META_COPY_FILE) ||
            sim_files_disk_has(node, CLUSTER_LOG_DIR_2, META_COPY_FILE))
            return true;
    }
    return false;
}

static bool lose_controllers(struct mistake *m)
{
    struct quorum_remedy *q = &((struct accident *)m->state)->remedy;
    struct cluster *c = &m->run->cluster;
    uint32_t all = c->options.controller_count;
    uint32_t count = prng_chance(&m->prng, 1, 2) ? all : all / 2 + 1;
    draw_remedy(m);
    /* The one that remains may be behind. */
    struct cluster_node *survivor = &c->controllers[q->survivor];
    if (count < all && survivor->busy == 0 && prng_chance(&m->prng, 1, 2))
        nemesis_inject(&m->run->nemesis, FAULT_isolate, survivor, NULL, CHANGES_MAX_MS * 1000);
    change_metadata(m);
    if (!quorum_hold(m, false)) {
        release_brokers(m);
        return false;
    }
    if (count == all && !has_any_metadata_copy(c)) {
        quorum_release(c);
        release_brokers(m);
        return false;
    }
    if (prng_chance(&m->prng, 1, 3)) hold_brokers(m);
    for (uint32_t i = 1; i <= count; i++)
        nemesis_wipe(&m->run->nemesis, &c->controllers[(q->survivor + i) % all]);
    q->is_majority_lost = true;
    quorum_release(c);
    return true;
}

const struct mistake_type mistake_lost_controllers = {.state_size = sizeof(struct accident),
                                                      .applies = is_in_order,
                                                      .make = lose_controllers,
                                                      .end = release_brokers,
                                                      .remedy = remedy,
                                                      .halts = QUORUM_HALTS};
