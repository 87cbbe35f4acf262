/* Plans the end of every open transaction. The new coordinators end those that they find in
 * __transaction_state. The import ends the others itself: it acts as one more leader, and appends
 * markers to the most up-to-date log in a new leader epoch. That log then wins the election. */
#include <inttypes.h>

#include "cli/import/plan.h"
#include "common/base/check.h"

/* Clients can write any number. Kafka has not assigned those above these limits, and continuing
 * from them would exhaust the range. */
#define PRODUCER_ID_MAX (INT64_MAX / 2)
#define EPOCH_MAX (INT32_MAX / 2)

/* The metadata may be older than the logs, for example if it is a broker's copy. */
static void reserve_producer_id(struct plan *p, int64_t id)
{
    if (id >= p->metadata.next_producer_id && id < PRODUCER_ID_MAX)
        p->metadata.next_producer_id = id + 1;
}

static void reserve_epoch(struct partition_plan *x, int32_t epoch)
{
    if (epoch > x->leader_epoch && epoch < EPOCH_MAX) x->leader_epoch = epoch;
}

/* ---- The state topic ---- */

struct state_reader {
    struct txn_log *log;
    int32_t partition;
};

static int apply_batch(void *reader, const struct record_batch_header *h, struct slice batch)
{
    const struct state_reader *r = reader;
    return txn_log_apply(r->log, r->partition, h, batch);
}

static void read_states(struct plan *p, int32_t partition, const struct replica_plan *r)
{
    struct path path;
    int rc =
        plan_read_batches(p, r, apply_batch, &(struct state_reader){&p->txn_log, partition}, &path);
    if (rc != 0)
        plan_add(&p->errors,
                 "%s: cannot read the state of transactions: %s; --without " TRANSACTIONS_TOPIC
                 " aborts all open ones",
                 path.text, err_text(rc));
}

void plan_transaction_state(struct plan *p, struct topic_plan *t)
{
    p->state_topic = t;
    for (uint32_t i = 0; i < t->partition_count; i++) {
        const struct replica_plan *leader = plan_leader(&t->partitions[i]);
        if (leader != NULL) read_states(p, (int32_t)i, leader);
    }
    for (const struct logged_txn *l = p->txn_log.by_word; l != NULL; l = l->by_word.next) {
        reserve_producer_id(p, l->producer_id);
        reserve_producer_id(p, l->next_producer_id);
        if (!logged_txn_is_in_progress(l)) continue;
        plan_add(&p->notes, "transaction %s is in state %s: %s", l->word, txn_state_name(l->state),
                 l->state == TXN_ONGOING ? "it times out unless its producer ends it"
                                         : "its coordinator completes it at startup");
    }
}

/* ---- Other partitions ---- */

/* With transaction version 2 an epoch identifies one transaction, and the commit raises it. */
static bool was_committed(const struct logged_txn *l, const struct log_producer *producer)
{
    return l != NULL && l->state == TXN_COMPLETE_COMMIT && l->version >= TXN_VERSION_EPOCH_BUMP &&
           l->producer_epoch == producer->first_epoch + 1 &&
           producer->epoch == producer->first_epoch;
}

static void plan_producer(struct plan *p, struct partition_plan *x, const char *name,
                          const struct log_producer *producer)
{
    const struct logged_txn *l = txn_log_find(&p->txn_log, producer->id);
    /* A partition refuses the markers of a coordinator whose epoch is below one that it has seen.
     */
    if (l != NULL)
        reserve_epoch(&p->state_topic->partitions[l->partition], producer->coordinator_epoch);
    if (producer->first_offset < 0) return;
    if (l != NULL && l->producer_epoch >= producer->epoch && strings_have(&l->partitions, name))
        return;

    bool is_commit = was_committed(l, producer);
    x->markers = grow_memory(x->markers, (x->marker_count + 1) * sizeof *x->markers);
    x->markers[x->marker_count++] =
        (struct txn_marker){.producer_id = producer->id,
                            .producer_epoch = producer->epoch,
                            .coordinator_epoch = producer->coordinator_epoch,
                            .is_commit = is_commit};
    const char *why = is_commit ? "has it as committed" : "does not have it as open";
    if (p->state_topic == NULL || p->state_topic->left_out != NULL) why = "is not imported";
    plan_add(&p->notes,
             "%s: %s the open transaction of producer %" PRId64 " at offset %" PRId64
             ", because " TRANSACTIONS_TOPIC " %s",
             name, is_commit ? "committing" : "aborting", producer->id, producer->first_offset,
             why);
}

/* A follower may still have the records of an open transaction that the leader has deleted. */
static void add_deleted_transactions(struct source_replica *leader,
                                     const struct source_replica *follower)
{
    int64_t base = leader->segments[0].base;
    if (follower->end < base) return; /* It will discard its log. */

    for (const struct log_producer *f = follower->txns.producers; f != NULL; f = f->hh.next) {
        if (f->first_offset < 0 || f->first_offset >= base) continue;
        if (log_txns_find(&leader->txns, f->id) == NULL) (void)log_txns_add(&leader->txns, f);
    }
}

void plan_transactions(struct plan *p, struct partition_plan *x)
{
    struct replica_plan *leader = plan_leader(x);
    if (leader == NULL) return;

    CHECK(leader->log.count > 0);
    for (uint32_t i = 0; i < x->replica_count; i++) {
        struct replica_plan *r = &x->replicas[i];
        if (!r->is_imported) continue;
        reserve_producer_id(p, r->log.producer_id_max);
        reserve_epoch(x, r->log.epoch);
        if (r != leader) add_deleted_transactions(&leader->log, &r->log);
    }
    for (const struct log_producer *f = leader->log.txns.producers; f != NULL; f = f->hh.next)
        plan_producer(p, x, leader->directory->name, f);
    if (x->marker_count > 0) plan_append(x);
    for (uint32_t i = 0; i < x->replica_count; i++) log_txns_close(&x->replicas[i].log.txns);
}
