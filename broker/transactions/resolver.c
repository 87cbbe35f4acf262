#include "broker/transactions/resolver.h"

#include "broker/partition/write/in_doubt.h"
#include "broker/partition/write/produce.h"
#include "common/base/backoff.h"
#include "common/base/zeroed.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/admin/list_transactions.h"

#define ROUND_PAUSE_MIN_MS 20
#define ROUND_PAUSE_MAX_MS 1000
#define UNCLAIMED_MS 5000 /* A new coordinator may have its image later than this broker. */

struct resolver_call {
    struct broker_call call;
    struct transactions *host;
    struct doubt *doubt;
    uint32_t round_count;
    uint64_t unclaimed_ms; /* Since then, all brokers have responded, and none has the producer. */
    /* Of this round. */
    int32_t broker_id; /* The last one that was asked; -1: none. */
    bool is_awaited;   /* It has not responded. */
    bool is_partial;   /* A broker could not answer. */
    bool is_ended;     /* A coordinator has the producer, but not this transaction. */
    bool is_claimed;   /* A coordinator may still end it. */
    LIST_ENTRY(resolver_call) link;
};

static void free_call(struct resolver_call *c)
{
    call_end(&c->call);
    in_doubt_free(c->doubt);
    LIST_REMOVE(c, link);
    free(c);
}

static void continue_after(struct resolver_call *c, uint64_t delay_ms)
{
    call_end(&c->call);
    call_start_after(c->host->calls, &c->call, c->call.ops, (uint32_t)delay_ms);
}

/* Returns the running broker with the lowest ID above `after`, or META_NOBODY. */
static int32_t next_broker(const struct meta_image *image, int32_t after)
{
    int32_t next = META_NOBODY;
    for (const struct meta_broker *b = image->brokers; b != NULL; b = b->hh.next) {
        if (!b->fenced && b->id > after && (next == META_NOBODY || b->id < next)) next = b->id;
    }
    return next;
}

static bool have_coordinators_leaders(const struct meta_image *image)
{
    const struct meta_topic *topic = meta_topic_by_name(image, slice_of_text(TRANSACTIONS_TOPIC));
    for (uint32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
        if (topic->partitions[i].leader == META_NOBODY) return false;
    }
    return true;
}

static void end_round(struct resolver_call *c)
{
    uint64_t now_ms = env_now_ms(c->host->base.env);
    bool may_be_known = c->is_claimed || c->is_partial;
    if (may_be_known || !have_coordinators_leaders(c->host->image)) c->unclaimed_ms = now_ms;
    bool is_unknown = !may_be_known && (c->is_ended || now_ms - c->unclaimed_ms >= UNCLAIMED_MS);
    struct doubt *d = c->doubt;
    if (in_doubt_has_records(d)) {
        if (is_unknown) in_doubt_set_hanging(d);
    } else if (is_unknown || (d->is_restored && d->state != DOUBT_ONGOING)) {
        produce_end_in_doubt(d, false, d->producer_epoch); /* The outcome affects no record. */
    }
    c->broker_id = -1;
    c->is_partial = c->is_ended = c->is_claimed = false;
    continue_after(c, backoff_ms(ROUND_PAUSE_MIN_MS, ROUND_PAUSE_MAX_MS, c->round_count++));
}

static void attempt(struct broker_call *call)
{
    struct resolver_call *c = (struct resolver_call *)(void *)call;
    struct doubt *d = c->doubt;
    if (!in_doubt_is_open(d)) {
        free_call(c);
        return;
    }
    c->is_partial |= c->is_awaited;
    c->broker_id = next_broker(c->host->image, c->broker_id);
    c->is_awaited = c->broker_id != META_NOBODY;
    if (!c->is_awaited) {
        end_round(c);
        return;
    }
    struct list_transactions_request request;
    kafka_defaults(&schema_list_transactions_request, &request);
    request.producer_id_filters = (struct i64_array){&d->producer_id, 1};
    request.open_epoch = d->producer_epoch;
    request.open_topic_id = d->partition->key.topic_id;
    request.open_partition = d->partition->key.partition;
    request.open_leader_epoch = d->first_leader_epoch;
    if (!d->is_restored) request.open_offset = d->first_offset;
    call_send(call, c->broker_id, &request);
}

