/* A transactional producer of transaction version 1 or 2.
 *
 *      INIT -> BEGIN -> (ADD -> WRITE)... -> [ADD_OFFSETS -> OFFSET] -> END -> BEGIN or INIT
 *
 * Version 2 omits ADD and ADD_OFFSETS. Version 1 cannot tell a late request from one of the next
 * transaction (KIP-890), so such a producer raises its epoch after a transaction in which a request
 * got no response. Version 2 needs no such care, and sends late copies of its requests. */
#include <stdlib.h>
#include <string.h>

#include "common/base/check.h"
#include "proto/msg/data/init_producer_id.h"
#include "proto/msg/transactions/end_txn.h"
#include "tests/sim/clients/group_requests.h"
#include "tests/sim/clients/txn_errors.h"
#include "tests/sim/clients/txn_writes.h"
#include "tests/sim/ledger/ledger.h"

#define RETRY_MS 100
#define DELIVERY_MS 8000
#define STANDBY_MAX_MS 20000
#define IDLE_MAX_MS 10000
#define SINCE_REINIT 3     /* Of InitProducerId (KIP-360). */
#define SINCE_TOPIC_IDS 13 /* Of Produce. */
#define NO_BROKER UINT32_MAX

enum step { INIT, BEGIN, ADD, WRITE, ADD_OFFSETS, OFFSET, END };

enum ending {
    ENDING_COMMIT,
    ENDING_ABORT,
    ENDING_ABORT_IN_FLIGHT, /* Aborts without waiting for its last writes. */
    ENDING_HANG,            /* Commits at about its timeout, or later. */
    ENDING_CRASH,           /* A new instance starts. */
};

struct txn_producer {
    struct client c; /* First. */
    struct txn_history *txns;
    struct txn_sender who;
    struct txn_times times;
    uint32_t version;
    uint32_t pause_ms;
    bool is_standby; /* The second instance with its transactional ID. */

    enum step step;
    uint64_t step_us;         /* When the step began. */
    uint64_t next_ms;         /* It sends nothing before. */
    bool is_waiting;          /* For a response other than to Produce. */
    uint64_t sent_us;         /* When that request was sent. */
    uint64_t initialized_us;  /* When InitProducerId last succeeded. */
    uint32_t coordinators[2]; /* By enum coordinator_key_type. */
    bool needs_epoch;         /* A request of this epoch may still arrive, or has failed. */
    bool was_refused;         /* This epoch has had an error that cannot be retried. */

    uint32_t txn;      /* Its number in the history. */
    uint64_t first_id; /* None of its records has a lower ID. */
    enum ending ending;
    bool has_offset;
    bool may_reopen;      /* A late AddPartitionsToTxn may begin it again after its end. */
    uint32_t rounds_left; /* Of ADD and WRITE, after the current one. */
    uint32_t target_count;
    struct txn_target targets[TXN_TARGETS_MAX];
    struct txn_writes writes;
};

static struct txn_producer *producer_of(struct client *c)
{
    return (struct txn_producer *)c;
}

static uint64_t now_us(const struct txn_producer *p)
{
    return sim_now_us(p->c.cluster->sim);
}

/* Short times are as likely as long ones. */
static uint64_t draw_ms(struct txn_producer *p, uint64_t max_ms)
{
    uint64_t shift = prng_range(&p->c.prng, 0, 8);
    return prng_range(&p->c.prng, 0, max_ms >> shift);
}

/* ---- From step to step. ---- */

static void enter(struct txn_producer *p, enum step step, uint64_t pause_ms)
{
    p->step = step;
    p->step_us = now_us(p);
    p->next_ms = env_now_ms(p->c.env) + pause_ms;
}

static void restart(struct txn_producer *p, uint64_t pause_ms)
{
    txn_writes_abandon(&p->writes, &p->c);
    p->who.producer_id = -1;
    p->who.epoch = -1;
    p->was_refused = false;
    enter(p, INIT, pause_ms);
}

static void raise_epoch(struct txn_producer *p)
{
    uint64_t pause_ms = draw_ms(p, 1000); /* Late requests arrive before or after it. */
    if (client_version(&p->c, KAFKA_API_INIT_PRODUCER_ID) < SINCE_REINIT) {
        restart(p, pause_ms);
    } else {
        enter(p, INIT, pause_ms);
    }
}

