#include "broker/transactions/transaction.h"

#include "common/base/check.h"
#include "proto/kafka/kafka_errors.h"

#define COMPLETE_DELAY_MS 20
#define RETRY_MS 100 /* After a tick whose write fails or needs a producer ID. */

static const struct txn_metadata ABSENT = {.state = TXN_DEAD,
                                           .producer_id = -1,
                                           .previous_producer_id = -1,
                                           .next_producer_id = -1,
                                           .epoch = -1,
                                           .last_epoch = -1,
                                           .start_wall_ms = -1};

static bool is_complete(const struct txn_metadata *m)
{
    return m->state == TXN_COMPLETE_COMMIT || m->state == TXN_COMPLETE_ABORT;
}

static bool has_partitions(const struct txn_metadata *m)
{
    return m->state == TXN_ONGOING || txn_is_prepared(m);
}

/* The state after the InitProducerId of a new instance. */
static bool is_new_instance(const struct txn_metadata *m)
{
    return m->state == TXN_EMPTY && m->last_epoch < 0;
}

static void transaction_check(const struct transaction *t)
{
    CHECK(IMPLIES(t->is_unstored, is_complete(&t->current)));
    CHECK(IMPLIES(t->is_cancelled, t->current.state == TXN_ONGOING));
    CHECK(IMPLIES(txn_is_prepared(&t->current), t->write == TXN_WRITE_NONE));
    CHECK(IMPLIES(t->current.state != TXN_DEAD, t->current.epoch >= 0));
    CHECK(IMPLIES(t->partitions.all != NULL,
                  has_partitions(&t->current) || t->write != TXN_WRITE_NONE));
}

void transaction_init(struct transaction *t)
{
    *t = (struct transaction){.current = ABSENT, .due_ms = TXN_NEVER};
}

void transaction_close(struct transaction *t)
{
    txn_partitions_close(&t->partitions);
}

/* ---- Records ---- */

void transaction_restore(struct transaction *t, const struct txn_log_value *value)
{
    t->current = (struct txn_metadata){
        .state = (enum txn_state)value->state,
        .producer_id = value->producer_id,
        .previous_producer_id = value->previous_producer_id,
        .next_producer_id = value->next_producer_id,
        .epoch = value->producer_epoch,
        .last_epoch = value->last_producer_epoch,
        .version = value->transaction_version,
        .timeout_ms = value->timeout_ms > 0 ? value->timeout_ms : 0,
        .start_wall_ms = value->start_timestamp_ms,
        .update_wall_ms = value->update_timestamp_ms,
    };
    /* Kafka stores the producer ID of the previous record. */
    if (value->previous_producer_id == value->producer_id) t->current.previous_producer_id = -1;
    txn_partitions_close(&t->partitions);
    if (has_partitions(&t->current)) txn_partitions_add(&t->partitions, value->topics);
    txn_partitions_resolve(&t->partitions, true);
    if (is_new_instance(&t->current)) t->losses = TXN_LOSSES_NONE;
}

void transaction_doubt(struct transaction *t, enum txn_losses losses)
{
    if (losses > t->losses) t->losses = losses;
}

bool transaction_start_write(struct transaction *t, struct arena *arena, struct txn_record *out)
{
    CHECK(t->write == TXN_WRITE_PLANNED);

    const struct txn_metadata *m = &t->next;
    t->write = TXN_WRITE_STARTED;
    out->is_tombstone = m->state == TXN_DEAD;
    out->value = (struct txn_log_value){
        .producer_id = m->producer_id,
        .producer_epoch = m->epoch,
        .timeout_ms = m->timeout_ms,
        .state = (int8_t)m->state,
        .topics = {.count = -1},
        .update_timestamp_ms = m->update_wall_ms,
        .start_timestamp_ms = m->start_wall_ms,
        .previous_producer_id = m->previous_producer_id,
        .next_producer_id = m->next_producer_id,
        .transaction_version = m->version,
        .next_producer_epoch = -1,
        .last_producer_epoch = m->last_epoch,
    };
    return m->state == TXN_EMPTY ||
           txn_partitions_list(&t->partitions, true, arena, &out->value.topics);
}

/* ---- Changes ---- */

