/* Uploads of a compacted log that reach the store after an unclean election. */
#include <criterion/criterion.h>

#include "broker/partition/steps/tier.h"
#include "broker/tier/types.h"
#include "controller/quorum/quorum.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define COMPACT "cleanup.policy=compact min.compaction.lag.ms=10000000"
#define LIMIT_MS 120000

static struct cluster_rig rig, *const r = &rig;
static struct sim_s3 *const s3 = &rig.cluster.s3;

static void close_rig(void)
{
    cluster_rig_close(r);
}

TestSuite(late_uploads, .fini = close_rig);

static const struct meta_tier *tier(void)
{
    return upload_rig_tier(r, 0);
}

static uint32_t count_saved(void)
{
    return upload_rig_entries(r, 0, UPLOAD_ANY_REASON).object_count;
}

/* The lost leader has uploaded 11 records, and committed a manifest of 5. Its requests for the next
 * manifest, or for all objects, are still on their way. */
static struct delayed_put {
    struct remote_key key;
    struct buf *bytes;
} late[8];
static uint32_t late_count;

static void delay_request(enum object_kind kind, struct object_id id)
{
    cr_assert_lt(late_count, sizeof late / sizeof *late);
    struct remote_key key = layout_object(upload_rig_dir(r, 0).text, kind, id);
    struct sim_object *object = sim_bucket_find(&s3->bucket, key.text);
    late[late_count++] = (struct delayed_put){key, buf_ref(object->bytes)};
    sim_object_delete(object);
}

/* No request can lower the level. */
static void go_below_level_8(void)
{
    struct controller *c = r->cluster.controllers[0].controller;
    struct decision d = decision_begin(c, 4096);
    struct meta_record *record = decision_add(&d, META_FEATURE);
    record->feature.name = slice_of_text(META_FEATURE_METADATA);
    record->feature.level = META_LEVEL_HISTORY - 1;
    uint64_t index;
    decision_cause(&d, "a test");
    cr_assert_eq(quorum_propose(c, &d, &index), 0);
    decision_close(&d);
    sim_node_wake(r->cluster.controllers[0].node);
    cluster_rig_run_ms(r, 1000);
}

/* Returns the manifest that is late. */
static struct manifest open_with_late_manifest(void (*prepare)(void))
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 2);
    if (prepare != NULL) prepare();
    upload_rig_set(r, COMPACT " remote.upload.interval.ms=200");
    for (int key = 0; key < 5; key++) upload_rig_put(r, 0, key, false);
    upload_rig_expect(r, 0, 0, 5);
    for (int key = 0; key < 11; key++) upload_rig_put(r, 1, key, false);
    upload_rig_expect(r, 1, 0, 11);
    (void)upload_rig_plant_copy(r, upload_rig_dir(r, 0));
    delay_request(OBJECT_MANIFEST, upload_rig_tier(r, 1)->manifest);
    struct manifest m;
    cr_assert_eq(manifest_decode(buf_slice(late[0].bytes), NULL, NULL, &m), 0);
    return m;
}

static bool has_leader(void)
{
    if (sim_node_state(r->cluster.brokers[0].node) != SIM_RUNNING) return false;

    struct shard *s = cluster_rig_owner(r, 0);
    const struct partition *p = s != NULL ? shard_partition(s, r->topic_id, 0) : NULL;
    return p != NULL && partition_leads(p) && p->state == PARTITION_READY;
}

/* The new leader downloads the 5 records, and replaces the copy. */
static void lose_leader(void)
{
    int32_t epoch = tier()->manifest.leader_epoch;
    sim_node_kill(r->cluster.brokers[0].node);
    sim_disk_wipe(r->cluster.brokers[0].node);
    cluster_rig_run_ms(r, 3000);
    cluster_start(&r->cluster.brokers[0]);
    for (uint32_t ms = 0; !has_leader() || tier()->manifest.leader_epoch == epoch; ms += 10) {
        cr_assert_lt(ms, LIMIT_MS);
        cluster_rig_run_ms(r, 10);
    }
}

