/* Back-pressure: a shard's memory is bounded, whatever clients send or leave unread. No response is
 * missing when they resume reading. */
#include <criterion/criterion.h>

#include "broker/net/pressure.h"
#include "broker/net/request.h"
#include "broker/state/state.h"
#include "broker/trim.h"
#include "common/base/canary.h"
#include "proto/msg/cluster/metadata.h"
#include "proto/msg/data/fetch.h"
#include "proto/msg/data/produce.h"
#include "proto/msg/share/share_heartbeat.h"
#include "proto/msg/streams/streams_heartbeat.h"
#include "tests/sim/scenarios/broker_rig.h"

/* The bytes of unread responses that one shard holds. */
static uint64_t queued(const struct rig *r, uint32_t shard)
{
    const struct shard *s = r->shards[shard - 1];
    uint64_t bytes = 0;
    for (const struct conn *c = s->conns; c != NULL; c = c->hh.next) {
        bytes += env_queued_bytes(s->env, c->id);
    }
    return bytes;
}

static uint64_t frame_bytes(const struct rig *r)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < r->options.shard_count; i++) {
        bytes += r->shards[i]->frame_bytes + r->shards[i]->kept_bytes;
    }
    return bytes;
}

static void request_metadata(struct rig *r)
{
    struct metadata_request q;
    kafka_defaults(&schema_metadata_request, &q);
    q.topics = (struct metadata_request_topic_array){.count = -1};
    (void)rig_send(r, KAFKA_API_METADATA, 9, &q);
}

Test(broker_pressure, unread_responses_are_bounded)
{
    struct rig r;
    rig_open(&r, 1, 1);
    env_pause(r.client.env, r.client.conn, true);
    uint64_t most = 0;
    for (uint32_t i = 0; i < RIG_FRAMES_MAX; i++) {
        request_metadata(&r);
        if (i % 256 > 0) continue;
        rig_run_ms(&r, 1);
        if (queued(&r, 1) > most) most = queued(&r, 1);
    }
    rig_run_ms(&r, 1000);
    if (queued(&r, 1) > most) most = queued(&r, 1);
    cr_expect_gt(most, ENV_LOW_WATER_BYTES);
    cr_expect_lt(most, 2 * CONN_QUEUED_MAX_BYTES);
    cr_expect_eq(r.client.frame_count, 0);

    env_pause(r.client.env, r.client.conn, false);
    rig_run_ms(&r, 20000);
    cr_expect_eq(r.client.frame_count, RIG_FRAMES_MAX);
    for (uint32_t i = 0; i < r.client.frame_count; i++) {
        uint32_t raw;
        memcpy(&raw, r.client.frames[i]->data, sizeof raw);
        cr_assert_eq(be32toh(raw), i); /* They arrive in order. */
    }
    rig_close(&r);
}

/* With acks=0 clients do not wait for the disk, so the broker must slow them down. */
static void flood(int16_t acks)
{
    struct rig r;
    rig_open(&r, 2, 2);
    r.options.queued_request_max_bytes = 4 * 1024 * 1024;
    sim_disk_stall(r.broker, 20 * 1000 * 1000);
    uint64_t most = 0;
    for (int i = 0; i < 60; i++) {
        (void)rig_produce(&r, acks, rig_partitions, RIG_PARTITIONS, 50000);
        rig_run_ms(&r, 10);
        if (frame_bytes(&r) > most) most = frame_bytes(&r);
    }
    /* One turn's reads may exceed the limit: the network window plus one request. */
    cr_expect_gt(most, r.options.queued_request_max_bytes / 2);
    cr_expect_lt(most, r.options.queued_request_max_bytes * 2);
    rig_run_ms(&r, 40000);
    cr_expect_eq(frame_bytes(&r), 0);
    struct rig_fetch f = {.min_bytes = 1,
                          .max_bytes = 1000000,
                          .partition_max_bytes = 100,
                          .partitions = rig_partitions,
                          .count = RIG_PARTITIONS};
    const struct fetch_response *a =
        rig_answer(&r, rig_fetch(&r, &f), KAFKA_API_FETCH, RIG_FETCH_VERSION);
    const struct fetch_response_topic *topic = a->responses.items;
    const struct fetch_response_partition *parts = topic->partitions.items;
    for (int32_t i = 0; i < RIG_PARTITIONS; i++) cr_expect_eq(parts[i].high_watermark, 60);
    rig_close(&r);
}

