/* A takeover finds the manifest of another cluster. Partition 1 plays that cluster. */
#include <criterion/criterion.h>

#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/recorded_history.h"
#include "broker/tier/download.h"
#include "broker/tier/recovery/reconcile.h"
#include "broker/tier/status.h"
#include "broker/tier/types.h"
#include "proto/meta/meta_history.h"
#include "tests/sim/scenarios/removal/quarantined.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define ENABLE "remote.storage.enable=true"
#define LIMIT_MS 120000
#define AWAIT(condition)                                     \
    for (uint32_t ms = 0; !(condition); ms += 1) {           \
        cr_assert_lt(ms, LIMIT_MS, "never: %s", #condition); \
        cluster_rig_run_ms(r, 1);                            \
    }

static struct cluster_rig rig, *const r = &rig;
static struct sim_s3 *const s3 = &rig.cluster.s3;

static void close_rig(void)
{
    cluster_rig_close(r);
    canary_active = CANARY_NONE;
}

TestSuite(takeovers, .fini = close_rig);

static struct partition *first(void)
{
    return cluster_rig_partition(r, 0);
}

static const struct meta_tier *tier(void)
{
    return upload_rig_tier(r, 0);
}

static uint32_t count_data(void)
{
    return upload_rig_count_data(r, CLUSTER_RIG_TOPIC);
}

static const struct meta_partition *state(void)
{
    const struct meta_image *image = controller_image(r->cluster.controllers[0].controller);
    return meta_partition_find(image, r->topic_id, 0);
}

static uint64_t quarantined_bytes(uint32_t broker)
{
    struct fs *fs = sim_node_fs(r->cluster.brokers[broker].node);
    return quarantined_in(fs, CLUSTER_LOG_DIR, ".log").size_bytes;
}

static void fill_and_upload(int32_t partition, uint32_t count)
{
    upload_rig_fill(r, partition, count);
    upload_rig_expect(r, partition, 0, count / 10 * 10);
}

/* The logs have 15 records, and 10 are uploaded. The other cluster has uploaded 50 others, in the
 * same leader epoch. The one that is filled last has the higher names. */
static void open_with_foreign(uint32_t broker_count, bool is_lower)
{
    struct cluster_options o = upload_rig_options(broker_count);
    upload_rig_open(r, &o, 2);
    upload_rig_set(r, ENABLE " min.insync.replicas=1");
    if (is_lower) fill_and_upload(1, 55);
    fill_and_upload(0, 15);
    if (!is_lower) fill_and_upload(1, 55);
    cr_assert_eq(upload_rig_plant_foreign(r, upload_rig_dir(r, 0)), 12);
}

static void expect_adopted(uint32_t broker_count, uint64_t log_bytes)
{
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_assert(partition_leads(first()));
    cr_expect(state()->history.cause == HISTORY_ADOPTION && meta_histories(state()).count == 2);
    cr_expect(tier()->end == 50 && tier()->takeover == 1 && tier()->check_epoch == 0);
    cr_expect_eq(journal_start(first()->journal), 50);
    cr_expect_eq(first()->replica.isr.count, broker_count);
    for (uint32_t i = 0; i < broker_count; i++) cr_expect_geq(quarantined_bytes(i), log_bytes);
    struct bucket_entries entries = upload_rig_entries(r, 0, UPLOAD_ANY_REASON);
    cr_expect(entries.count == 1 && entries.last_copy_count == 1 && entries.end == 10);
    cr_expect(count_data() == 12 && upload_rig_committed(r, 0).record_count == 50);
}

static void adopt(uint32_t broker_count, bool is_lower)
{
    open_with_foreign(broker_count, is_lower);
    uint64_t log_bytes = journal_size_bytes(first()->journal);
    upload_rig_take_over_keeping(r, "bucket");
    expect_adopted(broker_count, log_bytes);
}

Test(takeovers, an_adoption_forks_and_keeps_the_own_objects_and_all_logs)
{
    adopt(2, false);
    upload_rig_fill(r, 0, 11);
    AWAIT(tier()->end == 60);
}

Test(takeovers, a_foreign_manifest_with_a_lower_name_is_adopted_too)
{
    adopt(1, true);
}

static bool has_logged(const char *text)
{
    char *lines = NULL;
    size_t size = 0;
    FILE *to = open_memstream(&lines, &size);
    sim_print_logs(r->cluster.sim, to);
    cr_assert_eq(fclose(to), 0);
    bool has = strstr(lines, text) != NULL;
    free(lines);
    return has;
}

Test(takeovers, a_last_manifest_that_cannot_be_read_is_reported)
{
    open_with_foreign(1, false);
    struct remote_key all = layout_objects(upload_rig_dir(r, 0).text, OBJECT_MANIFEST);
    struct sim_object *last = NULL;
    for (uint32_t i = 0; i < s3->bucket.count; i++) {
        struct sim_object *o = s3->bucket.objects[i];
        if (o->bytes != NULL && strncmp(o->key, all.text, strlen(all.text)) == 0) last = o;
    }
    cr_assert_not_null(last);
    last->damage = DAMAGE_FLIPPED;
    upload_rig_take_over_keeping(r, "bucket");
    AWAIT(tier()->takeover == 1);
    cr_expect(has_logged("may lack the records of the bucket's last manifest"));
}

static bool has_entry(void)
{
    return upload_rig_entries(r, 0, KEPT_REPLACED).count > 0;
}

static bool has_own_manifest(void)
{
    return upload_rig_count_keys(
               r, layout_objects(upload_rig_dir(r, 0).text, OBJECT_MANIFEST).text) > 2;
}

static bool is_committed(void)
{
    return state()->history.cause == HISTORY_ADOPTION;
}

static bool is_reset(void)
{
    return journal_start(first()->journal) == 50;
}

static bool is_recorded(void)
{
    return recorded_history_of(first()) != NULL && !recorded_history_is_writing(first());
}

Test(takeovers, an_adoption_ends_the_same_after_a_crash_at_each_step)
{
    bool (*const steps[])(void) = {has_entry, has_own_manifest, is_committed, is_reset,
                                   is_recorded};
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        if (i > 0) cluster_rig_close(r);
        open_with_foreign(1, false);
        uint64_t log_bytes = journal_size_bytes(first()->journal);
        s3->outage = OUTAGE_RESETS;
        upload_rig_take_over_keeping(r, "bucket");
        s3->outage = OUTAGE_NONE;
        AWAIT(steps[i]());
        sim_node_kill(r->cluster.brokers[0].node);
        cluster_rig_run_ms(r, 3000);
        cluster_start(&r->cluster.brokers[0]);
        expect_adopted(1, log_bytes);
    }
}

