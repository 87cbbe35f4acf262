/* Another cluster's deletions, the records that a reversal keeps, and the fence of a switch. */
#include <criterion/criterion.h>

#include "broker/partition/read/reads.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/tier_commit.h"
#include "broker/partition/storage/executor.h"
#include "broker/partition/write/produce.h"
#include "broker/quarantine/quarantine.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/msg/admin/incremental_alter_configs.h"
#include "proto/msg/cluster/alter_partition_reassignments.h"
#include "proto/msg/data/delete_records.h"
#include "proto/msg/mirror/alter_mirror.h"
#include "tests/sim/scenarios/cluster_rig.h"
#include "tests/sim/scenarios/mirrored/source_batches.h"
#include "tests/sim/scenarios/removal/quarantined.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define BROKER_COUNT 3
#define EXPIRY_MS 120000
#define WAIT_MAX_MS 30000
#define FIRST_SEGMENT "00000000000000000000.log"

#define WAIT(condition)                                             \
    for (uint32_t waited = 0; !(condition); waited += 10) {         \
        cr_assert_lt(waited, WAIT_MAX_MS, "never: %s", #condition); \
        cluster_rig_run_ms(&rig, 10);                               \
    }

static struct cluster_rig rig;

static struct partition *leader(void)
{
    return cluster_rig_partition(&rig, 0);
}

static const struct partition *replica(uint32_t broker)
{
    return cluster_replica(&rig.cluster.brokers[broker], rig.topic_id, 0);
}

static uint32_t count_kept(uint32_t broker, const char *ending)
{
    struct fs *fs = sim_node_fs(rig.cluster.brokers[broker].node);
    return quarantined_in(fs, CLUSTER_LOG_DIR, ending).file_count;
}

static bool all_have(int64_t start, int64_t end)
{
    for (uint32_t i = 0; i < BROKER_COUNT; i++) {
        const struct partition *p = replica(i);
        if (p == NULL || p->state != PARTITION_READY || p->replica.high_watermark != end)
            return false;
        if (journal_start(p->journal) != start || journal_written(p->journal) != end) return false;
    }
    return true;
}

static bool all_keep(const char *ending)
{
    for (uint32_t i = 0; i < BROKER_COUNT; i++) {
        if (count_kept(i, ending) == 0) return false;
    }
    return true;
}

static int16_t produce(void)
{
    cluster_rig_produce(&rig, 0);
    return cluster_rig_await(&rig);
}

/* The tests call the partition between the turns of its shard, so a request starts one. */
static void wake(void)
{
    (void)produce();
}

static int16_t alter(enum mirror_action action, struct alter_mirror_topic topic)
{
    struct mirror_setting_entry settings[] = {
        {slice_of_text("bootstrap.servers"), slice_of_text("source:9092")},
        {slice_of_text("mirror.topics"), slice_of_text(CLUSTER_RIG_TOPIC)},
        {slice_of_text("mirror.paused"), slice_of_text("true")}};
    topic.name = slice_of_text(CLUSTER_RIG_TOPIC);
    struct alter_mirror_request q = {.timeout_ms = 1000,
                                     .action = (int8_t)action,
                                     .name = slice_of_text(action >= MIRROR_FENCE ? "" : "back"),
                                     .source_cluster_id = slice_of_text("source"),
                                     .settings = {settings, action == MIRROR_CREATE ? 3 : 0},
                                     .topics = {&topic, action != MIRROR_CREATE}};
    cluster_rig_send(&rig, KAFKA_API_ALTER_MIRROR, &q);
    int16_t error = cluster_rig_await(&rig);
    cluster_rig_run_ms(&rig, 100);
    return error == KAFKA_REQUEST_TIMED_OUT ? KAFKA_NONE : error; /* There is no source. */
}

#define ALTER(action, ...) \
    cr_assert_eq(alter(MIRROR_##action, (struct alter_mirror_topic){__VA_ARGS__}), KAFKA_NONE)

static void configure(const char *key, const char *value)
{
    struct incremental_alter_configs_request_config config = {slice_of_text(key), CONFIG_OP_SET,
                                                              slice_of_text(value)};
    struct incremental_alter_configs_request_resource topic = {
        CONFIG_RESOURCE_TOPIC, slice_of_text(CLUSTER_RIG_TOPIC), {&config, 1}};
    struct incremental_alter_configs_request q = {.resources = {&topic, 1}};
    cluster_rig_send(&rig, KAFKA_API_INCREMENTAL_ALTER_CONFIGS, &q);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    cluster_rig_run_ms(&rig, 100);
}

static int16_t trim(int64_t offset)
{
    struct delete_records_request_partition one = {.offset = offset};
    struct delete_records_request_topic topic = {slice_of_text(CLUSTER_RIG_TOPIC), {&one, 1}};
    struct delete_records_request q = {.topics = {&topic, 1}, .timeout_ms = 5000};
    cluster_rig_send(&rig, KAFKA_API_DELETE_RECORDS, &q);
    return cluster_rig_await(&rig);
}

static void open_topic(void)
{
    struct cluster_options o = cluster_rig_options(BROKER_COUNT, 1);
    o.broker.retention_first_ms = o.broker.retention_check_ms = 200;
    o.broker.aside_retention_ms = EXPIRY_MS;
    o.world.verbose = getenv("VERBOSE") != NULL;
    cluster_rig_open(&rig, &o);
    cluster_rig_create_topic(&rig, 1);
    configure("retention.ms", "-1");
}

static void close_topic(void)
{
    cluster_rig_close(&rig);
    canary_active = CANARY_NONE;
}

TestSuite(source_start, .init = open_topic, .fini = close_topic);

/* The rewind cuts nothing. */
static void reverse(int64_t source_start)
{
    ALTER(CREATE, .stop = 0);
    ALTER(REWIND, .stop = 0);
    struct alter_mirror_partition part = {.leader_epoch = leader()->replica.leader_epoch,
                                          .offset = journal_assigned(leader()->journal),
                                          .source_start = source_start};
    ALTER(REWIND_TO, .partitions = {&part, 1});
    WAIT(leader()->mirror.state == MIRROR_COPYING && mirrored_can_append(leader()));
}

static void copy(int64_t from, int64_t to)
{
    int64_t wall_ms = env_wall_ms(leader()->host->env);
    for (int64_t i = from; i < to; i++)
        SOURCE_COPY(leader(), .offset = i, .epoch = 3, .timestamp_ms = wall_ms);
    wake();
}

static void delete_at_source(int64_t start)
{
    struct mirrored_records response = {.high_watermark = start + 1000, .log_start = start};
    (void)source_respond(leader(), (struct slice){0}, response);
    wake();
}

/* ---- The start of the source ---- */

static void open_standby(void)
{
    reverse(0);
    ALTER(FOLLOW, .is_retention_covered = true);
    copy(0, 10);
    WAIT(all_have(0, 10));
}

static bool has_removed_first_segment(uint32_t broker)
{
    const struct partition *p = replica(broker);
    return p != NULL && p->state == PARTITION_READY && journal_segment_at(p->journal, 0).base == 10;
}

static void expect_no_entry(void)
{
    for (uint32_t i = 0; i < BROKER_COUNT; i++) WAIT(has_removed_first_segment(i));
    cluster_rig_run_ms(&rig, 1000);
    for (uint32_t i = 0; i < BROKER_COUNT; i++) cr_expect_eq(count_kept(i, ".log"), 0);
}

Test(source_start, what_the_source_deletes_waits_in_the_quarantine_also_after_a_promotion)
{
    open_standby();
    delete_at_source(10);
    WAIT(all_have(10, 10) && all_keep(FIRST_SEGMENT));
    ALTER(PROMOTE, .stop = 0); /* It forks at 0. */
    cluster_rig_run_ms(&rig, EXPIRY_MS / 2);
    cr_expect(all_keep(FIRST_SEGMENT));
    struct quarantine_totals totals = quarantine_totals(cluster_rig_owner(&rig, 0));
    cr_expect(totals.count == 1 && totals.last_copy_count == 0);
    cluster_rig_run_ms(&rig, EXPIRY_MS);
    for (uint32_t i = 0; i < BROKER_COUNT; i++) cr_expect_eq(count_kept(i, ".log"), 0);
}

/* The rig has no transaction that a coordinator could verify. */
static void begin_transaction(int64_t producer_id)
{
    struct writer out = writer_with(1000);
    source_batch_write(
        (struct source_batch){.producer_id = producer_id, .kind = SOURCE_TRANSACTIONAL}, &out);
    struct buf *batch = buf_of(writer_slice(&out));
    writer_close(&out);
    int64_t end;
    cr_assert_eq(partition_append_internal(leader(), batch, &end), KAFKA_NONE);
    buf_unref(batch);
    wake();
}

Test(source_start, a_new_leader_of_an_empty_log_aborts_no_transaction_from_after_the_promotion)
{
    open_standby();
    SOURCE_COPY(leader(), .offset = 10, .epoch = 3, .producer_id = 7, .kind = SOURCE_TRANSACTIONAL);
    wake();
    ALTER(PROMOTE, .stop = 0);
    WAIT(all_have(0, 12));
    begin_transaction(7);
    cr_assert_eq(trim(14), KAFKA_NONE);
    WAIT(all_have(14, 14));

    sim_node_kill(rig.cluster.brokers[rig.leader].node);
    uint32_t old = rig.leader;
    WAIT(partition_leads(replica((old + 1) % BROKER_COUNT)) ||
         partition_leads(replica((old + 2) % BROKER_COUNT)));
    cluster_rig_run_ms(&rig, 1000);
    for (uint32_t i = 1; i < BROKER_COUNT; i++) {
        const struct partition *p = replica((old + i) % BROKER_COUNT);
        cr_expect_eq(journal_assigned(p->journal), 14);
        cr_expect_eq(producers_first_open(&p->producers), 12);
    }
}

Test(source_start, canary_the_source_destroys_the_copy)
{
    canary_active = CANARY_mirror_obeys_start;
    open_standby();
    delete_at_source(10);
    expect_no_entry();
}

Test(source_start, what_the_local_retention_would_delete_gets_no_entry)
{
    configure("retention.ms", "2000");
    open_standby();
    cluster_rig_run_ms(&rig, 10000);
    cr_assert(all_have(0, 10), "a standby keeps its records while the source has them");
    delete_at_source(10);
    expect_no_entry();
}

Test(source_start, a_trim_may_repeat_the_deletion_and_erases_the_entry)
{
    open_standby();
    cr_expect_eq(trim(5), KAFKA_POLICY_VIOLATION);
    delete_at_source(10);
    WAIT(all_keep(FIRST_SEGMENT));
    cr_expect_eq(trim(10), KAFKA_NONE);
    for (uint32_t i = 0; i < BROKER_COUNT; i++) WAIT(count_kept(i, ".log") == 0);
}

/* The leader stays up, so the follower learns of the start again if it has lost it. */
Test(source_start, a_power_failure_at_any_step_of_the_removal_destroys_nothing)
{
    open_standby();
    struct cluster_node *follower = &rig.cluster.brokers[1];
    for (int64_t end = 10; end <= 240; end += 10) {
        char name[SEGMENT_NAME_MAX];
        (void)snprintf(name, sizeof name, "%020lld.log", (long long)end - 10);
        journal_sync(replica(1)->journal);
        WAIT(journal_durable(replica(1)->journal) == end);
        delete_at_source(end);
        WAIT(journal_start(replica(1)->journal) == end);
        cluster_rig_run_ms(&rig, (uint64_t)end - 10);
        sim_node_power_fail(follower->node);
        cluster_rig_run_ms(&rig, 100);
        cluster_start(follower);
        WAIT(all_have(end, end) && all_keep(name) && leader()->replica.isr.count == BROKER_COUNT);
        copy(end, end + 10);
        WAIT(all_have(end, end + 10));
    }
}

Test(source_start, a_replica_that_moves_away_leaves_the_segment_that_spans_the_start)
{
    open_standby();
    delete_at_source(5);
    WAIT(all_have(5, 10));
    cr_assert_eq(count_kept(2, FIRST_SEGMENT), 0);

    int32_t ids[] = {1, 2};
    struct alter_reassignments_request_partition part = {0, {ids, 2}};
    struct alter_reassignments_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                                      .partitions = {&part, 1}};
    struct alter_reassignments_request q;
    kafka_defaults(&schema_alter_reassignments_request, &q);
    q.topics = (struct alter_reassignments_request_topic_array){&topic, 1};
    cluster_rig_send(&rig, KAFKA_API_ALTER_PARTITION_REASSIGNMENTS, &q);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    WAIT(count_kept(2, FIRST_SEGMENT) == 1);
    cluster_rig_run_ms(&rig, 2 * EXPIRY_MS);
    cr_expect_eq(count_kept(2, ".log"), 0, "it expires");
}

/* ---- Gaps that another log's compaction has made ---- */

/* Offset 13 may have replaced those in the gap. No replica here has closed a segment. */
static void copy_gap(void)
{
    open_standby();
    configure("cleanup.policy", "compact");
    copy(12, 14);
    WAIT(all_have(0, 14));
    cr_assert_eq(journal_active_base(leader()->journal), 0);
}

static int64_t end_after_rewind(int64_t offset)
{
    ALTER(REWIND, .stop = 0);
    struct alter_mirror_partition part = {.leader_epoch = leader()->replica.leader_epoch,
                                          .offset = offset};
    ALTER(REWIND_TO, .partitions = {&part, 1});
    WAIT(leader()->mirror.state == MIRROR_COPYING && mirrored_can_append(leader()));
    return journal_assigned(leader()->journal);
}

static void replace_leader(void)
{
    struct cluster_node *old = &rig.cluster.brokers[rig.leader];
    uint32_t other = (rig.leader + 1) % BROKER_COUNT;
    sim_node_kill(old->node);
    cluster_rig_run_ms(&rig, 5000);
    rig.leader =
        (uint32_t)meta_partition_find(replica(other)->host->image, rig.topic_id, 0)->leader - 1;
    cluster_start(old);
    cluster_rig_run_ms(&rig, 5000);
}

Test(source_start, a_rewind_copies_a_log_again_that_has_a_gap_of_the_source)
{
    copy_gap();
    cr_expect_eq(end_after_rewind(13), 0);
    copy(0, 10);
    WAIT(all_have(0, 10));
    cr_expect_eq(end_after_rewind(5), 5, "the new copy has no gap");
}

Test(source_start, so_does_a_replica_that_has_copied_the_gap_from_its_leader)
{
    copy_gap();
    replace_leader();
    cr_expect_eq(end_after_rewind(13), 0);
}

Test(source_start, so_does_one_that_has_restarted_since)
{
    copy_gap();
    for (uint32_t i = 0; i < BROKER_COUNT; i++) {
        if (i == rig.leader) continue;
        sim_node_kill(rig.cluster.brokers[i].node);
        cluster_start(&rig.cluster.brokers[i]);
        cluster_rig_run_ms(&rig, 5000);
    }
    replace_leader();
    cr_expect_eq(end_after_rewind(13), 0);
}

/* ---- Reversals ---- */

/* The source has deleted the five records of this cluster. */
static void open_reversed(void)
{
    for (int i = 0; i < 5; i++) cluster_rig_write(&rig, 0);
    reverse(5);
    copy(5, 10);
    WAIT(leader()->replica.high_watermark == 10);
    delete_at_source(5);
    cluster_rig_run_ms(&rig, 2000);
}

Test(source_start, a_reversal_keeps_the_records_that_the_source_lacks_until_they_are_trimmed)
{
    open_reversed();
    cr_expect(all_have(0, 10));
    ALTER(FOLLOW, .is_retention_covered = true);
    delete_at_source(7);
    cluster_rig_run_ms(&rig, 2000);
    cr_expect(all_have(0, 10) && mirrored_keeps_start(leader()));

    cr_expect_eq(trim(8), KAFKA_POLICY_VIOLATION);
    cr_expect_eq(trim(5), KAFKA_NONE);
    delete_at_source(7);
    WAIT(all_have(7, 10));
}

Test(source_start, canary_a_reversal_follows_the_start)
{
    canary_active = CANARY_reversal_follows_start;
    open_reversed();
    WAIT(all_have(5, 10));
}

Test(source_start, the_local_retention_applies_to_what_a_reversal_keeps)
{
    configure("message.timestamp.type", "LogAppendTime");
    configure("retention.ms", "20000");
    open_reversed();
    cr_expect(all_have(0, 10));
    WAIT(all_have(10, 10));
    expect_no_entry();
}

Test(source_start, an_idle_log_follows_the_start_when_its_retention_has_deleted_the_kept_records)
{
    configure("message.timestamp.type", "LogAppendTime");
    configure("retention.ms", "20000");
    for (int i = 0; i < 5; i++) cluster_rig_write(&rig, 0);
    journal_maybe_roll(leader()->journal);
    cluster_rig_run_ms(&rig, 12000);
    reverse(5);
    copy(5, 10);
    WAIT(leader()->replica.high_watermark == 10);
    ALTER(FOLLOW, .is_retention_covered = true);
    delete_at_source(7);
    cr_assert_eq(partition_log_start(leader()), 0);
    WAIT(all_have(7, 10));
}

static void skip_to(int64_t start)
{
    mirrored_skip_to(leader(), start);
    struct source_batch next = {start, .epoch = 3,
                                .timestamp_ms = env_wall_ms(leader()->host->env)};
    for (int i = 0; journal_assigned(leader()->journal) <= start; i++) {
        cr_assert_lt(i, 100);
        struct mirrored_outcome outcome = source_pass(leader(), next);
        cr_expect(!outcome.has_gap, "the skipped offsets need no second pass");
        wake();
        cluster_rig_run_ms(&rig, 100);
    }
}

Test(source_start, a_kept_log_continues_after_a_gap)
{
    open_reversed();
    skip_to(100);
    WAIT(all_have(0, 101));
    cr_expect_eq(count_kept(0, ".log"), 0);
}

Test(source_start, an_empty_source_takes_all_its_replicas_past_the_gap)
{
    open_reversed();
    mirrored_skip_to(leader(), 100);
    struct mirrored_records none = {.high_watermark = 100, .last_stable = 100, .log_start = 100};
    for (int i = 0; journal_assigned(leader()->journal) < 100; i++) {
        cr_assert_lt(i, 100);
        mirrored_append(leader(), &none, &(struct mirrored_outcome){0});
        wake();
        cluster_rig_run_ms(&rig, 100);
    }
    WAIT(all_have(0, 100) && leader()->replica.high_watermark == 100);
    skip_to(100);
    WAIT(all_have(0, 101));
    cr_expect_eq(count_kept(0, ".log"), 0);
}

static void expect_stop_at_gap(int64_t cut)
{
    int64_t end = journal_assigned(leader()->journal);
    mirrored_skip_to(leader(), 100);
    struct mirrored_outcome outcome = source_pass(leader(), (struct source_batch){100, .epoch = 3});
    cr_expect(outcome.result == MIRRORED_STOP && outcome.stop == MIRROR_STOP_TRUNCATED);
    cr_expect_eq(mirrored_end_before_gap(leader()), cut);
    cluster_rig_run_ms(&rig, 1000);
    cr_expect(all_have(0, end) && count_kept(0, ".log") == 0);
}

Test(source_start, one_with_an_open_transaction_stops_instead)
{
    open_reversed();
    SOURCE_COPY(leader(), .offset = 10, .epoch = 3, .producer_id = 7, .kind = SOURCE_TRANSACTIONAL);
    wake();
    WAIT(all_have(0, 11));
    expect_stop_at_gap(10);
}

Test(source_start, so_does_a_compacted_one)
{
    open_reversed();
    configure("cleanup.policy", "compact,delete");
    expect_stop_at_gap(0);
}

Test(source_start, a_rewind_that_must_not_cut_cannot_be_resumed_without_another_one)
{
    ALTER(CREATE, .stop = 0);
    ALTER(REWIND, .must_not_cut = true);
    cr_expect(leader()->mirror.must_not_cut);
    ALTER(STOP, .stop = MIRROR_STOP_TRUNCATED);
    cr_expect_eq(alter(MIRROR_RESUME, (struct alter_mirror_topic){0}), KAFKA_INVALID_REQUEST);
    ALTER(REWIND, .stop = 0);
    cr_expect(partition_is_rewinding(leader()) && !leader()->mirror.must_not_cut);
}

/* Only uploads apply the retention, as they do between two of its checks. */
static void open_tiered(void)
{
    struct cluster_options o = upload_rig_options(BROKER_COUNT);
    o.broker.retention_first_ms = o.broker.retention_check_ms = 3600000;
    o.world.verbose = getenv("VERBOSE") != NULL;
    upload_rig_open(&rig, &o, 1);
    upload_rig_set(&rig, "remote.storage.enable=true remote.upload.interval.ms=100");
}

TestSuite(tiered_source_start, .init = open_tiered, .fini = close_topic);

static void copy_and_upload(int64_t count)
{
    int64_t from = journal_assigned(leader()->journal);
    copy(from, from + count);
    WAIT(upload_rig_tier(&rig, 0)->end == from + count);
}

Test(tiered_source_start, the_own_retention_ends_with_the_kept_records)
{
    configure("retention.bytes", "3000");
    upload_rig_fill(&rig, 0, 5);
    WAIT(upload_rig_tier(&rig, 0) != NULL && upload_rig_tier(&rig, 0)->end == 5);
    reverse(5);
    ALTER(FOLLOW, .is_retention_covered = true);
    cr_assert(mirrored_keeps_start(leader()));
    for (int i = 0; mirrored_keeps_start(leader()); i++) {
        cr_assert_lt(i, 20);
        copy_and_upload(10);
    }

    int64_t start = partition_log_start(leader());
    for (int i = 0; i < 10; i++) copy_and_upload(10);
    cr_expect_eq(partition_log_start(leader()), start, "the source has deleted nothing more");
}

/* ---- Consumers of an empty local log ---- */

/* The local log is empty after epoch 3. No time passes, so the next batch is not written. */
static void expect_open_from(int32_t next_epoch)
{
    int64_t end = journal_written(leader()->journal);
    SOURCE_COPY(leader(), .offset = end, .epoch = next_epoch);
    cr_assert_eq(journal_start(leader()->journal), journal_written(leader()->journal));

    struct op_group asks = {.kind = OP_EPOCH_END, .replica_id = OP_OF_CONSUMER};
    struct op_group fetches = {.kind = OP_FETCH, .replica_id = OP_OF_CONSUMER};
    for (int32_t epoch = 0; epoch <= next_epoch + 1; epoch++) {
        struct op ask = {.group = &asks, .epoch_end.asked = epoch};
        struct op fetch = {.group = &fetches, .fetch = {.offset = end + 2, .last_epoch = epoch}};
        cr_expect_eq(reads_awaits_mirror(leader(), &ask), epoch >= next_epoch, "%d", epoch);
        cr_expect_eq(reads_awaits_mirror(leader(), &fetch), epoch >= next_epoch, "%d", epoch);
    }
}

Test(source_start, deleted_epochs_have_ended_while_the_next_batch_is_written)
{
    open_standby();
    delete_at_source(10);
    WAIT(all_have(10, 10));
    expect_open_from(3);
}

Test(tiered_source_start, uploaded_epochs_have_ended_while_the_next_batch_is_written)
{
    reverse(0);
    ALTER(FOLLOW, .is_retention_covered = true);
    copy_and_upload(10);
    executor_apply(leader(),
                   verdict_start_again(REASON_BEHIND_LEADER, 10, proof_of_all(PROOF_REQUESTED)));
    wake();
    WAIT(journal_start(leader()->journal) == 10 && mirrored_can_append(leader()));
    expect_open_from(5);
}

/* ---- The fence ---- */

/* The start of a tiered log is committed first. The log moves there with the next response. */
Test(source_start, a_follower_joins_a_leader_that_waits_for_the_first_batch_after_a_gap)
{
    reverse(0);
    ALTER(FOLLOW, .is_retention_covered = true);
    sim_node_kill(rig.cluster.brokers[2].node);
    tier_commit_bucket(leader()->host, 1);
    wake();
    WAIT(leader()->host->image->bucket_id != 0 && leader()->replica.isr.count == 2);
    struct meta_tier empty = meta_tier_empty(50, -1, false);
    tier_commit_state(leader(), &empty);
    wake();
    cluster_rig_run_ms(&rig, 1000);
    mirrored_skip_to(leader(), 100);
    struct source_batch first = {.offset = 100, .epoch = 3};
    cr_assert_eq(source_pass(leader(), first).result, MIRRORED_WAIT);
    wake();
    WAIT(partition_log_start(leader()) == 100);

    cluster_start(&rig.cluster.brokers[2]);
    WAIT(all_have(50, 50) && leader()->replica.isr.count == BROKER_COUNT);
    cr_assert_eq(source_pass(leader(), first).result, MIRRORED_WAIT);
    wake();
    WAIT(all_have(100, 100));
    source_copy(leader(), first);
    wake();
    WAIT(all_have(100, 101));
}

Test(source_start, a_fenced_topic_refuses_records_and_trims)
{
    cluster_rig_write(&rig, 0);
    ALTER(FENCE, .stop = 0);
    cr_expect_eq(produce(), KAFKA_POLICY_VIOLATION);
    cr_expect_eq(trim(1), KAFKA_POLICY_VIOLATION);
    WAIT(all_have(0, 1));
    int32_t epoch = cluster_rig_partition(&rig, 0)->replica.leader_epoch;
    struct alter_mirror_partition seen = {.leader_epoch = epoch};
    ALTER(UNFENCE, .partitions = {&seen, 1});
    cr_expect_eq(produce(), KAFKA_NONE);
}
