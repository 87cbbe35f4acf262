#include "tests/sim/oracles/unclean_elections.h"

#include <string.h>

#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/recorded_history.h"
#include "broker/state/state.h"
#include "proto/config/topic_configs.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/meta_terms.h"

#define SLOW_REPORT_MS 15000    /* A stalled disk delays the opening of a log. */
#define TURN_GAP_MAX_US 1000000 /* After a longer one, the controller was paused. */

static uint64_t failure_wait_ms(const struct cluster *c)
{
    return c->options.controller.return_wait_ms / 2;
}

static uint64_t restart_wait_ms(const struct cluster *c)
{
    return c->options.controller.return_wait_ms * UINT64_C(3);
}

uint64_t unclean_elections_limit_ms(const struct cluster *c)
{
    return restart_wait_ms(c) + SLOW_REPORT_MS;
}

/* No run sets it for an internal topic. */
static bool is_on(const struct meta_image *image, const struct meta_topic *t)
{
    const char *value =
        meta_config_find(image, CONFIG_RESOURCE_TOPIC, t->name, TOPIC_UNCLEAN_ELECTION);
    if (value == NULL && strncmp(t->name, "__", 2) != 0 && strcmp(t->name, "_schemas") != 0)
        value = meta_config_find(image, CONFIG_RESOURCE_BROKER, "", TOPIC_UNCLEAN_ELECTION);
    return value != NULL && strcmp(value, "true") == 0;
}

static struct id_set live_replicas(const struct meta_image *image, const struct meta_partition *p)
{
    struct id_set live = {0};
    for (uint32_t i = 0; i < p->replicas.count; i++) {
        const struct meta_broker *b = meta_broker_find(image, p->replicas.ids[i]);
        if (b == NULL || b->fenced || b->is_being_fenced || b->stopping) continue;
        if (!id_set_has(&p->offline, b->id)) (void)id_set_add(&live, b->id);
    }
    return live;
}

static const struct leaderless *find(const struct unclean_watch *w, struct uuid topic_id,
                                     int32_t number, int32_t leader_epoch)
{
    for (const struct leaderless *x = w->partitions; x < w->partitions + w->count; x++) {
        if (x->number == number && x->leader_epoch == leader_epoch &&
            uuid_equal(x->topic_id, topic_id))
            return x;
    }
    return NULL;
}

/* ---- [unclean] ---- */

/* A follower records a rewind only at a response of the leader. Its cut comes first. */
static struct histories followed_histories(const struct partition *p)
{
    const struct meta_partition *state =
        meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
    const struct histories *recorded = recorded_history_of(p);
    if (state != NULL) {
        const struct histories all = meta_histories(state);
        const struct histories own = meta_log_histories(state, recorded, partition_last_epoch(p));
        if (journal_written(p->journal) == history_missed_cut(&all, &own)) return all;
    }
    return recorded != NULL ? *recorded : (struct histories){0};
}

bool log_is_given_up(const struct partition *log, const struct partition *rewound)
{
    const struct histories *own = recorded_history_of(log), h = followed_histories(rewound);
    for (uint32_t i = partition_is_mirrored(rewound) ? h.count : 0; i-- > 0;) {
        const struct log_history *x = &h.list[i];
        if (x->id == 0 || (x->cause != HISTORY_REWIND && x->cause != HISTORY_RECOPY)) continue;
        if (journal_written(rewound->journal) < x->fork_offset) continue;
        for (uint32_t j = 0; own != NULL && j < own->count; j++) {
            if (own->list[j].id == x->id) return false;
        }
        return journal_written(log->journal) > x->fork_offset;
    }
    return false;
}

