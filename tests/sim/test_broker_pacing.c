/* A consumer reads a backlog while small batches arrive (broker/partition/pacing.h). */
#include <criterion/criterion.h>

#include "broker/state/state.h"
#include "common/canary.h"
#include "proto/topic_configs.h"
#include "tests/sim/broker_rig.h"

#define BATCH_BYTES 50000
#define BATCH_COUNT 41
#define RATE "1000000" /* So each batch but the first of a partition waits for 50 ms. */
#define PACED_MS 2000
#define UNPACED_MAX_MS 200
#define OLD_MS 4000

/* Zeroed: the consumer is paced at RATE. */
struct setup {
    uint32_t shard_count;
    const char *rate;
    uint32_t cpu_wait_ppm;
    uint32_t small_period_ms;
    uint32_t small_bytes;
    uint32_t max_wait_ms;
    uint32_t think_ms; /* Between a response and the next fetch. */
    bool is_recent;
};

struct run {
    struct rig rig;
    struct setup setup;
    uint64_t producer;                  /* Its connection. */
    int32_t partitions[RIG_SHARDS_MAX]; /* One of each shard. */
    uint64_t now_ms;
};

static uint32_t or_else(uint32_t value, uint32_t default_value)
{
    return value != 0 ? value : default_value;
}

static void run_ms(struct run *x, uint32_t ms)
{
    struct rig *r = &x->rig;
    for (uint32_t i = 0; i < ms; i++, x->now_ms++) {
        uint64_t consumer = r->client.conn;
        r->client.conn = x->producer;
        if (x->now_ms % or_else(x->setup.small_period_ms, 5) == 0)
            (void)rig_produce(r, 0, &rig_partitions[RIG_PARTITIONS - 1], 1, x->setup.small_bytes);
        r->client.conn = consumer;
        rig_run_ms(r, 1);
    }
}

static void set_rate(struct run *x, const char *rate)
{
    rig_configure(&x->rig, CONFIG_RESOURCE_BROKER, "", "pacing.min.bytes.per.second", rate);
}

static void open_run(struct run *x, struct setup setup)
{
    *x = (struct run){.setup = setup};
    struct rig *r = &x->rig;
    uint32_t count = or_else(setup.shard_count, 1);
    rig_open(r, count, 1);
    set_rate(x, setup.rate != NULL ? setup.rate : RATE);
    sim_node_cpu_wait(r->broker, or_else(setup.cpu_wait_ppm, 2 * PACING_WAIT_MAX_PPM));
    for (uint32_t i = 0; i < count; i++) x->partitions[i] = rig_partition_of(r, i + 1);
    for (uint32_t i = 0; i < BATCH_COUNT; i++) {
        uint32_t request = rig_produce(r, 1, x->partitions, count, BATCH_BYTES);
        (void)rig_answer(r, request, KAFKA_API_PRODUCE, RIG_PRODUCE_VERSION);
    }
    x->producer = rig_dial(r);
    run_ms(x, setup.is_recent ? 1000 : OLD_MS);
}

static uint32_t send_fetch(struct run *x, int64_t offset)
{
    struct rig_fetch fetch = rig_fetch_of_all(or_else(x->setup.max_wait_ms, 500), 1000000);
    fetch.partitions = x->partitions;
    fetch.count = x->rig.options.shard_count;
    fetch.partition_max_bytes = BATCH_BYTES + 1000;
    fetch.offset = offset;
    return rig_fetch(&x->rig, &fetch);
}

/* Returns the duration. Each response has one batch of each partition. */
static uint64_t read_batches(struct run *x, int64_t from, int64_t to)
{
    uint64_t began_ms = x->now_ms;
    for (int64_t offset = from; offset < to; offset++) {
        uint32_t frame_count = x->rig.client.frame_count, request = send_fetch(x, offset);
        while (x->rig.client.frame_count == frame_count) {
            cr_assert_lt(x->now_ms - began_ms, 10 * PACED_MS);
            run_ms(x, 1);
        }
        uint64_t bytes = rig_fetched_bytes(rig_fetch_answer(&x->rig, request));
        cr_assert_eq(bytes / BATCH_BYTES, x->rig.options.shard_count);
        run_ms(x, x->setup.think_ms);
    }
    return x->now_ms - began_ms;
}

static uint64_t read_backlog(struct setup setup)
{
    static struct run x;
    open_run(&x, setup);
    uint64_t took_ms = read_batches(&x, 0, BATCH_COUNT);
    rig_expect_all_returned(&x.rig);
    rig_close(&x.rig);
    return took_ms;
}

