/* Rare states of a disk, in which a node removes or resets a log. */
#include <criterion/criterion.h>

#include "broker/log_dirs/last_run.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/executor.h"
#include "controller/state/files.h"
#include "controller/state/internal.h"
#include "journal/format/files.h"
#include "proto/config/topic_configs.h"
#include "proto/msg/admin/delete_topics.h"
#include "proto/msg/admin/incremental_alter_configs.h"
#include "proto/msg/cluster/alter_log_dirs.h"
#include "proto/msg/cluster/elect_leaders.h"
#include "tests/sim/scenarios/removal/quarantined.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"
#include "tests/sim/world/sim_files.h"
#include "tests/sim/world/sim_internal.h"

#define REPLICA_DIR CLUSTER_LOG_DIR "/" CLUSTER_RIG_TOPIC "-0"
#define LIMIT_US 120000000

/* It looks after each event, so a fault that follows comes at that very moment. */
#define AWAIT(condition)                                                             \
    for (uint64_t until_us = sim_now_us(r->cluster.sim) + LIMIT_US; !(condition);) { \
        if (!sim_step(r->cluster.sim) || sim_now_us(r->cluster.sim) > until_us)      \
            cr_assert_fail("never: %s", #condition);                                 \
    }

static struct cluster_rig rig, *const r = &rig;

static void close_rig(void)
{
    cluster_rig_close(r);
}

TestSuite(damaged, .fini = close_rig);

/* ---- Brokers, by their IDs. ---- */

static struct sim_node *node(int32_t id)
{
    return r->cluster.brokers[id - 1].node;
}

static const struct partition *replica(int32_t id)
{
    return cluster_replica(&r->cluster.brokers[id - 1], r->topic_id, 0);
}

static const struct meta_partition *state(void)
{
    return meta_partition_find(controller_image(cluster_active(&r->cluster)), r->topic_id, 0);
}

static struct cluster_options options_of(uint32_t broker_count)
{
    struct cluster_options o = upload_rig_options(broker_count);
    o.world.verbose = getenv("VERBOSE") != NULL;
    return o;
}

static void open_with(uint32_t broker_count, const char *settings)
{
    struct cluster_options o = options_of(broker_count);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, settings);
}

static void kill_broker(int32_t id)
{
    sim_node_kill(node(id));
    cluster_rig_run_ms(r, 3000);
}

static void start_broker(int32_t id)
{
    cluster_start(&r->cluster.brokers[id - 1]);
    r->client.conns[id - 1].retry_ms = 0; /* The client has no turns, so its clock stands still. */
}

static void expect_in_sync(int32_t id, int64_t start, int64_t end)
{
    AWAIT(id_set_has(&state()->isr, id) && replica(id) != NULL);
    const struct journal *j = replica(id)->journal;
    cr_expect(journal_start(j) == start && journal_written(j) == end, "%lld to %lld",
              (long long)journal_start(j), (long long)journal_written(j));
}

/* In batches of upload_rig_fill(), as the last one of the log is. */
static uint64_t kept_count(int32_t id)
{
    uint64_t bytes = quarantined_in(sim_node_fs(node(id)), CLUSTER_LOG_DIR, ".log").size_bytes;
    const struct journal *j = replica(id)->journal;
    return bytes / journal_bytes_between(j, journal_written(j) - 1, journal_written(j));
}

/* ---- Directories ---- */

/* A power failure has left the directory of a new replica with an empty partition.metadata. */
static void create_over_empty_identity(const char *other_file)
{
    struct cluster_options o = options_of(2);
    cluster_rig_open(r, &o);
    struct fs *fs = sim_node_fs(node(2));
    cr_assert_eq(fs->ops->mkdir(fs, REPLICA_DIR), 0);
    cr_assert_eq(fs_replace_file(fs, REPLICA_DIR "/partition.metadata", "", 0), 0);
    if (other_file != NULL) cr_assert_eq(fs_replace_file(fs, other_file, "records", 7), 0);
    cluster_rig_create_topic(r, 1);
    upload_rig_fill(r, 0, 3);
}

