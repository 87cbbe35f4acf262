#include "tests/sim/oracles/histories.h"

#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/recorded_history.h"
#include "broker/state/state.h"

static uint64_t recorded_id(const struct partition *p)
{
    const struct histories *h = p->state == PARTITION_READY ? recorded_history_of(p) : NULL;
    return h != NULL ? history_last(h)->id : 0;
}

/* Its log ends before the offset, and an earlier leader may have downloaded more. */
static bool will_download(const struct partition *leader, int64_t offset)
{
    return partition_needs_download(leader) && offset >= journal_assigned(leader->journal) &&
           offset < leader->tier.committed->end;
}

static void check_replica(const struct cluster *c, const struct partition *p)
{
    /* A mirror has the epochs of its source, and a bucket may replace the leader's log. */
    if (recorded_id(p) == 0 || p->mirror.state != 0 || partition_is_tiered(p)) return;

    const struct log_history *h = history_last(recorded_history_of(p));
    int64_t last = journal_assigned(p->journal) - 1;
    int32_t epoch = partition_last_epoch(p);
    if (last < journal_start(p->journal) || epoch >= h->first_epoch) return;
    if (h->cause == HISTORY_TAKEOVER && last >= p->replica.high_watermark) {
        last = p->replica.high_watermark - 1;
        if (last < journal_start(p->journal)) return;
        epoch = epochs_of(journal_epochs(p->journal), last);
    }

    for (uint32_t i = 0; i < c->options.broker_count; i++) {
        const struct partition *leader =
            cluster_replica(&c->brokers[i], p->key.topic_id, p->key.partition);
        if (leader == NULL || recorded_id(leader) != h->id || !partition_leads(leader)) continue;
        if (last < journal_start(leader->journal)) continue;
        if (will_download(leader, last)) continue;

        /* A replica that has copied a compacted log may begin an epoch at a later offset. */
        int32_t theirs = epochs_of(journal_epochs(leader->journal), last);
        bool is_same = theirs == epoch || (theirs < epoch && p->config.is_compacted);
        if (last < journal_assigned(leader->journal) && is_same) continue;
        sim_violation(c->sim,
                      "[history] %s-%d: broker %d has recorded the history of epoch %d, but its "
                      "leader, broker %d, lacks offset %lld of epoch %d",
                      p->topic, p->key.partition, p->host->options->id, h->first_epoch,
                      leader->host->options->id, (long long)last, epoch);
    }
}

void histories_check(const struct cluster_node *n, uint32_t shard_index)
{
    const struct shard *s = n->broker.shards[shard_index];
    if (s == NULL || s->is_halted) return;

    for (const struct partition *p = s->partitions; p != NULL; p = p->hh.next)
        check_replica(n->cluster, p);
}