Test(broker_pressure, the_bytes_in_flight_on_one_connection_are_limited)
{
    struct rig r;
    rig_open(&r, 1, 2);
    sim_disk_stall(r.broker, 20 * 1000 * 1000);
    for (int i = 0; i < 60; i++) {
        (void)rig_produce(&r, 1, rig_partitions, RIG_PARTITIONS, 50000);
        rig_run_ms(&r, 10);
    }
    cr_expect_geq(frame_bytes(&r), CONN_IN_FLIGHT_MAX_BYTES);
    cr_expect_lt(frame_bytes(&r), CONN_IN_FLIGHT_MAX_BYTES * 3 / 2);
    rig_run_ms(&r, 40000);
    cr_expect_eq(r.client.frame_count, 60);
    rig_close(&r);
}

Test(broker_pressure, requests_queued_for_a_slow_disk_are_bounded)
{
    flood(1);
}

Test(broker_pressure, requests_queued_with_acks_0_are_bounded)
{
    flood(0);
}

/* Requests that wait for followers must not block the followers' fetches. */
Test(broker_pressure, more_connections_are_served_while_one_floods)
{
    struct rig r;
    rig_open(&r, 1, 3);
    r.options.queued_request_max_bytes = 1024 * 1024;
    sim_disk_stall(r.broker, 5 * 1000 * 1000);
    for (int i = 0; i < 20; i++) (void)rig_produce(&r, 1, rig_partitions, RIG_PARTITIONS, 50000);
    rig_run_ms(&r, 100);
    uint64_t flooder = rig_dial(&r);
    uint32_t sent = r.client.sent;
    request_metadata(&r);
    uint64_t began_us = sim_now_us(r.sim);
    (void)rig_answer(&r, sent, KAFKA_API_METADATA, 9);
    cr_expect_lt(sim_now_us(r.sim) - began_us, 1000000);
    env_close(r.client.env, flooder, false); /* Closing the connection frees the queued requests. */
    rig_run_ms(&r, 20000);
    cr_expect_eq(frame_bytes(&r), 0);
    rig_close(&r);
}

/* A pause ends only at half of the limit. */
Test(broker_pressure, a_waiting_fetch_below_the_limit_keeps_no_client_paused)
{
    struct rig r;
    rig_open(&r, 1, 3);
    struct rig_fetch f = {.min_bytes = 1000000,
                          .wait_ms = 20000,
                          .max_bytes = 1000000,
                          .partition_max_bytes = 1000000,
                          .partitions = rig_partitions,
                          .count = RIG_PARTITIONS};
    (void)rig_fetch(&r, &f);
    rig_run_ms(&r, 100);
    r.options.queued_request_max_bytes = frame_bytes(&r) + 1;
    (void)rig_dial(&r);
    (void)rig_produce(&r, 1, rig_partitions, 1, 100);
    rig_run_ms(&r, 100);
    cr_assert_not(TAILQ_EMPTY(&r.shards[0]->starved));

    rig_run_ms(&r, 1500);
    cr_expect(TAILQ_EMPTY(&r.shards[0]->starved));
    rig_close(&r);
}

/* Clients choose how many partitions a session caches, so the total over all sessions is
 * limited. */
