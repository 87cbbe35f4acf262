/* Topics that are restored beside their source, and inherit its objects. */
#include <criterion/criterion.h>

#include "broker/partition/steps/tier.h"
#include "broker/tier/status.h"
#include "proto/msg/admin/delete_topics.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define ENABLE "remote.storage.enable=true"
#define LIMIT_MS 120000
#define AWAIT(condition)                                     \
    for (uint32_t ms = 0; !(condition); ms += 10) {          \
        cr_assert_lt(ms, LIMIT_MS, "never: %s", #condition); \
        cluster_rig_run_ms(r, 10);                           \
    }

static struct cluster_rig rig, *const r = &rig;
static struct sim_s3 *const s3 = &rig.cluster.s3;

static void close_rig(void)
{
    cluster_rig_close(r);
}

TestSuite(inherited, .fini = close_rig);

static const struct meta_tier *tier(void)
{
    return upload_rig_tier(r, 0);
}

static const struct meta_tier *tier_of(const char *name)
{
    return upload_rig_topic(r, name)->partitions[0].tier;
}

static const struct partition *replica_of(const char *name)
{
    struct broker_process *b = &r->cluster.brokers[0].broker;
    struct shard *s = b->shards[shard_of_partition(&b->options, name, 0) - 1];
    return shard_partition(s, upload_rig_topic(r, name)->id, 0);
}

static void delete_topic(const char *name)
{
    struct delete_topics_request_topic topic = {.name = slice_of_text(name)};
    struct delete_topics_request q = {.topics = {&topic, 1}, .timeout_ms = 3000};
    cluster_rig_send(r, KAFKA_API_DELETE_TOPICS, &q);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
}

/* The ten objects of the offsets below 50 take some seconds to copy. */
static void open_with_slow_copies(void)
{
    struct cluster_options o = upload_rig_options(1);
    o.broker.tier.copy_bytes_per_s = 2000;
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, ENABLE);
    upload_rig_fill(r, 0, 55);
    AWAIT(tier()->end == 50);
}

Test(inherited, a_trim_deletes_no_object_before_the_restored_topics_have_copied_it)
{
    open_with_slow_copies();
    upload_rig_restore(r, CLUSTER_RIG_TOPIC, *tier(), "child");
    AWAIT(tier_of("child")->origin[0] == '\0');
    upload_rig_restore(r, "child", *tier_of("child"), "grandchild");
    upload_rig_delete_records(r, 50);
    AWAIT(tier_of("child")->inherited_bytes + tier_of("grandchild")->inherited_bytes == 0);
    cr_expect(upload_rig_count_data(r, "child") == 10 &&
              upload_rig_count_data(r, "grandchild") == 10);
    AWAIT(upload_rig_count_data(r, CLUSTER_RIG_TOPIC) == 0);
}

Test(inherited, an_inherited_object_that_is_gone_is_named_until_the_end)
{
    open_with_slow_copies();
    canary_active = CANARY_tier_deletes_inherited;
    upload_rig_restore(r, CLUSTER_RIG_TOPIC, *tier(), "child");
    upload_rig_delete_records(r, 50);
    cluster_rig_run_ms(r, 30000);
    cr_assert_lt(upload_rig_count_data(r, "child"), 10);
    struct tier_status status = tier_status_of(replica_of("child"));
    cr_expect(status.is_failing);
    cr_expect_not_null(strstr(status.cause, "cannot be copied from the source"));
    cr_expect_gt(replica_of("child")->host->tier.counters.corrupt_reads, 0);
}

/* The first call takes the ten objects out of the bucket, and the second puts them back. */
static void swap_source(struct buf *bytes[10])
{
    struct remote_key prefix =
        layout_objects(upload_rig_topic_dir(r, CLUSTER_RIG_TOPIC).text, OBJECT_DATA);
    struct sim_object **objects = &s3->bucket.objects[sim_bucket_seek(&s3->bucket, prefix.text)];
    for (uint32_t i = 0; i < 10; i++) {
        struct buf *own = objects[i]->bytes;
        objects[i]->bytes = bytes[i];
        bytes[i] = own;
    }
}

