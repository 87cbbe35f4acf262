#include "broker/transactions/entries.h"

#include "broker/coordinator/owned_slice.h"
#include "broker/coordinator/writes.h"
#include "broker/transactions/marker_sender.h"
#include "broker/transactions/outcomes.h"
#include "broker/transactions/responses.h"
#include "common/base/zeroed.h"
#include "common/wall_clock.h"
#include "proto/kafka/kafka_errors.h"

#define HOLD_MS 1000
#define PRODUCER_ID_POLL_MS 2
#define PREPARE_EXTRA_BYTES 256 /* A batch's headers, and the tags of a Prepare record. */

struct txn_write {
    struct coordinator_write base;
    struct txn_entry *entry;
};

/* ---- The table ---- */

struct txn_entry *txn_entry_find(const struct txn_coordinator *c, struct slice id)
{
    struct txn_entry *e = NULL;
    HASH_FIND(hh, c->entries, id.data, (unsigned)id.size, e);
    return e;
}

struct txn_entry *txn_entry_find_or_add(struct txn_coordinator *c, struct slice id)
{
    struct txn_entry *e = txn_entry_find(c, id);
    if (e != NULL) return e;

    e = zeroed(sizeof *e);
    e->coordinator = c;
    e->id = owned_copy(id);
    transaction_init(&e->core);
    TAILQ_INIT(&e->held);
    TAILQ_INIT(&e->storing);
    HASH_ADD_KEYPTR(hh, c->entries, e->id.data, (unsigned)e->id.size, e);
    return e;
}

static struct txn_op *take_first(struct txn_op_list *list)
{
    struct txn_op *op = TAILQ_FIRST(list);
    if (op != NULL) TAILQ_REMOVE(list, op, link);
    return op;
}

static void finish_all(struct txn_entry *e, struct txn_op_list *list, int16_t error)
{
    struct txn_op *op;
    while ((op = take_first(list)) != NULL) txn_op_finish(e->coordinator->host, op, error);
}

void txn_entry_remove(struct txn_entry *e, bool is_closing)
{
    struct transactions *ts = e->coordinator->host;
    TAILQ_CONCAT(&e->storing, &e->held, link);
    while (is_closing && !TAILQ_EMPTY(&e->storing))
        txn_request_drop(take_first(&e->storing)->request);
    finish_all(e, &e->storing, KAFKA_NOT_COORDINATOR);
    marker_sender_cancel(e);
    outcomes_on_entry_removed(e);
    timers_cancel(&ts->timers, &e->timer);
    if (e->is_planned) TAILQ_REMOVE(&ts->planned, e, planned_link);
    HASH_DEL(e->coordinator->entries, e);
    transaction_close(&e->core);
    last_markers_close(&e->last_markers);
    owned_free(&e->id);
    free(e);
}

/* ---- Steps ---- */

static marker_done on_marked;

static struct txn_effects step(struct txn_entry *e, struct txn_event *event)
{
    struct transactions *ts = e->coordinator->host;
    struct producer_id_block *ids = &ts->producer_ids;
    event->now_ms = env_now_ms(ts->base.env);
    event->wall_ms = env_wall_ms(ts->base.env);
    event->behind_ms = wall_latest_ms(ts->base.env) - event->wall_ms;
    if (event->kind == TXN_LOADED)
        event->doubted_ms = event->wall_ms - wall_earliest_ms(ts->base.env);
    event->id_expiry_ms = ts->base.options->transactions.id_expiry_ms;
    event->epoch_max = ts->base.options->transactions.epoch_max;
    event->unused_producer_id = ids->next < ids->end ? ids->next : -1;
    struct txn_effects effects;
    transaction_step(&e->core, event, &effects);

    if (effects.uses_producer_id) ids->next++;
    if (effects.needs_producer_id) ids->is_needed = true;
    if (effects.sends_markers) marker_sender_start(e, on_marked);
    if (e->core.write == TXN_WRITE_PLANNED && !e->is_planned) {
        e->is_planned = true;
        TAILQ_INSERT_TAIL(&ts->planned, e, planned_link);
    }
    return effects;
}

