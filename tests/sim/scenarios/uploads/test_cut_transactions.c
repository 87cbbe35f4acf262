/* Transactions at the tier end, whose markers are lost with the log or deleted during a move. */
#include <string.h>

#include "broker/partition/remote/remote.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/mover.h"
#include "broker/partition/write/produce.h"
#include "broker/tier/recovery/reconcile.h"
#include "proto/config/topic_configs.h"
#include "proto/msg/admin/incremental_alter_configs.h"
#include "proto/msg/cluster/elect_leaders.h"
#include "proto/msg/data/produce.h"
#include "tests/sim/scenarios/uploads/recovery_rig.h"

TestSuite(cut_transactions, .fini = close_rig);

enum { ABORTS = 7, COMMITS = 8 };

static struct buf *transactional_batch(int64_t producer_id, int32_t sequence)
{
    static const uint8_t value[UPLOAD_VALUE_BYTES];
    struct record_spec record = {.timestamp_ms = env_wall_ms(first()->host->env),
                                 .value = slice_of(value, sizeof value)};
    struct batch_spec spec = batch_spec_of(&record, 1);
    spec.attributes = BATCH_TRANSACTIONAL;
    spec.producer_id = producer_id;
    spec.producer_epoch = 3;
    spec.base_sequence = sequence;
    struct writer bytes = writer_with(2 * UPLOAD_VALUE_BYTES);
    kafka_batch_build(&spec, &bytes);
    struct buf *batch = buf_of(writer_slice(&bytes));
    writer_close(&bytes);
    return batch;
}

static void write_in_transaction(int64_t producer_id, int32_t sequence)
{
    struct buf *batch = transactional_batch(producer_id, sequence);
    int64_t end;
    cr_assert_eq(partition_append_internal(first(), batch, &end), KAFKA_NONE);
    buf_unref(batch);
}

/* The same as a client. */
static int16_t try_in_transaction(int64_t producer_id, int32_t sequence)
{
    struct buf *batch = transactional_batch(producer_id, sequence);
    struct produce_request_partition part = {
        .records = {.data = batch->data, .size_bytes = batch->size}};
    struct produce_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                          .partition_data = {&part, 1}};
    struct produce_request q = {.transactional_id = slice_of_text("t"),
                                .acks = -1,
                                .timeout_ms = 10000,
                                .topic_data = {&topic, 1}};
    r->client.versions[KAFKA_API_PRODUCE] = 11; /* Later ones always ask the coordinator. */
    cr_assert(client_send(&r->client, r->leader, KAFKA_API_PRODUCE, &q, NULL, true));
    r->pending++;
    buf_unref(batch);
    return cluster_rig_await(r);
}

/* The bucket ends at `end`, after the records of two transactions and before their markers. */
static void open_with_bucket_end(uint32_t broker_count, uint32_t end)
{
    struct cluster_options o = upload_rig_options(broker_count);
    o.broker.tier.block_bytes = 1; /* The last block has no transactional batch. */
    o.broker.transactions.verifies_partitions = false; /* No coordinator knows these. */
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, ENABLE);
    upload_rig_fill(r, 0, 7);
    write_in_transaction(ABORTS, 0);
    write_in_transaction(COMMITS, 0);
    upload_rig_fill(r, 0, end - 8);
    produce_end_transaction(first(), ABORTS, false);
    produce_end_transaction(first(), COMMITS, true);
    upload_rig_fill(r, 0, 1);
    AWAIT(tier()->end == end);
}

static void open_with_cut_transactions(uint32_t broker_count)
{
    open_with_bucket_end(broker_count, 10);
}

static void note_aborted(void *offset, const struct aborted_txn *txn)
{
    cr_assert_eq(txn->producer_id, ABORTS);
    *(int64_t *)offset = txn->first_offset;
}

/* Reads the bucket as a read_committed client does. Returns the transactional batches that it
 * delivers, and sets `markers` to an A or a C for each marker. */
