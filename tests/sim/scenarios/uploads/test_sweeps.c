/* When a sweep erases an object: the mark, the delay, and the entries of the quarantine. */
#include <criterion/criterion.h>

#include "broker/partition/steps/tier_commit.h"
#include "broker/tier/status.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define DELAY_MS 300000
#define LONG_DELAY "file.delete.delay.ms=300000"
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

TestSuite(sweeps, .fini = close_rig);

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

static void plant(const char *key)
{
    bool was_different;
    (void)sim_bucket_put(&s3->bucket, key, slice_of_text("x"), &was_different);
}

static void drop(struct remote_key entry)
{
    char key[2 * STORE_KEY_SIZE];
    (void)snprintf(key, sizeof key, "%s.dropped", entry.text);
    plant(key);
}

/* The bucket has the offsets below 50 in ten objects, and nothing else. */
static void open_uploaded(const char *settings)
{
    struct cluster_options o = upload_rig_options(1);
    o.broker.aside_retention_ms = DELAY_MS;
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, ENABLE);
    upload_rig_fill(r, 0, 55);
    upload_rig_expect(r, 0, 0, 50);
    upload_rig_set(r, settings);
}

Test(sweeps, an_object_stays_for_the_delay_and_at_most_for_two)
{
    open_uploaded(LONG_DELAY);
    upload_rig_delete_records(r, 50);
    cluster_rig_run_ms(r, DELAY_MS - 1000);
    cr_assert_eq(count_data(), 10);
    cr_expect_geq(tier_shard_status(first()->host).garbage_count, 10);
    cluster_rig_run_ms(r, DELAY_MS + 5000);
    cr_expect_eq(count_data(), 0);
}

Test(sweeps, the_canary_does_not_wait)
{
    open_uploaded(LONG_DELAY);
    canary_active = CANARY_sweep_ignores_mark;
    upload_rig_delete_records(r, 50);
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_expect_eq(count_data(), 0);
}

Test(sweeps, an_idle_partition_commits_nothing)
{
    open_uploaded("retention.ms=-1");
    cluster_rig_run_ms(r, 5000);
    uint64_t version = tier()->version;
    cluster_rig_run_ms(r, 3 * UPLOAD_SWEEP_MS);
    cr_expect_eq(tier()->version, version);
    cr_expect_eq(object_id_compare(tier()->mark.manifest, tier()->manifest), 0);
}

static bool has_committed(void *cluster)
{
    return cluster_committed(cluster) != NULL;
}

/* [erased] would take each replayed manifest for a new one, and start the delay then. */
Test(sweeps, the_oracles_see_no_earlier_manifest_while_a_controller_replays_its_log)
{
    open_uploaded(LONG_DELAY);
    struct cluster *c = &r->cluster;
    uint64_t index = cluster_committed(c)->index;
    for (uint32_t i = 0; i < c->options.controller_count; i++)
        sim_node_kill(c->controllers[i].node);
    cluster_rig_run_ms(r, 100);
    for (uint32_t i = 0; i < c->options.controller_count; i++) cluster_start(&c->controllers[i]);
    cr_assert(sim_run_while_not(c->sim, has_committed, c, LIMIT_MS * 1000ull));
    cr_expect_geq(cluster_committed(c)->index, index);
}

Test(sweeps, a_jump_of_the_clock_does_not_shorten_the_delay)
{
    open_uploaded(LONG_DELAY);
    upload_rig_delete_records(r, 50);
    cluster_rig_run_ms(r, 5000);
    sim_node_wall_jump(r->cluster.brokers[0].node, 10 * DELAY_MS);
    cluster_rig_run_ms(r, DELAY_MS - 10000);
    cr_expect_eq(count_data(), 10);
}

