/* A client that polls the offsets that transactions commit (OffsetFetch, mostly with
 * require_stable) and the last stable offsets and lags of partitions (ListOffsets). As an
 * operator, it also ends the transactions that a leader of a restored topic calls hanging. */
#include <stdlib.h>

#include "common/base/check.h"
#include "proto/msg/data/describe_producers.h"
#include "proto/msg/data/fetch.h"
#include "proto/msg/data/list_offsets.h"
#include "proto/msg/transactions/write_txn_markers.h"
#include "tests/sim/clients/group_requests.h"
#include "tests/sim/clients/txn_requests.h"

#define PAUSE_MAX_MS 300
#define SINCE_REQUIRE_STABLE 7 /* Of OffsetFetch. */
#define SINCE_ISOLATION 2      /* Of ListOffsets. */
#define SINCE_TAGS 6
#define LAG_OFFSETS_MAX 200
#define LAG_PAUSE_MAX_MS 200

struct txn_observer {
    struct client c; /* First. */
    struct txn_history *txns;
    bool has_coordinator[CLUSTER_TXN_IDS_MAX];
    uint32_t coordinators[CLUSTER_TXN_IDS_MAX];
    uint64_t next_ms;
    /* Of the request in flight. */
    bool is_waiting;
    uint64_t sent_us;
    uint32_t id;
    bool requires_stable;
    int64_t offset_min;
    uint32_t part;
    bool asks_lag;
    /* The last lag is checked when its transactions have ended. */
    bool has_lag;
    struct txn_lag lag;
    uint32_t next_restored; /* The partition at which the search for open spans continues. */
};

static struct txn_observer *observer_of(struct client *c)
{
    return (struct txn_observer *)c;
}

static bool send_offset_fetch(struct txn_observer *o)
{
    struct client *c = &o->c;
    const struct client_topic *topic = group_topic(c);
    if (topic == NULL) return false;

    o->id = (o->id + 1) % c->cluster->options.txn_id_count;
    struct txn_offset_key key = txn_offset_key(c->cluster, o->id);
    if (!o->has_coordinator[o->id]) return group_send_coordinator(c, COORDINATOR_GROUP, key.group);

    o->requires_stable = c->is_quiet || prng_chance(&c->prng, 3, 4);
    o->offset_min = o->requires_stable ? o->txns->ids[o->id].offset : 0;
    struct group_sender who = {.c = c,
                               .coordinator = o->coordinators[o->id],
                               .group_id = key.group,
                               .requires_stable = o->requires_stable};
    return group_send_fetch(&who, topic, (struct i32_array){&key.partition, 1});
}

static void on_offset(struct txn_observer *o, uint32_t broker,
                      const struct offset_fetch_response *m)
{
    struct group_offset offsets[GROUP_PARTITIONS_MAX];
    uint32_t count;
    if (m == NULL || group_parse_offsets(&o->c, m, offsets, &count) != KAFKA_NONE) {
        o->has_coordinator[o->id] = false;
        return;
    }
    CHECK(count == 1);
    o->txns->counts.offsets_unstable += offsets[0].error == KAFKA_UNSTABLE_OFFSET_COMMIT;
    if (offsets[0].error != KAFKA_NONE) return;

    txn_history_fetched(o->txns, o->id, offsets[0].offset, o->offset_min,
                        cluster_broker_host(broker));
    o->txns->counts.offsets_stable += o->offset_min > 0;
    if (o->requires_stable) o->txns->ids[o->id].offset_us = o->sent_us;
}

/* Half of the ranges have only the last offsets, where a group that keeps up is. */
static struct lag_range draw_range(struct txn_observer *o)
{
    struct prng *prng = &o->c.prng;
    int64_t count = (int64_t)prng_range(prng, 0, prng_chance(prng, 1, 2) ? 3 : LAG_OFFSETS_MAX);
    int64_t end = o->c.history->parts[o->part].committed_end;
    o->lag = (struct txn_lag){.part = o->part, .from = end > count ? end - count : 0};
    return (struct lag_range){.from_offset = o->lag.from, .end_offset = -1};
}

static bool send_list_offsets(struct txn_observer *o)
{
    struct client *c = &o->c;
    if (c->topic_count == 0) return false;
    const struct client_topic *t = &c->topics[prng_range(&c->prng, 0, c->topic_count - 1)];
    if (t->name[0] == 'v' || t->partition_count == 0) return false;
    int32_t number = (int32_t)prng_range(&c->prng, 0, t->partition_count - 1);
    int32_t leader = t->partitions[number].leader;
    if (leader < 1) return false;

    o->part = history_part(c->history, t->id, t->name, number);
    struct list_offsets_request_partition partition = {
        .partition_index = number, .current_leader_epoch = -1, .timestamp = LIST_OFFSETS_LATEST};
    struct list_offsets_request_topic topic = {.name = slice_of_text(t->name),
                                               .partitions = {&partition, 1}};
    struct list_offsets_request q = {
        .replica_id = -1, .isolation_level = FETCH_READ_COMMITTED, .topics = {&topic, 1}};
    struct lag_range range;
    o->asks_lag = !o->has_lag && !c->is_quiet &&
                  client_version(c, KAFKA_API_LIST_OFFSETS) >= SINCE_TAGS &&
                  prng_chance(&c->prng, 1, 2);
    if (o->asks_lag) {
        range = draw_range(o);
        partition.lag_ranges = (struct lag_range_array){&range, 1};
        q.isolation_level = FETCH_READ_UNCOMMITTED; /* The response has the end of the range. */
        q.lag_wait_ms = (int32_t)prng_range(&c->prng, 0, LAG_PAUSE_MAX_MS);
        q.wants_lag_times = prng_chance(&c->prng, 1, 2);
    }
    return client_send(c, (uint32_t)leader - 1, KAFKA_API_LIST_OFFSETS, &q, NULL, true);
}

