/* A follower that starts with an empty log and without producers, and a leader that starts with
 * metadata from before its first upload. */
#include <criterion/criterion.h>

#include "broker/partition/producers/producers.h"
#include "broker/partition/read/reads.h"
#include "broker/partition/remote/remote.h"
#include "broker/partition/steps/steps.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/executor.h"
#include "broker/partition/write/follow.h"
#include "journal/format/files.h"
#include "journal/format/snapshots.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/data/list_offsets.h"
#include "proto/msg/data/produce.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define PRODUCER_ID 7
#define SETTLE_MS 10000

static struct cluster_rig rig, *const r = &rig;

static void open_rig(void)
{
    struct cluster_options o = upload_rig_options(2);
    o.broker.reserve_bytes = UPLOAD_SEGMENT_BYTES;
    o.broker.producer_expiry_ms = o.broker.producer_check_ms = 1000;
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, "remote.storage.enable=true local.retention.bytes=1");
}

static void close_rig(void)
{
    cluster_rig_close(r);
}

TestSuite(restarts, .init = open_rig, .fini = close_rig);

static struct partition *follower(void)
{
    struct broker_process *b = &r->cluster.brokers[1].broker;
    struct shard *s = b->shards[shard_of_partition(&b->options, CLUSTER_RIG_TOPIC, 0) - 1];
    return shard_partition(s, r->topic_id, 0);
}

static void write_idempotent(void)
{
    struct record_spec record = {.timestamp_ms = env_wall_ms(follower()->host->env)};
    struct batch_spec spec = batch_spec_of(&record, 1);
    spec.producer_id = PRODUCER_ID;
    spec.producer_epoch = 0;
    spec.base_sequence = 0;
    struct writer batch = writer_with(1000);
    kafka_batch_build(&spec, &batch);
    struct produce_request_partition part = {
        .records = {.data = batch.base, .size_bytes = (uint32_t)batch.size}};
    struct produce_request_topic topic = {.topic_id = r->topic_id, .partition_data = {&part, 1}};
    struct produce_request q = {.acks = -1, .timeout_ms = 3000, .topic_data = {&topic, 1}};
    cluster_rig_send(r, KAFKA_API_PRODUCE, &q);
    writer_close(&batch);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
}

/* The follower resets its log to the local start, and is killed before it can ask the leader. */
static void interrupt_reset(void)
{
    upload_rig_fill(r, 0, 25);
    cluster_rig_run_ms(r, SETTLE_MS);
    const struct partition *leader = cluster_rig_partition(r, 0);
    int64_t start = journal_start(leader->journal);
    cr_assert_gt(start, 0);

    struct sim_node *node = cluster_rig_follower(r);
    sim_block(r->cluster.brokers[0].node, node, true);
    executor_apply(follower(),
                   verdict_start_again(REASON_BEHIND_LEADER, start, proof_of_all(PROOF_REQUESTED)));
    cluster_rig_run_ms(r, 1000);
    cr_assert_eq(journal_assigned(follower()->journal), start);
    sim_node_kill(node);
    sim_heal_all(r->cluster.sim);
    cluster_rig_run_ms(r, SETTLE_MS);
    cluster_start(&r->cluster.brokers[1]);
}

static void await_follower(void)
{
    const struct partition *leader = cluster_rig_partition(r, 0);
    cluster_rig_run_ms(r, SETTLE_MS);
    cr_assert_eq(leader->replica.isr.count, 2);
    cr_assert_eq(journal_assigned(follower()->journal), journal_assigned(leader->journal));
}

Test(restarts, a_follower_gets_the_producers_after_an_interrupted_reset)
{
    write_idempotent();
    interrupt_reset();
    await_follower();
    cr_expect_eq(producers_transaction(&follower()->producers, PRODUCER_ID).epoch, 0);
}

static bool is_proposing(void *leader)
{
    return ((const struct partition *)leader)->replica.is_proposing;
}

/* The empty log has all records. The follower hears nothing after the fetch that shows this. */
Test(restarts, it_joins_the_isr_only_with_the_producers)
{
    write_idempotent();
    upload_rig_set(r, "local.retention.ms=1000");
    interrupt_reset();
    struct partition *leader = cluster_rig_partition(r, 0);
    cr_assert_eq(journal_start(leader->journal), journal_assigned(leader->journal));
    struct sim *sim = r->cluster.sim;
    sim_block_both(r->cluster.brokers[0].node, cluster_rig_follower(r), true);
    cluster_rig_run_ms(r, 1000); /* A fenced broker would not be added. */
    sim_heal_all(sim);
    cr_assert(sim_run_while_not(sim, is_proposing, leader, sim_now_us(sim) + SETTLE_MS * 1000));
    sim_block_both(r->cluster.brokers[0].node, cluster_rig_follower(r), true);
    cluster_rig_run_ms(r, 100);
    sim_node_kill(r->cluster.brokers[0].node);
    cluster_rig_run_ms(r, SETTLE_MS);
    cr_assert(partition_leads(follower()));
    cr_expect_eq(producers_transaction(&follower()->producers, PRODUCER_ID).epoch, 0);
}