bool log_continues(const struct partition *longer, const struct partition *shorter)
{
    int64_t end = journal_written(shorter->journal);
    int32_t epoch = partition_last_epoch(shorter);
    if (journal_written(longer->journal) <= end || partition_last_epoch(longer) < 0) return false;
    if (epoch < 0) return longer->replica.high_watermark >= end;
    if (epoch == partition_last_epoch(longer)) return true;
    if (epochs_of(journal_epochs(longer->journal), end - 1) != epoch) return false;

    struct log_epoch reported[LOG_EPOCHS_MAX];
    return partition_last_epochs(longer, reported) > 0 && reported[0].epoch <= epoch;
}

/* Returns NULL unless the registered process has that log open. */
static const struct partition *log_of(const struct cluster *c, const struct meta_image *image,
                                      const struct leaderless *x, int32_t id)
{
    const struct cluster_node *n = &c->brokers[id - 1];
    const struct shard *s = n->broker.shards[0];
    if (s == NULL || n->wrong_quorum != NULL) return NULL;
    if (s->broker_epoch != meta_broker_find(image, id)->epoch) return NULL;
    return cluster_replica(n, x->topic_id, x->number);
}

static void check_choice(const struct cluster *c, const struct meta_image *image,
                         const struct meta_topic *t, const struct leaderless *x)
{
    const struct meta_partition *p = &t->partitions[x->number];
    const struct partition *elected = log_of(c, image, x, p->leader);
    struct id_set live = live_replicas(image, p);
    for (uint32_t i = 0; elected != NULL && i < live.count; i++) {
        const struct partition *other = log_of(c, image, x, live.ids[i]);
        if (other == NULL || !id_set_has(&x->live, live.ids[i])) continue;
        int32_t epoch = partition_last_epoch(elected), other_epoch = partition_last_epoch(other);
        int64_t end = journal_written(elected->journal);
        int64_t other_end = journal_written(other->journal);
        if (!log_continues(other, elected) || log_is_given_up(other, elected)) continue;
        sim_violation(c->sim,
                      "[unclean] %s-%d: broker %d is elected with epoch %d and log end offset "
                      "%lld, but broker %d has epoch %d and %lld",
                      t->name, x->number, p->leader, epoch, (long long)end, live.ids[i],
                      other_epoch, (long long)other_end);
    }
}

static void check_wait(const struct unclean_watch *w, const struct cluster *c,
                       const struct meta_image *image, const struct meta_topic *t,
                       const struct leaderless *x)
{
    const struct meta_partition *p = &t->partitions[x->number];
    if (live_replicas(image, p).count == p->replicas.count) return;

    /* A session begins shortly before the turn that shows its registration. */
    uint64_t now_us = sim_now_us(c->sim), joined_us = w->joined_us[p->leader - 1];
    bool is_restart = joined_us > 0 && now_us - joined_us < restart_wait_ms(c) * 750;
    uint64_t least_ms = is_restart ? restart_wait_ms(c) : failure_wait_ms(c);
    uint64_t waited_ms = (now_us - x->since_us) / 1000;
    if (waited_ms >= least_ms * 9 / 10) return;
    sim_violation(c->sim, "[unclean] %s-%d: broker %d is elected after %llu ms, instead of %llu",
                  t->name, x->number, p->leader, (unsigned long long)waited_ms,
                  (unsigned long long)least_ms);
}

static void check_election(struct unclean_watch *w, const struct cluster_node *n,
                           const struct meta_topic *t, int32_t number)
{
    static const char cause[] = "unclean leader election because " TOPIC_UNCLEAN_ELECTION;
    const struct meta_image *image = controller_tentative(n->controller);
    const struct meta_partition *p = &t->partitions[number];
    if (p->changed_index <= w->index || meta_unclean_epoch(p) != p->leader_epoch) return;
    struct slice entry = controller_entry(n->controller, p->changed_index);
    if (entry.data == NULL || memmem(entry.data, entry.size, cause, sizeof cause - 1) == NULL)
        return;

    w->election_count++;
    /* A later decision of this turn may have switched it off. */
    const struct meta_image *committed = controller_image(n->controller);
    if (!is_on(image, t) && !is_on(committed, t))
        sim_violation(n->cluster->sim, "[unclean] %s-%d: broker %d is elected, but %s is off",
                      t->name, number, p->leader, TOPIC_UNCLEAN_ELECTION);
    const struct leaderless *x = find(w, t->id, number, p->leader_epoch - 1);
    if (x == NULL) return;
    check_choice(n->cluster, image, t, x);
    check_wait(w, n->cluster, image, t, x);
}

