/* Expensive batches are validated in jobs. They keep their order, and delay no other connection. */
#include <criterion/criterion.h>

#include "broker/log_dirs/dirs.h"
#include "broker/state/state.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/data/fetch.h"
#include "proto/msg/data/produce.h"
#include "tests/sim/scenarios/broker_rig.h"

#define INLINE_BYTES 1000u
#define LARGE 2000u
#define SMALL 100u

/* Holds back the jobs of ENV_LANE_BATCHES. Criterion runs each test in its own process. */
static struct {
    struct env_ops ops;
    void (*submit)(struct env *env, struct job *job);
    struct {
        struct env *env;
        struct job *job;
    } jobs[64];
    uint32_t count;
} held;

static void submit_or_hold(struct env *env, struct job *job)
{
    if (job->lane != ENV_LANE_BATCHES) {
        held.submit(env, job);
        return;
    }
    cr_assert_lt(held.count, 64);
    held.jobs[held.count].env = env;
    held.jobs[held.count++].job = job;
}

static void open_holding(struct rig *r, uint32_t shard_count)
{
    rig_open(r, shard_count, 1);
    r->options.validate_inline_bytes = INLINE_BYTES;
    held.ops = *r->shards[0]->env->ops;
    held.submit = held.ops.submit;
    held.ops.submit = submit_or_hold;
    for (uint32_t i = 0; i < shard_count; i++) r->shards[i]->env->ops = &held.ops;
}

static void release(struct rig *r)
{
    for (uint32_t i = 0; i < held.count; i++) held.submit(held.jobs[i].env, held.jobs[i].job);
    held.count = 0;
    rig_run_ms(r, 200);
}

static struct partition *first_partition(const struct rig *r)
{
    return shard_partition(r->shards[rig_owner(r, 0) - 1], r->topic_id, 0);
}

static uint32_t send_to(struct rig *r, int16_t acks, uint32_t partition_count, uint32_t size)
{
    uint32_t id = rig_produce(r, acks, rig_partitions, partition_count, size);
    rig_run_ms(r, 200);
    return id;
}

static uint32_t send(struct rig *r, uint32_t size)
{
    return send_to(r, 1, 1, size);
}

static const struct produce_response_partition *result(struct rig *r, uint32_t id)
{
    const struct produce_response *a = rig_answer(r, id, KAFKA_API_PRODUCE, RIG_PRODUCE_VERSION);
    const struct produce_response_topic *topic = a->responses.items;
    return topic->partition_responses.items;
}

static int16_t error_after_jobs(struct rig *r, uint32_t id)
{
    release(r);
    return result(r, id)->error_code;
}

static enum batch_codec stored_codec(struct rig *r)
{
    struct rig_fetch f = rig_fetch_of_all(0, 1000000);
    const struct fetch_response_topic *t = rig_fetch_answer(r, rig_fetch(r, &f))->responses.items;
    const struct fetch_response_partition *part = t->partitions.items;
    struct batch_facts facts;
    struct slice batch = slice_of(part->records.data, part->records.size_bytes);
    cr_assert_eq(kafka_batch_check(batch, &facts), BATCH_OK);
    return batch_codec(&facts.header);
}

Test(broker_validation, a_small_request_waits_for_a_large_one_of_its_connection)
{
    struct rig r;
    open_holding(&r, 3);
    /* With three shards, one of these connections crosses. */
    for (int64_t round = 0; round < 3; round++) {
        (void)rig_dial(&r);
        uint32_t large = send(&r, LARGE), small = send(&r, SMALL);
        cr_assert_eq(journal_assigned(first_partition(&r)->journal), 3 * round);
        release(&r);
        cr_expect_eq(result(&r, large)->base_offset, 3 * round);
        cr_expect_eq(result(&r, small)->base_offset, 3 * round + 1);
        cr_expect_eq(result(&r, send(&r, SMALL))->base_offset, 3 * round + 2, "it needs no job");
    }
    rig_expect_all_returned(&r);
    rig_close(&r);
}