static void on_latest(struct txn_observer *o, uint32_t broker,
                      const struct list_offsets_response *m)
{
    const struct list_offsets_response_topic *topic = m->topics.items;
    const struct list_offsets_response_partition *partition = topic->partitions.items;
    if (partition->error_code != KAFKA_NONE) return;

    if (!o->asks_lag) {
        txn_history_check_latest(o->txns, o->part, partition->offset, cluster_broker_host(broker));
        return;
    }
    CHECK(partition->lags.count == 1);
    o->has_lag = true;
    o->lag.to = partition->offset;
    o->lag.records = partition->lags.items[0].records;
    o->lag.is_upper_bound = partition->lags.items[0].is_upper_bound;
    o->lag.broker = broker;
}

static bool send_describe_producers(struct txn_observer *o)
{
    struct client *c = &o->c;
    for (uint32_t i = 0; i < o->txns->part_count; i++) {
        o->part = o->next_restored++ % o->txns->part_count;
        const struct part_info *log = &c->history->parts[o->part];
        const struct topic_info *info = &c->history->topics[log->topic];
        const struct client_topic *t = client_topic_of(c, info->id);
        if (!info->was_restorable || t == NULL || (uint32_t)log->number >= t->partition_count)
            continue;
        const struct txn_part *p = txn_history_update(o->txns, o->part);
        int32_t number = log->number, leader = t->partitions[number].leader;
        if (p->first_open == p->span_count || leader < 1) continue;

        struct describe_producers_request_topic topic = {slice_of_text(t->name), {&number, 1}};
        struct describe_producers_request q = {{&topic, 1}};
        return client_send(c, (uint32_t)leader - 1, KAFKA_API_DESCRIBE_PRODUCERS, &q, NULL, true);
    }
    return false;
}

static void on_producers(struct txn_observer *o, uint32_t broker,
                         const struct describe_producers_response *m)
{
    const struct describe_producers_response_partition *p = m->topics.items->partitions.items;
    const struct part_info *log = &o->c.history->parts[o->part];
    const struct topic_info *info = &o->c.history->topics[log->topic];
    if (p->error_code != KAFKA_NONE) client_refresh_metadata(&o->c);
    for (int32_t i = 0; i < p->active_producers.count && !o->is_waiting; i++) {
        const struct describe_producers_response_producer *x = &p->active_producers.items[i];
        int32_t number = log->number;
        struct txn_topic topic = {slice_of_text(info->name), {&number, 1}};
        struct write_txn_marker marker = {.producer_id = x->producer_id,
                                          .producer_epoch = (int16_t)x->producer_epoch,
                                          .topics = {&topic, 1},
                                          .coordinator_epoch = x->coordinator_epoch,
                                          .leader_epoch = -1,
                                          .topic_id = info->id};
        if (!x->is_hanging ||
            !txn_history_end_hanging(o->txns, o->part, x->producer_id, x->current_txn_start_offset,
                                     &marker.transaction_result))
            continue;
        o->is_waiting = client_send(&o->c, broker, KAFKA_API_WRITE_TXN_MARKERS,
                                    &(struct write_txn_markers_request){{&marker, 1}}, NULL, true);
    }
}

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    struct txn_observer *o = observer_of(c);
    (void)context;
    o->is_waiting = false;
    if (api == KAFKA_API_OFFSET_FETCH) on_offset(o, broker, message);
    if (message == NULL) return;

    if (api == KAFKA_API_LIST_OFFSETS) on_latest(o, broker, message);
    if (api == KAFKA_API_DESCRIBE_PRODUCERS) on_producers(o, broker, message);
    if (api == KAFKA_API_FIND_COORDINATOR) {
        int16_t error = group_parse_coordinator(c, message, &o->coordinators[o->id]);
        o->has_coordinator[o->id] = error == KAFKA_NONE;
    }
}

static uint64_t turn(struct client *c)
{
    struct txn_observer *o = observer_of(c);
    uint64_t now = env_now_ms(c->env);
    if (!o->is_waiting && now >= o->next_ms) {
        if (o->has_lag) o->has_lag = !txn_history_check_lag(o->txns, &o->lag);
        o->sent_us = sim_now_us(c->cluster->sim);
        o->next_ms = now + prng_range(&c->prng, 1, PAUSE_MAX_MS);
        o->is_waiting = prng_chance(&c->prng, 1, 3) && send_describe_producers(o);
        if (!o->is_waiting)
            o->is_waiting =
                prng_chance(&c->prng, 1, 3) ? send_list_offsets(o) : send_offset_fetch(o);
    }
    return o->is_waiting ? ENV_NEVER : o->next_ms;
}

static void close_observer(struct client *c)
{
    free(observer_of(c));
}

static const struct client_kind kind = {
    .on_response = on_response, .turn = turn, .close = close_observer};

struct client *txn_observer_open(struct cluster *cluster, struct txn_history *txns)
{
    struct txn_observer *o = calloc(1, sizeof *o);
    CHECK(o != NULL);
    o->c.kind = &kind;
    o->txns = txns;
    client_open(&o->c, cluster, txns->history, "observer", 11000);
    client_require_version(&o->c, KAFKA_API_OFFSET_FETCH, SINCE_REQUIRE_STABLE);
    client_require_version(&o->c, KAFKA_API_LIST_OFFSETS, SINCE_ISOLATION);
    return &o->c;
}