/* ---- [offline] ---- */

/* The operator's recoveries suspend the setting. */
static bool is_due(const struct meta_image *image, const struct meta_topic *t,
                   const struct leaderless *x)
{
    const struct meta_partition *p = &t->partitions[x->number];
    if (x->live.count == 0 || p->copy_end > 0 || !is_on(image, t)) return false;
    return p->elr.count > 0 || meta_last_recovery(image) == NULL;
}

static struct leaderless follow(const struct unclean_watch *w, const struct cluster *c,
                                const struct meta_image *image, const struct meta_topic *t,
                                int32_t number)
{
    const struct meta_partition *p = &t->partitions[number];
    uint64_t now_us = sim_now_us(c->sim);
    struct leaderless x = {t->id, number, p->leader_epoch, now_us, live_replicas(image, p), 0};
    const struct leaderless *before = find(w, t->id, number, p->leader_epoch);
    if (before == NULL) return x;

    x.since_us = before->since_us;
    bool is_same = id_set_equal(&x.live, &before->live) && now_us - w->turn_us <= TURN_GAP_MAX_US;
    if (is_same && is_due(image, t, &x)) x.due_for_us = before->due_for_us + now_us - w->turn_us;
    if (x.due_for_us > unclean_elections_limit_ms(c) * 1000)
        sim_violation(c->sim,
                      "[offline] %s-%d has %s=true, and broker %d has run for %llu ms, but "
                      "there is no leader",
                      t->name, number, TOPIC_UNCLEAN_ELECTION, x.live.ids[0],
                      (unsigned long long)(x.due_for_us / 1000));
    return x;
}

/* ---- The turn. ---- */

static void note_brokers(struct unclean_watch *w, const struct meta_image *image, bool is_new_term,
                         uint64_t now_us)
{
    for (uint32_t i = 0; i < CLUSTER_BROKERS_MAX; i++) {
        const struct meta_broker *b = meta_broker_find(image, (int32_t)i + 1);
        if (b == NULL || (b->epoch == w->broker_epochs[i] && !is_new_term)) continue;
        w->broker_epochs[i] = b->epoch;
        if (w->term != 0) w->joined_us[i] = now_us; /* The first term began earlier. */
    }
}

void unclean_elections_check(struct unclean_watch *w, const struct cluster_node *n)
{
    const struct cluster *c = n->cluster;
    if (n->controller == NULL || n->controller != cluster_active(c)) return;
    const struct meta_image *image = controller_tentative(n->controller);
    uint64_t term = controller_term(n->controller);
    if (image->term != term) return;
    bool is_new_term = term != w->term || image->index < w->index;
    if (!is_new_term && image->index == w->index && w->count == 0) return;

    note_brokers(w, image, is_new_term, sim_now_us(c->sim));
    if (is_new_term) {
        w->count = 0;
        w->index = image->index;
    }
    struct leaderless next[UNCLEAN_WATCHED_MAX];
    uint32_t count = 0;
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (uint32_t i = 0; i < t->partition_count; i++) {
            if (t->partitions[i].leader != META_NOBODY)
                check_election(w, n, t, (int32_t)i);
            else if (count < UNCLEAN_WATCHED_MAX)
                next[count++] = follow(w, c, image, t, (int32_t)i);
        }
    }
    memcpy(w->partitions, next, count * sizeof *next);
    w->count = count;
    w->term = term;
    w->index = image->index;
    w->turn_us = sim_now_us(c->sim);
}
