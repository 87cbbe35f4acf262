/* A partition is idle in the fetch sessions of its followers while another one is busy. It still
 * hears of them in time, and nothing waits for the end of their fetches. */
#include <criterion/criterion.h>

#include "broker/api/fetch_sessions.h"
#include "broker/partition/steps/idle_sessions.h"
#include "proto/msg/cluster/find_coordinator.h"
#include "proto/msg/data/delete_records.h"
#include "proto/msg/groups/offset_fetch.h"
#include "tests/sim/scenarios/cluster_rig.h"

#define BROKERS 3u
#define FETCH_WAIT_MS 500
#define SOON_MS 50
#define TRIM_PAUSE_MS 100 /* Above the pause between two commits (steps/tier_commit.c). */
#define GROUP "group"
#define BUSY 0 /* The partition that gets the writes. */

/* Returns the number of a partition that shares its fetch sessions with BUSY. */
static int32_t open_with_topic(struct cluster_rig *r, uint32_t shard_count)
{
    struct cluster_options o = cluster_rig_options(BROKERS, shard_count);
    o.broker.retention_first_ms = o.broker.retention_check_ms; /* The records have no time. */
    cluster_rig_open(r, &o);
    int32_t idle = BUSY + 1;
    while (cluster_rig_owner(r, idle) != cluster_rig_owner(r, BUSY)) idle++;
    cluster_rig_create_topic(r, (uint32_t)idle + 1);
    return idle;
}

static struct fetch_session *session_of(struct cluster_rig *r, int32_t id)
{
    struct shard **shards = r->cluster.brokers[r->leader].broker.shards;
    return fetch_session_peek(shards[fetch_session_shard(id) - 1], id);
}

static bool is_idle(struct cluster_rig *r, const struct partition *p)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->idle_sessions.count; i++) {
        struct fetch_session *session = session_of(r, p->idle_sessions.items[i].id);
        count += fetch_session_find_part(session, p->key.topic_id, p->key.partition)->is_idle;
    }
    return count == BROKERS - 1;
}

/* Afterwards, each follower's fetch waits without the partition, for at least 200 ms. */
static void make_idle(struct cluster_rig *r, const struct partition *p)
{
    uint32_t writes = 0;
    do {
        cr_assert_lt(writes++, 50, "%s-%d does not become idle", p->topic, p->key.partition);
        cluster_rig_write(r, BUSY);
        cluster_rig_run_ms(r, 5);
    } while (!is_idle(r, p));
}

static void expect_prompt_response(struct cluster_rig *r, int16_t api, const void *message)
{
    uint64_t began_ms = cluster_rig_now_ms(r);
    cluster_rig_send(r, api, message);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    uint64_t took_ms = cluster_rig_now_ms(r) - began_ms;
    cr_assert_lt(took_ms, SOON_MS, "the response took %d ms", (int)took_ms);
}

static void expect_prompt_deletion(struct cluster_rig *r, int32_t partition)
{
    int64_t end = cluster_rig_partition(r, partition)->replica.high_watermark;
    cr_assert_lt(cluster_rig_partition(r, partition)->replica.log_start, end);
    struct delete_records_request_partition part = {.partition_index = partition, .offset = end};
    struct delete_records_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                                 .partitions = {&part, 1}};
    struct delete_records_request q = {.topics = {&topic, 1}, .timeout_ms = 10000};
    expect_prompt_response(r, KAFKA_API_DELETE_RECORDS, &q);
}

Test(cluster_idle, delete_records_ends_the_waiting_fetches_of_followers)
{
    for (uint32_t shards = 1; shards <= 3; shards++) {
        struct cluster_rig r;
        int32_t idle = open_with_topic(&r, shards);
        cluster_rig_write(&r, idle);
        make_idle(&r, cluster_rig_partition(&r, idle));
        expect_prompt_deletion(&r, idle);
        cluster_rig_close(&r);
    }
}