Test(sweeps, a_mark_in_the_future_is_set_again)
{
    open_uploaded("retention.ms=-1");
    cluster_rig_run_ms(r, 5000);
    struct meta_tier next = *tier();
    next.mark.wall_ms += 1000 * (int64_t)DELAY_MS;
    tier_commit_state(first(), &next);
    AWAIT(tier_commit_result(first()) != TIER_COMMIT_PENDING);
    upload_rig_delete_records(r, 50);
    upload_rig_expect(r, 0, 50, 50);
}

static void follow_source_start(int64_t start, int64_t keep_from)
{
    tier_commit_source_start(first(), start, -1, keep_from);
    AWAIT(tier()->manifest_start == start);
    cr_expect_not(tier()->has_keep_from);
    cluster_rig_run_ms(r, UPLOAD_SWEEP_MS);
}

Test(sweeps, the_objects_below_the_start_of_a_source_stay_until_their_entry_expires)
{
    open_uploaded("retention.ms=-1");
    follow_source_start(30, 10);
    struct bucket_entries entries = upload_rig_entries(r, 0, KEPT_SOURCE_START);
    cr_assert(entries.count == 1 && entries.last_copy_count == 0);
    cr_expect(entries.start == 10 && entries.end == 30);
    cr_expect_eq(count_data(), 8, "the entry's first page also has two objects below its start");
    cluster_rig_run_ms(r, DELAY_MS + UPLOAD_SWEEP_MS);
    cr_expect_eq(upload_rig_entries(r, 0, UPLOAD_ANY_REASON).count, 0);
    upload_rig_expect(r, 0, 30, 50);
}

Test(sweeps, the_canary_erases_them)
{
    open_uploaded("retention.ms=-1");
    canary_active = CANARY_sweep_ignores_entries;
    follow_source_start(30, 0);
    cr_expect_eq(count_data(), 4);
}

Test(sweeps, two_entries_with_one_page_keep_the_objects_of_both)
{
    open_uploaded("retention.ms=-1");
    struct remote_dir dir = upload_rig_dir(r, 0);
    struct remote_key key = layout_object(dir.text, OBJECT_MANIFEST, tier()->manifest);
    struct kept_entry entry = {.reason = KEPT_OTHER_CLUSTER, .is_last_copy = true};
    struct slice stored = buf_slice(sim_bucket_find(&s3->bucket, key.text)->bytes);
    cr_assert_eq(manifest_decode(stored, dir.text, NULL, &entry.manifest), 0);
    for (uint64_t i = 1; i <= 2; i++) {
        entry.common_end = entry.manifest.start = i == 1 ? 19 : 10;
        struct writer bytes = writer_with(KEPT_MAX_BYTES);
        kept_encode(&entry, &bytes);
        bool was_different;
        (void)sim_bucket_put(&s3->bucket, layout_entry(dir.text, (struct object_id){0, i, 0}).text,
                             writer_slice(&bytes), &was_different);
        writer_close(&bytes);
    }
    kept_entry_close(&entry);
    upload_rig_delete_records(r, 50);
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_expect_eq(count_data(), 8);
}

static void expect_freed(void)
{
    cluster_rig_run_ms(r, UPLOAD_SWEEP_MS + 5000);
    cr_expect_eq(upload_rig_entries(r, 0, UPLOAD_ANY_REASON).count, 0);
    cr_expect_eq(count_data(), 4);
}

Test(sweeps, a_drop_frees_the_objects_of_an_entry)
{
    open_uploaded("retention.ms=-1");
    follow_source_start(30, 0);
    cr_assert_eq(count_data(), 10);
    drop(upload_rig_entries(r, 0, KEPT_SOURCE_START).key);
    expect_freed();
}

Test(sweeps, so_does_a_trim)
{
    open_uploaded("retention.ms=-1");
    follow_source_start(30, 0);
    cr_assert_eq(count_data(), 10);
    upload_rig_delete_records(r, 30);
    expect_freed();
}

