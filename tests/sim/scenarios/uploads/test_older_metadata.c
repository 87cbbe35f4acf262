/* The bucket has manifests that the metadata lack. */
#include <criterion/criterion.h>

#include "broker/partition/steps/tier.h"
#include "broker/tier/status.h"
#include "broker/tier/types.h"
#include "proto/meta/saved_tier.h"
#include "proto/msg/admin/restore_backup.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"
#include "tests/sim/world/sim_files.h"
#include "tests/sim/world/sim_watch.h"

#define ENABLE "remote.storage.enable=true"
#define LOCAL "local.retention.bytes=1"
#define OWNER_WAIT_MS 130000
#define BACKUP "/backup"

static struct cluster_rig rig, *const r = &rig;

static void close_rig(void)
{
    cluster_rig_close(r);
}

TestSuite(older_metadata, .fini = close_rig);

static struct partition *first(void)
{
    return cluster_rig_partition(r, 0);
}

static struct cluster_node *controller(void)
{
    return &r->cluster.controllers[0];
}

static void start_all(void)
{
    cluster_start_all(&r->cluster);
    for (uint32_t i = 0; i < r->cluster.options.broker_count; i++)
        r->client.conns[i].retry_ms = 0; /* The client has no turns, so its clock stands still. */
    cluster_rig_run_ms(r, 15000);
}

/* ---- A recovery loses that tiering was switched on. ---- */

static void recover_from_backup(void)
{
    sim_node_kill(r->cluster.brokers[0].node);
    sim_node_kill(controller()->node);
    cr_assert(sim_files_copy(sim_files_archive(r->cluster.sim), BACKUP, controller()->node,
                             CLUSTER_LOG_DIR, SIM_COPY_CURRENT));
    r->cluster.options.controller.recover = CONTROLLER_RECOVER_DO;
    cluster_start(controller());
    cluster_rig_run_ms(r, 3000);
    cr_assert_eq(sim_node_state(controller()->node), SIM_DOWN);
    r->cluster.options.controller.recover = CONTROLLER_RECOVER_NO;
    start_all();
}

static void note_line(void *is_named, struct sim_node *node, const char *text)
{
    (void)node;
    *(bool *)is_named |= strstr(text, "offsets 0 to 39 are only in the bucket, in a") != NULL;
}

static void follow_advice(void)
{
    struct meta_tier state = *first()->tier.upload->reconcile.newer;
    memcpy(state.origin, upload_rig_dir(r, 0).text, sizeof state.origin);
    struct saved_tier saved = saved_tier_of(&state);
    struct saved_partition partition = {.tier = &saved};
    struct create_topics_request_config config = {slice_of_text("remote.storage.enable"),
                                                  slice_of_text("true")};
    struct saved_topic topic = {.name = slice_of_text("saved"),
                                .topic_id = r->topic_id,
                                .replication_factor = 1,
                                .configs = {&config, 1},
                                .partitions = {&partition, 1}};
    struct restore_backup_request q = {.timeout_ms = 3000, .topics = {&topic, 1}};
    cluster_rig_send(r, KAFKA_API_RESTORE_BACKUP, &q);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    cluster_rig_run_ms(r, 10000);
}

static void make_backup(const char *before, const char *at_backup)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, before);
    for (int key = 0; key < 15; key++) upload_rig_put(r, 0, key, false);
    cluster_rig_run_ms(r, 3000);
    upload_rig_set(r, at_backup);
    cluster_rig_run_ms(r, 3000);
    cr_assert_not(partition_is_tiered(first()));
    cr_assert(sim_files_copy(controller()->node, CLUSTER_LOG_DIR, sim_files_archive(r->cluster.sim),
                             BACKUP, SIM_COPY_CURRENT));
}

/* The settings `before` decide whether the partition has a state in the metadata. */
static void expect_kept_and_named(const char *before, const char *at_backup, const char *after)
{
    static bool is_named;
    make_backup(before, at_backup);
    upload_rig_set(r, after);
    upload_rig_fill(r, 0, 30);
    upload_rig_expect(r, 0, 0, 40);
    cr_assert_eq(journal_start(first()->journal), 40);
    struct remote_key data = layout_objects(upload_rig_dir(r, 0).text, OBJECT_DATA);
    uint32_t count = upload_rig_count_keys(r, data.text);

    sim_watch(r->cluster.sim, (struct sim_watcher){.arg = &is_named, .on_line = note_line});
    recover_from_backup();
    cr_assert(is_named);
    cr_assert(upload_rig_tier(r, 0)->is_copy);
    cluster_rig_run_ms(r, OWNER_WAIT_MS + UPLOAD_SWEEP_MS);
    cr_expect_eq(upload_rig_count_keys(r, data.text), count);
    cr_assert(tier_status_of(first()).is_failing);
    cr_expect_not_null(strstr(tier_status_of(first()).cause, "before the recovery. Save them"));

    follow_advice();
    cr_expect(!tier_status_of(first()).is_failing && !partition_needs_reconciling(first()));
    const struct meta_topic *saved =
        meta_topic_by_name(first()->host->image, slice_of_text("saved"));
    const struct meta_tier *t = saved->partitions[0].tier;
    cr_expect(t->start == 0 && t->end == 40 && t->inherited_bytes == 0);
}

