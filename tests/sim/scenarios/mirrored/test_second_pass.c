/* A second pass over batches that the broker cannot decompress. */
#include <criterion/criterion.h>

#include "broker/mirror/fetch/second_pass.h"
#include "broker/state/state.h"
#include "proto/msg/data/produce.h"
#include "tests/sim/cluster/compressed.h"
#include "tests/sim/scenarios/broker_rig.h"
#include "tests/sim/scenarios/mirrored/source_batches.h"

#define LIMIT_BYTES 1000
#define SMALL 10
#define LARGE (2 * LIMIT_BYTES)
#define LAST_OFFSET_DELTA_AT 23

static struct rig rig;
static struct partition *p;
static int64_t offset; /* Of the last result. */

static void prepare(struct rig *r)
{
    r->options.memory.stored_max_bytes = LIMIT_BYTES;
}

static void open_log(void)
{
    rig_open_prepared(&rig, 1, prepare);
    p = shard_partition(rig.shards[0], rig.topic_id, 0);
}

static void close_log(void)
{
    rig_close(&rig);
}

TestSuite(second_pass, .init = open_log, .fini = close_log);

/* The batch of the offsets 0 and 1, of which the first `count` are left. They have the same key. */
static struct writer batch_of(int32_t count, uint32_t value_size)
{
    struct writer out = writer_with(SIZE_MAX);
    source_batch_write((struct source_batch){.count = count,
                                             .timestamp_ms = env_wall_ms(p->host->env),
                                             .value_size = value_size},
                       &out);
    writer_patch_i32(&out, LAST_OFFSET_DELTA_AT, 1);
    compressed_pack(&out, BATCH_CODEC_GZIP);
    return out;
}

static void produce(uint32_t value_size)
{
    struct writer batch = batch_of(2, value_size);
    struct produce_request_partition part = {
        .records = {.data = batch.base, .size_bytes = (uint32_t)batch.size}};
    struct produce_request_topic topic = {.name = slice_of_text("t"), .partition_data = {&part, 1}};
    struct produce_request q = {.acks = -1, .timeout_ms = 2000, .topic_data = {&topic, 1}};
    uint32_t request = rig_send(&rig, KAFKA_API_PRODUCE, RIG_PRODUCE_VERSION, &q);
    writer_close(&batch);
    (void)rig_answer(&rig, request, KAFKA_API_PRODUCE, RIG_PRODUCE_VERSION);
    rig_run_ms(&rig, 300);
    cr_assert_eq(p->replica.high_watermark, 2);
}

/* The source has `count` records of the batch, and starts at `start`. */
static enum pass_result compare(int32_t count, uint32_t value_size, int64_t start)
{
    struct mirrored_records records = {.high_watermark = 2, .last_stable = 2, .log_start = start};
    if (count > 0) {
        struct writer batch = batch_of(count, value_size);
        records.frame = buf_of(writer_slice(&batch));
        records.records = buf_slice(records.frame);
        writer_close(&batch);
    }
    uint64_t key_count = 0;
    struct second_pass *s = second_pass_open(p, &key_count, 100);
    cr_assert_eq(second_pass_advance(s, &offset), PASS_NEEDS_SOURCE);
    second_pass_on_records(s, &records);
    enum pass_result result = second_pass_advance(s, &offset);
    second_pass_close(s);
    buf_unref(records.frame);
    return result;
}

Test(second_pass, reads_compressed_batches)
{
    produce(SMALL);
    cr_expect_eq(compare(2, SMALL, 0), PASS_PROVED);
    cr_expect_eq(compare(1, SMALL, 0), PASS_MISSED);
    cr_expect_eq(compare(0, SMALL, 0), PASS_MISSED);
}

Test(second_pass, a_value_below_the_start_of_the_source_counts_if_a_reversal_keeps_it)
{
    produce(SMALL);
    p->config.is_compacted = true;
    p->mirror.state = MIRROR_COPYING;
    cr_expect_eq(compare(0, SMALL, 2), PASS_PROVED);
    p->mirror.own_end = 2;
    cr_expect_eq(compare(0, SMALL, 2), PASS_MISSED);
    p->config.is_compacted = false;
    cr_expect_eq(compare(0, SMALL, 2), PASS_PROVED);
    p->mirror.state = 0;
}

Test(second_pass, an_unreadable_batch_is_proved_only_if_the_source_has_all_its_records)
{
    produce(LARGE);
    cr_expect_eq(compare(2, LARGE, 0), PASS_PROVED);
    cr_expect_eq(compare(1, LARGE, 0), PASS_UNREADABLE_HERE);
    cr_expect_eq(compare(0, LARGE, 0), PASS_UNREADABLE_HERE);
    cr_expect_eq(offset, 0);
    cr_expect_eq(compare(0, LARGE, 2), PASS_PROVED, "retention has deleted it at the source");
}

Test(second_pass, an_unreadable_batch_of_the_source_proves_no_record)
{
    produce(SMALL);
    cr_expect_eq(compare(1, LARGE, 0), PASS_UNREADABLE_SOURCE);
    cr_expect_eq(offset, 1, "the last record of the key");
}