Test(broker_validation, another_connection_does_not_wait)
{
    struct rig r;
    open_holding(&r, 1);
    (void)send(&r, LARGE);
    rig_produce_elsewhere(&r, rig_partitions, 1, SMALL);
    rig_run_ms(&r, 200);
    cr_expect_eq(held.count, 1);
    cr_expect_eq(journal_written(first_partition(&r)->journal), 1);
    release(&r);
    cr_expect_eq(journal_written(first_partition(&r)->journal), 2);
    rig_close(&r);
}

Test(broker_validation, the_batches_of_a_request_count_together)
{
    struct rig r;
    open_holding(&r, 1);
    (void)send_to(&r, 1, RIG_PARTITIONS, INLINE_BYTES / 4);
    cr_expect_eq(held.count, 1);
    release(&r);
    rig_close(&r);
}

static void do_nothing(struct fs *fs, struct job *job)
{
    (void)fs;
    (void)job;
}

Test(broker_validation, the_shard_compresses_nothing)
{
    struct rig r;
    open_holding(&r, 1);
    first_partition(&r)->config.codec = BATCH_CODEC_GZIP;
    uint32_t id = send(&r, SMALL);
    cr_assert_eq(held.count, 1);
    /* The job runs now, so only a second validation would see the damage. */
    held.jobs[0].job->run(NULL, held.jobs[0].job);
    held.jobs[0].job->run = do_nothing;
    struct op *op = &TAILQ_FIRST(&r.shards[0]->requests)->groups[0]->ops[0];
    op_batch(op)[op->produce.records.size - 2] ^= 1;
    cr_expect_eq(error_after_jobs(&r, id), KAFKA_NONE);
    cr_expect_eq(stored_codec(&r), BATCH_CODEC_GZIP);
    rig_close(&r);
}

Test(broker_validation, a_result_of_an_earlier_configuration_is_not_used)
{
    struct rig r;
    open_holding(&r, 1);
    struct partition_config *config = &first_partition(&r)->config;
    config->codec = BATCH_CODEC_GZIP;
    uint32_t id = send(&r, SMALL);
    config->codec = BATCH_CODEC_LZ4;
    cr_expect_eq(error_after_jobs(&r, id), KAFKA_NONE);
    cr_expect_eq(stored_codec(&r), BATCH_CODEC_LZ4);

    id = send(&r, SMALL);
    config->is_compacted = true;
    cr_expect_eq(error_after_jobs(&r, id), KAFKA_INVALID_RECORD, "the record has no key");
    rig_close(&r);
}

Test(broker_validation, the_error_of_a_job_names_the_record)
{
    struct rig r;
    open_holding(&r, 1);
    first_partition(&r)->config.is_compacted = true;
    uint32_t id = send(&r, LARGE);
    cr_assert_eq(held.count, 1);
    release(&r);
    const struct produce_response_partition *part = result(&r, id);
    cr_expect_eq(part->error_code, KAFKA_INVALID_RECORD);
    cr_expect_eq(part->record_errors.count, 1);
    rig_close(&r);
}

Test(broker_validation, the_timeout_of_a_request_begins_after_its_job)
{
    struct rig r;
    open_holding(&r, 1);
    uint32_t id = send(&r, LARGE);
    rig_run_ms(&r, 70000);
    cr_expect_eq(error_after_jobs(&r, id), KAFKA_NONE);
    rig_close(&r);
}

Test(broker_validation, a_batch_that_is_refused_in_any_case_is_not_converted)
{
    struct rig r;
    open_holding(&r, 1);
    struct partition *p = first_partition(&r);
    p->config.codec = BATCH_CODEC_GZIP;
    p->replica.min_isr = 2;
    uint32_t id = send_to(&r, -1, 1, SMALL);
    cr_expect_eq(held.count, 0);
    cr_expect_eq(error_after_jobs(&r, id), KAFKA_NOT_ENOUGH_REPLICAS);
    rig_close(&r);
}