Test(inherited, an_uncommitted_copy_stays_while_its_object_is_inherited)
{
    open_with_slow_copies();
    upload_rig_restore(r, CLUSTER_RIG_TOPIC, *tier(), "child");
    cluster_rig_run_ms(r, 2000);
    uint32_t count = upload_rig_count_data(r, "child");
    cr_assert_lt(count, 9);
    while (upload_rig_count_data(r, "child") == count) cluster_rig_run_us(r, 50);
    uint64_t inherited_bytes = tier_of("child")->inherited_bytes;
    count = upload_rig_count_data(r, "child");
    struct buf *source[10] = {0};
    swap_source(source);
    sim_node_kill(r->cluster.brokers[0].node);
    cluster_start(&r->cluster.brokers[0]);
    cluster_rig_run_ms(r, 4 * UPLOAD_SWEEP_MS);
    cr_assert_eq(tier_of("child")->inherited_bytes, inherited_bytes);
    cr_expect_eq(upload_rig_count_data(r, "child"), count);

    swap_source(source);
    AWAIT(tier_of("child")->inherited_bytes == 0);
    AWAIT(upload_rig_count_data(r, "child") == 10);
}

Test(inherited, a_deleted_topic_that_can_be_restored_keeps_only_its_own_source)
{
    open_with_slow_copies();
    upload_rig_restore(r, CLUSTER_RIG_TOPIC, *tier(), "child");
    AWAIT(tier_of("child")->inherited_bytes == 0);
    upload_rig_restore(r, "child", *tier_of("child"), "grandchild");
    AWAIT(tier_of("grandchild")->origin[0] == '\0');
    delete_topic("grandchild");
    upload_rig_delete_records(r, 20);
    cluster_rig_run_ms(r, 5000);
    upload_rig_expect(r, 0, 20, 50);

    upload_rig_restore(r, CLUSTER_RIG_TOPIC, *tier(), "second");
    delete_topic("second");
    upload_rig_delete_records(r, 50);
    cluster_rig_run_ms(r, 50000); /* The deletion is final after a minute. */
    cr_expect_eq(upload_rig_count_data(r, CLUSTER_RIG_TOPIC), 6);
    AWAIT(upload_rig_count_data(r, CLUSTER_RIG_TOPIC) == 0);
}

Test(inherited, a_restore_takes_the_committed_manifest_if_its_own_is_garbage)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, ENABLE);
    upload_rig_fill(r, 0, 25);
    upload_rig_expect(r, 0, 0, 20);
    struct meta_tier read = *tier();
    upload_rig_fill(r, 0, 10);
    upload_rig_delete_records(r, 10);
    upload_rig_expect(r, 0, 10, 30);
    upload_rig_restore(r, CLUSTER_RIG_TOPIC, read, "child");
    AWAIT(tier_of("child")->inherited_bytes == 0);
    cr_expect(tier_of("child")->start == 10 && tier_of("child")->end == 30);
    cr_expect_eq(upload_rig_count_data(r, "child"), 4);
}

/* A leader has stored a manifest, and failed before its commit. The next has uploaded less. */
Test(inherited, a_restore_is_refused_if_the_committed_manifest_is_later_and_shorter)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 2);
    upload_rig_set(r, ENABLE);
    upload_rig_fill(r, 1, 35);
    upload_rig_expect(r, 1, 0, 30);
    struct meta_tier read = *upload_rig_tier(r, 1);
    upload_rig_fill(r, 0, 25);
    upload_rig_expect(r, 0, 0, 20);
    cr_assert_lt(object_id_compare(read.manifest, tier()->manifest), 0);

    cr_expect_eq(upload_rig_try_restore(r, CLUSTER_RIG_TOPIC, read, "child"),
                 KAFKA_INVALID_UPDATE_VERSION);
    cr_assert_null(meta_topic_by_name(&cluster_rig_owner(r, 0)->image, slice_of_text("child")));
    upload_rig_restore(r, CLUSTER_RIG_TOPIC, *tier(), "child");
    cr_expect_eq(tier_of("child")->end, 20);
}

