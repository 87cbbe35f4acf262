#include "tests/sim/mistakes/quorum.h"

#include <stdlib.h>
#include <string.h>

#include "broker/log_dirs/dirs.h"
#include "broker/state/state.h"
#include "common/base/check.h"
#include "common/text/strbuf.h"
#include "tests/sim/command/command.h"
#include "tests/sim/world/sim_files.h"

#define STEP_MS 100
#define HOLD_MAX_MS 8000
#define STOP_MAX_MS 3000
#define PATIENCE_US                                                              \
    25000000 /* Longer than the ordinary faults leave a quorum without a leader. \
              */
#define COMMAND_PAUSE_US 2000000
#define FETCHED_DIR "/fetched"
#define ALL_BROKERS UINT32_MAX
#define DISK_COUNT 2

/* Also while a node runs with other directories. It may lack the second. */
static const char *const DISKS[DISK_COUNT] = {CLUSTER_LOG_DIR, CLUSTER_LOG_DIR_2};

/* ---- What the operator sees. ---- */

static bool has_halted_with(const struct cluster_node *n, const char *text)
{
    return sim_node_state(n->node) == SIM_DOWN && strstr(sim_node_why_down(n->node), text) != NULL;
}

static bool refuses_controllers(const struct cluster_node *n)
{
    const struct shard *s = n->broker.shards[0];
    if (n->wrong_quorum != NULL || n->log_dirs[0] != NULL) return false;
    if (s != NULL) return s->mismatch != META_MISMATCH_NONE;
    return has_halted_with(n, "Nothing is changed or deleted here");
}

/* Returns a bit per broker. */
static uint32_t find_refusing(const struct cluster *c)
{
    uint32_t brokers = 0;
    for (uint32_t i = 0; i < c->options.broker_count; i++)
        brokers |= (uint32_t)refuses_controllers(&c->brokers[i]) << i;
    return brokers;
}

bool quorum_is_refused(const struct cluster *c)
{
    return find_refusing(c) != 0;
}

static const struct meta_image_voter *member_of(const struct meta_image *image, uint32_t index)
{
    for (uint32_t i = 0; i < image->voter_count; i++) {
        if (image->voters[i].id == CLUSTER_CONTROLLER_ID(index)) return &image->voters[i];
    }
    return NULL;
}

bool quorum_is_in_order(struct cluster *c)
{
    const struct controller *active = cluster_active(c);
    if (active == NULL || find_refusing(c) != 0) return false;

    const struct meta_image *image = controller_image(active);
    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        if (member_of(image, i) == NULL || member_of(image, i)->is_learner) return false;
    }
    /* Not controllers that have formed a new cluster, or that no broker has met yet. */
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        const struct shard *s = c->brokers[i].broker.shards[0];
        if (s != NULL && s->image.term == image->term && s->image.topic_count > 0) return true;
    }
    return false;
}

static bool has_broken_disk(const struct cluster *c)
{
    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        if (c->controllers[i].is_broken) return true;
    }
    return false;
}

void quorum_await_intact_disks(struct mistake *m)
{
    while (has_broken_disk(&m->run->cluster)) {
        if (!mistake_wait(m, STEP_MS)) return;
    }
}

void quorum_remedy_init(struct quorum_remedy *q, struct cluster *c)
{
    CHECK(cluster_active(c) != NULL);
    *q = (struct quorum_remedy){0};
    memcpy(q->cluster_id, controller_image(cluster_active(c))->cluster_id, sizeof q->cluster_id);
}

/* Returns whether the file exists and has the text. */
static bool file_has(const struct cluster_node *n, const char *path, const char *text)
{
    uint8_t *bytes = NULL;
    size_t size = 0;
    bool has = fs_read_file(sim_node_fs(n->node), path, 1 << 20, &bytes, &size) == 0 &&
               memmem(bytes, size, text, strlen(text)) != NULL;
    free(bytes);
    return has;
}