Test(restarts, it_waits_while_the_leader_cannot_read_its_producers)
{
    write_idempotent();
    upload_rig_set(r, "local.retention.ms=1000");
    interrupt_reset();
    const struct partition *leader = cluster_rig_partition(r, 0);
    struct path snapshot = files_segment(CLUSTER_LOG_DIR "/" CLUSTER_RIG_TOPIC "-0",
                                         journal_start(leader->journal), ".snapshot");
    sim_disk_break(r->cluster.brokers[0].node, snapshot.text);
    cluster_rig_run_ms(r, 3000);
    cr_expect_eq(leader->replica.isr.count, 1);
    cr_expect_lt(sim_counts(r->cluster.sim)->io_errors, 50, "it pauses between its requests");
    sim_disk_break(r->cluster.brokers[0].node, NULL);
    await_follower();
    cr_expect_eq(producers_transaction(&follower()->producers, PRODUCER_ID).epoch, 0);
}

/* Only that snapshot would have the producer, also for the followers that start from this log. */
Test(restarts, a_full_disk_keeps_a_segment_until_the_next_one_has_its_snapshot)
{
    upload_rig_set(r, "local.retention.bytes=-2");
    write_idempotent();
    upload_rig_fill(r, 0, 25);
    cluster_rig_run_ms(r, SETTLE_MS);
    const struct partition *p = follower();
    int64_t active = journal_active_base(p->journal);
    int64_t previous = journal_segment_at(p->journal, active - 1).base;
    cr_assert_gt(previous, journal_start(p->journal));

    struct sim_node *node = cluster_rig_follower(r);
    struct fs *fs = sim_node_fs(node);
    cr_assert_eq(snapshots_remove(fs, CLUSTER_LOG_DIR "/" CLUSTER_RIG_TOPIC "-0", active), 0);
    sim_disk_limit(node, 1000); /* No removal is enough. */
    cluster_rig_run_ms(r, SETTLE_MS);
    cr_assert(p->host->dirs[p->dir].is_full);
    cr_expect_eq(journal_start(p->journal), previous);
    cr_expect_lt(sim_counts(r->cluster.sim)->full_errors, 500, "it pauses between its attempts");

    sim_disk_limit(node, r->cluster.options.world.disk_bytes);
    upload_rig_set(r, "local.retention.bytes=1");
    cluster_rig_run_ms(r, SETTLE_MS);
    cr_expect_eq(journal_start(p->journal), active);
    sim_node_kill(node);
    cluster_rig_run_ms(r, SETTLE_MS);
    cluster_start(&r->cluster.brokers[1]);
    await_follower();
    cr_expect_eq(producers_transaction(&follower()->producers, PRODUCER_ID).epoch, 0);
}

Test(restarts, it_does_not_reset_its_log_again_if_the_leader_has_no_producers)
{
    interrupt_reset();
    await_follower();
    cr_expect_eq(follower()->steps.truncation_count, 0);
    cr_expect(!follower()->follow.lacks_producers);
}

Test(restarts, a_log_that_is_copied_from_its_start_has_its_producers)
{
    executor_apply(follower(),
                   verdict_start_again(REASON_BEHIND_LEADER, 0, proof_of_all(PROOF_REQUESTED)));
    write_idempotent();
    await_follower();
    cr_expect(!follower()->follow.lacks_producers);
}

/* The replica may be in the ISR or the ELR, so its log end must not go back. */
Test(restarts, it_keeps_its_log_end_if_the_leader_knows_an_older_tier_end)
{
    upload_rig_fill(r, 0, 25);
    await_follower();
    int64_t older_end = upload_rig_tier(r, 0)->end - 1;
    cr_assert_gt(older_end, 0);

    struct replica_start_response start = {.offset = older_end, .tier_end = older_end};
    cr_expect(!follow_on_start(follower(), &start));
    cr_expect_eq(journal_assigned(follower()->journal), 25);
}

/* A higher log start offset would make consumers skip the records that the adoption brings back. */
Test(restarts, records_below_the_log_do_not_count_as_deleted_before_the_comparison)
{
    upload_rig_fill(r, 0, 25);
    cluster_rig_run_ms(r, SETTLE_MS);
    struct partition *p = cluster_rig_partition(r, 0);
    cr_assert_gt(journal_start(p->journal), 0);

    struct meta_tier current = *p->tier.committed;
    *p->tier.committed = meta_tier_empty(0, -1, false);
    cr_expect_eq(partition_log_start(p), journal_start(p->journal));
    p->tier.committed->check_epoch = 1;
    cr_assert_eq(partition_log_start(p), 0);
    cr_expect_eq(remote_prepare(p, &(struct remote_request){.max_bytes = 1000}), REMOTE_FAILED);
    *p->tier.committed = current;
}

