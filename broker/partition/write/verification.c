#include "broker/partition/write/verification.h"

#include "broker/partition/steps/waiters.h"
#include "broker/partition/write/in_doubt.h"
#include "broker/partition/write/markers.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/config/topic_configs.h"
#include "proto/kafka/kafka_errors.h"

bool verification_is_needed(const struct partition *p, const struct txn_writer *writer)
{
    struct producer_txn known = producers_transaction(&p->producers, writer->producer_id);
    if (writer->producer_epoch < known.epoch) return false;
    if (writer->producer_epoch == known.epoch && known.first_offset >= 0) return false;
    if (writer->adds_partition) return true;
    /* A writer other than produce.c loads no producer, so the coordinator checks the epoch. */
    bool may_be_in_log = spans_find(&p->producers.evicted, writer->producer_id) != NULL;
    if (p->is_internal && known.epoch < 0 && may_be_in_log) return true;

    const struct broker_options *o = p->host->options;
    return broker_config_or(p->host->image, o->id, "transaction.partition.verification.enable",
                            o->transactions.verifies_partitions) != 0;
}

uint64_t verification_guard(const struct partition *p)
{
    return p->markers.count;
}

int16_t verification_check(struct partition *p, int64_t producer_id, int16_t producer_epoch,
                           uint64_t guard)
{
    if (producer_epoch < producers_transaction(&p->producers, producer_id).epoch)
        return KAFKA_INVALID_PRODUCER_EPOCH;
    /* The producer may have been evicted after a marker. The client retries. */
    if (producers_may_be_evicted(&p->producers, producer_id))
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    if (markers_last_of(p, producer_id) > guard && !CANARY(txn_stale_verification))
        return KAFKA_INVALID_TXN_STATE;
    if (in_doubt_blocks(p, producer_id, producer_epoch)) return KAFKA_COORDINATOR_NOT_AVAILABLE;
    return KAFKA_NONE;
}

/* ---- Waiting ---- */

static struct verification *find_or_add(struct partition *p, const struct txn_writer *writer)
{
    CHECK(partition_leads(p));

    struct verification_key key = {.producer_id = writer->producer_id,
                                   .last_marker = markers_last_of(p, writer->producer_id),
                                   .producer_epoch = writer->producer_epoch,
                                   .adds_partition = writer->adds_partition};
    struct verification *v = NULL;
    HASH_FIND(hh, p->verification.pending, &key, sizeof key, v);
    if (v != NULL) return v;

    struct slice id = writer->transactional_id;
    v = zeroed(sizeof *v + id.size);
    if (id.size > 0) memcpy(v->id, id.data, id.size);
    v->key = key;
    v->partition = p;
    v->leader_epoch = p->replica.leader_epoch;
    v->guard = verification_guard(p);
    v->writer = *writer;
    v->writer.transactional_id = slice_of(v->id, id.size);
    if (p->state == PARTITION_READY) producers_pin(&p->producers, writer->producer_id);
    TAILQ_INIT(&v->ops);
    TAILQ_INIT(&v->waiters);
    HASH_ADD(hh, p->verification.pending, key, sizeof v->key, v);
    TAILQ_INSERT_TAIL(&p->host->verification.requested, v, link);
    return v;
}

void verification_wait(struct partition *p, const struct txn_writer *writer,
                       struct verification_waiter *waiter)
{
    CHECK(waiter->verification == NULL);

    struct verification *v = find_or_add(p, writer);
    v->write_count++;
    waiter->verification = v;
    TAILQ_INSERT_TAIL(&v->waiters, waiter, link);
}

void verification_wait_op(struct partition *p, const struct txn_writer *writer, struct op *op)
{
    struct verification *v = find_or_add(p, writer);
    v->write_count++;
    op->produce.held_in = &v->ops;
    waiters_add(p, op);
}

void verification_cancel(struct verification_waiter *waiter)
{
    if (waiter->verification == NULL) return;

    TAILQ_REMOVE(&waiter->verification->waiters, waiter, link);
    waiter->verification = NULL;
}

/* ---- Results ---- */

struct verification *verification_next(struct partition_host *host)
{
    struct verification *v = TAILQ_FIRST(&host->verification.requested);
    if (v != NULL) TAILQ_REMOVE(&host->verification.requested, v, link);
    return v;
}

static void detach(struct verification *v)
{
    struct partition *p = v->partition;
    if (p == NULL) return;

    if (p->state == PARTITION_READY) producers_unpin(&p->producers, v->writer.producer_id);
    HASH_DEL(p->verification.pending, v);
    v->partition = NULL;
}

void verification_free(struct verification *v)
{
    detach(v);
    while (!TAILQ_EMPTY(&v->waiters)) verification_cancel(TAILQ_FIRST(&v->waiters));
    free(v);
}

/* As in Kafka, a producer gets NOT_ENOUGH_REPLICAS instead of an error that it would not retry. */
static void fail_op(struct partition *p, struct op *op, int16_t error)
{
    if (error == KAFKA_TRANSACTION_ABORTABLE) {
        op->produce.why = "the partition was not added to the transaction";
    } else if (error == KAFKA_INVALID_TXN_STATE) {
        op->produce.why = "the transaction ended before the batch was appended";
    } else if (error == KAFKA_CONCURRENT_TRANSACTIONS) {
        op->produce.why = "the previous transaction of the producer has not ended yet";
        if (!op->produce.adds_partition) error = KAFKA_NOT_ENOUGH_REPLICAS;
    } else if (error == KAFKA_COORDINATOR_NOT_AVAILABLE) {
        op->produce.why = "the transaction coordinator is not available to verify the partition";
        error = KAFKA_NOT_ENOUGH_REPLICAS;
    }
    waiters_remove(op);
    if (kafka_error_is_retriable(error)) waiters_note_refusal(p, op);
    op_refuse(p->host, op, error);
}

void verification_finish(struct verification *v, int16_t error)
{
    CHECK(v->partition != NULL);
    CHECK(IMPLIES(error == KAFKA_NONE, TAILQ_EMPTY(&v->ops)));

    while (!TAILQ_EMPTY(&v->ops)) fail_op(v->partition, TAILQ_FIRST(&v->ops), error);
    detach(v);
    struct verification_waiter *waiter;
    while ((waiter = TAILQ_FIRST(&v->waiters)) != NULL) {
        verification_cancel(waiter);
        waiter->done(waiter, error);
    }
}

void verification_on_changed(struct partition *p)
{
    struct verification *v, *next;
    HASH_ITER(hh, p->verification.pending, v, next)
    {
        if (!partition_leads(p) || v->leader_epoch != p->replica.leader_epoch)
            verification_finish(v, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
}