static bool meta_has(const struct cluster_node *n, const char *dir, const char *text)
{
    char path[FS_PATH_MAX];
    (void)snprintf(path, sizeof path, "%s/meta.properties", dir);
    return file_has(n, path, text);
}

/* It was empty, and has joined controllers that had formed a new cluster. */
static bool is_foreign_dir(const struct quorum_remedy *q, const struct cluster_node *n,
                           const char *dir)
{
    return meta_has(n, dir, "cluster.id=") && !meta_has(n, dir, q->cluster_id);
}

/* Returns whether the node has such a directory, and none of its own cluster. */
static bool is_foreign(const struct quorum_remedy *q, const struct cluster_node *n)
{
    bool has_foreign = false;
    for (uint32_t i = 0; i < DISK_COUNT; i++) {
        if (meta_has(n, DISKS[i], q->cluster_id)) return false;
        has_foreign |= is_foreign_dir(q, n, DISKS[i]);
    }
    return has_foreign;
}

/* A recovery from its files would bring in the metadata and the records of the other cluster. */
static bool has_joined_copy(const struct cluster_node *n)
{
    const struct shard *s = n->broker.shards[0];
    return n->had_wrong_quorum && s != NULL && !s->has_served && refuses_controllers(n);
}

/* ---- Stopping the controllers. ---- */

static void release_some(struct cluster *c, uint32_t held)
{
    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        if (held >> i & 1) mistake_release(&c->controllers[i]);
    }
}

void quorum_release(struct cluster *c)
{
    release_some(c, UINT32_MAX);
}

static void await_stops(struct mistake *m)
{
    struct cluster *c = &m->run->cluster;
    uint32_t ms = 0;
    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        struct sim_node *node = c->controllers[i].node;
        if (sim_node_state(node) == SIM_RUNNING) sim_node_stop(node);
    }
    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        struct sim_node *node = c->controllers[i].node;
        for (; ms < STOP_MAX_MS && sim_node_state(node) != SIM_DOWN; ms += STEP_MS)
            (void)mistake_wait(m, STEP_MS);
    }
}

bool quorum_hold(struct mistake *m, bool in_order)
{
    struct cluster *c = &m->run->cluster;
    uint32_t held = 0, all = (1u << c->options.controller_count) - 1;
    for (uint32_t ms = 0;; ms += STEP_MS) {
        for (uint32_t i = 0; i < c->options.controller_count; i++) {
            struct cluster_node *n = &c->controllers[i];
            if (n->busy > 0 || n->is_full || n->is_broken) continue;
            n->busy++;
            held |= 1u << i;
        }
        if (held == all) break;
        if (ms < HOLD_MAX_MS && mistake_wait(m, STEP_MS)) continue;
        release_some(c, held);
        return false;
    }
    if (in_order) await_stops(m);
    for (uint32_t i = 0; i < c->options.controller_count; i++)
        sim_node_kill(c->controllers[i].node);
    return true;
}

/* ---- The recovery. ---- */

struct kept_copy {
    uint64_t index; /* 0: there is none. */
};

static void note_kept_copy(void *arg, const struct fs_entry *entry)
{
    struct kept_copy *kept = arg;
    const char prefix[] = META_COPY_FILE ".";
    if (strncmp(entry->name, prefix, strlen(prefix)) != 0) return;

    uint64_t index = strtoull(entry->name + strlen(prefix), NULL, 10);
    if (index > kept->index) kept->index = index;
}

/* Returns the broker with the latest metadata.copy.INDEX, or NULL. */
static struct cluster_node *find_kept_copy(struct cluster *c, char path[FS_PATH_MAX])
{
    struct cluster_node *best = NULL;
    struct kept_copy kept = {0};
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        struct fs *fs = sim_node_fs(c->brokers[i].node);
        uint64_t before = kept.index;
        if (fs->ops->list(fs, CLUSTER_LOG_DIR, note_kept_copy, &kept) != 0) continue;
        if (kept.index > before) best = &c->brokers[i];
    }
    (void)snprintf(path, FS_PATH_MAX, CLUSTER_LOG_DIR "/" META_COPY_FILE ".%llu",
                   (unsigned long long)kept.index);
    return best;
}

