#include "broker/transactions/marker_sender.h"

#include "broker/transactions/responses.h"
#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/transactions/write_txn_markers.h"

#define WARNING_MS 10000 /* How long a marker fails before it is logged; between such lines. */

struct marker_call {
    struct broker_call call;
    struct txn_entry *entry;
    struct txn_partition *partition;
    marker_done *done;
    int64_t sequence;
    struct txn_last_marker position; /* Of the last attempt. */
    uint64_t began_ms;
    int16_t last_error;
    LIST_ENTRY(marker_call) link;
};

static void free_call(struct marker_call *m)
{
    call_end(&m->call);
    LIST_REMOVE(m, link);
    free(m);
}

void marker_sender_cancel(struct txn_entry *e)
{
    for (struct marker_call *m = LIST_FIRST(&e->markers), *next; m != NULL; m = next) {
        next = LIST_NEXT(m, link);
        free_call(m);
    }
}

static void finish(struct marker_call *m)
{
    struct marker_call ended = *m;
    free_call(m);
    ended.done(ended.entry, ended.partition);
}

static void maybe_warn(struct transactions *ts, const struct marker_call *m, const char *topic)
{
    uint64_t now_ms = env_now_ms(ts->base.env);
    if (now_ms - m->began_ms < WARNING_MS || now_ms < ts->marker_warning_ms) return;

    ts->marker_warning_ms = now_ms + WARNING_MS;
    log_warn(ts->base.env,
             "%s-%d: cannot write the transaction marker of producer %lld for %llu ms: %s", topic,
             m->partition->number, (long long)m->entry->core.current.producer_id,
             (unsigned long long)(now_ms - m->began_ms), kafka_error_name(m->last_error));
}

static void attempt(struct broker_call *call)
{
    struct marker_call *m = (struct marker_call *)(void *)call;
    const struct txn_coordinator *c = m->entry->coordinator;
    const struct txn_metadata *txn = &m->entry->core.current;
    CHECK(txn_is_prepared(txn));

    /* A missing topic is deleted, not yet to come: this image is at least as new as that of the
     * coordinator that added the partition. A mirrored topic gets its markers from its source.
     * The leaders of a restored topic ask for the outcome (outcomes.h). */
    struct txn_topic named = {txn_partition_topic(m->partition), {&m->partition->number, 1}};
    const struct meta_topic *topic = meta_topic_by_name(c->host->image, named.name);
    if (topic == NULL || (uint32_t)m->partition->number >= topic->partition_count ||
        meta_topic_is_mirrored(topic)) {
        finish(m);
        return;
    }
    maybe_warn(c->host, m, topic->name);
    m->last_error = KAFKA_LEADER_NOT_AVAILABLE;

    const struct meta_partition *partition = &topic->partitions[m->partition->number];
    struct write_txn_marker marker = {
        .producer_id = txn->producer_id,
        .producer_epoch = txn->epoch,
        .transaction_result = txn->state == TXN_PREPARE_COMMIT,
        .topics = {&named, 1},
        .coordinator_epoch = c->base.leader_epoch,
        .transaction_version = (int8_t)txn->version,
        .leader_epoch = txn->version < TXN_VERSION_EPOCH_BUMP ? partition->leader_epoch : -1,
        .sequence = m->sequence,
        .topic_id = topic->id,
    };
    m->position = (struct txn_last_marker){topic->id, m->partition->number, marker.leader_epoch, 0};
    call_send(call, partition->leader, &(struct write_txn_markers_request){{&marker, 1}});
}

static void on_response(struct broker_call *call, const void *message)
{
    struct marker_call *m = (struct marker_call *)(void *)call;
    const struct write_txn_markers_response *response = message;
    const struct write_txn_marker_result *result = response->markers.items;
    m->last_error = txn_only_error(
        response->markers.count == 1 ? result->topics : (struct txn_topic_result_array){0});
    if (m->last_error == KAFKA_NONE && result->end_offset > 0) {
        m->position.end_offset = result->end_offset;
        last_markers_note(&m->entry->last_markers, &m->position);
    }
    /* If the partition knows a later epoch, this transaction has ended there. */
    if (m->last_error == KAFKA_NONE || m->last_error == KAFKA_INVALID_PRODUCER_EPOCH) {
        finish(m);
    } else {
        call_retry(call);
    }
}

void marker_sender_start(struct txn_entry *e, marker_done *done)
{
    static const struct call_ops ops = {.api_key = KAFKA_API_WRITE_TXN_MARKERS,
                                        .version = 2,
                                        .attempt = attempt,
                                        .on_response = on_response};
    CHECK(LIST_EMPTY(&e->markers));

    struct txn_coordinator *c = e->coordinator;
    c->marker_sequence++;
    for (struct txn_partition *p = e->core.partitions.all; p != NULL; p = p->hh.next) {
        struct marker_call *m = zeroed(sizeof *m);
        m->entry = e;
        m->partition = p;
        m->done = done;
        m->sequence = c->marker_sequence;
        m->began_ms = env_now_ms(c->host->base.env);
        LIST_INSERT_HEAD(&e->markers, m, link);
        call_start(c->host->calls, &m->call, &ops);
    }
}