Test(damaged, an_unfinished_directory_is_created_again)
{
    create_over_empty_identity(NULL);
    expect_in_sync(2, 0, 3);
    kill_broker(2);
    start_broker(2);
    expect_in_sync(2, 0, 3);
}

Test(damaged, a_directory_with_a_segment_of_an_unknown_topic_is_left_alone)
{
    struct path segment = files_segment(REPLICA_DIR, 0, ".log");
    create_over_empty_identity(segment.text);
    cluster_rig_run_ms(r, 5000);
    cr_expect(replica(2) == NULL && !id_set_has(&state()->isr, 2));
    cr_expect_eq(sim_disk_find(&node(2)->host->disk, segment.text)->size, 7);
    cr_expect_eq(sim_disk_find(&node(2)->host->disk, REPLICA_DIR "/partition.metadata")->size, 0);
}

Test(damaged, a_log_without_its_first_segment_is_removed_only_when_another_broker_leads)
{
    open_with(2, "retention.ms=-1");
    upload_rig_fill(r, 0, 25);
    sim_node_stop(node(2));
    AWAIT(sim_node_state(node(2)) == SIM_DOWN);
    sim_files_remove(node(2), files_segment(REPLICA_DIR, 0, ".log").text);
    kill_broker(1);
    start_broker(2);
    cluster_rig_run_ms(r, 20000);
    struct path second = files_segment(REPLICA_DIR, 10, ".log");
    cr_assert(replica(2) == NULL && sim_files_exist(node(2), second.text));

    start_broker(1);
    AWAIT(!sim_files_exist(node(2), second.text));
    cr_expect_eq(state()->leader, 1);
    cr_expect_not(sim_files_exist(node(2), files_segment(REPLICA_DIR, 20, ".log").text));
    expect_in_sync(2, 0, 25);
}

/* ---- Header fields that no checksum covers. The scrub is off. ---- */

#define BATCH_BYTES 470
#define OFFSET_AT 7 /* The lowest byte. */
#define EPOCH_AT 14 /* The second lowest. */

static void flip_header(int32_t id, int64_t offset, uint64_t at, uint32_t bit)
{
    struct path path = files_segment(REPLICA_DIR, offset / 10 * 10, ".log");
    at += (uint64_t)(offset % 10) * BATCH_BYTES;
    cr_assert_eq(sim_disk_flip(node(id), path.text, at, bit), 0);
}

/* Returns the first offset whose batch is missing, or not as it was written. */
static int64_t valid_end(int32_t id)
{
    for (int64_t offset = 0;; offset++) {
        struct path path = files_segment(REPLICA_DIR, offset / 10 * 10, ".log");
        const struct sim_inode *file = sim_disk_find(&node(id)->host->disk, path.text);
        uint64_t at = (uint64_t)(offset % 10) * BATCH_BYTES;
        struct record_batch_header h;
        if (file == NULL || file->size < at + BATCH_BYTES) return offset;
        cr_assert_eq(kafka_batch_peek(slice_of(file->bytes + at, BATCH_BYTES), &h), BATCH_OK);
        if (h.base_offset != offset || h.partition_leader_epoch != 0) return offset;
    }
}

static void await_valid_logs(int64_t end)
{
    for (int32_t id = 1; id <= 3; id++) {
        AWAIT(valid_end(id) == end && replica(id) != NULL && replica(id)->state == PARTITION_READY);
        AWAIT(journal_written(replica(id)->journal) == end && id_set_has(&state()->isr, id));
    }
}

static void open_without_scrub(void)
{
    open_with(3, "retention.ms=-1");
    cr_assert_eq(r->cluster.options.broker.scrub_bytes_per_s, 0);
}