static void fetch(struct cluster_node *broker, const char *path, struct cluster_node *host,
                  struct strbuf *flags)
{
    char dir[32], to[FS_PATH_MAX];
    (void)snprintf(dir, sizeof dir, FETCHED_DIR "/%u", broker->index + 1);
    (void)snprintf(to, sizeof to, "%s/" META_COPY_FILE, dir);
    if (command_copy_file(broker, path, host, to)) strbuf_printf(flags, " --from-broker %s", dir);
}

/* Each disk has a copy, unless it is new. */
static void fetch_own_copy(const struct quorum_remedy *q, struct cluster_node *broker,
                           struct cluster_node *host, struct strbuf *flags)
{
    for (uint32_t i = 0; i < DISK_COUNT; i++) {
        char path[FS_PATH_MAX];
        (void)snprintf(path, sizeof path, "%s/" META_COPY_FILE, DISKS[i]);
        if (is_foreign_dir(q, broker, DISKS[i]) || !sim_files_exist(broker->node, path)) continue;

        fetch(broker, path, host, flags);
        return;
    }
}

/* The partitions of brokers that have run with restored controllers. */
static void note_diverged(struct cluster *c, const char *report)
{
    static const char HEAD[] = "\n    partition ";
    for (const char *at = strstr(report, HEAD); at != NULL; at = strstr(at, HEAD)) {
        char name[META_NAME_MAX + 16], topic[META_NAME_MAX + 1];
        int32_t number = 0;
        at += strlen(HEAD);
        (void)snprintf(name, sizeof name, "%.*s", (int)strcspn(at, "\n"), at);
        CHECK(dir_name_parse(name, topic, &number));
        ledger_reported(c, topic, number, 0, LEDGER_NO_END);
    }
}

/* A higher index is no proof: restored controllers use the same ones again. */
static bool has_decision(const struct meta_image *image, const struct meta_position *p)
{
    enum meta_relation relation = meta_relation_to(image, p);
    return relation == META_CONTAINS || relation == META_UNPROVEN;
}

struct recovery {
    struct cluster_node *host;
    const char *report;
};

static bool fetched_copy_has(const struct recovery *r, uint32_t broker,
                             const struct meta_position *p)
{
    char line[32], path[FS_PATH_MAX];
    (void)snprintf(line, sizeof line, FETCHED_DIR "/%u: cluster ", broker + 1);
    if (strstr(r->report, line) == NULL) return false;

    struct meta_image image = {0};
    uint8_t *bytes = NULL;
    size_t size = 0;
    (void)snprintf(path, sizeof path, FETCHED_DIR "/%u/" META_COPY_FILE, broker + 1);
    bool has =
        fs_read_file(sim_node_fs(r->host->node), path, META_COPY_MAX_BYTES, &bytes, &size) != 0 ||
        meta_snapshot_read(slice_of(bytes, size), &image) != 0 || has_decision(&image, p);
    meta_image_close(&image);
    free(bytes);
    return has;
}

/* Returns whether the command has found the decision, or a running broker has it; true in doubt. */
static bool is_decision_known(void *recovery, const struct meta_position *p)
{
    static const char HEAD[] = ", decision ";
    const struct recovery *r = recovery;
    const struct cluster *c = r->host->cluster;
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        const struct shard *s = c->brokers[i].broker.shards[0];
        if ((s != NULL && has_decision(&s->image, p)) || fetched_copy_has(r, i, p)) return true;
    }
    const char *own = strstr(r->report, CLUSTER_LOG_DIR ": cluster ");
    return own != NULL && strtoull(strstr(own, HEAD) + strlen(HEAD), NULL, 10) >= p->index;
}