Test(broker_validation, a_batch_is_appended_after_its_connection_has_closed)
{
    struct rig r;
    open_holding(&r, 3);
    (void)rig_produce(&r, 0, rig_partitions, 1, LARGE);
    env_close(r.client.env, r.client.conn, true);
    rig_run_ms(&r, 200);
    cr_assert_eq(held.count, 1);
    release(&r);
    cr_expect_eq(journal_written(first_partition(&r)->journal), 1);
    rig_expect_all_returned(&r);
    rig_close(&r);
}

Test(broker_validation, a_shard_stops_after_its_jobs)
{
    struct rig r;
    open_holding(&r, 3);
    first_partition(&r)->config.codec = BATCH_CODEC_GZIP;
    (void)send(&r, SMALL);
    sim_node_stop(r.broker);
    rig_run_ms(&r, 2000);
    cr_expect_eq(first_partition(&r)->state, PARTITION_GONE);
    cr_expect_not(r.has_ended);
    release(&r);
    rig_close(&r);
}

/* ---- Compressed batches ---- */

#define MIB (1u << 20)
#define HUGE_BYTES (3 * MIB)

static void open_compressing(struct rig *r)
{
    open_holding(r, 1);
    r->codec = BATCH_CODEC_GZIP;
    r->options.memory.produced_max_bytes = MIB; /* Of one job. */
}

static struct count *reserved_bytes(const struct rig *r)
{
    return &r->shards[0]->host.log_dirs->window_bytes;
}

static int64_t written(const struct rig *r)
{
    return journal_written(first_partition(r)->journal);
}

Test(broker_validation, a_huge_batch_takes_turns_with_those_of_other_connections)
{
    struct rig r;
    open_compressing(&r);
    uint32_t id = send(&r, HUGE_BYTES);
    release(&r);
    cr_expect_gt(count_get(reserved_bytes(&r)), 0);
    rig_produce_elsewhere(&r, rig_partitions, 1, SMALL);
    rig_run_ms(&r, 200);
    release(&r);
    cr_expect_eq(written(&r), 1);
    while (held.count > 0) release(&r);
    cr_expect_eq(result(&r, id)->base_offset, 1);
    cr_expect_eq(count_get(reserved_bytes(&r)), 0);
    rig_close(&r);
}

Test(broker_validation, only_a_huge_batch_waits_for_the_memory_of_other_shards)
{
    struct rig r;
    open_compressing(&r);
    count_set(reserved_bytes(&r), 1024 * MIB);
    uint32_t id = send(&r, HUGE_BYTES);
    rig_produce_elsewhere(&r, rig_partitions, 1, MIB / 2);
    rig_run_ms(&r, 200);
    while (held.count > 0) release(&r);
    cr_expect_eq(written(&r), 1);

    count_set(reserved_bytes(&r), 0);
    rig_run_ms(&r, 200);
    while (held.count > 0) release(&r);
    cr_expect_eq(result(&r, id)->base_offset, 1);
    rig_close(&r);
}

/* A batch in gzip reserves a fifth of the memory, and one in zstd the rest. */
#define FIFTH_BYTES (MIB / 2)

static void open_with_little_memory(struct rig *r, uint32_t shard_count)
{
    open_holding(r, shard_count);
    r->options.memory.produced_max_bytes = MIB;
    r->options.memory.limits[MEMORY_DECOMPRESSION] = 5 * FIFTH_BYTES;
}

static void send_huge(struct rig *r, int32_t partition, enum batch_codec codec)
{
    r->codec = (int8_t)codec;
    rig_produce_elsewhere(r, &partition, 1, HUGE_BYTES);
    rig_run_ms(r, 200);
}

static int64_t written_to(const struct rig *r, int32_t partition)
{
    const struct shard *s = r->shards[rig_owner(r, partition) - 1];
    return journal_written(shard_partition(s, r->topic_id, partition)->journal);
}

