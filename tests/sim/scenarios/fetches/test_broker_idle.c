/* A fetch session leaves out its idle partitions, and its client cannot tell. */
#include <criterion/criterion.h>

#include "broker/api/fetch_sessions.h"
#include "broker/partition/steps/idle_sessions.h"
#include "common/base/canary.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/data/fetch.h"
#include "tests/sim/scenarios/broker_rig.h"

#define WAIT_MS 100000u
#define SOON_US 1000000u

static const struct fetch_session *session_of(struct rig *r, const struct rig_fetch *f)
{
    return fetch_session_peek(r->shards[fetch_session_shard(f->session_id) - 1], f->session_id);
}

/* Returns the next fetch of a session that has had one empty result for each partition. */
static struct rig_fetch new_session(struct rig *r, uint32_t partition_count)
{
    struct rig_fetch f = rig_fetch_of_all(0, 1000000);
    f.count = partition_count;
    f.has_session = true;
    f.session_id = rig_fetch_answer(r, rig_fetch(r, &f))->session_id;
    f.session_epoch = 1;
    return f;
}

/* The same for a fetch that lists no partition, and waits. */
static struct rig_fetch idle_session(struct rig *r)
{
    struct rig_fetch f = new_session(r, RIG_PARTITIONS);
    f.count = 0;
    f.wait_ms = WAIT_MS;
    return f;
}

static uint32_t park(struct rig *r, const struct rig_fetch *f)
{
    uint32_t id = rig_fetch(r, f);
    rig_run_ms(r, 100);
    cr_assert_eq(session_of(r, f)->active_count, f->min_bytes > 1 ? RIG_PARTITIONS : 1);
    return id;
}

static void produce_elsewhere(struct rig *r, int32_t partition)
{
    rig_produce_elsewhere(r, &partition, 1, 100);
}

static const struct fetch_response_partition *only_partition(const struct fetch_response *a)
{
    cr_assert_eq(a->responses.count, 1);
    const struct fetch_response_topic *topic = a->responses.items;
    cr_assert_eq(topic->partitions.count, 1);
    return topic->partitions.items;
}

Test(broker_idle, a_record_in_any_partition_ends_the_waiting_fetch)
{
    for (uint32_t shards = 1; shards <= 3; shards += 2) {
        for (int32_t partition = 0; partition < RIG_PARTITIONS; partition++) {
            struct rig r;
            rig_open(&r, shards, 1 + (uint64_t)partition);
            struct rig_fetch f = idle_session(&r);
            uint32_t id = park(&r, &f);
            uint64_t began_us = sim_now_us(r.sim);
            produce_elsewhere(&r, partition);
            const struct fetch_response_partition *got = only_partition(rig_fetch_answer(&r, id));
            cr_expect_eq(got->partition_index, partition);
            cr_expect_gt(got->records.size_bytes, 100);
            cr_expect_lt(sim_now_us(r.sim) - began_us, SOON_US);
            rig_expect_all_returned(&r);
            rig_close(&r);
        }
    }
}

Test(broker_idle, a_record_between_two_fetches_is_in_the_second)
{
    struct rig r;
    rig_open(&r, 3, 1);
    struct rig_fetch f = idle_session(&r);
    produce_elsewhere(&r, 0);
    rig_run_ms(&r, 500);
    cr_expect_gt(only_partition(rig_fetch_answer(&r, rig_fetch(&r, &f)))->records.size_bytes, 100);
    rig_close(&r);
}