Test(takeovers, the_isr_keeps_its_logs_if_the_cluster_keeps_its_records)
{
    open_with_foreign(2, false);
    upload_rig_take_over_keeping(r, "cluster");
    AWAIT(state()->history.cause == HISTORY_TAKEOVER);
    cr_expect_eq(state()->history.fork_offset, 0);
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_expect(journal_assigned(first()->journal) == 15 && first()->replica.isr.count == 2);
    cr_expect(quarantined_bytes(0) == 0 && quarantined_bytes(1) == 0);
    struct bucket_entries entries = upload_rig_entries(r, 0, UPLOAD_ANY_REASON);
    cr_expect(entries.count == 1 && entries.last_copy_count == 1 && entries.end == 50);
    cr_expect(count_data() == 12 && upload_rig_committed(r, 0).record_count == 10);
    cr_expect_geq(tier()->manifest.leader_epoch, state()->history.first_epoch);
}

static void expect_no_outdated_round(struct cluster_rig *unused, const struct shard *shard)
{
    (void)unused;
    (void)shard;
    const struct tier_upload *u = first()->tier.upload;
    if (u == NULL || u->round == NULL) return;

    cr_assert_eq(u->leader_epoch,
                 meta_partition_find(first()->host->image, r->topic_id, 0)->leader_epoch);
}