static void flip_while_stopped(uint64_t at, uint32_t bit)
{
    open_without_scrub();
    upload_rig_fill(r, 0, 25);
    sim_node_stop(node(2));
    AWAIT(sim_node_state(node(2)) == SIM_DOWN);
    flip_header(2, 11, at, bit);
    sim_files_remove(node(2), REPLICA_DIR "/.jackdaw-digest");
    sim_files_remove(node(2), files_segment(REPLICA_DIR, 10, ".index").text);
    start_broker(2);
    await_valid_logs(25);
}

Test(damaged, a_wrong_base_offset_that_a_start_finds_is_fetched_again)
{
    flip_while_stopped(OFFSET_AT, 6);
}

Test(damaged, a_wrong_leader_epoch_that_a_start_finds_is_fetched_again)
{
    flip_while_stopped(EPOCH_AT, 0);
}

/* A batch is overwritten only if a valid one follows it. */
Test(damaged, a_truncation_at_a_corrupt_batch_keeps_the_later_ones_until_they_expire)
{
    struct cluster_options o = options_of(3);
    o.broker.scrub_bytes_per_s = 1 << 20;
    o.broker.scrub_interval_ms = 1000;
    o.broker.aside_retention_ms = 5000;
    upload_rig_open(r, &o, 1);
    upload_rig_fill(r, 0, 25);
    for (int64_t offset = 11; offset <= 12; offset++) flip_header(2, offset, OFFSET_AT, 3);
    await_valid_logs(25);
    cr_assert_eq(kept_count(2), 15, "the scrub blames offset 10, which the wrong one follows");
    AWAIT(quarantined_in(sim_node_fs(node(2)), CLUSTER_LOG_DIR, ".log").entry_count == 0);
}

/* Broker 3 fetches 25 records, in which the leader has a wrong base offset. */
static void fetch_wrong_offset(uint64_t age_ms, int64_t offset, uint32_t bit)
{
    open_without_scrub();
    kill_broker(3);
    upload_rig_fill(r, 0, 25);
    cluster_rig_run_ms(r, age_ms);
    flip_header(1, offset, OFFSET_AT, bit);
    start_broker(3);
    await_valid_logs(25);
}

Test(damaged, a_leader_that_reads_a_wrong_base_offset_is_repaired)
{
    fetch_wrong_offset(7000, 11, 2);
}

/* The leader sends recent batches without looking at them. */
Test(damaged, a_follower_refuses_a_base_offset_that_is_too_high)
{
    fetch_wrong_offset(0, 21, 1);
}

Test(damaged, a_follower_refuses_a_base_offset_that_is_too_low)
{
    fetch_wrong_offset(0, 20, 2);
}

/* ---- Followers after an unclean election ---- */

/* As by retention. A trim would also apply to the next leader. */
static void raise_start(int64_t offset)
{
    executor_raise_start(cluster_rig_partition(r, 0), offset, PROOF_REQUESTED);
    cluster_rig_run_ms(r, 3000);
}

/* Broker 2 has the offsets below 5. Broker 1 has those from `start` to 35. */
static void open_with_stale_replica(int64_t start)
{
    struct cluster_options o = options_of(2);
    o.broker.scrub_bytes_per_s = 1 << 20;
    o.broker.scrub_interval_ms = 1000;
    o.broker.reserve_bytes = 1 << 20;
    upload_rig_open(r, &o, 1);
    upload_rig_fill(r, 0, 5);
    kill_broker(2);
    upload_rig_fill(r, 0, 30);
    raise_start(start);
}

static void elect_broker_2(void)
{
    start_broker(2);
    cluster_rig_run_ms(r, 3000);
    r->leader = 1;
    struct elect_leaders_request q = {
        .election_type = 1, .topic_partitions.count = -1, .timeout_ms = 30000};
    cluster_rig_send(r, KAFKA_API_ELECT_LEADERS, &q);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    AWAIT(replica(2) != NULL && partition_leads(replica(2)));
}