Test(broker_pressure, partitions_cached_by_sessions_are_bounded)
{
    struct rig r;
    rig_open(&r, 1, 4);
    r.options.fetch_session_parts_max = 3 * RIG_PARTITIONS;
    struct rig_fetch f = {.max_bytes = 1000,
                          .partition_max_bytes = 1000,
                          .partitions = rig_partitions,
                          .count = RIG_PARTITIONS,
                          .has_session = true};
    int32_t last = 0;
    for (int i = 0; i < 20; i++) {
        const struct fetch_response *a =
            rig_answer(&r, rig_fetch(&r, &f), KAFKA_API_FETCH, RIG_FETCH_VERSION);
        cr_assert_eq(a->error_code, 0);
        last = a->session_id;
        cr_expect_leq(r.shards[0]->session_part_count, 3 * RIG_PARTITIONS);
        cr_expect_leq(r.shards[0]->session_count, 3);
    }
    f.count = 0;
    f.session_id = last; /* The newest session survives. */
    f.session_epoch = 1;
    const struct fetch_response *a =
        rig_answer(&r, rig_fetch(&r, &f), KAFKA_API_FETCH, RIG_FETCH_VERSION);
    cr_expect_eq(a->error_code, 0);

    r.options.fetch_session_parts_max = RIG_PARTITIONS - 1; /* One request exceeds the limit. */
    f.count = RIG_PARTITIONS;
    f.session_id = f.session_epoch = 0;
    a = rig_answer(&r, rig_fetch(&r, &f), KAFKA_API_FETCH, RIG_FETCH_VERSION);
    cr_expect_eq(a->session_id, 0, "it is served without a session");
    const struct fetch_response_topic *topic = a->responses.items;
    cr_expect_eq(topic->partitions.count, RIG_PARTITIONS);
    cr_expect_leq(r.shards[0]->session_part_count, RIG_PARTITIONS - 1);
    rig_close(&r);
}

#define RESPONSES_MAX_BYTES (1024u * 1024)
#define STALLED_COUNT 12
#define VALUE_BYTES 60000

/* Returns their request. */
static struct rig_fetch stall_consumers(struct rig *r)
{
    r->options.memory.limits[MEMORY_RESPONSES] = RESPONSES_MAX_BYTES;
    rig_produce_elsewhere(r, rig_partitions, RIG_PARTITIONS, VALUE_BYTES);
    rig_run_ms(r, 1000);
    struct rig_fetch f = {.max_bytes = 1000000,
                          .partition_max_bytes = 1000000,
                          .partitions = rig_partitions,
                          .count = RIG_PARTITIONS};
    for (int i = 0; i < STALLED_COUNT; i++) {
        (void)rig_dial(r);
        env_pause(r->client.env, r->client.conn, true);
        (void)rig_fetch(r, &f);
        rig_run_ms(r, 50);
    }
    cr_assert_gt(shard_response_bytes(r->shards[0]), RESPONSES_MAX_BYTES);
    return f;
}

/* Returns the name of the first oracle that fails; "" if none does. */
static const char *run_stalled_consumers(struct rig *r)
{
    struct rig_fetch f = stall_consumers(r);
    const struct shard *s = r->shards[0];
    if (shard_response_bytes(s) > 2 * RESPONSES_MAX_BYTES) return "[bounded]";

    (void)rig_dial(r);
    uint32_t answered = r->client.frame_count;
    (void)rig_produce(r, 1, rig_partitions, 1, 100);
    (void)rig_fetch(r, &f);
    rig_run_ms(r, 500);
    cr_assert_eq(r->client.frame_count, answered + 1, "a producer goes on; a consumer waits");
    rig_run_ms(r, STALLED_COUNT * PRESSURE_UNREAD_MS);
    return r->client.frame_count == answered + 2 ? "" : "[served]";
}

static void expect_of_stalled_consumers(enum canary canary, const char *oracle)
{
    canary_active = canary;
    struct rig r;
    rig_open(&r, 1, 5);
    cr_expect_str_eq(run_stalled_consumers(&r), oracle);
    rig_close(&r);
}

Test(broker_pressure, the_responses_of_all_connections_are_bounded)
{
    expect_of_stalled_consumers(CANARY_NONE, "");
    expect_of_stalled_consumers(CANARY_responses_unlimited, "[bounded]");
    expect_of_stalled_consumers(CANARY_unread_kept, "[served]");
}

/* Its response may list the partitions of all members. */
Test(broker_pressure, only_the_heartbeat_of_a_streams_group_waits_for_memory)
{
    struct rig r;
    rig_open(&r, 1, 5);
    (void)stall_consumers(&r);
    (void)rig_dial(&r);
    uint32_t answered = r.client.frame_count;
    struct slice id = slice_of_text("g");
    (void)rig_send(&r, KAFKA_API_SHARE_HEARTBEAT, 1,
                   &(struct share_heartbeat_request){.group_id = id, .member_id = id});
    rig_run_ms(&r, 200);
    cr_expect_eq(r.client.frame_count, answered + 1);

    (void)rig_dial(&r);
    answered = r.client.frame_count;
    (void)rig_send(&r, KAFKA_API_STREAMS_HEARTBEAT, 1,
                   &(struct streams_heartbeat_request){.group_id = id, .member_id = id});
    rig_run_ms(&r, 200);
    cr_expect_eq(r.client.frame_count, answered);
    rig_run_ms(&r, STALLED_COUNT * PRESSURE_UNREAD_MS);
    cr_expect_eq(r.client.frame_count, answered + 1);
    rig_close(&r);
}