static bool run_recovery(struct cluster_node *host, const char *flags)
{
    struct command_result r =
        command_run_on(host, "quorum recover controller.properties%s --yes", flags);
    if (r.status == 0 && strstr(r.out, "is the only voter as of") == NULL)
        sim_violation(host->cluster->sim, "[command] `quorum recover` has succeeded too early");
    host->cluster->has_met_quorum |= strstr(r.err, "the quorum is available") != NULL;
    if (r.status != 0) return false;

    note_diverged(host->cluster, r.out);
    ledger_quorum_recovered(host->cluster, is_decision_known, &(struct recovery){host, r.out});
    return true;
}

/* `brokers` has a bit for each. */
static bool recover_from(const struct quorum_remedy *q, struct cluster_node *host, uint32_t brokers)
{
    char text[256] = "";
    struct strbuf flags = {.to = text, .size = sizeof text};
    struct cluster *c = host->cluster;
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        struct cluster_node *n = &c->brokers[i];
        if ((brokers >> i & 1) != 0 && n->wrong_quorum == NULL) fetch_own_copy(q, n, host, &flags);
    }
    /* If no broker has a copy, only the controller's own metadata are left. */
    if (text[0] == '\0' && (brokers != ALL_BROKERS || is_foreign(q, host))) return false;
    return run_recovery(host, text);
}

static bool try_source(struct mistake *m, const struct quorum_remedy *q, struct cluster_node *host)
{
    char path[FS_PATH_MAX], text[64] = "";
    struct cluster *c = host->cluster;
    if (q->source == SOURCE_CONTROLLER) return !is_foreign(q, host) && run_recovery(host, "");
    if (q->source == SOURCE_ONE_BROKER)
        return recover_from(q, host, 1u << prng_range(&m->prng, 0, c->options.broker_count - 1));

    struct cluster_node *broker = q->source == SOURCE_KEPT_COPY ? find_kept_copy(c, path) : NULL;
    if (broker != NULL)
        fetch(broker, path, host, &(struct strbuf){.to = text, .size = sizeof text});
    return text[0] != '\0' && run_recovery(host, text);
}

/* The survivor was drawn in advance, and may have been emptied since. If no broker has a copy
 * either, the operator goes to a controller that still has its disk. */
static void replace_empty_survivor(const struct cluster *c, struct quorum_remedy *q)
{
    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        uint32_t index = (q->survivor + i) % c->options.controller_count;
        if (!meta_has(&c->controllers[index], CLUSTER_LOG_DIR, q->cluster_id)) continue;
        q->survivor = index;
        return;
    }
}

static void recover(struct mistake *m, struct quorum_remedy *q)
{
    struct cluster *c = &m->run->cluster;
    struct cluster_node *host = &c->controllers[q->survivor];
    uint32_t refusing = find_refusing(c);
    if (!quorum_hold(m, prng_chance(&m->prng, 1, 2))) return;

    /* The command refuses brokers that have joined the restored controllers. */
    bool is_done = try_source(m, q, host) || recover_from(q, host, ALL_BROKERS) ||
                   recover_from(q, host, refusing);
    for (uint32_t i = 0; i < c->options.broker_count && !is_done; i++)
        is_done = recover_from(q, host, refusing & 1u << i);
    /* Without an active controller, no broker refuses. The command says to leave one out. */
    for (uint32_t i = 0; i < c->options.broker_count && !is_done && refusing == 0; i++)
        is_done = recover_from(q, host, ALL_BROKERS & ~(1u << i));
    sim_files_remove(host->node, FETCHED_DIR);
    for (uint32_t i = 0; i < c->options.controller_count && is_done; i++) {
        if (i != q->survivor) nemesis_wipe(&m->run->nemesis, &c->controllers[i]);
    }
    if (!is_done) replace_empty_survivor(c, q);
    quorum_release(c);
    if (!is_done) return;

    m->counts->quorum_recovery++;
    m->counts->second_recovery += q->source == SOURCE_KEPT_COPY;
    q->undoes &= q->source != SOURCE_KEPT_COPY;
    q->source = SOURCE_ALL_BROKERS;
    q->is_majority_lost = false;
    q->may_lack_topics = true;
    q->trouble_us = 0;
}