Test(sweeps, an_entry_that_cannot_be_read_stops_all_erasure)
{
    open_uploaded("retention.ms=-1");
    struct remote_key key = layout_entry(upload_rig_dir(r, 0).text, (struct object_id){0, 1, 0});
    plant(key.text);
    upload_rig_delete_records(r, 50);
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_assert_eq(count_data(), 10);
    drop(key);
    AWAIT(count_data() == 0);
}

Test(sweeps, the_saved_objects_of_an_earlier_release_get_an_entry_and_stay_until_its_drop)
{
    open_uploaded("retention.ms=-1");
    char key[STORE_KEY_SIZE];
    (void)snprintf(key, sizeof key, "%skept/1.object.kept", upload_rig_dir(r, 0).text);
    plant(key);
    cluster_rig_run_ms(r, 2 * DELAY_MS);
    struct bucket_entries entries = upload_rig_entries(r, 0, KEPT_OLD);
    cr_assert(entries.last_copy_count == 1 && upload_rig_count_keys(r, key) == 1);
    drop(entries.key);
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_expect(upload_rig_entries(r, 0, KEPT_OLD).count == 0 && upload_rig_count_keys(r, key) == 0);
}

static void fork_at(int64_t offset)
{
    struct meta_tier next = *tier();
    int32_t epoch = first()->replica.leader_epoch;
    tier_commit_fork(first(), &next, (struct tier_forking){TIER_FORK_KEEP, offset, 0});
    AWAIT(first()->replica.leader_epoch > epoch);
}

/* The fork is at offset 0, so nothing but its manifest speaks for an object. */
Test(sweeps, a_copy_that_compaction_replaces_after_a_fork_gets_no_entry)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, "cleanup.policy=compact min.cleanable.dirty.ratio=0.01 "
                      "remote.upload.interval.ms=200");
    for (int key = 0; key < 10; key++) upload_rig_put(r, 0, key, false);
    cluster_rig_run_ms(r, 10000);
    fork_at(0);
    for (int i = 0; i < 10; i++) {
        cluster_rig_run_ms(r, 1000);
        for (int key = 0; key < 10; key++) upload_rig_put(r, 0, key, false);
    }
    cluster_rig_run_ms(r, UPLOAD_SWEEP_MS);
    cr_assert_lt(upload_rig_committed(r, 0).record_count, 60);
    cr_expect_eq(upload_rig_entries(r, 0, UPLOAD_ANY_REASON).count, 0);
    cr_expect_eq(count_data(), tier()->object_count);
}

/* ---- The end of tiering ---- */

static void end_tiering(void)
{
    upload_rig_set(r, "remote.storage.enable=false remote.log.delete.on.disable=true");
    AWAIT(tier()->object_count == 0);
}

Test(sweeps, objects_get_entries_if_the_log_is_lost_after_the_end_of_tiering)
{
    open_uploaded(LONG_DELAY);
    end_tiering();
    sim_node_kill(r->cluster.brokers[0].node);
    sim_disk_wipe(r->cluster.brokers[0].node);
    cluster_rig_run_ms(r, 3000);
    cluster_start(&r->cluster.brokers[0]);
    cluster_rig_run_ms(r, 3 * DELAY_MS);
    struct bucket_entries saved = upload_rig_entries(r, 0, KEPT_UNLISTED);
    cr_expect(saved.start == 0 && saved.end == 50 && saved.last_copy_count == 10);
    cr_expect_eq(count_data(), 10);
}

Test(sweeps, only_those_that_end_above_that_fork_do)
{
    open_uploaded(LONG_DELAY);
    end_tiering();
    fork_at(30);
    cluster_rig_run_ms(r, 3 * DELAY_MS);
    struct bucket_entries saved = upload_rig_entries(r, 0, KEPT_UNLISTED);
    cr_expect(saved.start == 30 && saved.end == 50);
    cr_expect_eq(count_data(), 4);
}