static void replace_producer_id(struct txn_metadata *m, int64_t id)
{
    m->previous_producer_id = m->producer_id;
    m->producer_id = id;
    m->next_producer_id = -1;
    m->epoch = 0;
}

/* Returns the state after the markers. The producer knows it as soon as EndTxn is answered. */
static struct txn_metadata after_markers(const struct txn_metadata *m)
{
    struct txn_metadata after = *m;
    if (!txn_is_prepared(m)) return after;

    after.state = m->state == TXN_PREPARE_COMMIT ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT;
    if (m->next_producer_id >= 0) replace_producer_id(&after, m->next_producer_id);
    return after;
}

static void respond_error(struct txn_effects *out, int16_t error)
{
    out->verdict = TXN_RESPOND;
    out->error = error;
}

static void respond(struct txn_effects *out, enum txn_verdict verdict, const struct txn_metadata *m)
{
    struct txn_metadata after = after_markers(m);
    out->verdict = verdict;
    out->producer_id = after.producer_id;
    out->epoch = after.epoch;
}

static void plan(struct transaction *t, const struct txn_event *e, const struct txn_metadata *next)
{
    CHECK(t->write == TXN_WRITE_NONE);
    CHECK(!txn_is_prepared(&t->current));

    t->next = *next;
    t->next.update_wall_ms = e->wall_ms + e->behind_ms; /* The expiry counts from here. */
    t->is_timeout = e->kind == TXN_TICK && next->state == TXN_PREPARE_ABORT && !t->is_cancelled;
    t->write = TXN_WRITE_PLANNED;
}

static bool take_producer_id(const struct txn_event *e, struct txn_effects *out)
{
    out->uses_producer_id = e->unused_producer_id >= 0;
    out->needs_producer_id = !out->uses_producer_id;
    return out->uses_producer_id;
}

/* Returns false if it needs a producer ID. */
static bool plan_end(struct transaction *t, const struct txn_event *e, bool is_commit,
                     int16_t version, struct txn_effects *out)
{
    struct txn_metadata next = t->current;
    if (next.state != TXN_ONGOING) next.start_wall_ms = e->wall_ms;
    next.state = is_commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT;
    next.version = version;
    if (version >= TXN_VERSION_EPOCH_BUMP) {
        if (next.epoch >= e->epoch_max) {
            if (!take_producer_id(e, out)) return false;
            next.next_producer_id = e->unused_producer_id;
        }
        next.last_epoch = next.epoch;
        if (next.epoch < INT16_MAX) next.epoch++;
    }
    plan(t, e, &next);
    return true;
}

/* The raised epoch fences the producer, whatever its version. */
static void plan_fence(struct transaction *t, const struct txn_event *e, struct txn_effects *out)
{
    (void)plan_end(t, e, false, TXN_VERSION_EPOCH_BUMP, out);
}

/* ---- Requests. Each is held unless it gets a response. ---- */

static int16_t check_producer(const struct txn_metadata *m, const struct txn_event *e)
{
    if (m->state == TXN_DEAD || e->producer_id < 0) return KAFKA_INVALID_PRODUCER_ID_MAPPING;
    if (e->producer_id == m->previous_producer_id) return KAFKA_PRODUCER_FENCED;
    if (e->producer_id != m->producer_id) return KAFKA_INVALID_PRODUCER_ID_MAPPING;
    if (CANARY(txn_no_epoch_check) && e->kind == TXN_END) return KAFKA_NONE;
    return e->epoch == m->epoch ? KAFKA_NONE : KAFKA_PRODUCER_FENCED;
}

/* Returns whether the request has the epoch just before the current one. */
static bool has_previous_epoch(const struct txn_metadata *m, const struct txn_event *e)
{
    if (e->producer_id < 0) return false;
    if (m->epoch > 0) return e->producer_id == m->producer_id && e->epoch == m->epoch - 1;
    return e->producer_id == m->previous_producer_id && e->epoch == e->epoch_max;
}