static void abort_now(struct txn_producer *p)
{
    txn_writes_abandon(&p->writes, &p->c);
    p->needs_epoch = true;
    p->ending = ENDING_ABORT;
    enter(p, END, draw_ms(p, 50));
}

static void finish(struct txn_producer *p)
{
    uint32_t timeout_ms = p->times.timeout_ms;
    if (p->ending == ENDING_CRASH) {
        p->txns->counts.crashes++;
        restart(p, draw_ms(p, 2000));
    } else if (p->ending == ENDING_HANG) {
        enter(p, END, prng_range(&p->c.prng, timeout_ms * 3 / 4, timeout_ms * 3 / 2));
    } else {
        enter(p, END, draw_ms(p, 2 * p->pause_ms));
    }
}

static void draw_target(struct txn_producer *p)
{
    struct client *c = &p->c;
    if (c->topic_count == 0 || p->target_count == TXN_TARGETS_MAX) return;
    const struct client_topic *t = &c->topics[prng_range(&c->prng, 0, c->topic_count - 1)];
    if (t->partition_count == 0) return;
    if (t->name[0] == 'v' && client_version(c, KAFKA_API_PRODUCE) < SINCE_TOPIC_IDS) return;

    struct txn_target target = {.topic_id = t->id};
    memcpy(target.topic, t->name, sizeof target.topic);
    target.number = (int32_t)prng_range(&c->prng, 0, t->partition_count - 1);
    target.part = history_part(c->history, t->id, t->name, target.number);
    for (uint32_t i = 0; i < p->target_count; i++) {
        if (p->targets[i].part == target.part) return;
    }
    if (target.part < TXN_PARTS_MAX) p->targets[p->target_count++] = target;
}

static void begin_round(struct txn_producer *p, uint64_t pause_ms)
{
    struct prng *prng = &p->c.prng;
    draw_target(p);
    uint64_t count = prng_range(prng, 1, prng_chance(prng, 1, 6) ? TXN_WRITES_MAX : 3);
    for (uint64_t i = 0; i < count; i++)
        txn_writes_add(&p->writes, &p->c, &p->targets[prng_range(prng, 0, p->target_count - 1)],
                       p->txn);
    enter(p, p->version == 1 ? ADD : WRITE, pause_ms);
}

static void end_round(struct txn_producer *p)
{
    if (p->rounds_left > 0) {
        p->rounds_left--;
        begin_round(p, draw_ms(p, 2 * p->pause_ms));
    } else if (p->has_offset) {
        enter(p, p->version == 1 ? ADD_OFFSETS : OFFSET, 0);
    } else {
        finish(p);
    }
}

static enum ending draw_ending(struct txn_producer *p)
{
    static const uint8_t percent[] = {[ENDING_COMMIT] = 58,
                                      [ENDING_ABORT] = 18,
                                      [ENDING_ABORT_IN_FLIGHT] = 18,
                                      [ENDING_HANG] = 2,
                                      [ENDING_CRASH] = 4};
    uint64_t at = p->c.is_slow ? 0 : prng_range(&p->c.prng, 0, 99);
    enum ending ending = ENDING_COMMIT;
    while (at >= percent[ending]) at -= percent[ending++];
    return ending;
}

static void begin(struct txn_producer *p)
{
    struct prng *prng = &p->c.prng;
    p->target_count = 0;
    for (uint64_t i = prng_range(prng, 1, 2); i > 0; i--) draw_target(p);
    if (p->target_count == 0) {
        enter(p, BEGIN, RETRY_MS);
        return;
    }
    p->txn = txn_history_begin(p->txns, p->who.id);
    p->first_id = p->c.history->record_count;
    p->times.begin_us = now_us(p);
    p->ending = draw_ending(p);
    p->may_reopen = false;
    p->has_offset = prng_chance(prng, 1, 2);
    p->rounds_left = prng_chance(prng, 1, 4) ? (uint32_t)prng_range(prng, 1, 2) : 0;
    begin_round(p, 0);
}

static void pause_before_next(struct txn_producer *p)
{
    struct prng *prng = &p->c.prng;
    uint64_t expiry_ms = p->c.cluster->options.broker.transactions.id_expiry_ms;
    uint64_t pause_ms = prng_chance(prng, 1, 2) ? 0 : prng_range(prng, 0, 4 * p->pause_ms);
    if (expiry_ms <= IDLE_MAX_MS && prng_chance(prng, 1, 40))
        pause_ms = prng_range(prng, expiry_ms * 3 / 4, expiry_ms * 3 / 2);
    enter(p, BEGIN, p->c.is_slow ? 1000 : pause_ms);
}

