#include "tests/sim/mistakes/writer.h"

#include "common/base/check.h"
#include "common/base/zeroed.h"
#include "proto/msg/data/init_producer_id.h"
#include "proto/msg/data/produce.h"
#include "proto/msg/transactions/end_txn.h"
#include "tests/sim/clients/group_requests.h"
#include "tests/sim/clients/txn_requests.h"
#include "tests/sim/ledger/ledger.h"

#define PAUSE_MAX_MS 200
#define RETRY_MS 150
#define REQUEST_TIMEOUT_MS 1500
#define TXN_BATCHES_MAX 4

enum step { STEP_FIND, STEP_INIT, STEP_WRITE, STEP_END };

struct writer_client {
    struct client c; /* First. */
    bool is_transactional;
    enum step step;
    bool is_waiting;
    uint64_t next_ms;
    uint32_t rounds;
    struct ledger_log *log; /* Of the batch in flight. */
    struct writer batch;
    /* The transaction, in version 2: each has its own epoch, and its sequences begin at 0. */
    struct txn_sender sender;
    uint32_t coordinator;
    bool will_commit;
    bool may_be_open; /* Also one that an earlier instance has left. */
    uint32_t batches_left;
    uint32_t written_count;
    struct {
        struct ledger_log *log;
        uint64_t first_id;
        int32_t count;
    } written[TXN_BATCHES_MAX];
};

static struct writer_client *writer_client_of(struct client *c)
{
    return (struct writer_client *)c;
}

/* ---- Batches. ---- */

static void build(struct writer_client *w, struct batch_spec spec, bool is_keyed)
{
    uint8_t keys[HISTORY_BATCH_RECORDS_MAX];
    uint8_t values[HISTORY_BATCH_RECORDS_MAX][256];
    struct record_spec records[HISTORY_BATCH_RECORDS_MAX];
    struct record_header headers[HISTORY_BATCH_RECORDS_MAX];
    uint64_t first_id = ledger_next_id(w->c.cluster);
    ledger_produced(w->log, first_id, (uint32_t)spec.record_count);
    if (w->is_transactional && !w->will_commit)
        ledger_will_abort(w->log, first_id, (uint32_t)spec.record_count);

    for (int32_t i = 0; i < spec.record_count; i++) {
        uint64_t id = first_id + (uint64_t)i;
        struct slice value = slice_of(values[i], history_value(id, values[i]));
        keys[i] = history_key(id);
        headers[i] = (struct record_header){.key = slice_of_text("id"), .value = value};
        records[i] = (struct record_spec){.value = value, .timestamp_ms = env_wall_ms(w->c.env)};
        if (is_keyed) records[i].key = slice_of(&keys[i], 1);
        if (!is_keyed || id % 4 != 3) continue;

        records[i].value = (struct slice){0};
        records[i].headers = &headers[i];
        records[i].header_count = 1;
    }
    spec.records = records;
    writer_reset(&w->batch);
    kafka_batch_build(&spec, &w->batch);
    CHECK(writer_ok(&w->batch));
}

static struct batch_spec draw_spec(struct writer_client *w)
{
    int32_t count = (int32_t)prng_range(&w->c.prng, 1, HISTORY_BATCH_RECORDS_MAX);
    struct batch_spec spec = {.partition_leader_epoch = -1,
                              .producer_id = -1,
                              .producer_epoch = -1,
                              .base_sequence = -1,
                              .record_count = count};
    if (!w->is_transactional) return spec;

    spec.attributes = BATCH_TRANSACTIONAL;
    spec.producer_id = w->sender.producer_id;
    spec.producer_epoch = w->sender.epoch;
    spec.base_sequence = 0;
    for (uint32_t i = 0; i < w->written_count; i++) {
        if (w->written[i].log == w->log) spec.base_sequence += w->written[i].count;
    }
    w->may_be_open = true;
    w->written[w->written_count].log = w->log;
    w->written[w->written_count].first_id = ledger_next_id(w->c.cluster);
    w->written[w->written_count++].count = count;
    return spec;
}

/* Returns NULL if no partition has a leader. */
static const struct client_topic *choose_partition(struct writer_client *w, int32_t *number)
{
    struct client *c = &w->c;
    uint32_t place_count = c->topic_count * CLUSTER_PARTITIONS_MAX;
    for (uint32_t i = 0; i < place_count; i++) {
        uint32_t place = c->is_slow ? w->rounds++ % place_count
                                    : (uint32_t)prng_range(&c->prng, 0, place_count - 1);
        const struct client_topic *t = &c->topics[place / CLUSTER_PARTITIONS_MAX];
        uint32_t at = place % CLUSTER_PARTITIONS_MAX;
        *number = (int32_t)at;
        if (t->name[0] == 't' && at < t->partition_count && t->partitions[at].leader >= 1) return t;
    }
    return NULL;
}

