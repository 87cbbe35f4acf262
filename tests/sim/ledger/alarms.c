/* The losses in the metadata, as statements for [unreported]. [alarm] and [wide]: the loss of an
 * election has a cause, and names no more offsets than the cluster doubts. */
#include <stdlib.h>
#include <string.h>

#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/recorded_history.h"
#include "broker/state/state.h"
#include "common/base/min_max.h"
#include "controller/decide/partitions.h"
#include "proto/meta/meta_history.h"
#include "tests/sim/ledger/ledger_state.h"
#include "tests/sim/world/grown.h"

/* ---- Elections. ---- */

static struct leaderless_epoch *find_epoch(const struct ledger_cluster *c, struct uuid topic_id,
                                           int32_t number, int32_t epoch)
{
    for (uint32_t i = c->leaderless_count; epoch >= 0 && i-- > 0;) {
        struct leaderless_epoch *v = &c->leaderless[i];
        if (v->epoch == epoch && v->number == number && uuid_equal(v->topic_id, topic_id)) return v;
    }
    return NULL;
}

static struct leaderless_epoch *add_epoch(struct ledger_cluster *c)
{
    c->leaderless = grown32(c->leaderless, c->leaderless_count, &c->leaderless_capacity,
                            sizeof c->leaderless[0]);
    return &c->leaderless[c->leaderless_count++];
}

static void add_loss(struct ledger_cluster *c, struct recorded_loss loss)
{
    c->losses = grown32(c->losses, c->loss_count, &c->loss_capacity, sizeof c->losses[0]);
    c->losses[c->loss_count++] = loss;
}

void alarms_inherit(struct ledger_cluster *copy, const struct ledger_cluster *original)
{
    CHECK(copy->leaderless_count == 0);
    CHECK(copy->loss_count == 0);

    for (uint32_t i = 0; i < original->leaderless_count; i++)
        *add_epoch(copy) = original->leaderless[i];
    for (uint32_t i = 0; i < original->loss_count; i++) add_loss(copy, original->losses[i]);
}

void alarms_close(struct ledger_cluster *c)
{
    free(c->leaderless);
    free(c->losses);
}

static const struct meta_partition *state_of(const struct partition *p)
{
    return meta_partition_find(p->host->image, p->key.topic_id, p->key.partition);
}

/* Returns the first offset that may have been used again while the replica was away; INT64_MAX:
 * none. */
static int64_t earliest_fork(const struct partition *p)
{
    return state_of(p) != NULL ? partition_match(p, state_of(p)).common_end : 0;
}

static struct histories histories_of(const struct partition *p)
{
    if (state_of(p) == NULL) return (struct histories){0};
    return meta_log_histories(state_of(p), recorded_history_of(p), partition_last_epoch(p));
}

static struct history_match match_of(const struct partition *a, const struct partition *b)
{
    const struct histories history_a = histories_of(a), history_b = histories_of(b);
    return history_compare(&history_a, &history_b);
}

/* Returns the offset up to which the controller can compare two logs; -1: not at all. It learns
 * only their last epochs. After a fork, two histories may use one epoch for different leaders.
 * They may also have one record with two epochs, because a download appends it in a new one. */
static int64_t compared_until(const struct partition *a, const struct partition *b)
{
    int32_t forked_epoch = match_of(a, b).comparable_epoch_end;
    struct log_epoch of_a[LOG_EPOCHS_MAX], of_b[LOG_EPOCHS_MAX];
    uint32_t count_a = partition_last_epochs(a, of_a), count_b = partition_last_epochs(b, of_b);
    int64_t end = -1;
    for (uint32_t i = 0; i < count_a && of_a[i].epoch < forked_epoch; i++) {
        for (uint32_t j = 0; j < count_b; j++) {
            if (of_a[i].epoch != of_b[j].epoch) continue;
            end = lower(i + 1 < count_a ? of_a[i + 1].start_offset : INT64_MAX,
                        j + 1 < count_b ? of_b[j + 1].start_offset : INT64_MAX);
        }
    }
    return end;
}

/* Returns the broker's replica if the controller could ask it in that epoch, or NULL. */
static const struct partition *find_reporter(const struct cluster_node *n,
                                             const struct meta_image *image,
                                             const struct meta_partition *state,
                                             const struct leaderless_epoch *v)
{
    if (cluster_joined_by(n) != n->cluster) return NULL;
    const struct partition *p = cluster_replica(n, v->topic_id, v->number);
    if (p == NULL || p->state != PARTITION_READY || p->replica.leader_epoch != v->epoch)
        return NULL;
    int32_t id = p->host->options->id;
    return broker_is_usable(image, id) && !id_set_has(&state->offline, id) ? p : NULL;
}