/* `at` is the offset of a fetch, or the timestamp of a ListOffsets. */
static bool is_refused(enum op_kind kind, int64_t at)
{
    struct op_group group = {.kind = kind, .replica_id = OP_OF_CONSUMER};
    struct op op = {.group = &group, .current_leader_epoch = -1};
    if (kind == OP_FETCH) {
        op.fetch.offset = at;
        op.fetch.last_epoch = -1;
    } else {
        op.list.timestamp_ms = at;
    }
    return reads_check(cluster_rig_partition(r, 0), &op) != KAFKA_NONE;
}

/* As if restored controllers lacked only the uploads, which metadata.copy gets late. */
Test(restarts, consumers_do_not_skip_them_either_if_no_comparison_is_due)
{
    upload_rig_fill(r, 0, 25);
    cluster_rig_run_ms(r, SETTLE_MS);
    struct partition *p = cluster_rig_partition(r, 0);
    int64_t local = journal_start(p->journal);
    cr_assert_gt(local, 0);

    struct meta_tier current = *p->tier.committed;
    *p->tier.committed = meta_tier_empty(0, -1, false);
    cr_expect(is_refused(OP_FETCH, local - 1));
    cr_expect(is_refused(OP_LIST_OFFSETS, LIST_OFFSETS_EARLIEST));
    cr_expect(is_refused(OP_LIST_OFFSETS, 0));
    cr_expect_not(is_refused(OP_FETCH, local));
    cr_expect_not(is_refused(OP_LIST_OFFSETS, LIST_OFFSETS_LATEST));

    *p->tier.committed = meta_tier_empty(local, -1, false);
    cr_expect_not(is_refused(OP_LIST_OFFSETS, LIST_OFFSETS_EARLIEST));
    *p->tier.committed = current;
    cr_expect_not(is_refused(OP_FETCH, local - 1));
}

static bool has_objects(void *leader)
{
    return ((const struct partition *)leader)->tier.committed->object_count > 0;
}

/* Only the follower has removed its segments, and one round would not upload them all again. */
Test(restarts, tiering_that_begins_again_leaves_no_gap_below_the_log_of_a_follower)
{
    upload_rig_set(r, "local.retention.bytes=-2");
    upload_rig_fill(r, 0, 705);
    upload_rig_expect(r, 0, 0, 700);
    executor_raise_start(follower(), 700, PROOF_REQUESTED);
    upload_rig_set(r, "remote.storage.enable=false remote.log.delete.on.disable=true");
    sim_node_kill(cluster_rig_follower(r));
    upload_rig_expect(r, 0, 0, 0);

    struct sim *sim = r->cluster.sim;
    struct partition *leader = cluster_rig_partition(r, 0);
    r->cluster.s3.faults.delay_max_ms = 50;
    upload_rig_set(r, "remote.storage.enable=true");
    cr_assert(sim_run_while_not(sim, has_objects, leader, sim_now_us(sim) + SETTLE_MS * 3000));
    cr_expect_geq(leader->tier.committed->end, 700);
}

static bool knows_producer(const struct partition *p)
{
    return producers_transaction(&p->producers, PRODUCER_ID).epoch == 0;
}

/* Its log start offset is higher than the leader's only until tiering begins again. */
Test(restarts, a_follower_keeps_the_producers_of_records_that_only_the_leader_has)
{
    upload_rig_set(r, "local.retention.bytes=-2");
    write_idempotent();
    upload_rig_fill(r, 0, 24);
    await_follower();
    executor_raise_start(follower(), journal_active_base(follower()->journal), PROOF_REQUESTED);
    upload_rig_set(r, "remote.storage.enable=false remote.log.delete.on.disable=true");
    await_follower();
    cr_assert_gt(partition_log_start(follower()), 1);
    cr_assert_eq(partition_log_start(cluster_rig_partition(r, 0)), 0);

    upload_rig_set(r, "remote.storage.enable=true");
    await_follower();
    cr_assert_eq(partition_log_start(follower()), 0);
    cr_expect(knows_producer(follower()));
}

Test(restarts, it_forgets_them_when_the_leader_deletes_the_records)
{
    upload_rig_set(r, "remote.storage.enable=false remote.log.delete.on.disable=true");
    write_idempotent();
    upload_rig_fill(r, 0, 24);
    await_follower();
    cr_assert(knows_producer(follower()));

    upload_rig_set(r, "retention.bytes=1");
    await_follower();
    cr_expect_not(knows_producer(follower()));
}

/* As if restored controllers lacked the uploads, which the leader will find in the bucket. */
Test(restarts, a_leader_keeps_the_producers_until_its_start_is_committed)
{
    write_idempotent();
    upload_rig_fill(r, 0, 24);
    await_follower();
    struct partition *p = cluster_rig_partition(r, 0);
    int64_t local = journal_start(p->journal);
    cr_assert_gt(local, 1);
    const struct producer *known = p->producers.by_id;
    cr_assert_not_null(known);

    struct meta_tier current = *p->tier.committed;
    *p->tier.committed = meta_tier_empty(0, -1, false);
    partition_forget_producers(p);
    cr_expect_eq(known->gone_ms, 0);
    *p->tier.committed = meta_tier_empty(local, -1, false);
    partition_forget_producers(p);
    cr_expect_neq(known->gone_ms, 0);
    *p->tier.committed = current;
}