Test(broker_idle, the_loss_of_an_idle_partition_ends_the_waiting_fetch)
{
    struct rig r;
    rig_open(&r, 3, 2);
    struct rig_fetch f = idle_session(&r);
    uint32_t id = park(&r, &f);
    uint64_t began_us = sim_now_us(r.sim);
    r.comes_back_unled = true;
    rig_move_away_and_back(&r, 0);
    const struct fetch_response *a = rig_fetch_answer(&r, id);
    f.session_epoch++;
    /* The metadata have changed, so the error can take another fetch. */
    if (a->responses.count == 0) a = rig_fetch_answer(&r, rig_fetch(&r, &f));
    cr_expect_eq(only_partition(a)->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
    cr_expect_lt(sim_now_us(r.sim) - began_us, SOON_US);
    rig_close(&r);
}

Test(broker_idle, a_fetch_with_min_bytes_covers_all_partitions)
{
    struct rig r;
    rig_open(&r, 3, 3);
    struct rig_fetch f = idle_session(&r);
    f.min_bytes = 300;
    uint32_t id = park(&r, &f);
    produce_elsewhere(&r, 0);
    rig_run_ms(&r, 500);
    produce_elsewhere(&r, 1);
    cr_expect_geq(rig_fetched_bytes(rig_fetch_answer(&r, id)), 300);
    rig_close(&r);
}

/* ACLs depend on the client's address. */
Test(broker_idle, a_fetch_on_another_connection_covers_all_partitions)
{
    struct rig r;
    rig_open(&r, 1, 5);
    struct rig_fetch f = idle_session(&r);
    cr_assert_eq(session_of(&r, &f)->active_count, 1);
    (void)rig_dial(&r);
    (void)rig_fetch(&r, &f);
    rig_run_ms(&r, 500);
    cr_expect_eq(session_of(&r, &f)->active_count, RIG_PARTITIONS);
    rig_close(&r);
}

Test(broker_idle, a_partition_that_was_idle_precedes_one_with_a_backlog)
{
    struct rig r;
    rig_open(&r, 1, 6);
    struct rig_fetch f = idle_session(&r);
    f.max_bytes = 10; /* One batch in each response. */
    produce_elsewhere(&r, 0);
    cr_assert_eq(only_partition(rig_fetch_answer(&r, rig_fetch(&r, &f)))->partition_index, 0);
    produce_elsewhere(&r, 1);
    rig_run_ms(&r, 500);
    f.session_epoch++;
    const struct fetch_response_partition *got =
        only_partition(rig_fetch_answer(&r, rig_fetch(&r, &f)));
    cr_expect_eq(got->partition_index, 1);
    cr_expect_gt(got->records.size_bytes, 100);
    rig_close(&r);
}

Test(broker_idle, a_needless_notice_does_not_end_the_wait)
{
    struct rig r;
    rig_open(&r, 1, 4);
    struct rig_fetch f = idle_session(&r);
    f.wait_ms = 8000;
    uint64_t began_us = sim_now_us(r.sim);
    uint32_t id = park(&r, &f);
    /* Other sessions displace this one. */
    struct partition *p = shard_partition(r.shards[0], r.topic_id, 0);
    for (int32_t i = 1; i <= (int32_t)IDLE_SESSIONS_MAX; i++)
        idle_sessions_add(p, i * RPC_SHARDS_MAX, NULL);
    rig_run_ms(&r, 500);
    cr_expect_eq(session_of(&r, &f)->active_count, 2);
    cr_expect_eq(rig_fetch_answer(&r, id)->responses.count, 0);
    cr_expect_geq(sim_now_us(r.sim) - began_us, 7990000);
    cr_expect_lt(sim_now_us(r.sim) - began_us, 8000000 + SOON_US);
    rig_close(&r);
}

Test(broker_idle, without_notices_the_record_is_late)
{
    canary_active = CANARY_idle_unnoticed;
    struct rig r;
    rig_open(&r, 1, 1);
    struct rig_fetch f = idle_session(&r);
    f.wait_ms = 8000;
    uint32_t id = park(&r, &f);
    produce_elsewhere(&r, 0);
    cr_expect_eq(rig_fetch_answer(&r, id)->responses.count, 0);
    rig_close(&r);
}

Test(broker_idle, one_empty_result_makes_a_partition_idle)
{
    struct rig r;
    rig_open(&r, 3, 1);
    for (uint32_t count = 1; count <= RIG_PARTITIONS; count++) {
        struct rig_fetch f = new_session(&r, count);
        cr_expect_eq(session_of(&r, &f)->active_count, 1);
    }
    rig_close(&r);
}

/* Fetches until each partition has returned its record at f->offset. `id` is a fetch in flight. */
static void read_one_of_each(struct rig *r, struct rig_fetch *f, uint32_t id)
{
    uint64_t began_us = sim_now_us(r->sim);
    int32_t listed[RIG_PARTITIONS_MAX];
    struct rig_fetch next = *f;
    next.partitions = listed;
    next.offset++;
    next.wait_ms = 20000;
    for (uint32_t seen = 0;; id = rig_fetch(r, &next)) {
        uint32_t got = rig_fetched_set(rig_fetch_answer(r, id));
        cr_assert_lt(sim_now_us(r->sim) - began_us, SOON_US, "only %x were in time", seen);
        cr_assert_eq(got & seen, 0);
        seen |= got;
        next.session_epoch = ++f->session_epoch;
        if (seen == (1u << RIG_PARTITIONS_MAX) - 1) return;
        next.count = 0;
        for (int32_t i = 0; i < RIG_PARTITIONS_MAX; i++) {
            if (got >> i & 1) listed[next.count++] = i;
        }
    }
}

/* The records arrive before, during and after the fetch that makes their partitions idle. */
Test(broker_idle, no_record_is_late_in_partitions_that_are_idle_after_one_result)
{
    for (uint32_t shards = 1; shards <= RIG_SHARDS_MAX; shards++) {
        struct rig r;
        rig_open(&r, shards, shards);
        rig_add_partitions(&r, RIG_PARTITIONS_MAX);
        struct rig_fetch f = new_session(&r, RIG_PARTITIONS_MAX);
        cr_assert_eq(session_of(&r, &f)->active_count, 1);
        for (f.offset = 0; f.offset < 200; f.offset++) {
            rig_produce_elsewhere(&r, rig_partitions, RIG_PARTITIONS_MAX, 100);
            cr_assert(sim_run_until(r.sim, sim_now_us(r.sim) + (uint64_t)f.offset * 10));
            read_one_of_each(&r, &f, rig_fetch(&r, &f));
        }
        rig_expect_all_returned(&r);
        rig_close(&r);
    }
}