Test(sweeps, the_end_of_tiering_erases_what_was_committed_again_after_a_fork)
{
    open_uploaded("retention.ms=-1");
    fork_at(0);
    cluster_rig_run_ms(r, 1000);
    upload_rig_fill(r, 0, 10);
    AWAIT(tier()->end == 60);
    end_tiering();
    cluster_rig_run_ms(r, 2 * UPLOAD_SWEEP_MS);
    cr_expect_eq(upload_rig_entries(r, 0, UPLOAD_ANY_REASON).count, 0);
    cr_expect_eq(count_data(), 0);
}

/* ---- Lost metadata have used the leader epochs of a later history. ---- */

static struct sim_object *last_data(void)
{
    struct remote_key data = layout_objects(upload_rig_dir(r, 0).text, OBJECT_DATA);
    struct sim_object *last = NULL;
    for (uint32_t i = 0; i < s3->bucket.count; i++) {
        struct sim_object *x = s3->bucket.objects[i];
        if (x->bytes != NULL && strstr(x->key, data.text) == x->key) last = x;
    }
    cr_assert_not_null(last);
    return last;
}

/* Stores the last data object again, as an upload without a manifest. */
static void plant_orphan(struct object_id id)
{
    struct buf *bytes = last_data()->bytes;
    struct remote_key key = layout_object(upload_rig_dir(r, 0).text, OBJECT_DATA, id);
    bool was_different;
    (void)sim_bucket_put(&s3->bucket, key.text, buf_slice(bytes), &was_different);
}

static void upload_more(void)
{
    int64_t end = tier()->end;
    cluster_rig_run_ms(r, 1000);
    upload_rig_fill(r, 0, 10);
    AWAIT(tier()->end == end + 10);
}

static void expect_entries(uint32_t count)
{
    cluster_rig_run_ms(r, 3 * UPLOAD_SWEEP_MS);
    cr_expect_eq(upload_rig_entries(r, 0, KEPT_UNLISTED).last_copy_count, count);
    cr_expect_eq(count_data(), tier()->object_count + count);
}

Test(sweeps, an_orphan_from_before_a_fork_gets_an_entry_although_it_has_the_epoch_of_that_fork)
{
    open_uploaded("retention.ms=-1");
    struct object_id before = tier()->manifest;
    fork_at(30);
    plant_orphan((struct object_id){first()->replica.leader_epoch, before.sequence + 1, 0});
    upload_more();
    expect_entries(1);
}

Test(sweeps, so_it_does_with_a_later_epoch_than_a_manifest_of_the_new_history)
{
    open_uploaded(LONG_DELAY);
    struct object_id before = tier()->manifest;
    fork_at(30);
    upload_more();
    fork_at(60);
    plant_orphan((struct object_id){first()->replica.leader_epoch, before.sequence + 1, 0});
    upload_more();
    cluster_rig_run_ms(r, 3 * DELAY_MS);
    expect_entries(1);
}

Test(sweeps, one_that_follows_a_manifest_of_the_new_history_is_erased)
{
    open_uploaded("retention.ms=-1");
    fork_at(30);
    upload_more();
    struct object_id after = tier()->manifest;
    plant_orphan((struct object_id){after.leader_epoch, after.sequence + 1, 0});
    upload_more();
    expect_entries(0);
}

/* ---- The bucket has lost a committed object. ---- */

/* Returns the committed object of the offsets from 47 to 49. Only an orphan has them, too. */
static struct sim_object *open_with_orphan(void)
{
    open_uploaded("retention.ms=-1 local.retention.ms=1");
    AWAIT(journal_start(first()->journal) >= 50);
    struct sim_object *committed = last_data();
    plant_orphan((struct object_id){0, 1, 0});
    return committed;
}

static void expect_orphan_saved(void)
{
    cluster_rig_run_ms(r, 3 * UPLOAD_SWEEP_MS);
    struct bucket_entries saved = upload_rig_entries(r, 0, KEPT_UNLISTED);
    cr_expect(saved.start == 47 && saved.end == 50 && saved.last_copy_count == 1);
    struct remote_key key =
        layout_object(upload_rig_dir(r, 0).text, OBJECT_DATA, (struct object_id){0, 1, 0});
    cr_expect_eq(upload_rig_count_keys(r, key.text), 1);
}