Test(older_metadata, the_only_copy_stays_if_they_have_tiering_switched_off)
{
    expect_kept_and_named(ENABLE, "remote.storage.enable=false remote.log.delete.on.disable=true",
                          ENABLE " " LOCAL);
}

Test(older_metadata, the_only_copy_stays_if_they_have_the_topic_as_compacted)
{
    expect_kept_and_named("cleanup.policy=compact", "min.compaction.lag.ms=10000000",
                          "cleanup.policy=delete " ENABLE " " LOCAL);
}

Test(older_metadata, the_only_copy_is_named_if_they_have_neither_the_setting_nor_a_state)
{
    expect_kept_and_named("retention.ms=-1", "retention.ms=-1", ENABLE " " LOCAL);
}

Test(older_metadata, a_trimmed_topic_that_was_never_tiered_gets_no_state_and_does_not_wait)
{
    make_backup("retention.ms=-1", "retention.ms=-1");
    upload_rig_delete_records(r, 12);
    r->cluster.s3.outage = OUTAGE_HANGS;
    recover_from_backup();
    upload_rig_fill(r, 0, 1);
    r->cluster.s3.outage = OUTAGE_NONE;
    cluster_rig_run_ms(r, OWNER_WAIT_MS);
    cr_assert_not_null(first()->tier.upload);
    cr_expect_eq(first()->tier.upload->reconcile.finding, FOUND_NOTHING);
    cr_expect(first()->tier.committed == NULL && !tier_status_of(first()).is_failing);
}

/* ---- The leader fails during an adoption. ---- */

static bool is_adopted(void *arg)
{
    (void)arg;
    const struct meta_image *image = controller_image(controller()->controller);
    return meta_partition_find(image, r->topic_id, 0)->tier->end == 50;
}

/* The logs have 15 records, and those of partition 1 have 55. */
static void open_with_two_logs(void)
{
    struct cluster_options o = upload_rig_options(2);
    upload_rig_open(r, &o, 2);
    upload_rig_set(r, ENABLE " " LOCAL " min.insync.replicas=1");
    upload_rig_fill(r, 0, 15);
    upload_rig_expect(r, 0, 0, 10);
    upload_rig_fill(r, 1, 55);
    upload_rig_expect(r, 1, 0, 50);
}

/* The bucket has 50 records, and the logs have 15. Their leader accepts 20 others. */
static void write_without_the_store(void)
{
    open_with_two_logs();
    (void)upload_rig_plant_copy(r, upload_rig_dir(r, 0));
    r->cluster.s3.outage = OUTAGE_RESETS;
    for (uint32_t i = 0; i < 2; i++) {
        struct sim_node *node = r->cluster.brokers[i].node;
        sim_node_kill(node);
        cr_assert_eq(sim_node_fs(node)->ops->sync_all(sim_node_fs(node), CLUSTER_LOG_DIR), 0);
        sim_node_power_fail(node);
    }
    cluster_rig_run_ms(r, 3000);
    start_all();
    if (!partition_leads(first())) r->leader = 1;
    upload_rig_fill(r, 0, 20);
    cr_assert_eq(first()->replica.isr.count, 2);
}

static void note_kept(void *bytes, const struct fs_entry *entry)
{
    if (strstr(entry->name, ".log.kept") != NULL) *(uint64_t *)bytes += entry->size_bytes;
}

static void expect_kept_by_next_leader(int64_t from)
{
    uint64_t log_bytes = journal_bytes_between(first()->journal, from, 35), kept_bytes = 0;
    r->cluster.s3.outage = OUTAGE_NONE;
    struct sim *sim = r->cluster.sim;
    cr_assert(sim_run_while_not(sim, is_adopted, NULL, sim_now_us(sim) + OWNER_WAIT_MS * 2000ull));
    struct sim_node *leader = r->cluster.brokers[r->leader].node;
    sim_block_both(leader, controller()->node, true);
    sim_node_kill(leader);
    r->leader = 1 - r->leader;
    cluster_rig_run_ms(r, 15000);

    cr_assert(partition_leads(first()) && journal_assigned(first()->journal) == 50);
    struct fs *fs = sim_node_fs(r->cluster.brokers[r->leader].node);
    const char *dir = CLUSTER_LOG_DIR "/" CLUSTER_RIG_TOPIC "-0";
    cr_assert_eq(fs->ops->list(fs, dir, note_kept, &kept_bytes), 0);
    cr_expect_geq(kept_bytes, log_bytes);
}

Test(older_metadata, the_next_leader_keeps_the_records_that_an_adoption_replaces)
{
    write_without_the_store();
    expect_kept_by_next_leader(15);
}

/* No election marks these records: the other cluster has used the same leader epoch. */
Test(older_metadata, so_it_does_after_a_takeover)
{
    open_with_two_logs();
    r->cluster.s3.outage = OUTAGE_RESETS;
    upload_rig_fill(r, 0, 20);
    (void)upload_rig_plant_copy(r, upload_rig_dir(r, 0));
    upload_rig_take_over(r);
    cr_assert_eq(partition_unreconciled_from(first()), INT64_MAX);
    expect_kept_by_next_leader(10);
}