static uint32_t read_committed(char markers[8])
{
    uint32_t count = 0, marker_count = 0;
    for (int64_t offset = 0; offset < journal_start(first()->journal);) {
        int64_t aborted_from = INT64_MAX;
        struct remote_request q = {offset, 1 << 20, true, note_aborted, &aborted_from, false};
        struct buf *records;
        struct journal_range range;
        AWAIT(remote_read(first(), &q, &records, &range) == REMOTE_OK);
        struct slice rest = buf_slice(records), batch;
        struct record_batch_header h;
        struct txn_marker marker;
        while (kafka_batch_next(&rest, &batch, &h)) {
            bool is_skipped = h.producer_id == ABORTS && h.base_offset >= aborted_from;
            if (!batch_is_control(&h)) count += batch_is_transactional(&h) && !is_skipped;
            if (!batch_is_control(&h) || !txn_marker_read(batch, &marker)) continue;
            cr_assert_lt(marker_count, 7);
            markers[marker_count++] = marker.is_commit ? 'C' : 'A';
            if (is_skipped && !marker.is_commit) aborted_from = INT64_MAX;
        }
        buf_unref(records);
        offset = range.end_offset;
    }
    markers[marker_count] = '\0';
    return count;
}

static void lose_disk(void)
{
    wipe(r->cluster.brokers[0].node);
    cluster_rig_run_ms(r, 3000);
    start_broker(0);
}

/* The producer that has aborted commits two records. All this ends up only in the bucket. */
static void commit_again(void)
{
    cluster_rig_run_ms(r, 3000);
    AWAIT(has_leader() && partition_access(first()) == TIER_ACCESS_ALL);
    struct record_batch_header next = {
        .producer_id = ABORTS, .producer_epoch = 3, .base_sequence = 1};
    cr_expect_eq(producers_check(&first()->producers, &next, &(struct producer_batch){0}),
                 PRODUCERS_NEXT);
    write_in_transaction(ABORTS, 1);
    write_in_transaction(ABORTS, 2);
    produce_end_transaction(first(), ABORTS, true);
    upload_rig_fill(r, 0, 12);
    upload_rig_set(r, "local.retention.bytes=1");
    cluster_rig_run_ms(r, LIMIT_MS);
    AWAIT(journal_start(first()->journal) > 15);
    char markers[8];
    for (int i = 0; i < 3; i++) { /* A response has what is in the cache. */
        (void)read_committed(markers);
        cluster_rig_run_ms(r, 100);
    }
}

Test(cut_transactions, a_reset_ends_the_transactions_at_the_tier_end_as_they_have_ended)
{
    open_with_cut_transactions(1);
    lose_disk();
    commit_again();
    char markers[8];
    cr_expect_eq(read_committed(markers), 3);
    cr_expect_str_eq(markers, "ACC");
}

Test(cut_transactions, objects_without_transactional_batches_hide_no_commit)
{
    open_with_bucket_end(1, 100);
    s3->faults.error_ppm = 200000; /* An error does not repeat the earlier reads. */
    lose_disk();
    AWAIT(has_leader() && reconcile_is_done(first()->tier.upload));
    cr_expect_eq(journal_assigned(first()->journal), 102, "both markers follow");
}

Test(cut_transactions, markers_that_a_full_disk_has_dropped_are_appended_again_before_any_write)
{
    open_with_cut_transactions(1);
    lose_disk();
    for (int i = 0; !has_leader() || journal_assigned(first()->journal) != 12; i++) {
        cr_assert_lt(i, 2000000);
        cluster_rig_run_us(r, 10);
    }
    cr_assert_eq(journal_written(first()->journal), 10);
    struct sim_node *node = r->cluster.brokers[0].node;
    sim_disk_limit(node, 1);
    cluster_rig_run_ms(r, 10000);
    cr_assert_eq(journal_written(first()->journal), 10);
    cr_expect_eq(partition_access(first()), TIER_ACCESS_READ);
    cr_expect_lt(sim_counts(r->cluster.sim)->full_errors, 500, "it pauses between its attempts");

    sim_disk_limit(node, r->cluster.options.world.disk_bytes);
    commit_again();
    char markers[8];
    cr_expect_eq(read_committed(markers), 3);
    cr_expect_str_eq(markers, "ACC");
}