static bool has_state(const struct list_transactions_response_state *a, enum txn_state state)
{
    return slice_equal(a->transaction_state, slice_of_text(txn_state_name(state)));
}

/* A coordinator of an earlier release tells only the state of the producer's last transaction. At a
 * restore it aborts an ongoing one, and expects the leader to abort the open records. Otherwise the
 * leader takes them for those of the current transaction, as in that release. */
static void on_plain_answer(struct resolver_call *c,
                            const struct list_transactions_response_state *a)
{
    struct doubt *d = c->doubt;
    bool is_prepared = has_state(a, TXN_PREPARE_ABORT) || has_state(a, TXN_PREPARE_COMMIT);
    bool is_ongoing = has_state(a, TXN_ONGOING);
    if (!d->is_restored && d->state == DOUBT_ASKING && (is_ongoing || is_prepared))
        d->state = DOUBT_ONGOING;
    if (d->is_restored && d->state == DOUBT_ASKING && has_state(a, TXN_PREPARE_ABORT)) {
        produce_end_in_doubt(d, false, d->producer_epoch);
        c->is_claimed = true;
    } else if (is_ongoing || (is_prepared && d->state == DOUBT_ONGOING)) {
        c->is_claimed = true;
    } else {
        c->is_ended = true;
    }
}

static void on_answer(struct resolver_call *c, const struct list_transactions_response_state *a)
{
    struct doubt *d = c->doubt;
    switch (a->answer) {
    case TXN_ANSWER_COMMITTED:
    case TXN_ANSWER_ABORTED:
        produce_end_in_doubt(d, a->answer == TXN_ANSWER_COMMITTED, a->marker_epoch);
        break;
    case TXN_ANSWER_ONGOING: d->state = DOUBT_ONGOING; break;
    case TXN_ANSWER_UNKNOWN: c->is_ended = true; return;
    case TXN_ANSWER_PREPARED:
        if (d->state == DOUBT_ONGOING) break;
        c->is_ended = true; /* Its marker is refused. */
        return;
    case TXN_ANSWER_NONE: on_plain_answer(c, a); return;
    default: break;
    }
    c->is_claimed = true;
}

static void on_response(struct broker_call *call, const void *message)
{
    struct resolver_call *c = (struct resolver_call *)(void *)call;
    const struct list_transactions_response *response = message;
    c->is_awaited = false;
    c->is_partial |= response->error_code != KAFKA_NONE;
    for (int32_t i = 0; i < response->transaction_states.count && in_doubt_is_open(c->doubt); i++)
        on_answer(c, &response->transaction_states.items[i]);
    continue_after(c, 0);
}

void resolver_turn(struct transactions *ts)
{
    static const struct call_ops ops = {.api_key = KAFKA_API_LIST_TRANSACTIONS,
                                        .version = 2,
                                        .attempt = attempt,
                                        .on_response = on_response};
    struct doubt *d;
    while ((d = in_doubt_next(ts->partitions)) != NULL) {
        struct resolver_call *c = zeroed(sizeof *c);
        c->host = ts;
        c->doubt = d;
        c->broker_id = -1;
        c->unclaimed_ms = env_now_ms(ts->base.env);
        LIST_INSERT_HEAD(&ts->resolvers, c, link);
        call_start(ts->calls, &c->call, &ops);
    }
}

void resolver_close(struct transactions *ts)
{
    struct doubt *d;
    while ((d = in_doubt_next(ts->partitions)) != NULL) in_doubt_free(d);
    for (struct resolver_call *c = LIST_FIRST(&ts->resolvers), *next; c != NULL; c = next) {
        next = LIST_NEXT(c, link);
        free_call(c);
    }
}