/* Broker 2 writes other records, up to 45. */
static void elect_stale_replica(void)
{
    kill_broker(1);
    elect_broker_2();
    for (int i = 0; i < 39; i++) cluster_rig_write(r, 0); /* These batches are smaller. */
    upload_rig_fill(r, 0, 1);
}

/* Broker 1 has deleted its own offsets below 20. A full disk has no space to set a log aside. */
static void return_with_full_disk(void)
{
    static uint8_t other[10 << 20]; /* The reserve is a share of the disk. */
    cr_assert_eq(fs_replace_file(sim_node_fs(node(1)), "/other", other, sizeof other), 0);
    sim_block_both(node(1), node(2), true);
    start_broker(1);
    AWAIT(replica(1) != NULL);
    const struct partition *p = replica(1);
    sim_disk_limit(node(1), sim_disk_used(node(1)) + 20000);
    AWAIT(p->host->dirs[p->dir].is_full);
    sim_heal_all(r->cluster.sim);
    AWAIT(p->steps.truncation_count > 0);
    sim_disk_limit(node(1), r->cluster.options.world.disk_bytes);
}

Test(damaged, a_log_that_diverges_below_its_start_is_kept_and_copied_again)
{
    open_with_stale_replica(20);
    elect_stale_replica();
    return_with_full_disk();
    expect_in_sync(1, 0, 45);
    cr_expect_eq(kept_count(1), 15);
}

Test(damaged, an_empty_log_does_not_continue_above_the_start_of_an_unclean_leader)
{
    open_with_stale_replica(35);
    elect_stale_replica();
    start_broker(1);
    expect_in_sync(1, 0, 45);

    /* Without records, a file must show that it has followed this leader. */
    upload_rig_delete_records(r, 45);
    cluster_rig_run_ms(r, 3000);
    kill_broker(1);
    start_broker(1);
    expect_in_sync(1, 45, 45);
    cr_expect_eq(replica(1)->steps.truncation_count, 0);
}

/* Broker 1 gets a snapshot of the metadata, so it still has its role when it sees the election. */
Test(damaged, a_deposed_leader_with_an_empty_log_begins_again_after_an_unclean_election)
{
    struct cluster_options o = options_of(2);
    o.controller.snapshot_entries = 2;
    upload_rig_open(r, &o, 1);
    upload_rig_fill(r, 0, 5);
    kill_broker(2);
    upload_rig_fill(r, 0, 5);
    raise_start(10);
    sim_node_pause(node(1));
    sim_reset_connections(node(1), r->cluster.controllers[0].node);
    cluster_rig_run_ms(r, 3000);
    elect_broker_2();
    upload_rig_fill(r, 0, 1);
    cluster_rig_run_ms(r, 1000);
    cr_assert(partition_leads(replica(1)));
    sim_node_resume(node(1));
    expect_in_sync(1, 0, 6);
}

/* The logs diverge at 15. The leader may have the records below that only in its page cache. */
Test(damaged, a_compacted_log_that_begins_again_keeps_the_segments_below_its_tail)
{
    struct cluster_options o = options_of(2);
    o.tier.is_on = false; /* The leader would download the records that it lacks. */
    cluster_rig_open(r, &o);
    cluster_rig_create_topic(r, 1);
    upload_rig_set(r, "cleanup.policy=compact");
    for (int key = 0; key < 35; key++) {
        if (key == 15) kill_broker(2);
        upload_rig_put(r, 0, key, false);
    }
    AWAIT(journal_cleaned(replica(1)->journal) == 30);
    cluster_rig_run_ms(r, 6000); /* Until the next checkpoint. */
    kill_broker(1);
    elect_broker_2();
    upload_rig_put(r, 0, 0, false);
    start_broker(1);
    expect_in_sync(1, 0, 16);
    cr_expect_eq(kept_count(1), 35);
}

