/* DescribeTransactions and ListTransactions (KIP-664). They show only committed state. */
#include "broker/coordinator/confirmation.h"
#include "broker/coordinator/requests.h"
#include "broker/transactions/entries.h"
#include "broker/transactions/outcomes.h"
#include "broker/transactions/requests.h"
#include "common/base/zeroed.h"
#include "common/text/pattern.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/admin/describe_transactions.h"
#include "proto/msg/admin/list_transactions.h"

/* ---- DescribeTransactions. The functions return false if the arena is full. ---- */

static bool describe_one(struct transactions *ts, const struct coordinator_request *req,
                         struct slice id, struct describe_transactions_response_state *out)
{
    kafka_defaults(&schema_describe_transactions_response_state, out);
    out->transactional_id = id;
    struct txn_coordinator *c = txn_request_coordinator(ts, req, id, &out->error_code);
    if (c == NULL && (req->partition_count > 0 || id.size == 0)) return true;
    struct txn_entry *e = c != NULL ? txn_entry_find(c, id) : NULL;
    if (e == NULL || e->core.current.state == TXN_DEAD) {
        out->error_code = KAFKA_TRANSACTIONAL_ID_NOT_FOUND;
        return true;
    }

    const struct txn_metadata *m = &e->core.current;
    out->transaction_state = slice_of_text(txn_state_name(m->state));
    out->transaction_timeout_ms = m->timeout_ms;
    out->transaction_start_time_ms = m->start_wall_ms;
    out->producer_id = m->producer_id;
    out->producer_epoch = m->epoch;
    struct txn_topic_array list;
    if (!txn_partitions_list(&e->core.partitions, false, &ts->base.arena, &list)) return false;
    const struct txn_topic *from = list.items;
    struct describe_transactions_response_topic *to =
        arena_take(&ts->base.arena, (size_t)list.count, sizeof *to);
    if (to == NULL) return false;
    for (int32_t i = 0; i < list.count; i++)
        to[i] = (struct describe_transactions_response_topic){from[i].name, from[i].partitions};
    out->topics = (struct describe_transactions_response_topic_array){to, list.count};
    return true;
}

static bool describe_all(struct transactions *ts, const struct coordinator_request *req,
                         struct describe_transactions_response_state_array *out)
{
    struct describe_transactions_request q;
    if (!coordinator_request_decode(&ts->base, req, &q)) return false;
    const struct slice *ids = q.transactional_ids.items;
    struct describe_transactions_response_state *states =
        arena_take(&ts->base.arena, (size_t)q.transactional_ids.count, sizeof *states);
    if (states == NULL) return false;

    *out = (struct describe_transactions_response_state_array){states, 0};
    for (int32_t i = 0; i < q.transactional_ids.count; i++) {
        if (!coordinator_request_owns(&ts->base, req, ids[i])) continue;
        if (!describe_one(ts, req, ids[i], &states[out->count++])) return false;
    }
    return true;
}

void txn_request_describe(struct transactions *ts, struct coordinator_request *req)
{
    struct describe_transactions_response response = {0};
    if (describe_all(ts, req, &response.transaction_states))
        coordinator_response_prepare(&ts->base, req, &response);
    coordinator_request_finish(&ts->base, req);
}

/* ---- ListTransactions ---- */

struct filter {
    uint32_t states;               /* One bit per enum txn_state. */
    struct i64_array producer_ids; /* Sorted. Empty: all. */
    int64_t started_before_ms;
    struct pattern *pattern; /* NULL: all. */
};

static int compare_names(const void *a, const void *b)
{
    return slice_compare(*(const struct slice *)a, *(const struct slice *)b);
}

static int compare_ids(const void *a, const void *b)
{
    int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
    return (x > y) - (x < y);
}

static uint32_t state_bit(struct slice name)
{
    for (enum txn_state state = TXN_EMPTY; state < TXN_STATE_COUNT; state++) {
        if (slice_equal(name, slice_of_text(txn_state_name(state)))) return 1u << state;
    }
    return 0;
}