/* ---- Requests. ---- */

static enum coordinator_key_type coordinator_type(const struct txn_producer *p)
{
    return p->step == OFFSET ? COORDINATOR_GROUP : COORDINATOR_TRANSACTION;
}

static bool wants_commit(const struct txn_producer *p)
{
    return p->ending == ENDING_COMMIT || p->ending == ENDING_HANG;
}

static void announce_commit(const struct txn_producer *p)
{
    const struct history *h = p->c.history;
    for (uint64_t id = p->first_id; id < h->record_count; id++) {
        const struct record_info *r = &h->records[id];
        if (r->txn == p->txn && r->place == 0) ledger_commit_requested(h->cluster, id);
    }
}

static bool send_end(struct txn_producer *p, uint32_t broker)
{
    struct txn_info *txn = txn_history_find(p->txns, p->txn);
    if (wants_commit(p) && !txn->wants_commit) {
        txn->wants_commit = true;
        announce_commit(p);
        txn->is_zombie = p->initialized_us < p->txns->ids[p->who.id].fenced_us;
        p->txns->counts.zombies += txn->is_zombie;
    }
    if (p->version == 2 && prng_chance(&p->c.prng, 1, 6)) {
        p->c.delay_ms = 1 + draw_ms(p, 2000);
        p->txns->counts.late_ends += txn_send_end(&p->who, broker, wants_commit(p));
        p->c.delay_ms = 0;
    }
    return txn_send_end(&p->who, broker, wants_commit(p));
}

static bool send_init(struct txn_producer *p, uint32_t broker)
{
    if (!txn_send_init(&p->who, broker, p->times.timeout_ms)) return false;

    p->txns->ids[p->who.id].init_us[p->c.number] = UINT64_MAX;
    return true;
}

static bool send_offset(struct txn_producer *p, uint32_t broker)
{
    txn_history_find(p->txns, p->txn)->has_offset = true;
    return txn_send_offset(&p->who, broker, p->txn);
}

static bool send_request(struct txn_producer *p)
{
    enum coordinator_key_type type = coordinator_type(p);
    uint32_t broker = p->coordinators[type];
    if (broker == NO_BROKER) {
        struct txn_offset_key key = txn_offset_key(p->c.cluster, p->who.id);
        return group_send_coordinator(&p->c, type, p->step == OFFSET ? key.group : p->who.name);
    }
    switch (p->step) {
    case INIT: return send_init(p, broker);
    case ADD: return txn_send_add_partitions(&p->who, broker, p->targets, p->target_count);
    case ADD_OFFSETS: return txn_send_add_offsets(&p->who, broker);
    case OFFSET: return send_offset(p, broker);
    case END: return send_end(p, broker);
    case BEGIN:
    case WRITE: break;
    }
    UNREACHABLE();
}

static bool is_at_last_write(const struct txn_producer *p)
{
    if (p->step == OFFSET) return p->coordinators[COORDINATOR_GROUP] != NO_BROKER;
    return p->step == WRITE && p->rounds_left == 0 && !p->has_offset;
}

/* The writes race with the abort: they are verified before or after it, and appended before or
 * after its markers. */
static void abort_in_flight(struct txn_producer *p)
{
    bool is_late = prng_chance(&p->c.prng, 1, 3);
    p->c.delay_ms = 1 + (is_late ? draw_ms(p, 2000) : 0);
    if (p->step == OFFSET) {
        (void)send_request(p);
    } else {
        if (!is_late) p->c.delay_ms = 0;
        (void)txn_writes_send(&p->writes, &p->who);
    }
    p->c.delay_ms = 0;
    p->txns->counts.late_writes += is_late;
    p->txns->counts.aborts_in_flight++;
    abort_now(p);
}

/* ---- Responses. ---- */

static void take_epoch(struct txn_producer *p, int64_t producer_id, int16_t epoch)
{
    CHECK(producer_id >= 0);
    CHECK(p->writes.count == 0);

    p->who.producer_id = producer_id;
    p->who.epoch = epoch;
    p->needs_epoch = false;
    p->was_refused = false;
    p->writes = (struct txn_writes){0};
}