/* The other shards begin a batch in each round, and a batch takes several rounds. */
Test(broker_validation, a_stream_of_smaller_batches_does_not_starve_a_large_one)
{
    struct rig r;
    open_with_little_memory(&r, 4);
    int32_t large = rig_partition_of(&r, 4);
    for (uint32_t round = 0; round < 24; round++) {
        send_huge(&r, rig_partition_of(&r, 1 + round % 3), BATCH_CODEC_GZIP);
        if (round == 3) {
            cr_assert_gt(count_get(reserved_bytes(&r)), FIFTH_BYTES, "it does not fit");
            send_huge(&r, large, BATCH_CODEC_ZSTD);
        }
        release(&r);
        cr_assert_leq(count_get(reserved_bytes(&r)), 5 * FIFTH_BYTES);
    }
    cr_expect_eq(written_to(&r, large), 1);

    while (held.count > 0) release(&r);
    for (uint32_t shard = 1; shard <= 3; shard++)
        cr_expect_eq(written_to(&r, rig_partition_of(&r, shard)), 8);
    cr_expect_eq(count_get(reserved_bytes(&r)), 0);
    cr_expect_eq(count_get(&r.dirs->passing_window_bytes), 0);
    rig_close(&r);
}

Test(broker_validation, small_batches_pass_a_large_one_that_waits_for_a_slow_one)
{
    struct rig r;
    open_with_little_memory(&r, 1);
    count_set(reserved_bytes(&r), 2 * FIFTH_BYTES);
    send_huge(&r, 0, BATCH_CODEC_ZSTD);
    release(&r);
    for (int i = 0; i < 3; i++) send_huge(&r, 1, BATCH_CODEC_GZIP);
    while (held.count > 0) release(&r);
    cr_expect_eq(written_to(&r, 0), 0);
    cr_expect_eq(written_to(&r, 1), 3);

    count_set(reserved_bytes(&r), 0);
    rig_run_ms(&r, 200);
    while (held.count > 0) release(&r);
    cr_expect_eq(written_to(&r, 0), 1);
    rig_close(&r);
}

Test(broker_validation, a_shard_stops_while_a_batch_waits_for_memory)
{
    struct rig r;
    open_compressing(&r);
    count_set(reserved_bytes(&r), 1024 * MIB);
    (void)send(&r, HUGE_BYTES);
    release(&r);
    cr_assert_eq(held.count, 0);
    sim_node_stop(r.broker);
    rig_run_ms(&r, 2000);
    cr_expect_eq(held.count, 1, "the job that cancels it");
    release(&r);
    rig_close(&r);
}

Test(broker_validation, the_shard_does_not_inspect_a_huge_batch_after_a_change_of_its_topic)
{
    struct rig r;
    open_compressing(&r);
    uint32_t id = send(&r, MIB / 2);
    first_partition(&r)->config.max_message_bytes--;
    cr_expect_eq(error_after_jobs(&r, id), KAFKA_NOT_ENOUGH_REPLICAS);
    cr_expect_eq(error_after_jobs(&r, send(&r, MIB / 2)), KAFKA_NONE);
    rig_close(&r);
}

Test(broker_validation, the_shard_inspects_small_batches_within_its_limits)
{
    struct rig r;
    open_holding(&r, 1);
    r.codec = BATCH_CODEC_LZ4;
    r.options.validate_inline_bytes = 2 * MIB;
    cr_expect_eq(result(&r, send(&r, LARGE))->error_code, KAFKA_NONE);
    uint32_t id = send(&r, MIB / 2);
    cr_expect_eq(held.count, 1, "the limit of a batch");
    cr_expect_eq(error_after_jobs(&r, id), KAFKA_NONE);

    r.options.validate_inline_bytes = LARGE;
    id = send_to(&r, 1, 2, LARGE);
    cr_expect_eq(held.count, 1, "the limit of a turn");
    cr_expect_eq(error_after_jobs(&r, id), KAFKA_NONE);
    cr_expect_eq(result(&r, send(&r, LARGE))->error_code, KAFKA_NONE, "a new turn");
    rig_close(&r);
}
