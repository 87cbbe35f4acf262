/* [alarm] and [wide]: a leader's report of a possible loss has a cause, and names no more offsets
 * than the cluster doubts. */
#include <string.h>

#include "broker/partition/steps/tier.h"
#include "broker/state/state.h"
#include "journal/repaired.h"
#include "proto/meta/meta_recovery.h"
#include "tests/sim/ledger/ledger_state.h"
#include "tests/sim/world/grown.h"

/* ---- Elections. ---- */

static struct leaderless_epoch *find_epoch(const struct ledger *l, struct uuid topic_id,
                                           int32_t number, int32_t epoch)
{
    for (uint32_t i = l->leaderless_count; epoch >= 0 && i-- > 0;) {
        struct leaderless_epoch *v = &l->leaderless[i];
        if (v->epoch == epoch && v->number == number && uuid_equal(v->topic_id, topic_id)) return v;
    }
    return NULL;
}

void alarms_follow_metadata(struct ledger_cluster *c, const struct meta_image *image)
{
    struct ledger *l = c->cluster->ledger;
    if (image->index == c->leaderless_index) return;
    if (image->totals.leaderless == 0 && l->leaderless_count == 0) return;

    c->leaderless_index = image->index;
    for (const struct meta_topic *t = image->topics_by_name; t != NULL; t = t->by_name.next) {
        for (int32_t i = 0; i < (int32_t)t->partition_count; i++) {
            const struct meta_partition *p = &t->partitions[i];
            struct leaderless_epoch *v = find_epoch(l, t->id, i, p->unclean_epoch - 1);
            if (v != NULL) v->has_ended_uncleanly = true;
            if (p->leader != META_NOBODY) continue;

            v = find_epoch(l, t->id, i, p->leader_epoch);
            if (v == NULL) {
                l->leaderless = grown32(l->leaderless, l->leaderless_count, &l->leaderless_capacity,
                                        sizeof l->leaderless[0]);
                v = &l->leaderless[l->leaderless_count++];
            }
            *v = (struct leaderless_epoch){t->id, i, p->leader_epoch, p->elr.count > 0, false};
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

static void check_cause(const struct cluster *c, const struct partition *p, int32_t epoch)
{
    const struct leaderless_epoch *v =
        find_epoch(c->ledger, p->key.topic_id, p->key.partition, epoch - 1);
    if (v != NULL && (v->has_complete_replica || may_have_lost_data(c))) return;

    sim_violation(c->sim, "[alarm] %s-%d: broker %d reports a possible loss in epoch %d, but %s",
                  p->topic, p->key.partition, p->host->options->id, epoch,
                  v == NULL ? "the partition had a leader before that epoch, or did not exist"
                            : "no fault has destroyed data, and no complete replica was left out");
}

/* ---- [wide] ---- */

/* Returns the first offset of a committed record that the replica lacks; INT64_MAX: none. */
static int64_t first_missing(const struct ledger_log *log, const struct partition *p)
{
    int64_t first = INT64_MAX;
    if (journal_repaired_ms(p->journal) > 0) first = journal_repaired_from(p->journal);
    for (uint32_t i = 0; i < log->count; i++) {
        const struct ledger_entry *e = log->entries[i];
        if (e->base_offset >= first || e->base_offset < partition_log_start(p)) continue;
        int32_t epoch = epochs_of(journal_epochs(p->journal), e->base_offset);
        bool is_other = epoch >= 0 && epoch != e->batch_epoch;
        if (is_other || e->base_offset >= journal_assigned(p->journal)) first = e->base_offset;
    }
    return first;
}

static int64_t highest_watermark(const struct cluster *c, const struct partition *p)
{
    int64_t highest = p->replica.high_watermark;
    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        const struct partition *other =
            cluster_replica(&c->brokers[i], p->key.topic_id, p->key.partition);
        if (other != NULL && other->replica.high_watermark > highest)
            highest = other->replica.high_watermark;
    }
    return highest;
}

/* Returns whether the offsets of the log may have been used again since its last record. */
static bool may_be_of_other_history(const struct ledger *l, const struct partition *p,
                                    int32_t epoch)
{
    const struct meta_image *image = p->host->image;
    if (meta_last_recovery(image) != NULL) return true;
    /* A later leader repeats the report if its note of that election was not written yet. */
    if (meta_partition_find(image, p->key.topic_id, p->key.partition)->leader_epoch > epoch)
        return true;
    if (meta_topic_by_id(image, p->key.topic_id)->mirror != NULL) return true;

    for (const struct leaderless_epoch *v = l->leaderless; v < l->leaderless + l->leaderless_count;
         v++) {
        if (v->number == p->key.partition && uuid_equal(v->topic_id, p->key.topic_id) &&
            v->has_ended_uncleanly && v->epoch != epoch - 1 && v->epoch >= partition_last_epoch(p))
            return true;
    }
    return false;
}

static void check_width(const struct cluster *c, const struct partition *p, int64_t from,
                        int32_t epoch)
{
    const struct ledger *l = c->ledger;
    for (uint32_t i = 0; i < l->log_count; i++) {
        const struct ledger_log *log = l->logs[i];
        if (log->cluster != c || log->number != p->key.partition ||
            !uuid_equal(log->topic_id, p->key.topic_id))
            continue;
        int64_t known = highest_watermark(c, p), missing = first_missing(log, p);
        if (missing < known) known = missing;
        if (from >= known) return;

        struct excused what = {c, log->topic, log->number, from, known};
        if (from >= p->replica.high_watermark && exception_use(EXCEPTION_own_watermark, what))
            return;
        if (may_be_of_other_history(l, p, epoch) && exception_use(EXCEPTION_unknown_fork, what))
            return;
        sim_violation(c->sim,
                      "[wide] %s-%d: broker %d reports a possible loss from offset %lld on, but "
                      "its log is known to be complete up to %lld",
                      p->topic, p->key.partition, p->host->options->id, (long long)from,
                      (long long)known);
    }
}

void alarms_on_report(const struct cluster_node *n, const char *topic, int32_t number, int64_t from,
                      int32_t epoch)
{
    if (n->wrong_quorum != NULL) return; /* It runs under another cluster's metadata. */
    for (uint32_t i = 0; i < n->cluster->options.shard_count; i++) {
        const struct shard *s = n->broker.shards[i];
        const struct meta_topic *t =
            s == NULL ? NULL : meta_topic_by_name(&s->image, slice_of_text(topic));
        const struct partition *p = t == NULL ? NULL : shard_partition(s, t->id, number);
        if (p == NULL || p->state != PARTITION_READY) continue;

        check_cause(n->cluster, p, epoch);
        check_width(n->cluster, p, from, epoch);
    }
}