static void on_init(struct transaction *t, const struct txn_event *e, struct txn_effects *out)
{
    if (t->write != TXN_WRITE_NONE || txn_is_prepared(&t->current)) return;

    /* KIP-360: a producer that names its epoch must not fence a newer instance. */
    struct txn_metadata next = t->current;
    bool names_epoch = e->producer_id >= 0 && next.state != TXN_DEAD;
    bool is_raised = names_epoch && has_previous_epoch(&next, e) && e->epoch == next.last_epoch;
    if (names_epoch && !is_raised && check_producer(&next, e) != KAFKA_NONE) {
        respond_error(out, KAFKA_PRODUCER_FENCED);
        return;
    }
    if (next.state == TXN_ONGOING) {
        plan_fence(t, e, out);
        return;
    }
    if (!is_raised) {
        next.last_epoch = names_epoch ? next.epoch : -1;
        int32_t epoch = next.epoch + 1;
        enum txn_losses losses = names_epoch ? TXN_LOSSES_NONE : t->losses;
        if (losses == TXN_LOSSES_ONE) epoch += TXN_EPOCH_GAP;
        if (next.state != TXN_DEAD && losses != TXN_LOSSES_SEVERAL && epoch <= e->epoch_max) {
            next.epoch = (int16_t)epoch;
        } else {
            if (!take_producer_id(e, out)) return;
            replace_producer_id(&next, e->unused_producer_id);
        }
    }
    next.state = TXN_EMPTY;
    next.timeout_ms = e->timeout_ms;
    next.start_wall_ms = -1;
    plan(t, e, &next);
    respond(out, TXN_RESPOND_WHEN_STORED, &next);
}

/* Partitions that are added before the write starts share it. */
static void on_add(struct transaction *t, const struct txn_event *e, struct txn_effects *out)
{
    if (t->write != TXN_WRITE_NONE && t->next.state != TXN_ONGOING) return;

    struct txn_metadata next = after_markers(&t->current);
    int16_t error = check_producer(&next, e);
    if (error != KAFKA_NONE) {
        respond_error(out, error);
        return;
    }
    if (txn_is_prepared(&t->current)) return;
    bool is_added = next.state == TXN_ONGOING && txn_partitions_has_all(&t->partitions, e->topics);
    if (is_added || (e->kind == TXN_VERIFY && t->write == TXN_WRITE_NONE)) {
        respond(out, TXN_RESPOND, &next);
        return;
    }
    if (e->kind == TXN_VERIFY || t->write == TXN_WRITE_STARTED) return;

    if (next.state != TXN_ONGOING) next.start_wall_ms = e->wall_ms;
    next.state = TXN_ONGOING;
    next.version = e->version;
    next.last_epoch = -1;
    if (t->write == TXN_WRITE_NONE) plan(t, e, &next);
    txn_partitions_add(&t->partitions, e->topics);
    respond(out, TXN_RESPOND_WHEN_STORED, &next);
}

/* In version 2 the epoch identifies the transaction. Before it, a delayed request for the previous
 * transaction cannot be told from one for an open transaction. */
static bool is_repeated_end(const struct txn_metadata *m, const struct txn_event *e)
{
    if (!is_complete(m)) return false;
    if (e->version < TXN_VERSION_EPOCH_BUMP) return check_producer(m, e) == KAFKA_NONE;
    return m->version >= TXN_VERSION_EPOCH_BUMP && has_previous_epoch(m, e);
}

static void on_end(struct transaction *t, const struct txn_event *e, struct txn_effects *out)
{
    if (t->write != TXN_WRITE_NONE || t->is_cancelled) return;

    struct txn_metadata m = after_markers(&t->current);
    int16_t error = check_producer(&m, e);
    /* A producer of version 2 cannot know whether a failed write has begun the transaction. */
    bool may_be_empty = e->version >= TXN_VERSION_EPOCH_BUMP && !e->is_commit;
    if (CANARY(txn_no_fence) && error == KAFKA_PRODUCER_FENCED && !is_complete(&m)) {
        respond(out, TXN_RESPOND, &m);
    } else if (is_repeated_end(&m, e)) {
        if (e->is_commit == (m.state == TXN_COMPLETE_COMMIT)) {
            respond(out, TXN_RESPOND, &m);
        } else {
            respond_error(out, KAFKA_INVALID_TXN_STATE);
        }
    } else if (error != KAFKA_NONE) {
        respond_error(out, error);
    } else if (m.state != TXN_ONGOING && !may_be_empty) {
        respond_error(out, KAFKA_INVALID_TXN_STATE);
    } else if (!txn_is_prepared(&t->current) && plan_end(t, e, e->is_commit, e->version, out)) {
        respond(out, TXN_RESPOND_WHEN_STORED, &t->next);
    }
}

