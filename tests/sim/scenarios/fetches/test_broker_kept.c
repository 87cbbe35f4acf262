/* The groups of a consumer's fetch go on waiting for its next one (broker/net/kept_fetches.h). The
 * owners without records get no message, and the client cannot tell. */
#include <criterion/criterion.h>
#include <string.h>

#include "broker/net/kept_fetches.h"
#include "broker/partition/steps/tier.h"
#include "common/base/canary.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/data/delete_records.h"
#include "proto/msg/data/fetch.h"
#include "tests/sim/scenarios/broker_rig.h"

#define SHARDS 3u
#define WAIT_MS 50000u
#define SETTLE_MS 100u
#define SOON_US 1000000u

struct consumer {
    struct rig r;
    struct rig_fetch f;
    uint32_t id; /* Of the fetch in flight. */
    int64_t offsets[RIG_PARTITIONS];
    int32_t listed[RIG_PARTITIONS];
    uint32_t home; /* The shard of its connection. */
    int32_t busy;  /* A partition of a second shard. */
    int32_t quiet; /* A partition of the third. */
};

static void send_fetch(struct consumer *c)
{
    c->id = rig_fetch(&c->r, &c->f);
}

static void park(struct consumer *c)
{
    send_fetch(c);
    rig_run_ms(&c->r, SETTLE_MS);
}

/* Its first fetch waits afterwards. */
static void open_consumer(struct consumer *c, uint64_t seed, uint32_t wait_ms, bool has_session)
{
    *c = (struct consumer){.f = rig_fetch_of_all(wait_ms, 1000000)};
    rig_open(&c->r, SHARDS, seed);
    c->f.offsets = c->offsets;
    c->f.has_session = has_session;
    park(c);
    for (uint32_t n = 1; n <= SHARDS; n++) {
        if (!TAILQ_EMPTY(&c->r.shards[n - 1]->requests)) c->home = n;
    }
    cr_assert_neq(c->home, 0);
    c->busy = rig_partition_of(&c->r, c->home % SHARDS + 1);
    c->quiet = rig_partition_of(&c->r, (c->home + 1) % SHARDS + 1);
}

static const struct fetch_response *answer_soon(struct consumer *c)
{
    uint64_t began_us = sim_now_us(c->r.sim);
    const struct fetch_response *a = rig_fetch_answer(&c->r, c->id);
    cr_assert_lt(sim_now_us(c->r.sim) - began_us, SOON_US);
    return a;
}

static const struct fetch_response_partition *part_of(const struct fetch_response *a, int32_t index)
{
    const struct fetch_response_topic *topics = a->responses.items;
    for (int32_t i = 0; i < a->responses.count; i++) {
        const struct fetch_response_partition *parts = topics[i].partitions.items;
        for (int32_t j = 0; j < topics[i].partitions.count; j++) {
            if (parts[j].partition_index == index) return &parts[j];
        }
    }
    return NULL;
}

static void produce(struct consumer *c, int32_t partition)
{
    rig_produce_elsewhere(&c->r, &partition, 1, 100);
}

/* Expects one record of this partition, and prepares the next fetch. Without a session, that one
 * lists the partitions in a rotated order, as librdkafka does. */
static const struct fetch_response *receive(struct consumer *c, int32_t partition)
{
    const struct fetch_response *a = answer_soon(c);
    cr_assert_eq(rig_fetched_set(a), 1u << partition);
    c->offsets[partition]++;
    for (int32_t i = 0; i < RIG_PARTITIONS; i++) {
        const struct fetch_response_partition *part = part_of(a, i);
        bool is_expected = c->f.session_epoch == 0 || i == partition;
        cr_assert(part != NULL || !is_expected, "the response lacks partition %d", i);
        if (part != NULL) cr_assert_eq(part->high_watermark, c->offsets[i]);
        if (part != NULL) cr_assert_eq(part->last_stable_offset, c->offsets[i]);
        c->listed[i] = (partition + i) % RIG_PARTITIONS;
    }
    c->f.partitions = c->listed;
    if (c->f.has_session) {
        c->f.session_id = a->session_id;
        c->f.session_epoch++;
        c->f.count = 1;
    }
    return a;
}

/* Afterwards no fetch is in flight, and the owner of `quiet` has a detached one. */
static void detach(struct consumer *c)
{
    produce(c, c->busy);
    (void)receive(c, c->busy);
    cr_assert_eq(rig_detached_count(&c->r, c->home), 1);
}