/* A record ends the fetches. The deletion arrives at each moment until the next ones wait. */
static void delete_between_fetches(uint32_t shard_count, bool is_of_idle)
{
    struct cluster_rig r;
    int32_t idle = open_with_topic(&r, shard_count);
    for (uint64_t delay_us = 0; delay_us < 1000; delay_us += 4) {
        cluster_rig_write(&r, idle);
        cluster_rig_run_ms(&r, TRIM_PAUSE_MS);
        make_idle(&r, cluster_rig_partition(&r, idle));
        cluster_rig_produce(&r, BUSY);
        cluster_rig_run_us(&r, delay_us);
        expect_prompt_deletion(&r, is_of_idle ? idle : BUSY);
    }
    cluster_rig_close(&r);
}

Test(cluster_idle, after_delete_records_between_two_fetches_the_second_does_not_wait)
{
    for (uint32_t shards = 1; shards <= 3; shards++) delete_between_fetches(shards, true);
}

/* No notice is urgent for an active partition. */
Test(cluster_idle, after_delete_records_in_an_active_partition_the_next_fetch_does_not_wait)
{
    for (uint32_t shards = 1; shards <= 3; shards++) delete_between_fetches(shards, false);
}

/* Returns how many fetches each follower sends soon after a notice without a change. */
static uint64_t fetches_after_notice(bool is_urgent, bool is_between_fetches)
{
    struct cluster_rig r;
    struct partition *p = cluster_rig_partition(&r, open_with_topic(&r, 1));
    make_idle(&r, p);
    for (uint32_t i = 1; i < BROKERS; i++) sim_node_pause(r.cluster.brokers[i].node);
    if (is_between_fetches) cluster_rig_produce(&r, BUSY);
    cluster_rig_run_ms(&r, 5);
    cr_assert(idle_sessions_notify(p, is_urgent));
    cluster_rig_produce(&r, 99); /* It does not exist. The request only causes a turn. */
    cluster_rig_run_ms(&r, 5);

    const struct shard *s = cluster_rig_owner(&r, BUSY);
    uint64_t before = s->numbers.fetch_requests;
    for (uint32_t i = 1; i < BROKERS; i++) sim_node_resume(r.cluster.brokers[i].node);
    cluster_rig_run_ms(&r, SOON_MS);
    uint64_t count = s->numbers.fetch_requests - before;
    cluster_rig_close(&r);
    return count / (BROKERS - 1);
}

Test(cluster_idle, only_an_urgent_notice_ends_a_fetch_and_it_ends_one)
{
    cr_expect_eq(fetches_after_notice(false, false), 0);
    cr_expect_eq(fetches_after_notice(true, false), 1);
    cr_expect_eq(fetches_after_notice(false, true), 1);
    cr_expect_eq(fetches_after_notice(true, true), 2);
}

/* The coordinator of the group also leads the topic. Returns the group's partition, which shares
 * its fetch sessions with BUSY. */
static struct partition *open_with_group(struct cluster_rig *r, const struct cluster_options *o)
{
    cluster_rig_open(r, o);
    struct slice name = slice_of_text(GROUP);
    struct find_coordinator_request find = {.coordinator_keys = {&name, 1}};
    for (uint32_t tries = 0; r->coordinator < 1; tries++) {
        cr_assert_lt(tries, 10);
        cluster_rig_send(r, KAFKA_API_FIND_COORDINATOR, &find);
        (void)cluster_rig_await(r);
        cluster_rig_run_ms(r, 500);
    }
    r->leader = (uint32_t)r->coordinator - 1;
    cluster_rig_create_topic(r, 1);
    struct partition *offsets = cluster_rig_owner(r, BUSY)->partitions;
    cr_assert_str_eq(offsets->topic, "__consumer_offsets");
    return offsets;
}

static void expect_prompt_offsets(struct cluster_rig *r)
{
    struct offset_fetch_request_group group = {
        .group_id = slice_of_text(GROUP), .member_epoch = -1, .topics = {.count = -1}};
    expect_prompt_response(r, KAFKA_API_OFFSET_FETCH,
                           &(struct offset_fetch_request){.groups = {&group, 1}});
}

/* DESIGN 6.17: before a coordinator returns offsets, it needs a new fetch of each follower. */
Test(cluster_idle, offset_fetch_ends_the_waiting_fetches_of_followers)
{
    struct cluster_rig r;
    struct cluster_options o = cluster_rig_options(BROKERS, 1);
    make_idle(&r, open_with_group(&r, &o));
    expect_prompt_offsets(&r);
    cluster_rig_close(&r);
}