/* ---- The other steps. ---- */

static bool may_run_command(const struct cluster *c, struct quorum_remedy *q)
{
    if (sim_now_us(c->sim) < q->next_us) return false;
    q->next_us = sim_now_us(c->sim) + COMMAND_PAUSE_US;
    return true;
}

/* The other disk may have the only copy of the records and of the metadata, so it stays. */
static void empty_foreign_dirs(struct mistake *m, const struct quorum_remedy *q,
                               struct cluster_node *n)
{
    for (uint32_t i = 0; i < DISK_COUNT; i++) {
        if (!is_foreign_dir(q, n, DISKS[i])) continue;
        sim_files_remove(n->node, DISKS[i]);
        nemesis_note_loss(&m->run->nemesis, n);
    }
}

void quorum_follow_advice(struct mistake *m, const struct quorum_remedy *q)
{
    struct cluster *c = &m->run->cluster;
    /* Only a broker that starts can say that the controllers are the wrong ones. */
    for (struct cluster_node *n = c->brokers; n < c->brokers + c->options.broker_count; n++) {
        if (n->busy == 0 && has_halted_with(n, QUORUM_HALT_TWO_CLUSTERS))
            empty_foreign_dirs(m, q, n);
    }
    const struct controller *active = cluster_active(c);
    if (active == NULL || strcmp(controller_image(active)->cluster_id, q->cluster_id) != 0) return;

    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        struct cluster_node *n = &c->controllers[i];
        bool is_advised =
            has_halted_with(n, "with an empty") || has_halted_with(n, "empty log.dirs");
        if (n->busy == 0 && is_advised) nemesis_wipe(&m->run->nemesis, n);
    }
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        struct cluster_node *n = &c->brokers[i];
        if (n->busy == 0 && (is_foreign(q, n) || has_joined_copy(n)))
            nemesis_wipe(&m->run->nemesis, n);
    }
}

static void add_voter(struct mistake *m, struct cluster_node *n)
{
    struct command_result r =
        command_run_on(n, "quorum add %u@%s:%d --from " CLUSTER_LOG_DIR " --timeout 5",
                       CLUSTER_CONTROLLER_ID(n->index), sim_node_host(n->node), CLUSTER_RAFT_PORT);
    if (r.status != 0) return;

    m->counts->voter_added++;
    const struct controller *active = cluster_active(n->cluster);
    const struct meta_image *image = active == NULL ? NULL : controller_tentative(active);
    if (image != NULL && member_of(image, n->index) == NULL)
        sim_violation(n->cluster->sim, "[command] `quorum add` has succeeded without its effect");
}

static const char *grow(struct mistake *m, struct quorum_remedy *q)
{
    struct cluster *c = &m->run->cluster;
    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        struct cluster_node *n = &c->controllers[i];
        if (member_of(controller_image(cluster_active(c)), i) != NULL) continue;
        if (n->busy == 0 && n->controller != NULL && may_run_command(c, q)) add_voter(m, n);
        return "a controller is not in the quorum";
    }
    return NULL;
}

/* A new topic may have taken the name. The broker has then renamed the directory, and said so. */
static bool has_directory(struct cluster *c, const struct meta_image *image, const char *name,
                          int32_t number)
{
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        for (uint32_t k = 0; k < cluster_dir_count(&c->brokers[i]); k++) {
            char path[FS_PATH_MAX];
            (void)snprintf(path, sizeof path, "%s/%s", cluster_dir(&c->brokers[i], k), name);
            struct uuid id;
            bool is_known = dir_read_topic_id(sim_node_fs(c->brokers[i].node), path, &id) == 0 &&
                            meta_partition_find(image, id, number) != NULL;
            if (!is_known && sim_files_exist(c->brokers[i].node, path)) return true;
        }
    }
    return false;
}