static void attach(struct consumer *c)
{
    uint32_t owner = rig_owner(&c->r, c->quiet);
    uint64_t before = c->r.fetch_posts[owner - 1];
    park(c);
    cr_assert_eq(c->r.fetch_posts[owner - 1], before);
}

static void count_messages(bool has_session)
{
    struct consumer c;
    open_consumer(&c, 1, WAIT_MS, has_session);
    for (int32_t round = 0; round < 3 * RIG_PARTITIONS; round++) {
        int32_t partition = round * 3 % RIG_PARTITIONS;
        uint32_t owner = rig_owner(&c.r, partition);
        memset(c.r.fetch_posts, 0, sizeof c.r.fetch_posts);
        produce(&c, partition);
        (void)receive(&c, partition);
        park(&c);
        for (uint32_t n = 1; n <= SHARDS; n++) {
            uint64_t count = c.r.fetch_posts[n - 1];
            if (owner == c.home || (n != owner && n != c.home)) {
                cr_expect_eq(count, 0, "round %d: shard %u got %d", round, n, (int)count);
            } else {
                /* The home shard gets the result, and the owner the next fetch. */
                cr_expect_eq(count, 1, "shard %u got %d", n, (int)count);
            }
        }
    }
    rig_close(&c.r);
}

Test(broker_kept, only_the_owner_of_a_record_gets_messages)
{
    count_messages(false);
}

Test(broker_kept, only_the_owner_of_a_record_gets_messages_in_a_session)
{
    count_messages(true);
}

/* The record arrives before, while and after the next fetch attaches. */
Test(broker_kept, no_record_is_late_around_the_next_fetch)
{
    for (int has_session = 0; has_session < 2; has_session++) {
        struct consumer c;
        open_consumer(&c, 2, WAIT_MS, has_session);
        for (uint64_t delay_us = 0; delay_us < 3000; delay_us += 20) {
            detach(&c);
            produce(&c, c.quiet);
            cr_assert(sim_run_until(c.r.sim, sim_now_us(c.r.sim) + delay_us));
            send_fetch(&c);
            (void)receive(&c, c.quiet);
            park(&c);
        }
        rig_close(&c.r);
    }
}

/* The balancer would take the partition for twice as busy. */
Test(broker_kept, a_record_between_two_fetches_is_read_once)
{
    struct consumer c;
    open_consumer(&c, 10, WAIT_MS, false);
    detach(&c);
    produce(&c, c.quiet);
    rig_run_ms(&c.r, SETTLE_MS);
    cr_assert_eq(rig_detached_count(&c.r, c.home), 0);

    send_fetch(&c);
    uint64_t fetched_bytes = rig_fetched_bytes(receive(&c, c.quiet));
    const struct shard *owner = c.r.shards[rig_owner(&c.r, c.quiet) - 1];
    cr_expect_eq(shard_partition(owner, c.r.topic_id, c.quiet)->load.out.bytes, fetched_bytes);
    rig_close(&c.r);
}

Test(broker_kept, a_fetch_from_another_offset_does_not_attach)
{
    struct consumer c;
    open_consumer(&c, 3, WAIT_MS, false);
    produce(&c, c.quiet);
    (void)receive(&c, c.quiet);
    park(&c);
    detach(&c);
    c.offsets[c.quiet] = 0;
    send_fetch(&c);
    (void)receive(&c, c.quiet);
    rig_close(&c.r);
}

Test(broker_kept, each_fetch_waits_for_its_own_time)
{
    static const uint32_t waits_ms[] = {0, 2000, 8000, 12000};
    for (uint32_t i = 0; i < sizeof waits_ms / sizeof waits_ms[0]; i++) {
        struct consumer c;
        open_consumer(&c, 4, 8000, false);
        rig_run_ms(&c.r, 3000);
        detach(&c);
        c.f.wait_ms = waits_ms[i];
        uint64_t began_us = sim_now_us(c.r.sim);
        send_fetch(&c);
        cr_expect_eq(rig_fetched_set(rig_fetch_answer(&c.r, c.id)), 0);
        uint64_t took_us = sim_now_us(c.r.sim) - began_us;
        cr_expect_geq(took_us + 10000, waits_ms[i] * 1000ull);
        cr_expect_lt(took_us, waits_ms[i] * 1000ull + SOON_US);
        rig_expect_all_returned(&c.r);
        rig_close(&c.r);
    }
}