/* Broker 1 finds a corrupt batch before the new leader can tell it of the divergence. */
static void return_with_corrupt_batch(int64_t segment, uint64_t at)
{
    sim_block_both(node(1), node(2), true);
    start_broker(1);
    AWAIT(replica(1) != NULL);
    cr_assert_eq(sim_disk_flip(node(1), files_segment(REPLICA_DIR, segment, ".log").text, at, 0),
                 0);
    AWAIT(id_set_has(&state()->offline, 1));
    cluster_rig_run_ms(r, 1000);
    sim_heal_all(r->cluster.sim);
}

Test(damaged, a_truncation_at_a_corrupt_batch_keeps_what_the_leader_may_lack)
{
    open_with_stale_replica(0);
    uint64_t at = journal_bytes_between(replica(1)->journal, 0, 5) + 100;
    elect_stale_replica();
    /* The leader's batch at offset 5 is smaller, so it cannot replace this one. */
    return_with_corrupt_batch(0, at);
    expect_in_sync(1, 0, 45);
    cr_expect_eq(kept_count(1), 30);
}

Test(damaged, a_reset_for_a_corrupt_batch_below_the_start_keeps_what_the_leader_may_lack)
{
    open_with_stale_replica(15);
    elect_stale_replica();
    return_with_corrupt_batch(10, 100);
    expect_in_sync(1, 0, 45);
    cr_expect_geq(kept_count(1), 20);
}

Test(damaged, a_log_in_repair_does_not_take_the_start_of_another_history)
{
    open_with_stale_replica(0);
    elect_stale_replica();
    raise_start(20);
    return_with_corrupt_batch(10, 100);
    expect_in_sync(1, 20, 45);
    cr_expect_geq(kept_count(1), 30);
}

/* ---- The bucket ---- */

Test(damaged, the_unfinished_uploads_of_a_topic_are_aborted_when_its_deletion_is_final)
{
    struct sim_s3 *s3 = &r->cluster.s3;
    struct cluster_options o = options_of(1);
    o.broker.tier.copy_bytes_per_s = 2000;
    o.broker.aside_retention_ms = 5000;
    upload_rig_open(r, &o, 1);
    upload_rig_fill(r, 0, 25);
    upload_rig_set(r, "remote.storage.enable=true");
    AWAIT(!TAILQ_EMPTY(&s3->uploads));
    struct sim_upload *late = TAILQ_FIRST(&s3->uploads); /* No sweep of the partition sees it. */
    TAILQ_REMOVE(&s3->uploads, late, link);
    AWAIT(state()->tier->end == 20);
    struct remote_dir dir = upload_rig_dir(r, 0);
    struct delete_topics_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC)};
    cluster_rig_send(r, KAFKA_API_DELETE_TOPICS,
                     &(struct delete_topics_request){.topics = {&topic, 1}, .timeout_ms = 3000});
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    cluster_rig_run_ms(r, 3000);
    TAILQ_INSERT_TAIL(&s3->uploads, late, link);

    AWAIT(TAILQ_EMPTY(&s3->uploads));
    cr_expect_null(controller_image(cluster_active(&r->cluster))->deleted);
    cr_expect_eq(upload_rig_count_keys(r, dir.text), 0);
}

Test(damaged, a_download_that_was_interrupted_after_its_reset_begins_again)
{
    open_with(1, "cleanup.policy=compact,delete min.compaction.lag.ms=10000000 "
                 "remote.upload.interval.ms=200");
    for (int key = 0; key < 25; key++) upload_rig_put(r, 0, key, false);
    upload_rig_delete_records(r, 12);
    AWAIT(state()->tier != NULL && state()->tier->start == 12 && state()->tier->end == 25);
    kill_broker(1);
    sim_disk_wipe(node(1));
    start_broker(1);
    AWAIT(cluster_active(&r->cluster) != NULL && state()->tier->needs_download);
    AWAIT(sim_files_exist(node(1), files_segment(REPLICA_DIR, 12, ".log").text));
    kill_broker(1);

    r->cluster.s3.outage = OUTAGE_DENIES;
    start_broker(1);
    AWAIT(replica(1) != NULL && partition_leads(replica(1)));
    cr_expect_eq(journal_assigned(replica(1)->journal), 0);
    r->cluster.s3.outage = OUTAGE_NONE;
    AWAIT(!state()->tier->needs_download);
    cluster_rig_run_ms(r, 2 * UPLOAD_CHECK_MS);
    expect_in_sync(1, 12, 25);
    cr_expect_eq(upload_rig_committed(r, 0).record_count, 13);
}