/* In a mirror, the first marker of a producer would end its transaction. */
Test(cut_transactions, no_later_marker_precedes_a_lost_one_while_the_store_is_down)
{
    open_with_cut_transactions(1);
    s3->outage = OUTAGE_HANGS;
    lose_disk();
    AWAIT(has_leader() && try_to_write() == KAFKA_NONE);
    cr_expect_eq(cluster_rig_commit(r, ABORTS), KAFKA_NOT_ENOUGH_REPLICAS);

    s3->outage = OUTAGE_NONE;
    AWAIT(cluster_rig_commit(r, ABORTS) == KAFKA_NONE);
    upload_rig_fill(r, 0, 12);
    upload_rig_set(r, "local.retention.bytes=1");
    cluster_rig_run_ms(r, LIMIT_MS);
    AWAIT(journal_start(first()->journal) > 15);
    char markers[8];
    cr_expect(read_committed(markers) == 1 && strcmp(markers, "ACC") == 0, "%s", markers);
}

/* The batch would join the transaction that has lost its marker. */
Test(cut_transactions, no_transactional_batch_precedes_a_lost_marker_while_the_store_is_down)
{
    open_with_cut_transactions(1);
    s3->outage = OUTAGE_HANGS;
    lose_disk();
    AWAIT(has_leader() && try_to_write() == KAFKA_NONE);
    cr_expect_eq(try_in_transaction(ABORTS, 1), KAFKA_NOT_ENOUGH_REPLICAS);
    cr_expect_eq(journal_assigned(first()->journal), 11);

    s3->outage = OUTAGE_NONE;
    AWAIT(try_in_transaction(ABORTS, 1) == KAFKA_NONE);
    cr_expect_eq(producers_first_open(&first()->producers), 13, "it follows both markers");
}

Test(cut_transactions, transactions_do_not_wait_for_the_store_if_retention_has_emptied_the_log)
{
    open_with(1, ENABLE);
    write_in_transaction(COMMITS, 0);
    produce_end_transaction(first(), COMMITS, true);
    upload_rig_fill(r, 0, 10);
    upload_rig_set(r, "local.retention.bytes=1");
    AWAIT(tier() != NULL && tier()->end > 0 && journal_start(first()->journal) == tier()->end);
    s3->outage = OUTAGE_HANGS;
    restart_brokers(reboot);
    AWAIT(try_to_write() == KAFKA_NONE);
    cr_assert(partition_needs_reconciling(first()));
    cr_expect_eq(cluster_rig_commit(r, ABORTS), KAFKA_NONE);
}

Test(cut_transactions, a_bucket_that_lacks_an_abort_marker_hides_no_later_transaction)
{
    open_with_cut_transactions(1);
    canary_active = CANARY_tier_trusts_metadata;
    lose_disk();
    commit_again();
    char markers[8];
    cr_expect_eq(read_committed(markers), 3);
    cr_expect_str_eq(markers, "C");
    canary_active = CANARY_tier_joins_histories;
    cr_expect_eq(read_committed(markers), 1);
}

static void add_producer_id(void *arg, const struct aborted_txn *txn)
{
    *(int64_t *)arg += txn->producer_id;
}

Test(cut_transactions, a_leader_that_has_lost_only_the_markers_takes_the_outcomes_from_the_bucket)
{
    open_with_cut_transactions(1);
    struct sim_node *node = r->cluster.brokers[0].node;
    reboot(node);
    struct fs *fs = sim_node_fs(node);
    struct file *file;
    const char *path = CLUSTER_LOG_DIR "/" CLUSTER_RIG_TOPIC "-0/00000000000000000010.log";
    cr_assert_eq(fs->ops->open(fs, path, FS_WRITE, &file), 0);
    cr_assert_eq(fs->ops->truncate(fs, file, 0), 0);
    fs->ops->close(fs, file);
    start_broker(0);
    AWAIT(has_leader() && partition_access(first()) == TIER_ACCESS_ALL);
    AWAIT(partition_last_stable(first()) == 12);
    int64_t aborted_ids = 0;
    journal_visit_aborted(first()->journal, 0, 12, add_producer_id, &aborted_ids);
    cr_expect(journal_start(first()->journal) == 0 && aborted_ids == ABORTS);
}