static void report_unverified(const struct txn_entry *e, struct txn_op *op)
{
    const struct txn_topic_result *topics = op->topics.items;
    for (int32_t i = 0; i < op->topics.count; i++) {
        struct txn_partition_result *results = topics[i].partitions.items;
        for (int32_t j = 0; j < topics[i].partitions.count; j++) {
            if (!txn_partitions_has(&e->core.partitions, topics[i].name,
                                    results[j].partition_index))
                results[j].error_code = KAFKA_TRANSACTION_ABORTABLE;
        }
    }
}

static void run_op(struct txn_entry *e, struct txn_op *op)
{
    struct txn_effects effects = step(e, &op->event);
    op->producer_id = effects.producer_id;
    op->epoch = effects.epoch;
    e->needs_producer_id |= effects.needs_producer_id;
    switch (effects.verdict) {
    case TXN_HOLD: TAILQ_INSERT_TAIL(&e->held, op, link); return;
    case TXN_RESPOND_WHEN_STORED: TAILQ_INSERT_TAIL(&e->storing, op, link); return;
    case TXN_RESPOND:
        if (op->event.kind == TXN_VERIFY && effects.error == KAFKA_NONE) report_unverified(e, op);
        txn_op_finish(e->coordinator->host, op, effects.error);
        return;
    }
}

/* Follows the last step of each event. */
static void schedule_or_remove(struct txn_entry *e)
{
    struct transactions *ts = e->coordinator->host;
    const struct txn_op *oldest = TAILQ_FIRST(&e->held);
    if (e->core.current.state == TXN_DEAD && e->core.write == TXN_WRITE_NONE && oldest == NULL) {
        txn_entry_remove(e, false);
        return;
    }
    uint64_t due_ms = transaction_deadline(&e->core);
    uint64_t poll_ms = env_now_ms(ts->base.env) + PRODUCER_ID_POLL_MS;
    if (oldest != NULL && oldest->held_until_ms < due_ms) due_ms = oldest->held_until_ms;
    if (e->needs_producer_id && poll_ms < due_ms) due_ms = poll_ms;
    timers_set(&ts->timers, &e->timer, due_ms);
}

static void run_held(struct txn_entry *e)
{
    struct txn_op_list held = TAILQ_HEAD_INITIALIZER(held);
    TAILQ_CONCAT(&held, &e->held, link);
    e->needs_producer_id = false;
    struct txn_op *op;
    while ((op = take_first(&held)) != NULL) run_op(e, op);
}

static void on_marked(struct txn_entry *e, struct txn_partition *partition)
{
    (void)step(e, &(struct txn_event){.kind = TXN_MARKED, .partition = partition});
    if (txn_is_prepared(&e->core.current)) return;

    run_held(e);
    schedule_or_remove(e);
}

void txn_entry_on_loaded(struct txn_entry *e)
{
    outcomes_on_entry_loaded(e);
    (void)step(e, &(struct txn_event){.kind = TXN_LOADED});
    schedule_or_remove(e);
}

void txn_entry_on_restored(struct txn_entry *e, const char *topic)
{
    if (e->core.current.state != TXN_ONGOING) return;
    if (!txn_partitions_has_topic(&e->core.partitions, slice_of_text(topic))) return;

    log_warn(e->coordinator->host->base.env,
             "aborting the transaction of producer %lld: its topic %s was deleted and restored",
             (long long)e->core.current.producer_id, topic);
    (void)step(e, &(struct txn_event){.kind = TXN_CANCEL});
    schedule_or_remove(e);
}

void txn_entry_on_timer(struct txn_entry *e)
{
    struct transactions *ts = e->coordinator->host;
    int16_t error =
        e->needs_producer_id ? KAFKA_COORDINATOR_LOAD_IN_PROGRESS : KAFKA_CONCURRENT_TRANSACTIONS;
    while (!TAILQ_EMPTY(&e->held) &&
           TAILQ_FIRST(&e->held)->held_until_ms <= env_now_ms(ts->base.env))
        txn_op_finish(ts, take_first(&e->held), error);
    if (e->needs_producer_id) run_held(e);
    (void)step(e, &(struct txn_event){.kind = TXN_TICK});
    schedule_or_remove(e);
}