Test(sweeps, an_orphan_with_the_offsets_of_a_missing_object_gets_an_entry)
{
    sim_object_delete(open_with_orphan());
    expect_orphan_saved();
}

Test(sweeps, so_it_does_if_that_object_is_cut_short)
{
    plant(open_with_orphan()->key);
    expect_orphan_saved();
}

Test(sweeps, it_is_erased_if_that_object_is_intact)
{
    (void)open_with_orphan();
    expect_entries(0);
}

/* ---- The bucket has lost an object of an entry. ---- */

static void rewrite_copy(void)
{
    for (int i = 0; i < 10; i++) {
        for (int key = 0; key < 10; key++) upload_rig_put(r, 0, key, false);
        cluster_rig_run_ms(r, 5000);
    }
}

/* A version of a copy has an entry, and earlier ones wait for their erasure. Returns the first
 * object of that entry. */
static struct sim_object *open_with_replaced_copy(bool is_last_copy)
{
    struct cluster_options o = upload_rig_options(1);
    o.broker.aside_retention_ms = 10 * DELAY_MS;
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, "cleanup.policy=compact min.cleanable.dirty.ratio=0.01 "
                      "remote.upload.interval.ms=200 " LONG_DELAY);
    rewrite_copy();
    cr_assert_gt(count_data(), tier()->object_count);

    struct remote_dir dir = upload_rig_dir(r, 0);
    struct kept_entry entry = {KEPT_REPLACED, is_last_copy, .created_ms = SIM_WALL_START_MS};
    struct manifest *m = &entry.manifest;
    struct remote_key key = layout_object(dir.text, OBJECT_MANIFEST, tier()->manifest);
    struct slice stored = buf_slice(sim_bucket_find(&s3->bucket, key.text)->bytes);
    cr_assert_eq(manifest_decode(stored, dir.text, tier(), m), 0);
    struct writer w = writer_with(KEPT_MAX_BYTES);
    kept_encode(&entry, &w);
    (void)sim_bucket_put(&s3->bucket, layout_entry(dir.text, tier()->manifest).text,
                         writer_slice(&w), &(bool){false});
    writer_close(&w);

    struct object_entries page;
    cr_assert_gt(m->pages.count, 0);
    key = manifest_key_of(m, OBJECT_PAGE, &m->pages.items[0]);
    stored = buf_slice(sim_bucket_find(&s3->bucket, key.text)->bytes);
    cr_assert_eq(manifest_page_decode(m, &m->pages.items[0], stored, &page), 0);
    key = manifest_key_of(m, OBJECT_DATA, &page.items[0]);
    object_entries_close(&page);
    kept_entry_close(&entry);
    rewrite_copy();
    return sim_bucket_find(&s3->bucket, key.text);
}

static struct bucket_entries saved_after_delay(void)
{
    cluster_rig_run_ms(r, 3 * DELAY_MS);
    return upload_rig_entries(r, 0, KEPT_UNLISTED);
}

Test(sweeps, earlier_versions_of_a_copy_get_entries_if_a_last_copy_lacks_an_object)
{
    sim_object_delete(open_with_replaced_copy(true));
    struct bucket_entries saved = saved_after_delay();
    cr_expect_gt(saved.last_copy_count, 0);
    cr_expect_leq(saved.end, 100, "later versions get none");
}

Test(sweeps, they_are_erased_if_that_entry_is_intact)
{
    (void)open_with_replaced_copy(true);
    cr_expect_eq(saved_after_delay().count, 0);
}

Test(sweeps, or_if_it_is_no_last_copy)
{
    sim_object_delete(open_with_replaced_copy(false));
    cr_expect_eq(saved_after_delay().count, 0);
}
