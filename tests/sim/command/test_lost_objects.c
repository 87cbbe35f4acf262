/* Aborted transactions in a topic that is restored without one of its data objects. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/remote/remote.h"
#include "broker/partition/write/produce.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/records/txn_marker.h"
#include "tests/sim/cluster/disk_log.h"
#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

static struct cluster_rig rig, *const r = &rig;

#define WAIT(condition)                                               \
    for (uint32_t waited_ms = 0; !(condition); waited_ms += 20) {     \
        cr_assert_lt(waited_ms, 200000, "timed out: %s", #condition); \
        cluster_rig_run_ms(r, 20);                                    \
    }

static void open_rig(void)
{
    struct cluster_options o = upload_rig_options(1);
    o.world.verbose = getenv("VERBOSE") != NULL;
    upload_rig_open(r, &o, 1);
}

static void close_rig(void)
{
    cluster_rig_close(r);
}

TestSuite(lost_objects, .init = open_rig, .fini = close_rig);

static struct partition *source(void)
{
    return cluster_rig_partition(r, 0);
}

static void write_in_transaction(int64_t producer_id, int32_t sequence)
{
    static const uint8_t value[UPLOAD_VALUE_BYTES];
    struct record_spec record = {.timestamp_ms = env_wall_ms(source()->host->env),
                                 .value = slice_of(value, sizeof value)};
    struct batch_spec spec = batch_spec_of(&record, 1);
    spec.attributes = BATCH_TRANSACTIONAL;
    spec.producer_id = producer_id;
    spec.producer_epoch = 0;
    spec.base_sequence = sequence;
    struct writer bytes = writer_with(2 * UPLOAD_VALUE_BYTES);
    kafka_batch_build(&spec, &bytes);
    struct buf *batch = buf_of(writer_slice(&bytes));
    int64_t end;
    cr_assert_eq(partition_append_internal(source(), batch, &end), KAFKA_NONE);
    buf_unref(batch);
    writer_close(&bytes);
}

static void lose_object_with(int64_t offset)
{
    struct sim_bucket *b = &r->cluster.s3.bucket;
    struct remote_key dir = layout_objects(upload_rig_dir(r, 0).text, OBJECT_DATA);
    struct sim_object *found = NULL;
    for (uint32_t i = sim_bucket_seek(b, dir.text); i < b->count; i++) {
        struct sim_object *object = b->objects[i];
        if (strncmp(object->key, dir.text, strlen(dir.text)) != 0) break;
        struct record_batch_header h;
        cr_assert_eq(kafka_batch_peek(buf_slice(object->bytes), &h), BATCH_OK);
        if (h.base_offset <= offset) found = object;
    }
    sim_object_delete(found);
}

/* Uploads the closed segments, and returns the partition that is restored from them. */
static struct partition *restore_without(int64_t offset)
{
    upload_rig_set(r, "remote.storage.enable=true");
    cluster_rig_run_ms(r, 10000);
    lose_object_with(offset);
    struct command_result result = command_run(
        &r->cluster,
        "restore --config broker.properties --cluster %s --topic data=old --accept-loss",
        controller_image(cluster_active(&r->cluster))->cluster_id);
    cr_assert_eq(result.status, 0, "%s", result.err);
    cr_assert_not_null(strstr(result.out, "loses records"), "%s", result.out);
    cluster_rig_run_ms(r, 5000);

    struct broker_process *b = &r->cluster.brokers[0].broker;
    struct shard *s = b->shards[shard_of_partition(&b->options, "old", 0) - 1];
    return shard_partition(s, upload_rig_topic(r, "old")->id, 0);
}

static void note_producer(void *producer_id, const struct aborted_txn *txn)
{
    *(int64_t *)producer_id = txn->producer_id;
}

/* Returns how many transactional batches in the bucket are in a response that lists their abort. */
static uint32_t count_skipped(struct partition *p)
{
    uint32_t count = 0;
    for (int64_t offset = 0; offset < journal_start(p->journal);) {
        int64_t aborted = -1;
        struct remote_request q = {offset, 1 << 20, true, note_producer, &aborted, false};
        struct buf *records;
        struct journal_range range;
        WAIT(remote_read(p, &q, &records, &range) == REMOTE_OK);
        struct slice rest = buf_slice(records), batch;
        struct record_batch_header h;
        while (kafka_batch_next(&rest, &batch, &h))
            count +=
                batch_is_transactional(&h) && !batch_is_control(&h) && h.producer_id == aborted;
        buf_unref(records);
        offset = range.end_offset;
    }
    return count;
}

Test(lost_objects, a_transaction_that_began_in_the_lost_object_stays_aborted)
{
    upload_rig_fill(r, 0, 9);
    for (int32_t i = 0; i < 3; i++) write_in_transaction(7, i);
    produce_end_transaction(source(), 7, false);
    upload_rig_fill(r, 0, 12);
    struct partition *p = restore_without(9);
    for (int i = 0; i < 5; i++) { /* A response has what is in the cache. */
        cr_assert_eq(count_skipped(p), 2);
        cluster_rig_run_ms(r, 100);
    }
}

static bool note_marker(void *markers, struct slice batch, const struct record_batch_header *header)
{
    struct txn_marker marker;
    cr_assert(batch_is_control(header) && txn_marker_read(batch, &marker));
    cr_assert_lt(strlen(markers), 3);
    ((char *)markers)[strlen(markers)] = marker.is_commit ? 'C' : 'A';
    return true;
}

/* The last object has the marker of producer 7. That of producer 8 is in the active segment. */
Test(lost_objects, a_transaction_that_spans_the_lost_last_object_gets_an_abort_marker)
{
    write_in_transaction(7, 0);
    for (int32_t i = 0; i < 8; i++) write_in_transaction(8, i);
    produce_end_transaction(source(), 7, false);
    for (int32_t i = 8; i < 10; i++) write_in_transaction(8, i);
    produce_end_transaction(source(), 8, false);
    struct partition *p = restore_without(9);
    cr_assert_eq(journal_start(p->journal), 11);

    char markers[4] = "";
    cr_assert(disk_log_read(&(struct disk_log){0}, sim_node_fs(r->cluster.brokers[0].node),
                            CLUSTER_LOG_DIR "/old-0", INT64_MAX, note_marker, markers));
    cr_assert_str_eq(markers, "A");
}