static void deliver_late_requests(void)
{
    for (uint32_t i = 0; i < late_count; i++) {
        (void)sim_bucket_put(&s3->bucket, late[i].key.text, buf_slice(late[i].bytes),
                             &(bool){false});
        buf_unref(late[i].bytes);
    }
    cluster_rig_run_ms(r, 3 * UPLOAD_SWEEP_MS);
}

/* The copy of 5 records was committed, so it is erased without an entry. */
static void expect_only_late_objects_saved(struct manifest *m)
{
    struct bucket_entries saved = upload_rig_entries(r, 0, KEPT_UNLISTED);
    cr_expect(saved.end == 11 && saved.last_copy_count == m->objects.count);
    cr_expect_eq(count_saved(), saved.object_count);
    cr_expect_eq(upload_rig_count_data(r, CLUSTER_RIG_TOPIC), tier()->object_count + count_saved());
    manifest_close(m);
}

Test(late_uploads, a_copy_whose_manifest_arrives_after_the_search_is_saved)
{
    struct manifest m = open_with_late_manifest(NULL);
    lose_leader();
    deliver_late_requests();
    expect_only_late_objects_saved(&m);
}

Test(late_uploads, so_is_one_whose_objects_arrive_after_the_first_upload)
{
    struct manifest m = open_with_late_manifest(NULL);
    for (uint32_t i = 0; i < m.objects.count; i++)
        delay_request(OBJECT_DATA, m.objects.items[i].id);
    lose_leader();
    deliver_late_requests();
    expect_only_late_objects_saved(&m);
}

Test(late_uploads, so_is_one_with_an_object_that_is_unreadable_for_some_sweeps)
{
    struct manifest m = open_with_late_manifest(NULL);
    struct remote_key key =
        layout_object(m.dir.text, OBJECT_DATA, m.objects.items[m.objects.count - 1].id);
    struct buf *intact = buf_ref(sim_bucket_find(&s3->bucket, key.text)->bytes);
    (void)sim_bucket_put(&s3->bucket, key.text, slice_of_text("damaged"), &(bool){false});
    lose_leader();
    deliver_late_requests();
    cr_assert_not_null(sim_bucket_find(&s3->bucket, key.text));
    cr_assert_lt(upload_rig_entries(r, 0, KEPT_UNLISTED).end, 11);

    (void)sim_bucket_put(&s3->bucket, key.text, buf_slice(intact), &(bool){false});
    buf_unref(intact);
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    expect_only_late_objects_saved(&m);
}

Test(late_uploads, below_level_8_a_late_copy_is_saved_together_with_the_committed_one)
{
    struct manifest m = open_with_late_manifest(go_below_level_8);
    cr_assert_not(manifest_is_extended(&m));
    uint64_t count = m.objects.count + tier()->object_count;
    manifest_close(&m);
    lose_leader();
    deliver_late_requests();
    cr_expect(upload_rig_entries(r, 0, KEPT_UNLISTED).end == 11 && count_saved() == count);
    cr_expect_eq(upload_rig_count_data(r, CLUSTER_RIG_TOPIC), tier()->object_count + count);
}

/* Such a takeover leaves no fork, so the sweep doubts every object that the manifest has lost. */
Test(late_uploads, below_level_8_a_replaced_copy_that_no_fork_follows_is_erased)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 1);
    go_below_level_8();
    upload_rig_set(r, COMPACT " remote.upload.interval.ms=200");
    for (int key = 0; key < 5; key++) upload_rig_put(r, 0, key, false);
    upload_rig_expect(r, 0, 0, 5);
    upload_rig_take_over_keeping(r, "cluster");
    cluster_rig_run_ms(r, UPLOAD_SWEEP_MS);
    cr_assert_neq(tier()->takeover, 0);

    struct object_id replaced = tier()->manifest;
    cluster_rig_partition(r, 0)->tier.upload->has_old_values = true;
    upload_rig_put(r, 0, 5, false);
    cluster_rig_run_ms(r, 3 * UPLOAD_SWEEP_MS);
    cr_assert_gt(object_id_compare(tier()->manifest, replaced), 0);
    cr_expect_eq(count_saved(), 0);
    upload_rig_expect(r, 0, 0, 6);
}