void txn_entry_start_op(struct txn_entry *e, struct txn_op *op)
{
    op->held_until_ms = env_now_ms(e->coordinator->host->base.env) + HOLD_MS;
    run_op(e, op);
    schedule_or_remove(e);
}

/* ---- Writes ---- */

static void count_decision(struct txn_entry *e)
{
    struct transactions *ts = e->coordinator->host;
    const struct txn_metadata *m = &e->core.next;
    ts->committed += m->state == TXN_PREPARE_COMMIT;
    ts->aborted += m->state == TXN_PREPARE_ABORT;
    if (!e->core.is_timeout) return;

    ts->timed_out++;
    log_info(ts->base.env, "aborting the transaction of producer %lld after its timeout of %d ms",
             (long long)m->producer_id, m->timeout_ms);
}

static void on_stored(struct txn_entry *e, int16_t error)
{
    if (error == KAFKA_NONE) {
        count_decision(e);
        outcomes_on_record(e, &e->core.current, &e->core.next);
        last_markers_on_state(&e->last_markers, &e->core.next);
    }
    (void)step(e, &(struct txn_event){.kind = TXN_STORED, .has_failed = error != KAFKA_NONE});
    finish_all(e, &e->storing, error);
    if (error != KAFKA_NONE) finish_all(e, &e->held, KAFKA_COORDINATOR_NOT_AVAILABLE);
    run_held(e);
    schedule_or_remove(e);
}

void txn_entry_on_write(struct coordinator *c, struct coordinator_write *w,
                        enum write_result result, int16_t error)
{
    struct txn_entry *e = ((struct txn_write *)(void *)w)->entry;
    CHECK(c == &e->coordinator->base);

    if (result == WRITE_LATE) {
        finish_all(e, &e->storing, coordinator_write_error(error));
        return;
    }
    if (result == WRITE_FAILED) coordinator_log_failure(c, "transactional ID", e->id, error);
    coordinator_write_close(w);
    free(w);
    if (result == WRITE_COMMITTED || result == WRITE_FAILED)
        on_stored(e, coordinator_write_error(error));
}

static bool encode(struct txn_entry *e, struct coordinator_write *w)
{
    const struct coordinator *c = &e->coordinator->base;
    struct txn_record record = {.key = {e->id}};
    c->host->arena.used = 0;
    if (!transaction_start_write(&e->core, &c->host->arena, &record)) return false;
    size_t max_bytes = c->partition->config.max_message_bytes;
    last_markers_store(&e->last_markers, &e->core.next, e->coordinator->host->image, max_bytes,
                       &c->host->arena, &record.value);
    if (txn_record_encode_key(&record, &w->bytes) != 0) return false;
    size_t value_at = w->bytes.size;
    if (!record.is_tombstone && txn_record_encode_value(&record, &w->bytes) != 0) return false;
    coordinator_write_add(w, 0, value_at);
    /* A transaction must not grow so large that its end cannot be stored. */
    return e->core.next.state != TXN_ONGOING || w->bytes.size + PREPARE_EXTRA_BYTES <= max_bytes;
}

void txn_entry_start_write(struct txn_entry *e)
{
    struct coordinator *c = &e->coordinator->base;
    TAILQ_REMOVE(&e->coordinator->host->planned, e, planned_link);
    e->is_planned = false;
    struct txn_write *w = zeroed(sizeof *w);
    coordinator_write_init(&w->base);
    w->entry = e;
    if (!encode(e, &w->base)) {
        txn_entry_on_write(c, &w->base, WRITE_FAILED, KAFKA_MESSAGE_TOO_LARGE);
    } else if (CANARY(txn_markers_early) && txn_is_prepared(&e->core.next)) {
        txn_entry_on_write(c, &w->base, WRITE_COMMITTED, KAFKA_NONE);
    } else {
        coordinator_write_queue(c, &w->base, CALL_RESPONSE_MS);
    }
}