/* Its objects would be in no manifest, and would count as last copies. */
Test(takeovers, no_upload_begins_in_the_leader_epoch_that_the_fork_has_ended)
{
    open_with_foreign(1, false);
    s3->outage = OUTAGE_RESETS;
    upload_rig_fill(r, 0, 10);
    upload_rig_take_over_keeping(r, "cluster");
    cluster_rig_run_ms(r, UPLOAD_SWEEP_MS);
    s3->outage = OUTAGE_NONE;
    r->after_turn = expect_no_outdated_round;
    AWAIT(tier()->end == 20);
    r->after_turn = NULL;
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_expect_eq(upload_rig_entries(r, 0, KEPT_UNLISTED).count, 0);
}

Test(takeovers, without_one_a_foreign_manifest_is_set_aside_and_nothing_forks)
{
    open_with_foreign(1, false);
    cluster_rig_run_ms(r, 3 * UPLOAD_SWEEP_MS);
    cr_expect(tier()->end == 10 && state()->history.cause == HISTORY_CREATION);
    cr_expect(upload_rig_entries(r, 0, KEPT_OTHER_CLUSTER).end == 50 && count_data() == 12);
}

Test(takeovers, the_canary_adopts_it)
{
    open_with_foreign(1, false);
    canary_active = CANARY_tier_adopts_foreign;
    AWAIT(tier()->end == 50);
}

Test(takeovers, a_trial_names_the_difference_and_changes_nothing)
{
    open_with_foreign(1, true);
    uint32_t count = upload_rig_count_keys(r, upload_rig_dir(r, 0).text);
    tier_compare_all(first()->host);
    cr_assert_gt(tier_uncompared_count(first()->host), 0);
    AWAIT(tier_uncompared_count(first()->host) == 0);
    struct tier_comparison c = tier_comparison_of(first());
    cr_expect(c.other_start == 0 && c.other_end == 50 && c.common_end == 0 && c.would_adopt);
    cr_expect_eq(upload_rig_entries(r, 0, UPLOAD_ANY_REASON).count, 0);
    cr_expect_eq(upload_rig_count_keys(r, upload_rig_dir(r, 0).text), count);
}

/* The log has 19 records. The other cluster's copy has this many others. */
static void take_over_copy(int count)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 2);
    upload_rig_set(r, "cleanup.policy=compact remote.upload.interval.ms=200");
    for (int key = 0; key < 19; key++) upload_rig_put(r, 0, 40 + key, false);
    upload_rig_expect(r, 0, 0, 19);
    for (int key = 0; key < count; key++) upload_rig_put(r, 1, key, false);
    upload_rig_expect(r, 1, 0, count);
    (void)upload_rig_plant_foreign(r, upload_rig_dir(r, 0));
    upload_rig_take_over_keeping(r, "bucket");
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
}

Test(takeovers, a_compacted_log_is_downloaded_whole_although_the_epochs_are_equal)
{
    take_over_copy(25);
    struct bucket_log log = upload_rig_committed(r, 0);
    cr_expect(log.end == 25 && log.latest[0] == 0 && log.latest[40] == -1);
    cr_expect(journal_assigned(first()->journal) == 25 && !partition_needs_download(first()));
    cr_expect(quarantined_bytes(0) > 0 && upload_rig_entries(r, 0, UPLOAD_ANY_REASON).end == 19);
}

Test(takeovers, a_shorter_copy_does_not_replace_the_log)
{
    take_over_copy(15);
    cr_expect(upload_rig_committed(r, 0).latest[40] == 0 && quarantined_bytes(0) == 0);
    cr_expect_eq(upload_rig_entries(r, 0, KEPT_OTHER_CLUSTER).end, 15);
}