static void on_initialized(struct txn_producer *p, const struct init_producer_id_response *m)
{
    struct txn_id_info *id = &p->txns->ids[p->who.id];
    if (p->who.producer_id >= 0) {
        p->txns->counts.reinits++;
    } else {
        p->times.init_us = p->sent_us;
        if (id->fenced_us < p->sent_us) id->fenced_us = p->sent_us;
    }
    p->initialized_us = now_us(p);
    p->times.active_us = p->step_us;
    take_epoch(p, m->producer_id, m->producer_epoch);
    pause_before_next(p);
}

static void on_ended(struct txn_producer *p, const struct end_txn_response *m)
{
    struct txn_counts *counts = &p->txns->counts;
    txn_history_ended(p->txns, p->txn, wants_commit(p), "the EndTxn response");
    if (wants_commit(p)) p->txns->ids[p->who.id].commit_us = now_us(p);
    p->times.active_us = p->times.begin_us;
    if (!p->may_reopen)
        txn_history_find(p->txns, p->txn)->marker_epoch =
            (int16_t)(p->who.epoch + (p->version == 2));
    if (p->version == 1) {
        ++*(wants_commit(p) ? &counts->commits_v1 : &counts->aborts_v1);
    } else {
        ++*(wants_commit(p) ? &counts->commits_v2 : &counts->aborts_v2);
        counts->epochs_exhausted += m->producer_id != p->who.producer_id;
        take_epoch(p, m->producer_id, m->producer_epoch);
    }
    if (p->needs_epoch || prng_chance(&p->c.prng, 1, 30)) {
        raise_epoch(p);
    } else {
        pause_before_next(p);
    }
}

static void on_success(struct txn_producer *p, const void *message)
{
    switch (p->step) {
    case INIT: on_initialized(p, message); return;
    case ADD: enter(p, WRITE, 0); return;
    case ADD_OFFSETS: enter(p, OFFSET, 0); return;
    case OFFSET: finish(p); return;
    case END: on_ended(p, message); return;
    case BEGIN:
    case WRITE: UNREACHABLE();
    }
}

static bool may_have_restored_topic(const struct txn_producer *p)
{
    const struct history *h = p->c.history;
    for (uint32_t i = 0; i < p->target_count; i++) {
        /* A restore also replaces a newer topic of the same name. */
        const char *name = h->topics[h->parts[p->targets[i].part].topic].name;
        for (uint32_t k = 0; k < h->topic_count; k++) {
            if (h->topics[k].was_restorable && strcmp(h->topics[k].name, name) == 0) return true;
        }
    }
    return false;
}

/* Like an application, it tries an abort, then a new epoch, and then starts a new instance. */
static void on_refused(struct txn_producer *p, int16_t api, uint32_t broker, int16_t error)
{
    struct prng *prng = &p->c.prng;
    p->times.may_be_cancelled = may_have_restored_topic(p);
    if (!p->was_refused) txn_errors_check(p->txns, &p->who, &p->times, api, broker, error);
    p->was_refused = true;
    if (p->step == INIT || prng_chance(prng, 1, 3)) {
        restart(p, prng_range(prng, 0, p->is_standby ? STANDBY_MAX_MS : 1000));
    } else if (p->step == END) {
        raise_epoch(p);
    } else {
        abort_now(p);
    }
}

static void on_coordinator_response(struct txn_producer *p, uint32_t broker, int16_t api,
                                    const void *message)
{
    struct txn_id_info *id = &p->txns->ids[p->who.id];
    int16_t error = message == NULL ? KAFKA_NETWORK_EXCEPTION : txn_parse_error(api, message);
    env_log(p->c.env, LOG_DEBUG, "%s of %s (%lld/%d, transaction %u, %s) on broker %u: %s",
            kafka_api_find(api)->name, p->who.name, (long long)p->who.producer_id, p->who.epoch,
            p->txn, wants_commit(p) ? "commit" : "abort", broker + 1, kafka_error_name(error));
    if (p->step == INIT) id->init_us[p->c.number] = now_us(p);
    if (p->step == INIT && message == NULL) id->lost_init_us = now_us(p);
    if (p->step == ADD && message == NULL) p->may_reopen = true;

    if (error == KAFKA_NONE) {
        on_success(p, message);
    } else if (kafka_error_is_retriable(error)) {
        if (error != KAFKA_CONCURRENT_TRANSACTIONS)
            p->coordinators[coordinator_type(p)] = NO_BROKER;
        p->next_ms = env_now_ms(p->c.env) + RETRY_MS;
    } else {
        on_refused(p, api, broker, error);
    }
}

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    struct txn_producer *p = producer_of(c);
    if (api == KAFKA_API_FIND_COORDINATOR) {
        uint32_t *found = &p->coordinators[coordinator_type(p)];
        p->is_waiting = false;
        if (message == NULL || group_parse_coordinator(c, message, found) != KAFKA_NONE)
            p->next_ms = env_now_ms(c->env) + RETRY_MS;
        return;
    }
    if (message == NULL) p->needs_epoch = true;
    if (api == KAFKA_API_PRODUCE) {
        int16_t error = txn_writes_on_response(&p->writes, c, broker, message, context);
        if (error != KAFKA_NONE) on_refused(p, api, broker, error);
        return;
    }
    p->is_waiting = false;
    on_coordinator_response(p, broker, api, message);
}