/* ---- Controllers ---- */

static void note_snapshot(void *index, const struct fs_entry *entry)
{
    const char *dot = strrchr(entry->name, '.');
    if (dot != NULL && strcmp(dot, ".checkpoint") == 0)
        *(uint64_t *)index = strtoull(entry->name, NULL, 10);
}

static uint64_t newest_snapshot(const struct cluster_node *n)
{
    uint64_t index = 0;
    struct fs *fs = sim_node_fs(n->node);
    cr_assert_eq(fs->ops->list(fs, CLUSTER_LOG_DIR, note_snapshot, &index), 0);
    return index;
}

/* Returns a follower, which is down. */
static struct cluster_node *open_with_frequent_snapshots(void)
{
    struct cluster_options o = options_of(1);
    o.controller_count = 3;
    o.controller.snapshot_entries = 4;
    upload_rig_open(r, &o, 1);
    struct cluster_node *n = &r->cluster.controllers[0];
    if (n->controller == cluster_active(&r->cluster)) n++;
    sim_node_kill(n->node);
    return n;
}

static void decide(int count)
{
    static int number;
    char value[16];
    for (int i = 0; i < count; i++) {
        (void)snprintf(value, sizeof value, "%d", ++number);
        struct incremental_alter_configs_request_config config = {
            slice_of_text("flush.ms"), CONFIG_OP_SET, slice_of_text(value)};
        struct incremental_alter_configs_request_resource topic = {
            CONFIG_RESOURCE_TOPIC, slice_of_text(CLUSTER_RIG_TOPIC), {&config, 1}};
        struct incremental_alter_configs_request q = {.resources = {&topic, 1}};
        cluster_rig_send(r, KAFKA_API_INCREMENTAL_ALTER_CONFIGS, &q);
        cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    }
}

static void expect_same_image(const struct cluster_node *n)
{
    decide(1);
    const struct meta_image *leaders = controller_image(cluster_active(&r->cluster));
    AWAIT(n->controller->committed.index == leaders->index);
    cr_expect_eq(meta_image_hash(&n->controller->committed), meta_image_hash(leaders));
}

Test(damaged, a_controller_that_has_stored_a_pulled_snapshot_drops_its_older_log)
{
    struct cluster_node *n = open_with_frequent_snapshots();
    uint64_t end = controller_image(cluster_active(&r->cluster))->index;
    decide(12);
    cluster_rig_run_ms(r, 50);
    cluster_start(n);
    AWAIT(newest_snapshot(n) > end + 1);
    sim_node_kill(n->node);

    sim_isolate(n->node, true);
    cluster_start(n);
    AWAIT(n->controller != NULL && n->controller->phase == PHASE_UP);
    const struct controller *c = n->controller;
    int64_t next = (int64_t)newest_snapshot(n) + 1;
    cr_expect_eq(c->committed.index, newest_snapshot(n));
    cr_expect(journal_start(c->journal) == next && journal_assigned(c->journal) == next);

    sim_heal_all(r->cluster.sim);
    expect_same_image(n);
}