static bool send_batch(struct writer_client *w)
{
    struct client *c = &w->c;
    int32_t number = 0;
    const struct client_topic *t = choose_partition(w, &number);
    if (t == NULL) return false;

    w->log = ledger_log(c->cluster, t->id, t->name, number);
    build(w, draw_spec(w), cluster_compacts(c->cluster, t->name));
    struct produce_request_partition partition = {
        .index = number, .records = {.data = w->batch.base, .size_bytes = (uint32_t)w->batch.size}};
    struct produce_request_topic topic = {.topic_id = t->id, .partition_data = {&partition, 1}};
    struct produce_request q = {
        .acks = -1, .timeout_ms = REQUEST_TIMEOUT_MS, .topic_data = {&topic, 1}};
    if (w->is_transactional) q.transactional_id = slice_of_text(w->sender.name);
    return client_send(c, (uint32_t)t->partitions[number].leader - 1, KAFKA_API_PRODUCE, &q, NULL,
                       true);
}

/* ---- Responses. ---- */

static void begin_transaction(struct writer_client *w, int64_t producer_id, int16_t epoch)
{
    w->sender.producer_id = producer_id;
    w->sender.epoch = epoch;
    w->will_commit = prng_chance(&w->c.prng, 2, 3);
    w->batches_left = (uint32_t)prng_range(&w->c.prng, 1, TXN_BATCHES_MAX);
    w->written_count = 0;
    w->may_be_open = false;
    w->step = STEP_WRITE;
}

static bool on_produced(struct writer_client *w, const struct produce_response *m)
{
    const struct produce_response_topic *topic = m->responses.items;
    const struct produce_response_partition *p = topic->partition_responses.items;
    if (p->error_code != KAFKA_NONE) return false;

    ledger_acked(w->log, writer_slice(&w->batch), p->base_offset);
    if (w->is_transactional && --w->batches_left == 0) w->step = STEP_END;
    return true;
}

static bool on_message(struct writer_client *w, int16_t api, const void *message)
{
    if (api == KAFKA_API_PRODUCE) return on_produced(w, message);
    if (api == KAFKA_API_FIND_COORDINATOR) {
        w->step = STEP_INIT;
        return group_parse_coordinator(&w->c, message, &w->coordinator) == KAFKA_NONE;
    }
    if (txn_parse_error(api, message) != KAFKA_NONE) return false;

    if (api == KAFKA_API_INIT_PRODUCER_ID) {
        const struct init_producer_id_response *m = message;
        begin_transaction(w, m->producer_id, m->producer_epoch);
    } else {
        const struct end_txn_response *m = message;
        begin_transaction(w, m->producer_id, m->producer_epoch);
    }
    return true;
}

/* A transactional one starts again, as a new instance does. */
static void give_up(struct writer_client *w)
{
    w->step = w->is_transactional ? STEP_FIND : STEP_WRITE;
    w->sender.producer_id = w->sender.epoch = -1;
    w->next_ms = env_now_ms(w->c.env) + RETRY_MS;
    w->c.topic_count = 0;
    client_refresh_metadata(&w->c);
}

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    struct writer_client *w = writer_client_of(c);
    (void)broker, (void)context;
    w->is_waiting = false;
    w->next_ms = env_now_ms(c->env) + prng_range(&c->prng, 1, PAUSE_MAX_MS);
    if (message == NULL || !on_message(w, api, message)) give_up(w);
}

/* ---- The turn. ---- */

static bool send_end(struct writer_client *w)
{
    for (uint32_t i = 0; i < w->written_count && w->will_commit; i++)
        ledger_commit_requested(w->c.cluster, w->written[i].first_id);
    return txn_send_end(&w->sender, w->coordinator, w->will_commit);
}

static bool send_next(struct writer_client *w)
{
    uint32_t timeout_ms = w->c.cluster->options.broker.transactions.timeout_max_ms;
    switch (w->step) {
    case STEP_FIND: return group_send_coordinator(&w->c, COORDINATOR_TRANSACTION, w->sender.name);
    case STEP_INIT: return txn_send_init(&w->sender, w->coordinator, timeout_ms);
    case STEP_WRITE: return send_batch(w);
    case STEP_END: return send_end(w);
    }
    UNREACHABLE();
}

static uint64_t turn(struct client *c)
{
    struct writer_client *w = writer_client_of(c);
    if (w->is_waiting || (c->is_quiet && !w->may_be_open)) return ENV_NEVER;
    if (env_now_ms(c->env) < w->next_ms) return w->next_ms;

    w->is_waiting = send_next(w);
    if (w->is_waiting) return ENV_NEVER;
    give_up(w);
    return w->next_ms;
}

static void close_writer(struct client *c)
{
    writer_close(&writer_client_of(c)->batch);
    free(writer_client_of(c));
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_writer};

struct client *writer_open(struct cluster *cluster, uint32_t number, bool is_transactional)
{
    struct writer_client *w = zeroed(sizeof *w);
    w->c.kind = &kind;
    w->is_transactional = is_transactional;
    w->step = is_transactional ? STEP_FIND : STEP_WRITE;
    w->batch = writer_with(64 * 1024);
    w->sender = (struct txn_sender){.c = &w->c, .producer_id = -1, .epoch = -1};
    (void)snprintf(w->sender.name, sizeof w->sender.name, "w%u", number);
    char name[32];
    (void)snprintf(name, sizeof name, "writer-%u", number + 1);
    client_open(&w->c, cluster, NULL, name, 14400 + number);
    w->c.request_timeout_ms = REQUEST_TIMEOUT_MS + 500;
    txn_draw_versions(&w->c, 2);
    client_require_version(&w->c, KAFKA_API_PRODUCE, 13);
    return &w->c;
}