static void lose_disk_before_download(void)
{
    sim_node_kill(r->cluster.brokers[0].node);
    sim_disk_wipe(r->cluster.brokers[0].node);
    cluster_rig_run_ms(r, 3000);
    cluster_start(&r->cluster.brokers[0]);
    r->client.conns[0].retry_ms = 0; /* The client has no turns, so its clock stands still. */
    cluster_rig_run_ms(r, LIMIT_MS);
    cr_assert(partition_needs_download(first()));
}

/* The disk is lost. The other cluster has replaced the copy of 5 records with one of this many. */
static void take_over_download(int count, const char *keep)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 2);
    upload_rig_set(r, "cleanup.policy=compact remote.upload.interval.ms=200");
    for (int key = 0; key < 5; key++) upload_rig_put(r, 0, key, false);
    upload_rig_expect(r, 0, 0, 5);
    for (int key = 0; key < count; key++) upload_rig_put(r, 1, key, false);
    upload_rig_expect(r, 1, 0, count);
    struct remote_dir dir = upload_rig_dir(r, 0);
    (void)upload_rig_plant_foreign(r, dir);
    struct remote_key key = layout_object(dir.text, OBJECT_MANIFEST, tier()->manifest);
    sim_object_delete(sim_bucket_find(&s3->bucket, key.text));
    lose_disk_before_download();
    upload_rig_take_over_keeping(r, keep);
    AWAIT(tier_uncompared_count(first()->host) == 0);
}

static void expect_stopped_download(int count, const char *keep)
{
    take_over_download(count, keep);
    cr_assert(first()->tier.takeover != 0 && partition_needs_download(first()));
    upload_rig_set(r, "remote.log.copy.disable=true");
    AWAIT(first()->tier.takeover == 0);
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_expect_eq(upload_rig_entries(r, 0, KEPT_OTHER_CLUSTER).end, count);
}

Test(takeovers, none_waits_for_a_download_of_what_the_other_cluster_has_erased)
{
    expect_stopped_download(11, "cluster");
}

Test(takeovers, nor_does_one_that_keeps_the_bucket_if_the_other_copy_is_shorter)
{
    expect_stopped_download(3, "bucket");
}

Test(takeovers, one_waits_until_a_download_has_adopted_the_other_copy)
{
    take_over_download(11, "bucket");
    cr_assert_eq(tier()->takeover, 1);
    AWAIT(!partition_needs_download(first()));
    cr_expect_eq(journal_assigned(first()->journal), 11);
}

/* The object has its size, so only a read finds the flipped bit. */
Test(takeovers, none_waits_for_a_download_that_a_corrupt_object_stops)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, "cleanup.policy=compact remote.upload.interval.ms=200");
    for (int key = 0; key < 5; key++) upload_rig_put(r, 0, key, false);
    upload_rig_expect(r, 0, 0, 5);
    struct remote_key data = layout_objects(upload_rig_dir(r, 0).text, OBJECT_DATA);
    struct sim_object *object = NULL;
    for (uint32_t i = 0; i < s3->bucket.count; i++) {
        struct sim_object *x = s3->bucket.objects[i];
        if (x->bytes != NULL && strstr(x->key, data.text) == x->key) object = x;
    }
    cr_assert_not_null(object);
    object->damage = DAMAGE_FLIPPED;
    object->damaged_bit = 8 * (BATCH_HEADER_SIZE + UPLOAD_VALUE_BYTES / 2);
    lose_disk_before_download();
    cr_expect_null(tier_download_loss(first()));

    upload_rig_take_over_keeping(r, "cluster");
    AWAIT(first()->tier.takeover != 0 && tier_uncompared_count(first()->host) == 0);
    const struct tier_missing *loss = tier_download_loss(first());
    cr_assert_not_null(loss);
    cr_expect(loss->from == journal_assigned(first()->journal) && loss->offset_count > 0);
    cr_expect_not_null(strstr(loss->cause, strrchr(object->key, '/')), "%s", loss->cause);

    object->damage = DAMAGE_NONE;
    AWAIT(first()->tier.takeover == 0);
    cr_expect_eq(first()->replica.high_watermark, 5);
}