static uint32_t shard_of(const struct cluster_options *o, const char *topic)
{
    return shard_of_partition(&(struct broker_options){.shard_count = o->shard_count}, topic, 0);
}

/* A fetch that is sent after the read may overtake the notice from another shard. The coordinator
 * does not end such a fetch, and its repetition does not count. Only an urgent notice helps. */
Test(cluster_idle, offset_fetch_ends_a_fetch_that_has_overtaken_the_notice)
{
    struct cluster_options o = cluster_rig_options(BROKERS, 2);
    while (shard_of(&o, CLUSTER_RIG_TOPIC) != shard_of(&o, "__consumer_offsets")) o.shard_count++;
    o.world.post_delay.max_us = 2000;
    /* The seed decides which shards get the connections. */
    for (o.world.seed = 1; o.world.seed <= 12; o.world.seed++) {
        struct cluster_rig r;
        const struct partition *offsets = open_with_group(&r, &o);
        for (uint32_t round = 0; round < 100; round++) {
            make_idle(&r, offsets);
            r.acks = 1; /* So the read begins while the followers fetch the record. */
            cluster_rig_produce(&r, BUSY);
            r.acks = -1;
            expect_prompt_offsets(&r);
        }
        cluster_rig_close(&r);
    }
}

/* DESIGN 6.9: otherwise a follower that hangs would stay in the ISR for longer. */
Test(cluster_idle, a_repeated_fetch_does_not_count_as_a_fetch_of_the_follower)
{
    struct cluster_rig r;
    int32_t idle = open_with_topic(&r, 1);
    const struct partition *both[] = {cluster_rig_partition(&r, idle),
                                      cluster_rig_partition(&r, BUSY)};
    make_idle(&r, both[0]);
    struct fetch_session *session = session_of(&r, both[0]->idle_sessions.items[0].id);
    for (uint32_t i = 1; i < BROKERS; i++) sim_node_pause(r.cluster.brokers[i].node);
    uint64_t paused_ms = env_now_ms(both[0]->host->env);
    cluster_rig_run_ms(&r, 150);

    cluster_rig_produce(&r, idle);
    cluster_rig_run_ms(&r, SOON_MS);
    cr_assert(!fetch_session_find_part(session, r.topic_id, idle)->is_idle);
    cr_assert(!session->lacks_partition, "no fetch was repeated");
    for (uint32_t i = 0; i < 2; i++) cr_expect_leq(both[i]->replica.peers[0].fetch_ms, paused_ms);
    cluster_rig_close(&r);
}

static struct {
    const struct partition *partition;
    uint64_t longest_ms;
} silence;

static void measure_silence(struct cluster_rig *r, const struct shard *s)
{
    (void)r;
    const struct replica *replica = &silence.partition->replica;
    for (uint32_t i = 0; i < replica->peer_count; i++) {
        uint64_t now_ms = env_now_ms(s->env), fetch_ms = replica->peers[i].fetch_ms;
        const struct partition_idle_sessions *idle = &silence.partition->idle_sessions;
        for (uint32_t k = 0; k < idle->count; k++) {
            const struct follower_session *session = idle->items[k].follower;
            if (session->replica_id == replica->peers[i].id && session->fetch_ms > fetch_ms)
                fetch_ms = session->fetch_ms;
        }
        if (now_ms > fetch_ms + silence.longest_ms) silence.longest_ms = now_ms - fetch_ms;
    }
}

/* The writes end at each phase between two fetches that are reported. */
Test(cluster_idle, an_idle_partition_hears_of_its_followers_once_in_each_fetch_wait)
{
    for (uint32_t shards = 1; shards <= 3; shards += 2) {
        struct cluster_rig r;
        silence.partition = cluster_rig_partition(&r, open_with_topic(&r, shards));
        int32_t epoch = silence.partition->replica.partition_epoch;
        r.after_turn = measure_silence;
        for (uint64_t busy_ms = 1200; busy_ms < 1500; busy_ms += 50) {
            uint64_t end_ms = cluster_rig_now_ms(&r) + busy_ms;
            while (cluster_rig_now_ms(&r) < end_ms) make_idle(&r, silence.partition);
            cluster_rig_run_ms(&r, 2 * FETCH_WAIT_MS);
        }
        cr_expect_lt(silence.longest_ms, FETCH_WAIT_MS + SOON_MS, "%d ms", (int)silence.longest_ms);
        cr_expect_eq(silence.partition->replica.isr.count, BROKERS);
        cr_expect_eq(silence.partition->replica.partition_epoch, epoch, "the ISR has changed");
        cluster_rig_close(&r);
    }
}