/* `doctor` must name each partition that the metadata lack, unless faults have left nothing of it.
 */
static const char *find_lost_topics(struct mistake *m, struct quorum_remedy *q)
{
    struct cluster *c = &m->run->cluster;
    const char *report = NULL, *topic, *left = NULL;
    int32_t number;
    for (uint32_t at = 0;
         ledger_next_unknown(c, &m->run->oracles.committed_image, &at, &topic, &number);) {
        char name[64];
        (void)snprintf(name, sizeof name, "%s-%d", topic, number);
        if (!has_directory(c, &m->run->oracles.committed_image, name, number)) {
            ledger_vanished(c, topic, number);
            continue;
        }
        if (!q->may_lack_topics) continue;

        if (report == NULL) report = may_run_command(c, q) ? command_run(c, "doctor").out : "";
        /* It counts the further ones, whose names are in the broker's log. */
        bool is_named = strstr(report, name) != NULL || strstr(report, " more. Unless") != NULL;
        if (is_named) {
            ledger_reported(c, topic, number, 0, LEDGER_NO_END);
        } else {
            left = "`doctor` does not name a partition that the metadata lack";
        }
    }
    return left;
}

const char *remedy_take_bucket(struct mistake *m, struct quorum_remedy *q)
{
    const char *left = remedy_takeover(m, !q->keeps_cluster);
    /* The other owner may have erased objects. */
    if (mistake_remedies(m)->takeover.has_begun) q->care.run = m->run;
    return left != NULL ? left : remedy_conflicts(m, &q->care);
}

static bool doctor_advises_recovery(struct cluster *c)
{
    struct command_result r = command_run(c, "doctor --timeout 3");
    return strstr(r.out, "jackdaw quorum recover /") != NULL ||
           strstr(r.err, "jackdaw quorum recover /") != NULL;
}

/* A broker that is refused at its start exits, so `doctor` cannot ask it. Only the controllers of
 * another cluster cause that. With the right ones, the message is old, or the broker is foreign. */
static bool has_exit_advised_recovery(const struct cluster *c, const struct quorum_remedy *q)
{
    const struct controller *active = cluster_active(c);
    if (active == NULL || strcmp(controller_image(active)->cluster_id, q->cluster_id) == 0)
        return false;

    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        const struct cluster_node *n = &c->brokers[i];
        if (refuses_controllers(n) && has_halted_with(n, "`jackdaw quorum recover ")) return true;
    }
    return false;
}

const char *remedy_quorum(struct mistake *m, struct quorum_remedy *q)
{
    char path[FS_PATH_MAX];
    struct cluster *c = &m->run->cluster;
    quorum_follow_advice(m, q);
    if (find_refusing(c) != 0) {
        if (has_exit_advised_recovery(c, q) ||
            (may_run_command(c, q) && doctor_advises_recovery(c)))
            recover(m, q);
        return "brokers refuse the controllers";
    }
    if (cluster_active(c) == NULL) {
        if (q->trouble_us == 0) q->trouble_us = sim_now_us(c->sim);
        bool is_lost = q->is_majority_lost || sim_now_us(c->sim) > q->trouble_us + PATIENCE_US;
        if (is_lost && may_run_command(c, q)) recover(m, q);
        return "there is no active controller";
    }
    q->trouble_us = 0;
    q->is_majority_lost = false;
    if (q->undoes && q->may_lack_topics && find_kept_copy(c, path) != NULL) {
        q->source = SOURCE_KEPT_COPY;
        if (may_run_command(c, q)) recover(m, q);
        return "the recovery is not undone";
    }
    const char *left = grow(m, q);
    if (left == NULL) left = remedy_recover_partitions(m);
    if (left == NULL) left = remedy_take_bucket(m, q);
    if (left == NULL && run_find_unhealthy(m->run) == NULL) left = find_lost_topics(m, q);
    return left;
}