/* ---- A restored copy that has more than its log ---- */

static void cut_child_to_20(void)
{
    struct sim_node *node = r->cluster.brokers[0].node;
    sim_node_kill(node);
    struct fs *fs = sim_node_fs(node);
    cr_assert_eq(fs->ops->sync_all(fs, CLUSTER_LOG_DIR), 0);
    sim_node_power_fail(node);
    fs = sim_node_fs(node);
    cr_assert_eq(fs->ops->unlink(fs, CLUSTER_LOG_DIR "/child-0/00000000000000000030.log"), 0);
    struct file *file;
    const char *path = CLUSTER_LOG_DIR "/child-0/00000000000000000020.log";
    cr_assert_eq(fs->ops->open(fs, path, FS_WRITE, &file), 0);
    cr_assert_eq(fs->ops->truncate(fs, file, 0), 0);
    fs->ops->close(fs, file);
    cluster_start(&r->cluster.brokers[0]);
    cluster_rig_run_ms(r, 3000);
    r->client.conns[0].retry_ms = 0; /* The client has no turns, so its clock stands still. */
    AWAIT(partition_access(replica_of("child")) == TIER_ACCESS_ALL);
    cr_assert_eq(journal_assigned(replica_of("child")->journal), 20);
}

/* The child has downloaded 35 records, and loses 15 before it has uploaded its own copy. Its source
 * then deletes the objects. The rig's topic is the child afterwards. */
static void lose_downloaded_records(void)
{
    struct cluster_options o = upload_rig_options(1);
    o.shard_count = 1; /* The rig finds both topics there. */
    o.broker.tier.copy_bytes_per_s = 1000;
    /* The copy may lack tombstones, so the shorter log does not download the rest. */
    struct node_options *node = &o.broker.node;
    (void)snprintf(node->seeds[node->seed_count++], sizeof node->seeds[0],
                   "log.cleaner.delete.retention.ms=1");
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, "cleanup.policy=compact remote.upload.interval.ms=200");
    for (int key = 0; key < 35; key++) upload_rig_put(r, 0, key, false);
    AWAIT(replica_of(CLUSTER_RIG_TOPIC)->tier.committed != NULL && tier()->end == 35);
    upload_rig_restore(r, CLUSTER_RIG_TOPIC, *tier(), "child");
    AWAIT(!tier_of("child")->needs_download);
    upload_rig_set(r, "remote.log.copy.disable=true");
    cut_child_to_20();
    cr_assert_gt(tier_of("child")->inherited_bytes, 0);
    r->topic_id = upload_rig_topic(r, "child")->id;
}

static void expect_readable_entry(int64_t log_end)
{
    AWAIT(upload_rig_count_data(r, CLUSTER_RIG_TOPIC) == 0);
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_expect_eq(tier()->end, log_end);
    struct bucket_entries entries = upload_rig_entries(r, 0, KEPT_REPLACED);
    cr_assert(entries.last_copy_count == 1 && entries.start == 0 && entries.end == 35);

    struct kept_entry entry;
    const struct sim_object *label = sim_bucket_find(&s3->bucket, entries.key.text);
    cr_assert_eq(kept_decode(buf_slice(label->bytes), &entry), 0);
    struct writer bytes = writer_with(MANIFEST_MAX_BYTES);
    manifest_encode(&entry.manifest, &bytes);
    struct bucket_log kept = upload_rig_read(r, entry.manifest.dir.text, writer_slice(&bytes));
    cr_expect_eq(kept.record_count, 35);
    writer_close(&bytes);
    kept_entry_close(&entry);
}

Test(inherited, the_entry_of_a_replaced_copy_outlasts_the_objects_of_its_source)
{
    lose_downloaded_records();
    expect_readable_entry(20);
}

Test(inherited, so_it_does_if_the_log_passes_the_copy_while_the_objects_are_copied)
{
    lose_downloaded_records();
    for (int key = 35; key < 55; key++) upload_rig_put(r, 0, key, false);
    cr_assert_gt(tier_of("child")->inherited_bytes, 0);
    expect_readable_entry(40);
}