/* ---- A follower that hangs ---- */

enum hang { WHILE_ACTIVE, WHILE_IDLE, BEFORE_RESPONSE, HANG_COUNT };

/* The controller fences nobody. */
static struct cluster_options patient_options(uint64_t seed, uint32_t shard_count)
{
    struct cluster_options o = cluster_rig_options(BROKERS, shard_count);
    o.world.seed = seed;
    o.broker.retention_first_ms = o.broker.retention_check_ms;
    o.controller.broker_session_timeout_ms = o.broker.session_ms = o.controller.hang_ms = 60000;
    return o;
}

/* The follower hangs just after a fetch. */
static void hang_follower(struct cluster_rig *r, struct partition *p, enum hang hang)
{
    make_idle(r, p);
    cluster_rig_run_ms(r, 3000); /* The shard becomes quiet. */
    if (hang == WHILE_ACTIVE) (void)idle_sessions_notify(p, true);
    cluster_rig_write(r, BUSY);
    cluster_rig_run_ms(r, 30);
    sim_node_pause(cluster_rig_follower(r));
    if (hang != BEFORE_RESPONSE) return;

    r->acks = 1;
    cluster_rig_write(r, BUSY);
}

static void expect_response_after_limit(struct cluster_rig *r, int16_t api, const void *message)
{
    uint64_t began_ms = cluster_rig_now_ms(r);
    cluster_rig_send(r, api, message);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    uint64_t took_ms = cluster_rig_now_ms(r) - began_ms;
    cr_expect(took_ms >= 950 && took_ms <= 1200, "%d ms with seed %d", (int)took_ms,
              (int)r->cluster.options.world.seed);
}

/* DESIGN 6.9 */
Test(cluster_idle, offset_fetch_waits_for_a_hung_follower_as_long_as_a_write)
{
    for (uint64_t seed = 1; seed <= 20 * HANG_COUNT; seed++) {
        struct cluster_rig r;
        struct cluster_options o = patient_options(seed, 1);
        hang_follower(&r, open_with_group(&r, &o), (enum hang)(seed % HANG_COUNT));
        struct offset_fetch_request_group group = {
            .group_id = slice_of_text(GROUP), .member_epoch = -1, .topics = {.count = -1}};
        expect_response_after_limit(&r, KAFKA_API_OFFSET_FETCH,
                                    &(struct offset_fetch_request){.groups = {&group, 1}});
        cluster_rig_close(&r);
    }
}

Test(cluster_idle, delete_records_waits_for_a_hung_follower_as_long_as_a_write)
{
    for (uint64_t seed = 1; seed <= 20 * HANG_COUNT; seed++) {
        struct cluster_rig r;
        struct cluster_options o = patient_options(seed, 1 + seed % 2);
        o.world.post_delay.max_us = 5000; /* The held fetch may end after the trim is applied. */
        cluster_rig_open(&r, &o);
        int32_t idle = BUSY + 1;
        while (cluster_rig_owner(&r, idle) != cluster_rig_owner(&r, BUSY)) idle++;
        cluster_rig_create_topic(&r, (uint32_t)idle + 1);
        for (uint32_t i = 0; i < 2; i++) cluster_rig_write(&r, idle); /* The segment stays. */
        hang_follower(&r, cluster_rig_partition(&r, idle), (enum hang)(seed % HANG_COUNT));
        struct delete_records_request_partition part = {.partition_index = idle, .offset = 1};
        struct delete_records_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                                     .partitions = {&part, 1}};
        struct delete_records_request q = {.topics = {&topic, 1}, .timeout_ms = 10000};
        expect_response_after_limit(&r, KAFKA_API_DELETE_RECORDS, &q);
        cluster_rig_close(&r);
    }
}