/* Notes what the replicas know at the moment of an unclean election. */
static void note_election(const struct cluster *c, const struct meta_image *image,
                          const struct meta_partition *state, struct leaderless_epoch *v)
{
    const struct partition *elected = NULL;
    if (state->leader != META_NOBODY)
        elected = find_reporter(&c->brokers[state->leader - 1], image, state, v);
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        const struct partition *p = find_reporter(&c->brokers[i], image, state, v);
        if (p == NULL) continue;
        /* Without a common epoch, as in an empty log, its high watermark may count other records
         * than those of the elected log. */
        if (elected != NULL && p != elected && compared_until(elected, p) < 0) continue;

        int64_t watermark = p->replica.high_watermark, fork = earliest_fork(p);
        if (watermark > v->watermark) v->watermark = watermark;
        if (fork < watermark) watermark = fork;
        /* Another log shows which records are committed only as far as it can be compared. */
        if (elected != NULL && p != elected && earliest_fork(elected) < INT64_MAX)
            watermark = lower(watermark, compared_until(elected, p));
        /* Either log may have missed a fork that uses epochs again, such as a recopy. */
        if (elected != NULL && p != elected)
            watermark = lower(watermark, match_of(elected, p).comparable_end);
        if (watermark > v->unforked_below) v->unforked_below = watermark;
    }
    v->has_ended_uncleanly = true;
}

static bool is_same_loss(const struct known_loss *a, const struct known_loss *b)
{
    return a->partition_epoch == b->partition_epoch && a->wall_ms == b->wall_ms;
}

/* A merge lowers the offset of a loss, and that is no new one. */
static void note_losses(struct ledger_cluster *c, const struct meta_topic *t, int32_t number)
{
    const struct meta_partition *p = &t->partitions[number];
    uint32_t known_count = c->loss_count;
    for (uint32_t i = 0; p->losses != NULL && i < p->losses->count; i++) {
        bool is_known = false;
        for (const struct recorded_loss *x = c->losses; x != NULL && x < c->losses + known_count;
             x++)
            is_known |= x->number == number && uuid_equal(x->topic_id, t->id) &&
                        is_same_loss(&x->loss, &p->losses->items[i]);
        if (is_known) continue;

        add_loss(c, (struct recorded_loss){t->id, number, p->losses->items[i],
                                           .unclean_epoch = meta_unclean_epoch(p)});
    }
}

void alarms_follow_metadata(struct ledger_cluster *c, const struct meta_image *image)
{
    if (image->index == c->leaderless_index) return;
    bool has_losses = image->totals.by_loss_state[LOSS_STATE_NONE] < image->partition_count;
    if (image->totals.leaderless == 0 && c->leaderless_count == 0 && !has_losses) return;

    c->leaderless_index = image->index;
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (int32_t i = 0; i < (int32_t)t->partition_count; i++) {
            const struct meta_partition *p = &t->partitions[i];
            struct leaderless_epoch *v = find_epoch(c, t->id, i, meta_unclean_epoch(p) - 1);
            if (v != NULL && !v->has_ended_uncleanly) note_election(c->cluster, image, p, v);
            note_losses(c, t, i);
            if (p->leader != META_NOBODY) continue;

            v = find_epoch(c, t->id, i, p->leader_epoch);
            if (v == NULL) v = add_epoch(c);
            *v = (struct leaderless_epoch){.topic_id = t->id,
                                           .number = i,
                                           .epoch = p->leader_epoch,
                                           .has_complete_replica = p->elr.count > 0};
        }
    }
}

/* ---- [alarm] ---- */

static bool may_have_lost_data(const struct cluster *c)
{
    for (uint32_t i = 0; i < CLUSTER_BROKERS_MAX; i++) {
        if (c->brokers[i].was_powerless_or_wiped) return true;
    }
    return c->is_past_guarantees || ledger_damaged_us(c) > 0;
}

static void check_cause(const struct cluster *c, const struct partition *p, int32_t epoch,
                        const struct leaderless_epoch *v)
{
    if (v != NULL && (v->has_complete_replica || may_have_lost_data(c))) return;

    sim_violation(c->sim, "[alarm] %s-%d: broker %d leads with a recorded loss of epoch %d, but %s",
                  p->topic, p->key.partition, p->host->options->id, epoch,
                  v == NULL ? "the partition had a leader before that epoch, or did not exist"
                            : "no fault has destroyed data, and no complete replica was left out");
}

/* ---- [wide] ---- */

bool alarms_lacks_batch(const struct partition *p, int64_t offset, int32_t batch_epoch)
{
    if (offset >= journal_assigned(p->journal)) return true;

    const struct epochs *epochs = journal_epochs(p->journal);
    /* The log has deleted what is below its start, but it never had a later leader's batch. */
    if (offset < partition_log_start(p))
        return epochs->count > 0 && batch_epoch > epochs->items[0].epoch;

    int32_t epoch = epochs_of(epochs, offset);
    return epoch >= 0 && epoch != batch_epoch;
}