/* Leaves only the unknown names in the array, without duplicates. */
static uint32_t take_states(struct slice_array *filters)
{
    if (filters->count == 0) return UINT32_MAX;

    struct slice *names = filters->items;
    qsort(names, (size_t)filters->count, sizeof *names, compare_names);
    uint32_t states = 0;
    int32_t kept = 0;
    for (int32_t i = 0; i < filters->count; i++) {
        uint32_t bit = state_bit(names[i]);
        states |= bit;
        if (bit == 0 && (kept == 0 || !slice_equal(names[kept - 1], names[i])))
            names[kept++] = names[i];
    }
    filters->count = kept;
    return states;
}

static bool matches(const struct filter *f, const struct txn_entry *e)
{
    const struct txn_metadata *m = &e->core.current;
    if (m->state == TXN_DEAD || (f->states & (1u << m->state)) == 0) return false;
    if (m->start_wall_ms >= f->started_before_ms) return false;
    if (f->pattern != NULL && !pattern_matches(f->pattern, e->id.data, e->id.size)) return false;
    return f->producer_ids.count == 0 ||
           bsearch(&m->producer_id, f->producer_ids.items, (size_t)f->producer_ids.count,
                   sizeof(int64_t), compare_ids) != NULL;
}

/* The caller frees out->items. */
static int16_t list_matching(const struct transactions *ts, const struct filter *f,
                             struct list_transactions_response_state_array *out)
{
    const struct txn_coordinator *first = (const void *)ts->base.table, *c;
    size_t count = 0;
    for (c = first; c != NULL; c = c->base.hh.next) {
        if (c->base.state != COORDINATOR_ACTIVE) return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        count += HASH_COUNT(c->entries);
    }
    struct list_transactions_response_state *states = zeroed((count + 1) * sizeof *states);
    *out = (struct list_transactions_response_state_array){states, 0};
    for (c = first; c != NULL; c = c->base.hh.next) {
        for (const struct txn_entry *e = c->entries; e != NULL; e = e->hh.next) {
            if (!matches(f, e)) continue;
            const struct txn_metadata *m = &e->core.current;
            states[out->count++] = (struct list_transactions_response_state){
                .transactional_id = e->id,
                .producer_id = m->producer_id,
                .transaction_state = slice_of_text(txn_state_name(m->state))};
        }
    }
    return KAFKA_NONE;
}

static void answer_leader(struct transactions *ts, struct coordinator_request *req,
                          const struct list_transactions_request *q)
{
    struct list_transactions_response_state state;
    struct list_transactions_response response = {
        .transaction_states = {&state, outcomes_find(ts, req, q, &state)}};
    for (const struct coordinator *c = ts->base.table; c != NULL; c = c->hh.next) {
        if (c->state != COORDINATOR_ACTIVE && response.transaction_states.count == 0)
            response.error_code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    coordinator_respond_confirmed(&ts->base, req, &response);
}

void txn_request_list(struct transactions *ts, struct coordinator_request *req)
{
    struct list_transactions_request q;
    if (!coordinator_request_decode(&ts->base, req, &q)) {
        coordinator_request_finish(&ts->base, req);
        return;
    }
    if (!uuid_is_zero(q.open_topic_id) && q.producer_id_filters.count == 1) {
        answer_leader(ts, req, &q);
        return;
    }
    struct filter f = {.states = take_states(&q.state_filters),
                       .producer_ids = q.producer_id_filters,
                       .started_before_ms = INT64_MAX};
    if (q.duration_filter >= 0) f.started_before_ms = env_wall_ms(ts->base.env) - q.duration_filter;
    if (f.producer_ids.count > 0)
        qsort(f.producer_ids.items, (size_t)f.producer_ids.count, sizeof(int64_t), compare_ids);
    struct slice expression = q.transactional_id_pattern;
    if (expression.size > 0) f.pattern = pattern_new(expression.data, expression.size, NULL, 0);

    struct list_transactions_response response = {.error_code = KAFKA_INVALID_REGULAR_EXPRESSION};
    if (expression.size == 0 || f.pattern != NULL) {
        response.unknown_state_filters = q.state_filters;
        response.error_code = list_matching(ts, &f, &response.transaction_states);
    }
    coordinator_respond(&ts->base, req, &response);
    free(response.transaction_states.items);
    pattern_free(f.pattern);
}