/* The leader has missed the acknowledgements, so it offers a snapshot of entries that are here. */
Test(damaged, a_controller_keeps_the_entries_after_a_snapshot_that_its_log_contains)
{
    struct cluster_node *n = open_with_frequent_snapshots();
    r->cluster.options.controller.snapshot_entries = 20000;
    cluster_start(n);
    expect_same_image(n);
    struct cluster_node *leader = r->cluster.controllers;
    while (leader->controller != cluster_active(&r->cluster)) leader++;
    while (leader->controller->snapshot_index != leader->controller->committed.index) {
        decide(1);
        cluster_rig_run_ms(r, 50);
    }
    sim_block(n->node, leader->node, true);
    decide(5);
    cluster_rig_run_ms(r, 50);
    int64_t next = (int64_t)leader->controller->snapshot_index + 1;
    cr_assert_eq(journal_written(n->controller->journal), next + 1);
    sim_node_kill(n->node);
    sim_reset_connections(n->node, leader->node);
    sim_heal_all(r->cluster.sim);

    cluster_start(n);
    AWAIT(n->controller->phase == PHASE_UP && journal_start(n->controller->journal) == next);
    cr_expect_eq(journal_written(n->controller->journal), next + 1);
    sim_node_power_fail(n->node);
    cluster_start(n);
    expect_same_image(n);
}

static const struct fs_ops *disk_ops;
static uint32_t failed_count;

/* Another program fills the disk while the reserve is written. */
static int write_part_of_reserve(struct fs *fs, struct file *file, const struct iovec *iov,
                                 int iov_count, uint64_t at)
{
    const struct sim_open_file *open = file->node;
    if (strcmp(open->path, CLUSTER_LOG_DIR "/reserve") != 0)
        return disk_ops->pwritev(fs, file, iov, iov_count, at);
    cr_assert_eq(disk_ops->pwritev(fs, file, iov, 1, at), 0);
    failed_count++;
    return -ERR_FULL;
}

Test(damaged, a_partial_reserve_is_removed_and_written_again_later)
{
    struct cluster_options o = options_of(1);
    o.controller.reserve_bytes = 1 << 18;
    cluster_rig_open(r, &o);
    const struct cluster_node *n = &r->cluster.controllers[0];
    static struct fs_ops ops;
    disk_ops = n->node->fs.fs.ops;
    ops = *disk_ops;
    ops.pwritev = write_part_of_reserve;
    n->node->fs.fs.ops = &ops;
    sim_files_remove(n->node, CLUSTER_LOG_DIR "/reserve");
    AWAIT(n->controller->reserve.is_disk_full);
    cr_expect(failed_count == 1 && !sim_files_exist(n->node, CLUSTER_LOG_DIR "/reserve"));

    n->node->fs.fs.ops = disk_ops;
    AWAIT(!n->controller->reserve.is_disk_full);
    cr_expect_eq(sim_disk_find(&n->node->host->disk, CLUSTER_LOG_DIR "/reserve")->size, 1 << 18);
}

/* ---- Names that a killed process has not synced ---- */

static const struct fs_ops *disk_ops;
static struct fs_ops watched_ops;
static const char *watched_dir;
static bool skips_sync, is_synced;
static uint32_t checked_count;

static int sync_watched(struct fs *fs, const char *path)
{
    bool is_watched = strcmp(path, watched_dir) == 0;
    if (is_watched && skips_sync) return 0;

    is_synced |= is_watched;
    return disk_ops->sync_dir(fs, path);
}

static void skip_syncs(struct sim_node *n, const char *dir)
{
    disk_ops = n->fs.fs.ops;
    watched_ops = *disk_ops;
    watched_ops.sync_dir = sync_watched;
    n->fs.fs.ops = &watched_ops;
    watched_dir = dir;
    skips_sync = true;
}

static int list_after_sync(struct fs *fs, const char *path,
                           void (*visit)(void *, const struct fs_entry *), void *arg)
{
    if (strcmp(path, CLUSTER_LOG_DIR "/" JOURNAL_DIRECTORY) == 0 && checked_count++ == 0)
        cr_expect(is_synced, "the log is recovered by a snapshot whose name is not durable");
    return disk_ops->list(fs, path, visit, arg);
}