Test(broker_pressure, a_waiting_fetch_gives_its_memory_to_another_client)
{
    struct rig r;
    rig_open(&r, 2, 6);
    r.options.memory.limits[MEMORY_RESPONSES] = 2 * sizeof(struct op);
    struct rig_fetch f = {.wait_ms = 300000,
                          .min_bytes = 1,
                          .max_bytes = 1000,
                          .partition_max_bytes = 1000,
                          .partitions = rig_partitions,
                          .count = RIG_PARTITIONS};
    for (int i = 0; i < 6; i++) {
        (void)rig_dial(&r);
        (void)rig_fetch(&r, &f);
    }
    rig_run_ms(&r, 500);
    cr_expect_eq(r.client.frame_count, 0);
    cr_expect_leq(r.shards[0]->response_bytes, RIG_PARTITIONS * sizeof(struct op));
    rig_run_ms(&r, 10000);
    cr_expect_geq(r.client.frame_count, 4, "only the last one of each shard may still wait");
    rig_close(&r);
}

Test(broker_pressure, producers_are_evicted_above_their_limit)
{
    struct rig r;
    rig_open(&r, 1, 7);
    struct shard *s = r.shards[0];
    uint64_t bytes[MEMORY_CLASS_COUNT] = {[MEMORY_PRODUCERS] = 100 * sizeof(struct producer)};
    r.options.memory.limits[MEMORY_PRODUCERS] = bytes[MEMORY_PRODUCERS] / 2;
    for (r.producer_id = 0; r.producer_id < 100; r.producer_id++) {
        r.sequence = 0;
        (void)rig_answer(&r, rig_produce(&r, 1, rig_partitions, 1, 10), KAFKA_API_PRODUCE,
                         RIG_PRODUCE_VERSION);
    }
    const struct partition *p = shard_partition(s, r.topic_id, 0);
    cr_assert_eq(HASH_COUNT(p->producers.by_id), 100);
    trim_on_count(s, bytes);
    cr_expect_leq(HASH_COUNT(p->producers.by_id), 25);

    r.producer_id = r.sequence = 0;
    (void)rig_answer(&r, rig_produce(&r, 1, rig_partitions, 1, 10), KAFKA_API_PRODUCE,
                     RIG_PRODUCE_VERSION);
    cr_expect_eq(journal_assigned(p->journal), 100, "a duplicate of an evicted producer");

    bytes[MEMORY_PRODUCERS] = 0;
    for (int i = 0; i < 20; i++) trim_on_count(s, bytes);
    cr_expect_eq(p->producers.limit, r.options.producers_max);
    rig_close(&r);
}

Test(broker_pressure, the_segment_with_the_largest_index_is_rolled_above_the_limit)
{
    struct rig r;
    rig_open(&r, 1, 8);
    struct shard *s = r.shards[0];
    const struct journal *large = shard_partition(s, r.topic_id, 0)->journal;
    const struct journal *small = shard_partition(s, r.topic_id, 1)->journal;
    rig_produce_elsewhere(&r, rig_partitions, 2, 10);
    while (journal_memory(large).active_index_bytes <= 32 * 1024)
        (void)rig_answer(&r, rig_produce(&r, 1, rig_partitions, 1, 4200), KAFKA_API_PRODUCE,
                         RIG_PRODUCE_VERSION);

    r.options.memory.limits[MEMORY_INDEXES] = 1000;
    trim_on_count(s, (uint64_t[MEMORY_CLASS_COUNT]){[MEMORY_INDEXES] = 1001});
    rig_run_ms(&r, 1000);
    cr_expect_eq(journal_memory(large).segment_count, 2);
    cr_expect_lt(journal_memory(large).index_bytes, 32 * 1024);
    cr_expect_eq(journal_memory(small).segment_count, 1);
    rig_close(&r);
}