/* ---- Other events ---- */

static void maybe_complete(struct transaction *t, const struct txn_event *e)
{
    CHECK(txn_is_prepared(&t->current));
    if (t->partitions.all != NULL) return;

    t->current = after_markers(&t->current);
    t->is_unstored = true;
    t->due_ms = e->now_ms + COMPLETE_DELAY_MS;
}

/* The timestamp may be from another host's clock, so the result is limited to the period. */
static uint64_t time_left_ms(const struct txn_event *e, int64_t since_wall_ms, uint64_t period_ms)
{
    int64_t wall_ms = e->wall_ms - e->doubted_ms;
    if (e->kind != TXN_LOADED || since_wall_ms >= wall_ms) return period_ms;

    uint64_t passed_ms = (uint64_t)wall_ms - (uint64_t)since_wall_ms;
    return passed_ms < period_ms ? period_ms - passed_ms : 0;
}

static void enter_state(struct transaction *t, const struct txn_event *e, struct txn_effects *out)
{
    const struct txn_metadata *m = &t->current;
    t->due_ms = TXN_NEVER;
    t->is_cancelled = false;
    if (txn_is_prepared(m)) {
        if (CANARY(txn_no_resend) && e->kind == TXN_LOADED) txn_partitions_close(&t->partitions);
        if (CANARY(txn_skip_marker) && HASH_COUNT(t->partitions.all) > 1)
            txn_partitions_remove(&t->partitions, t->partitions.all);
        out->sends_markers = t->partitions.all != NULL;
        maybe_complete(t, e);
    } else if (m->state == TXN_ONGOING) {
        if (CANARY(txn_no_timeout)) return;
        t->due_ms = e->now_ms + time_left_ms(e, m->start_wall_ms, (uint64_t)m->timeout_ms);
    } else if (m->state != TXN_DEAD) {
        t->due_ms = e->now_ms + time_left_ms(e, m->update_wall_ms, e->id_expiry_ms);
    }
}

static void on_stored(struct transaction *t, const struct txn_event *e, struct txn_effects *out)
{
    CHECK(t->write == TXN_WRITE_STARTED);

    t->write = TXN_WRITE_NONE;
    txn_partitions_resolve(&t->partitions, !e->has_failed);
    if (e->has_failed) return;

    bool keeps_timeout = t->current.state == TXN_ONGOING && t->next.state == TXN_ONGOING;
    t->current = t->next;
    t->is_unstored = false;
    if (is_new_instance(&t->current)) t->losses = TXN_LOSSES_NONE;
    if (!keeps_timeout) enter_state(t, e, out);
}

static void on_tick(struct transaction *t, const struct txn_event *e, struct txn_effects *out)
{
    if (e->now_ms < transaction_deadline(t)) return;

    t->due_ms = e->now_ms + RETRY_MS;
    if (t->current.state == TXN_ONGOING) {
        plan_fence(t, e, out);
    } else {
        plan(t, e, t->is_unstored ? &t->current : &ABSENT);
    }
}

uint64_t transaction_deadline(const struct transaction *t)
{
    return t->write == TXN_WRITE_NONE ? t->due_ms : TXN_NEVER;
}

void transaction_step(struct transaction *t, const struct txn_event *e, struct txn_effects *out)
{
    transaction_check(t);

    *out = (struct txn_effects){.verdict = TXN_HOLD, .producer_id = -1, .epoch = -1};
    switch (e->kind) {
    case TXN_INIT: on_init(t, e, out); break;
    case TXN_ADD:
    case TXN_VERIFY: on_add(t, e, out); break;
    case TXN_END: on_end(t, e, out); break;
    case TXN_LOADED: enter_state(t, e, out); break;
    case TXN_STORED: on_stored(t, e, out); break;
    case TXN_MARKED:
        txn_partitions_remove(&t->partitions, e->partition);
        maybe_complete(t, e);
        break;
    case TXN_CANCEL:
        t->is_cancelled = true;
        t->due_ms = e->now_ms;
        break;
    case TXN_TICK: on_tick(t, e, out); break;
    }
    transaction_check(t);
}