/* ---- The turn. ---- */

/* At the end of a run it leaves its transaction open, for the timeout to abort. */
static bool is_stopped(const struct txn_producer *p)
{
    if (p->is_standby && p->c.is_slow && p->step == INIT) return true;
    return p->c.is_quiet && (p->step == END || p->step == INIT);
}

static uint64_t turn(struct client *c)
{
    struct txn_producer *p = producer_of(c);
    uint64_t now = env_now_ms(c->env);
    while (!p->is_waiting && !is_stopped(p)) {
        if (now < p->next_ms) return p->next_ms;
        if (p->step == BEGIN) {
            begin(p);
        } else if (p->ending == ENDING_ABORT_IN_FLIGHT && is_at_last_write(p)) {
            abort_in_flight(p);
        } else if (p->step != WRITE) {
            p->sent_us = now_us(p);
            p->is_waiting = send_request(p);
            if (!p->is_waiting) p->next_ms = now + RETRY_MS;
        } else if (p->writes.count == 0) {
            end_round(p);
        } else if (now >= p->next_ms + DELIVERY_MS) {
            abort_now(p);
        } else {
            return txn_writes_send(&p->writes, &p->who) ? now + RETRY_MS : ENV_NEVER;
        }
    }
    return ENV_NEVER;
}

static void close_producer(struct client *c)
{
    free(producer_of(c));
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_producer};

bool txn_producer_is_idle(const struct client *c)
{
    const struct txn_producer *p = (const struct txn_producer *)(const void *)c;
    return is_stopped(p) && !p->is_waiting && c->late_count == 0;
}

void txn_producer_print(const struct client *c, FILE *to)
{
    const struct txn_producer *p = (const struct txn_producer *)(const void *)c;
    (void)fprintf(
        to, "%s: transactional ID %s%s, version %u, timeout %u ms, request %u ms, Produce %d\n",
        c->name, p->who.name, p->is_standby ? " (second instance)" : "", p->version,
        p->times.timeout_ms, c->request_timeout_ms, client_version(c, KAFKA_API_PRODUCE));
}

struct client *txn_producer_open(struct cluster *cluster, struct txn_history *txns, uint32_t index)
{
    const struct cluster_options *o = &cluster->options;
    struct txn_producer *p = calloc(1, sizeof *p);
    CHECK(p != NULL);
    p->c.kind = &kind;
    p->c.number = o->producer_count + index;
    CHECK(p->c.number < HISTORY_PRODUCERS_MAX);
    char name[32];
    (void)snprintf(name, sizeof name, "producer-%u", p->c.number + 1);
    client_open(&p->c, cluster, txns->history, name, 10000 + index);

    struct prng *prng = &p->c.prng;
    p->txns = txns;
    p->who = (struct txn_sender){.c = &p->c, .id = index % o->txn_id_count};
    (void)snprintf(p->who.name, sizeof p->who.name, "x%u", p->who.id);
    p->is_standby = index >= o->txn_id_count;
    p->version = (uint32_t)prng_range(prng, 1, 2);
    txn_draw_versions(&p->c, p->version);
    p->times.timeout_ms = (uint32_t)prng_range(prng, 1500, o->broker.transactions.timeout_max_ms);
    p->pause_ms = (uint32_t)prng_range(prng, 150, 600);
    p->coordinators[COORDINATOR_GROUP] = NO_BROKER;
    p->coordinators[COORDINATOR_TRANSACTION] = NO_BROKER;
    restart(p, p->is_standby ? prng_range(prng, 0, STANDBY_MAX_MS) : 0);
    return &p->c;
}