static const struct claim {
    const char *name;
    struct setup setup;
    uint64_t min_ms;
    uint64_t max_ms;
} claims[] = {
    {"[paced]", {.shard_count = 1}, PACED_MS * 9 / 10, PACED_MS + 10},
    /* 1 MB/s are appended, so the consumer gets at least 3 MB/s. */
    {"[catch-up]", {.small_bytes = 5000}, UNPACED_MAX_MS, PACED_MS / 3},
    {"shards share the rate", {.shard_count = 3}, 3 * PACED_MS * 9 / 10, 3 * PACED_MS},
    {"half the wait", {.cpu_wait_ppm = 25000}, PACED_MS * 4 / 10, PACED_MS / 2},
    {"max_wait_ms", {.max_wait_ms = 10}, 9 * BATCH_COUNT, 15 * BATCH_COUNT},
    {"a slow consumer", {.think_ms = 50}, PACED_MS, PACED_MS + 50 + UNPACED_MAX_MS},
    {"enough CPUs", {.cpu_wait_ppm = PACING_WAIT_MIN_PPM}, 0, UNPACED_MAX_MS},
    {"few small batches", {.small_period_ms = 25}, 0, UNPACED_MAX_MS},
    {"only large batches", {.small_bytes = PACING_SMALL_BATCH_BYTES}, 0, UNPACED_MAX_MS},
    {"recent records", {.is_recent = true}, 0, UNPACED_MAX_MS},
    {"disabled", {.rate = "-1"}, 0, UNPACED_MAX_MS},
    {"disabled by 0", {.rate = "0"}, 0, UNPACED_MAX_MS},
    {"the highest rate", {.rate = "9223372036854775807"}, 0, UNPACED_MAX_MS},
};

static void expect_first_failure(const char *expected)
{
    for (const struct claim *c = claims; c < claims + sizeof claims / sizeof claims[0]; c++) {
        uint64_t ms = read_backlog(c->setup);
        if (ms >= c->min_ms && ms <= c->max_ms) continue;
        cr_expect_str_eq(c->name, expected, "%s: %llu ms", c->name, (unsigned long long)ms);
        return;
    }
    cr_expect_str_empty(expected);
}

Test(broker_pacing, a_backlog_is_slowed_only_as_far_as_small_batches_need_it)
{
    expect_first_failure("");
}

Test(broker_pacing, a_backlog_that_is_never_paced_is_noticed)
{
    canary_active = CANARY_pacing_never;
    expect_first_failure("[paced]");
}

Test(broker_pacing, a_consumer_that_cannot_catch_up_is_noticed)
{
    canary_active = CANARY_pacing_ignores_appends;
    expect_first_failure("[catch-up]");
}

Test(broker_pacing, it_ends_when_cpus_are_free_again)
{
    static struct run x;
    open_run(&x, (struct setup){0});
    cr_expect_gt(read_batches(&x, 0, 11), 400);
    cr_expect_eq(x.rig.shards[0]->numbers.paced_fetches, 10);
    sim_node_cpu_wait(x.rig.broker, 0);
    for (uint64_t end_ms = x.now_ms + 2000; x.now_ms < end_ms;) (void)read_batches(&x, 0, 1);
    cr_expect_lt(read_batches(&x, 0, BATCH_COUNT), UNPACED_MAX_MS);
    rig_close(&x.rig);
}

Test(broker_pacing, no_pause_follows_the_end_of_the_backlog)
{
    static struct run x;
    open_run(&x, (struct setup){.rate = "1"});
    cr_expect_geq(read_batches(&x, BATCH_COUNT - 2, BATCH_COUNT), 500);
    cr_expect_lt(read_batches(&x, 0, 1), 10);
    rig_close(&x.rig);
}

Test(broker_pacing, the_next_request_of_the_connection_ends_the_pause)
{
    static struct run x;
    open_run(&x, (struct setup){.shard_count = 2});
    (void)read_batches(&x, 0, 1);
    uint32_t frame_count = x.rig.client.frame_count, request = send_fetch(&x, 1);
    run_ms(&x, 10);
    cr_expect_eq(x.rig.client.frame_count, frame_count);
    (void)rig_produce(&x.rig, 1, x.partitions, 1, 10);
    run_ms(&x, 10);
    cr_expect_eq(x.rig.client.frame_count, frame_count + 2);
    cr_expect_gt(rig_fetched_bytes(rig_fetch_answer(&x.rig, request)), 2 * BATCH_BYTES);
    rig_close(&x.rig);
}

Test(broker_pacing, large_requests_are_paced_unless_it_is_disabled)
{
    static struct run x;
    rig_open(&x.rig, 1, 1);
    rig_run_ms(&x.rig, 10);
    cr_expect_eq(sim_count_paced(x.rig.broker, 2u << 20), 1);
    set_rate(&x, "-1");
    cr_expect_eq(sim_count_paced(x.rig.broker, 2u << 20), 0);
    set_rate(&x, NULL);
    cr_expect_eq(sim_count_paced(x.rig.broker, 2u << 20), 1);
    rig_close(&x.rig);
}