/* Returns the first offset of a committed record or marker that the replica lacks. It is at most
 * the log's end at the election. The leader may have appended markers since. */
static int64_t first_missing(const struct ledger_log *log, const struct partition *p)
{
    int64_t first = journal_assigned(p->journal);
    const struct epochs *epochs = journal_epochs(p->journal);
    if (epochs_last(epochs) == p->replica.leader_epoch)
        first = epochs->items[epochs->count - 1].start_offset;
    for (uint32_t i = 0; i < log->count; i++) {
        const struct ledger_entry *e = log->entries[i];
        if (e->base_offset < first && alarms_lacks_batch(p, e->base_offset, e->batch_epoch))
            first = e->base_offset;
    }
    for (uint32_t i = 0; i < log->marker_count; i++) {
        const struct ledger_marker *m = &log->markers[i];
        if (m->offset < first && alarms_lacks_batch(p, m->offset, m->batch_epoch))
            first = m->offset;
    }
    return first;
}

static void check_width(const struct cluster *c, const struct partition *p, int64_t from,
                        const struct leaderless_epoch *v)
{
    const struct ledger *l = c->ledger;
    for (uint32_t i = 0; i < l->log_count; i++) {
        const struct ledger_log *log = l->logs[i];
        if (log->cluster != c || log->number != p->key.partition ||
            !uuid_equal(log->topic_id, p->key.topic_id))
            continue;
        int64_t known = v->watermark, missing = first_missing(log, p);
        if (missing < known) known = missing;
        if (from >= known) return;

        struct excused what = {c, log->topic, log->number, from, known};
        if (from >= v->unforked_below && exception_use(EXCEPTION_unknown_fork, what)) return;
        sim_violation(c->sim,
                      "[wide] %s-%d: broker %d is elected with a loss from offset %lld on, but "
                      "its log is known to be complete up to %lld",
                      p->topic, p->key.partition, p->host->options->id, (long long)from,
                      (long long)known);
    }
}

/* ---- Statements. ---- */

static void state_loss(const struct cluster_node *n, const struct partition *p,
                       const struct meta_partition *state, const struct recorded_loss *x)
{
    struct cluster *c = n->cluster;
    const struct known_loss *loss = &x->loss;
    bool is_open = loss->end_offset == LOSS_END_UNKNOWN;
    ledger_reported(c, p->topic, x->number, loss->from_offset,
                    is_open ? LEDGER_NO_END : loss->end_offset);
    /* The others are of no unclean election, or another one has followed. */
    if (!is_open || loss->cause == LOSS_UNVERIFIED || meta_unclean_epoch(state) != x->unclean_epoch)
        return;

    for (uint32_t i = 0; i < c->ledger->log_count; i++) {
        struct ledger_log *log = c->ledger->logs[i];
        if (log->cluster != c || log->number != x->number || strcmp(log->topic, p->topic) != 0)
            continue;
        log->elected_from = loss->from_offset;
        log->elected_end = journal_assigned(p->journal);
    }
    const struct leaderless_epoch *v =
        find_epoch(ledger_cluster(c), x->topic_id, x->number, x->unclean_epoch - 1);
    check_cause(c, p, x->unclean_epoch, v);
    if (v != NULL) check_width(c, p, loss->from_offset, v);
}

static bool has_loss(const struct meta_partition *state, const struct known_loss *loss)
{
    for (uint32_t i = 0; state != NULL && state->losses != NULL && i < state->losses->count; i++) {
        if (is_same_loss(&state->losses->items[i], loss)) return true;
    }
    return false;
}

/* A loss counts from the first turn of a leader that has applied it. A deposed leader can commit
 * records until then. */
void alarms_after_turn(const struct cluster_node *n, uint32_t shard)
{
    const struct ledger_cluster *c = ledger_cluster(n->cluster);
    const struct shard *s =
        shard < n->cluster->options.shard_count ? n->broker.shards[shard] : NULL;
    for (uint32_t i = 0; s != NULL && i < c->loss_count; i++) {
        struct recorded_loss *x = &c->losses[i];
        const struct partition *p =
            x->is_stated ? NULL : shard_partition(s, x->topic_id, x->number);
        if (p == NULL || p->state != PARTITION_READY || p->replica.role != REPLICA_LEADER) continue;

        const struct meta_partition *state = meta_partition_find(&s->image, x->topic_id, x->number);
        if (!has_loss(state, &x->loss)) continue;
        x->is_stated = true;
        state_loss(n, p, state, x);
    }
}