Test(broker_kept, the_loss_of_a_partition_ends_the_next_fetch)
{
    for (int is_attached = 0; is_attached < 2; is_attached++) {
        struct consumer c;
        open_consumer(&c, 5, WAIT_MS, false);
        detach(&c);
        if (is_attached) attach(&c);
        c.r.comes_back_unled = true;
        rig_move_away_and_back(&c.r, c.quiet);
        rig_run_ms(&c.r, SETTLE_MS);
        if (!is_attached) send_fetch(&c);
        /* A fetch that waits sees the deletion of the replica, and a later one the new replica. */
        cr_expect_eq(part_of(answer_soon(&c), c.quiet)->error_code,
                     is_attached ? KAFKA_UNKNOWN_TOPIC_OR_PARTITION : KAFKA_NOT_LEADER_OR_FOLLOWER);
        rig_close(&c.r);
    }
}

/* The deletion does not end a consumer's wait. Returns what the next response says. */
static int64_t log_start_after_deletion(void)
{
    struct consumer c;
    open_consumer(&c, 6, WAIT_MS, false);
    produce(&c, c.quiet);
    (void)receive(&c, c.quiet);
    park(&c);

    struct delete_records_request_partition one = {.partition_index = c.quiet, .offset = -1};
    struct delete_records_request_topic topic = {.name = slice_of_text("t"),
                                                 .partitions = {&one, 1}};
    struct delete_records_request q = {.topics = {&topic, 1}, .timeout_ms = 1000};
    uint64_t parked = rig_dial(&c.r);
    uint32_t id = rig_send(&c.r, KAFKA_API_DELETE_RECORDS, 2, &q);
    (void)rig_answer(&c.r, id, KAFKA_API_DELETE_RECORDS, 2);
    c.r.client.conn = parked;
    const struct shard *owner = c.r.shards[rig_owner(&c.r, c.quiet) - 1];
    cr_assert_eq(partition_log_start(shard_partition(owner, c.r.topic_id, c.quiet)), 1);

    produce(&c, c.busy);
    int64_t start = part_of(receive(&c, c.busy), c.quiet)->log_start_offset;
    rig_close(&c.r);
    return start;
}

Test(broker_kept, a_response_has_no_outdated_offset)
{
    cr_expect_eq(log_start_after_deletion(), 1);
}

Test(broker_kept, without_the_note_of_a_change_the_offset_is_outdated)
{
    canary_active = CANARY_kept_fetch_unnoticed;
    cr_expect_eq(log_start_after_deletion(), 0);
}

Test(broker_kept, nothing_stays_after_a_closed_connection_or_the_deadline)
{
    enum { CLOSES_DETACHED, CLOSES_ATTACHED, FALLS_SILENT, CASES };
    for (int i = 0; i < CASES; i++) {
        struct consumer c;
        open_consumer(&c, 7, WAIT_MS, false);
        detach(&c);
        if (i == CLOSES_ATTACHED) attach(&c);
        if (i != FALLS_SILENT) env_close(c.r.client.env, c.r.client.conn, false);
        rig_run_ms(&c.r, i == FALLS_SILENT ? WAIT_MS : SETTLE_MS);
        cr_expect(LIST_EMPTY(&c.r.shards[c.home - 1]->kept_fetches));
        cr_expect_eq(c.r.shards[c.home - 1]->response_bytes, 0);
        rig_expect_all_returned(&c.r);
        rig_close(&c.r);
    }
}

Test(broker_kept, no_fetch_is_kept_if_memory_is_short)
{
    struct consumer c;
    open_consumer(&c, 8, WAIT_MS, false);
    detach(&c);
    /* A third of the shard's limit: more than kept fetches may take, but no client waits. */
    struct shard *home = c.r.shards[c.home - 1];
    c.r.options.memory.limits[MEMORY_RESPONSES] = 100u << 20;
    uint64_t used_bytes = broker_shard_limit(&c.r.options, MEMORY_RESPONSES) / 3;
    home->response_bytes += used_bytes;
    c.f.max_bytes--; /* The detached one does not match. */
    park(&c);
    cr_expect(LIST_EMPTY(&home->kept_fetches));
    produce(&c, c.quiet);
    (void)receive(&c, c.quiet);
    home->response_bytes -= used_bytes;
    rig_close(&c.r);
}

/* The sanitizer's build finds leaks. */
Test(broker_kept, a_broker_may_stop_or_crash_with_kept_fetches)
{
    for (int i = 0; i < 4; i++) {
        struct consumer c;
        open_consumer(&c, 9, WAIT_MS, false);
        detach(&c);
        if (i & 1) attach(&c);
        if (i & 2) sim_node_kill(c.r.broker);
        rig_close(&c.r);
    }
}