/* The leader does not know the transactions, so no marker ends them in the follower's log. */
Test(cut_transactions, a_follower_does_not_keep_a_transaction_that_the_new_leader_cannot_end)
{
    open_with_cut_transactions(2);
    canary_active = CANARY_tier_trusts_metadata;
    sim_node_kill(r->cluster.brokers[1].node);
    cluster_rig_run_ms(r, 3000);
    wipe(r->cluster.brokers[0].node);
    cluster_rig_run_ms(r, 3000);
    start_broker(0);
    cluster_rig_run_ms(r, 3000);
    elect_uncleanly();
    cr_assert_eq(journal_start(first()->journal), 10);
    start_broker(1);
    AWAIT(first()->replica.isr.count == 2);
    cluster_rig_run_ms(r, 1000);
    upload_rig_fill(r, 0, 1);
    sim_node_kill(r->cluster.brokers[0].node);
    AWAIT(has_leader() && partition_last_stable(first()) == 11);
}

static void write_two_in_one_batch(void)
{
    struct record_spec record = {.timestamp_ms = env_wall_ms(first()->host->env)};
    struct record_spec records[] = {record, record};
    struct batch_spec spec = batch_spec_of(records, 2);
    struct writer bytes = writer_with(UPLOAD_VALUE_BYTES);
    kafka_batch_build(&spec, &bytes);
    struct buf *batch = buf_of(writer_slice(&bytes));
    int64_t end;
    cr_assert_eq(partition_append_internal(first(), batch, &end), KAFKA_NONE);
    buf_unref(batch);
    writer_close(&bytes);
}

static void hold_moves_for_10_s(void)
{
    struct incremental_alter_configs_request_config config = {
        .name = slice_of_text("replica.alter.log.dirs.io.max.bytes.per.second"),
        .value = slice_of_text("1000")};
    struct incremental_alter_configs_request_resource cluster = {
        CONFIG_RESOURCE_BROKER, slice_of_text(""), {&config, 1}};
    cluster_rig_send(r, KAFKA_API_INCREMENTAL_ALTER_CONFIGS,
                     &(struct incremental_alter_configs_request){.resources = {&cluster, 1}});
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    struct partition_host *host = first()->host;
    AWAIT(host->throttles[THROTTLE_MOVING].rate == 1000);
    throttle_spend(&host->throttles[THROTTLE_MOVING], 10000, env_now_ms(host->env));
}

/* The local log starts at 10, within a transaction. Its marker is at 12, and a batch has 13 and 14.
 * The copy gets the producers at 10, and is still empty when the records below `start` go. */
static void move_while_deleting_below(int64_t start)
{
    struct cluster_options o = upload_rig_options(1);
    o.log_dir_count = 2;
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, ENABLE " local.retention.bytes=1");
    upload_rig_fill(r, 0, 9);
    write_in_transaction(COMMITS, 0);
    upload_rig_fill(r, 0, 1);
    write_in_transaction(COMMITS, 1);
    produce_end_transaction(first(), COMMITS, true);
    write_two_in_one_batch();
    upload_rig_fill(r, 0, 1);
    AWAIT(journal_start(first()->journal) == 10);
    upload_rig_set(r, "local.retention.bytes=-2");

    hold_moves_for_10_s();
    uint32_t to = 1 - first()->dir;
    cr_assert_eq(mover_begin(first(), to, &(struct move_space){0}), KAFKA_NONE);
    cluster_rig_run_ms(r, 500);
    upload_rig_delete_records(r, start);
    AWAIT(journal_start(first()->journal) == start);
    int64_t size_bytes, lag;
    cr_assert(mover_progress(first(), &to, &size_bytes, &lag));
    cr_assert(size_bytes == 0 && lag == 6);
    AWAIT(first()->dir == to && mover_is_idle(first()));

    restart_brokers(sim_node_kill);
    cr_expect_eq(journal_written(first()->journal), 16);
    cr_expect_eq(partition_last_stable(first()), 16);
    struct record_batch_header next = {
        .producer_id = COMMITS, .producer_epoch = 3, .base_sequence = 2};
    cr_expect_eq(producers_check(&first()->producers, &next, &(struct producer_batch){0}),
                 PRODUCERS_NEXT);
}

Test(cut_transactions, a_move_keeps_no_transaction_whose_marker_is_deleted_before_it_is_copied)
{
    move_while_deleting_below(13);
}

Test(cut_transactions, a_move_keeps_no_such_transaction_if_the_new_start_is_within_a_batch)
{
    move_while_deleting_below(14);
}