/* Recovery removes the segments below the snapshot. */
Test(damaged, a_controller_syncs_the_name_of_its_snapshot_before_it_opens_its_log)
{
    struct cluster_node *n = open_with_frequent_snapshots();
    uint64_t before = newest_snapshot(n);
    skip_syncs(n->node, CLUSTER_LOG_DIR);
    decide(12);
    cluster_start(n);
    AWAIT(newest_snapshot(n) > before);
    sim_node_kill(n->node);

    skips_sync = false;
    watched_ops.list = list_after_sync;
    cluster_start(n);
    AWAIT(checked_count > 0);
    expect_same_image(n);
}

static int discard_after_sync(struct fs *fs, const char *from, const char *to)
{
    if (strstr(to, ".moved-delete") != NULL && checked_count++ == 0)
        cr_expect(is_synced, "%s is removed before the name of its copy is durable", from);
    return disk_ops->rename(fs, from, to);
}

Test(damaged, a_broker_syncs_the_name_of_a_moved_replica_before_it_removes_the_source)
{
    struct cluster_options o = cluster_rig_options(1, 1);
    o.log_dir_count = 2;
    cluster_rig_open(r, &o);
    cluster_rig_create_topic(r, 1);
    cluster_rig_write(r, 0);
    uint32_t from = replica(1)->dir;
    skip_syncs(node(1), from == 0 ? CLUSTER_LOG_DIR_2 : CLUSTER_LOG_DIR);
    struct alter_log_dirs_request_topic topic = {slice_of_text(CLUSTER_RIG_TOPIC),
                                                 {&(int32_t){0}, 1}};
    struct alter_log_dirs_request_dir dir = {slice_of_text(watched_dir), {&topic, 1}};
    cluster_rig_send(r, KAFKA_API_ALTER_REPLICA_LOG_DIRS,
                     &(struct alter_log_dirs_request){{&dir, 1}});
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    AWAIT(sim_files_exist(node(1), files_named(watched_dir, CLUSTER_RIG_TOPIC "-0").text));
    sim_node_kill(node(1));

    skips_sync = false;
    watched_ops.rename = discard_after_sync;
    start_broker(1);
    cluster_rig_run_ms(r, 5000);
    cr_expect_eq(checked_count, 1);
    cr_expect(replica(1)->dir != from && journal_written(replica(1)->journal) == 1);
}

static int open_without_last_run(struct fs *fs, const char *path, unsigned mode, struct file **out)
{
    if (strstr(path, LAST_RUN_FILE) != NULL && (mode & FS_CREATE) != 0) return -ERR_FULL;
    return disk_ops->open(fs, path, mode, out);
}

static int rename_no_segment(struct fs *fs, const char *from, const char *to)
{
    if (!text_ends_with(to, ".deleted")) return disk_ops->rename(fs, from, to);
    checked_count++;
    return 0;
}

static int remove_after_sync(struct fs *fs, const char *from, const char *to)
{
    if (text_ends_with(to, ".log.deleted") && checked_count++ == 0)
        cr_expect(is_synced, "%s is removed before the log start offset is durable", from);
    return disk_ops->rename(fs, from, to);
}

/* With the earlier checkpoint, the log would count as corrupt: its first segments are missing. */
Test(damaged, a_broker_with_a_full_disk_syncs_its_checkpoint_before_it_removes_segments)
{
    open_with(1, "retention.ms=-1");
    upload_rig_fill(r, 0, 25);
    cluster_rig_run_ms(r, 6000);
    skip_syncs(node(1), CLUSTER_LOG_DIR);
    watched_ops.rename = rename_no_segment;
    upload_rig_delete_records(r, 20);
    AWAIT(checked_count > 0);
    sim_node_kill(node(1));

    skips_sync = false;
    checked_count = 0;
    watched_ops.open = open_without_last_run;
    watched_ops.rename = remove_after_sync;
    start_broker(1);
    AWAIT(checked_count > 0);
    expect_in_sync(1, 20, 25);
}
