/* Which cluster owns a bucket, `jackdaw takeover`, and the directories that no leader sweeps. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "broker/tier/bucket.h"
#include "broker/tier/status.h"
#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"
#include "tests/sim/world/sim_files.h"

#define LIFETIME_MS 300000
#define COUNTED_MS (6 * 60 * 1000) /* Until the entries of the bucket are counted again. */
#define SOON_MS 30000 /* Far below any timer of the bucket. */

static struct cluster_rig rig, *const r = &rig;
static struct command_result last;
static struct remote_dir bucket_dir, partition_dir;

#define WAIT_FOR(ms, condition)                                   \
    for (uint32_t waited_ms = 0; !(condition); waited_ms += 20) { \
        cr_assert_lt(waited_ms, ms, "timed out: %s", #condition); \
        cluster_rig_run_ms(r, 20);                                \
    }

#define SAYS(text) (strstr(last.out, text) != NULL || strstr(last.err, text) != NULL)
#define EXPECT_SAID(text) cr_assert(SAYS(text), "%s%s", last.out, last.err)

static void close_rig(void)
{
    cluster_rig_close(r);
}

TestSuite(ownership, .fini = close_rig);

static void run(int status, const char *line)
{
    last = command_run(&r->cluster, "%s", line);
    cr_assert_eq(last.status, status, "%s: %d\n%s%s", line, last.status, last.out, last.err);
}

static struct partition_host *host_of(uint32_t broker)
{
    return &r->cluster.brokers[broker].broker.shards[0]->host;
}

static enum bucket_role role_of(uint32_t broker)
{
    return tier_bucket_role(host_of(broker));
}

static uint32_t count_objects(void)
{
    return upload_rig_count_keys(r, layout_objects(partition_dir.text, OBJECT_DATA).text);
}

static uint32_t count_entries(void)
{
    return upload_rig_count_keys(r, layout_quarantine(bucket_dir.text).text);
}

static struct sim_delay (*on_request)(void *arg, struct sim_node *node, struct slice frame);
static uint32_t sweep_interval_ms = UPLOAD_SWEEP_MS;

static void open_with(uint32_t broker_count)
{
    struct cluster_options o = upload_rig_options(broker_count);
    o.world.on_request = on_request;
    o.world.verbose = getenv("VERBOSE") != NULL;
    o.broker.aside_retention_ms = LIFETIME_MS;
    o.broker.tier.sweep_interval_ms = sweep_interval_ms;
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, "remote.storage.enable=true");
    run(0, "configs set cluster remote.delete.delay.ms=1000");
    upload_rig_fill(r, 0, 25);
    cluster_rig_run_ms(r, SOON_MS);
    cr_assert_eq(upload_rig_tier(r, 0)->end, 20);
    bucket_dir = tier_bucket_dir(host_of(0));
    partition_dir = upload_rig_dir(r, 0);
}

/* As a move to another host with tar. */
static void copy_files(struct sim_node *node)
{
    struct sim_node *archive = sim_files_archive(r->cluster.sim);
    cr_assert(sim_files_copy(node, CLUSTER_LOG_DIR, archive, "/moved", SIM_COPY_CURRENT));
    cr_assert(sim_files_copy(archive, "/moved", node, CLUSTER_LOG_DIR, SIM_COPY_CURRENT));
}

/* `copied` has a bit for each broker whose files are replaced by a copy. */
static void restart_all(uint32_t broker_count, uint32_t copied)
{
    for (uint32_t i = 0; i < broker_count; i++) {
        sim_node_kill(r->cluster.brokers[i].node);
        if ((copied >> i & 1) != 0) copy_files(r->cluster.brokers[i].node);
    }
    sim_node_kill(r->cluster.controllers[0].node);
    cluster_start_all(&r->cluster);
    cluster_rig_run_ms(r, SOON_MS);
}

/* Returns the only entry of `quarantine list`. */
static const json_t *list_entry(void)
{
    run(0, "quarantine list --json");
    cr_assert_eq(json_array_size(command_json(last)), 1, "%s", last.out);
    return json_array_get(command_json(last), 0);
}

static void drop_entry(int status)
{
    char line[64];
    (void)snprintf(line, sizeof line, "quarantine drop %s --yes",
                   json_string_value(json_object_get(list_entry(), "entry")));
    run(status, line);
}

/* ---- Ownership ---- */

Test(ownership, a_power_failure_of_all_nodes_needs_no_operator)
{
    open_with(1);
    sim_node_power_fail(r->cluster.brokers[0].node);
    sim_node_power_fail(r->cluster.controllers[0].node);
    cluster_start_all(&r->cluster);
    cluster_rig_run_ms(r, SOON_MS);
    cr_expect_eq(role_of(0), BUCKET_OWNER);
}

Test(ownership, a_copy_changes_nothing_however_long_it_runs)
{
    open_with(1);
    restart_all(1, 1);
    uint64_t generation = host_of(0)->image->generation.number;
    uint32_t count = upload_rig_count_keys(r, bucket_dir.text);
    run(1, "doctor");
    EXPECT_SAID("jackdaw takeover");
    run(0, "topics delete " CLUSTER_RIG_TOPIC);
    cluster_rig_run_ms(r, 2 * LIFETIME_MS);
    restart_all(1, 0);
    cr_expect_eq(role_of(0), BUCKET_COPY);
    cr_expect_eq(host_of(0)->image->generation.number, generation);
    cr_expect_eq(upload_rig_count_keys(r, bucket_dir.text), count);
}

Test(ownership, an_only_broker_moves_while_its_controllers_run)
{
    open_with(1);
    sim_node_kill(r->cluster.brokers[0].node);
    copy_files(r->cluster.brokers[0].node);
    cluster_start(&r->cluster.brokers[0]);
    cluster_rig_run_ms(r, SOON_MS);
    cr_expect_eq(role_of(0), BUCKET_OWNER);
    restart_all(1, 0);
    cr_expect_eq(role_of(0), BUCKET_OWNER, "it has become a witness");
}

Test(ownership, a_cluster_moves_broker_by_broker)
{
    open_with(2);
    for (uint32_t moved = 0; moved < 2; moved++) {
        restart_all(2, 1u << moved);
        cr_expect(role_of(0) == BUCKET_OWNER && role_of(1) == BUCKET_OWNER);
        cr_expect_not(tier_shard_status(host_of(moved)).is_foreign);
    }
}

/* ---- The verb ---- */

Test(ownership, a_plain_move_needs_a_takeover_but_no_choice)
{
    open_with(1);
    restart_all(1, 1);
    run(0, "takeover");
    EXPECT_SAID("No partition of this cluster differs");
    cr_assert_eq(role_of(0), BUCKET_COPY, "it is a dry run");
    run(0, "takeover --yes");
    cr_expect_eq(role_of(0), BUCKET_OWNER);
    cr_expect_eq(count_entries(), 0);
    restart_all(1, 0);
    run(0, "takeover --yes");
    EXPECT_SAID("No takeover is needed");
}

static void add_records(int first_key, int count)
{
    for (int key = first_key; key < first_key + count; key++) upload_rig_put(r, 0, key, false);
    cluster_rig_run_ms(r, SOON_MS);
}

/* The bucket gets 20 records, in two uploads, that the files lack. */
static void start_from_older_files(void)
{
    struct sim_node *archive = sim_files_archive(r->cluster.sim);
    struct sim_node *nodes[] = {r->cluster.controllers[0].node, r->cluster.brokers[0].node,
                                r->cluster.brokers[1].node};
    const char *const paths[] = {"/controller", "/broker-1", "/broker-2"};
    uint32_t count = 1 + r->cluster.options.broker_count;
    for (uint32_t i = 0; i < count; i++)
        cr_assert(sim_files_copy(nodes[i], CLUSTER_LOG_DIR, archive, paths[i], SIM_COPY_CURRENT));
    add_records(30, 10);
    add_records(40, 10);
    cluster_rig_run_ms(r, SOON_MS);
    for (uint32_t i = 0; i < count; i++) {
        sim_node_kill(nodes[i]);
        cr_assert(sim_files_copy(archive, paths[i], nodes[i], CLUSTER_LOG_DIR, SIM_COPY_CURRENT));
    }
    cluster_start_all(&r->cluster);
    cluster_rig_run_ms(r, SOON_MS);
}

Test(ownership, older_files_need_a_choice)
{
    open_with(1);
    start_from_older_files();
    run(1, "takeover --yes");
    EXPECT_SAID("--keep bucket");
    cr_assert_eq(role_of(0), BUCKET_BEHIND);
    run(0, "takeover --keep bucket --yes");
    cr_expect_eq(upload_rig_tier(r, 0)->end, 40);
}

static struct sim_object *last_object(enum object_kind kind)
{
    const struct sim_bucket *b = &r->cluster.s3.bucket;
    struct remote_key all = layout_objects(partition_dir.text, kind);
    struct sim_object *found = NULL;
    for (uint32_t i = 0; i < b->count; i++) {
        struct sim_object *o = b->objects[i];
        if (o->bytes != NULL && strncmp(o->key, all.text, strlen(all.text)) == 0) found = o;
    }
    cr_assert_not_null(found);
    return found;
}

static struct sim_object *corrupt_last(enum object_kind kind)
{
    struct sim_object *o = last_object(kind);
    o->damage = DAMAGE_FLIPPED;
    o->stays_damaged = true;
    o->damaged_bit = 8 * buf_slice(o->bytes).size / 2;
    return o;
}

static void expect_refusal(const char *note)
{
    run(0, "takeover --dry-run");
    EXPECT_SAID(note);
    run(1, "takeover --keep bucket --yes");
    EXPECT_SAID("--accept-loss");
    cluster_rig_run_ms(r, SOON_MS);
    cr_assert_eq(role_of(0), BUCKET_BEHIND);
}

/* The log has 5 records. */
static void open_compacted_from_older_files(void)
{
    struct cluster_options o = upload_rig_options(1);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, "cleanup.policy=compact remote.upload.interval.ms=200");
    add_records(0, 5);
    partition_dir = upload_rig_dir(r, 0);
    start_from_older_files();
}

Test(ownership, a_copy_that_cannot_be_downloaded_replaces_no_log)
{
    open_compacted_from_older_files();
    sim_object_delete(last_object(OBJECT_DATA));
    expect_refusal("the cluster's log stays");
    run(0, "takeover --keep bucket --accept-loss --yes");
    cr_expect_not(upload_rig_tier(r, 0)->needs_download);
    cr_expect_eq(upload_rig_entries(r, 0, KEPT_OTHER_CLUSTER).last_copy_count, 1);
    cluster_rig_run_ms(r, SOON_MS);
    cr_expect_eq(journal_assigned(cluster_rig_partition(r, 0)->journal), 5);
    cr_expect_eq(upload_rig_committed(r, 0).record_count, 5);
}

Test(ownership, a_corrupt_copy_is_adopted_after_its_repair)
{
    open_compacted_from_older_files();
    struct sim_object *o = corrupt_last(OBJECT_DATA);
    expect_refusal("the cluster's log stays");
    o->damage = DAMAGE_NONE;
    run(0, "takeover --keep bucket --yes");
    WAIT_FOR(SOON_MS, !upload_rig_tier(r, 0)->needs_download);
    cr_expect_eq(upload_rig_tier(r, 0)->end, 25);
}

Test(ownership, a_missing_tiered_object_stops_only_the_choice_that_needs_it)
{
    open_with(1);
    start_from_older_files();
    sim_object_delete(last_object(OBJECT_DATA));
    expect_refusal("With --keep bucket, they cannot be read");
    EXPECT_SAID("the cluster's 0-24"); /* They may be the last copy. */
    run(0, "takeover --keep cluster --yes");
}

Test(ownership, a_corrupt_last_manifest_is_passed_over_only_on_request)
{
    open_with(1);
    start_from_older_files();
    (void)corrupt_last(OBJECT_MANIFEST);
    expect_refusal("last manifest is corrupt");
    run(1, "takeover --keep cluster --yes");
    run(0, "takeover --keep bucket --accept-loss --yes");
    cr_expect_eq(role_of(0), BUCKET_OWNER);
}

#define SECOND_US 1000000ull

static uint64_t stalled_us; /* 0: not yet. */

static void stall_leader(void *node)
{
    r->cluster.s3.outage = OUTAGE_RESETS;
    sim_node_pause(node);
}

static void resume_leader(void *node)
{
    sim_node_resume(node);
}

static void end_outage(void *unused)
{
    (void)unused;
    r->cluster.s3.outage = OUTAGE_NONE;
}

/* The first requests for the results are late. They find a new leader that has not compared. */
static struct sim_delay delay_results(void *arg, struct sim_node *node, struct slice frame)
{
    (void)arg;
    (void)node;
    static const uint8_t all_topics[] = {0, 0, 1, 0, 0}; /* With `include_store`. */
    struct reader in = reader_of(frame);
    if (read_i16(&in) != KAFKA_API_DESCRIBE_TIERS ||
        memcmp(frame.data + frame.size - sizeof all_topics, all_topics, sizeof all_topics) != 0)
        return (struct sim_delay){0};

    struct sim *sim = r->cluster.sim;
    uint64_t now_us = sim_now_us(sim);
    if (stalled_us == 0) {
        struct sim_node *leader = r->cluster.brokers[r->leader].node;
        stalled_us = now_us;
        sim_at(sim, now_us, stall_leader, leader);
        sim_at(sim, now_us + 15 * SECOND_US, resume_leader, leader);
        sim_at(sim, now_us + 25 * SECOND_US, end_outage, NULL);
    }
    uint64_t due_us = stalled_us + 20 * SECOND_US;
    return (struct sim_delay){.requests_us = due_us > now_us ? due_us - now_us : 0};
}

Test(ownership, the_comparison_is_repeated_after_a_leader_change)
{
    on_request = delay_results;
    open_with(2);
    start_from_older_files();
    r->leader = partition_leads(cluster_rig_partition(r, 0)) ? r->leader : 1 - r->leader;
    int32_t epoch = cluster_rig_partition(r, 0)->replica.leader_epoch;
    run(0, "takeover --dry-run");
    cr_assert_gt(cluster_rig_partition(r, 0)->replica.leader_epoch, epoch);
    EXPECT_SAID("the bucket's 25-39");
}

static void (*disturb)(void); /* NULL: it has run. */

static struct sim_delay disturb_check(void *arg, struct sim_node *node, struct slice frame)
{
    (void)arg;
    (void)node;
    static const uint8_t verifies[] = {1, 0, 1, 1}; /* The only tag is `verify_objects`. */
    struct reader in = reader_of(frame);
    if (disturb != NULL && read_i16(&in) == KAFKA_API_DESCRIBE_TIERS &&
        memcmp(frame.data + frame.size - sizeof verifies, verifies, sizeof verifies) == 0) {
        disturb();
        disturb = NULL;
    }
    return (struct sim_delay){0};
}

/* No leader knows of the loss yet. `fault` begins with the command's check of the objects. */
static void open_with_lost_object(uint32_t broker_count, void (*fault)(void))
{
    on_request = disturb_check;
    sweep_interval_ms = 100 * UPLOAD_SWEEP_MS;
    open_with(broker_count);
    upload_rig_set(r, "local.retention.bytes=1");
    cluster_rig_run_ms(r, SOON_MS);
    sim_object_delete(last_object(OBJECT_DATA));
    disturb = fault;
}

static void deny_requests(void)
{
    r->cluster.s3.outage = OUTAGE_DENIES;
}

Test(ownership, a_check_of_objects_that_the_store_has_failed_is_not_over)
{
    open_with_lost_object(1, deny_requests);
    run(1, "takeover --yes --timeout 200");
    EXPECT_SAID("the check of its objects has timed out");
    EXPECT_SAID("with a longer --timeout");
    end_outage(NULL);
    run(1, "takeover --yes");
    EXPECT_SAID("the bucket lacks records");
}

static void kill_node(void *node)
{
    sim_node_kill(node);
}

static void lose_leader_during_check(void)
{
    struct sim *sim = r->cluster.sim;
    r->cluster.s3.outage = OUTAGE_HANGS;
    r->cluster.s3.outage_node = r->cluster.brokers[r->leader].node;
    sim_at(sim, sim_now_us(sim) + SECOND_US, kill_node, r->cluster.brokers[r->leader].node);
}

Test(ownership, the_check_of_objects_is_repeated_after_a_leader_change)
{
    open_with_lost_object(2, lose_leader_during_check);
    run(1, "takeover --yes");
    cr_assert_null(disturb);
    EXPECT_SAID("the bucket lacks records");
}

Test(ownership, a_partition_that_loses_its_only_replica_during_the_check_is_reported)
{
    open_with_lost_object(2, lose_leader_during_check);
    run(0, "topics create single --partitions 2 --replication-factor 1");
    run(1, "takeover --yes");
    cr_assert_null(disturb);
    EXPECT_SAID("partitions without a leader");
}

/* ---- Directories without a leader ---- */

Test(ownership, a_deleted_topic_stays_until_its_entry_expires)
{
    open_with(1);
    uint32_t count = count_objects();
    run(0, "topics delete " CLUSTER_RIG_TOPIC);
    cluster_rig_run_ms(r, LIFETIME_MS - SOON_MS);
    cr_expect_eq(count_objects(), count);
    const json_t *entry = list_entry();
    cr_expect_str_eq(json_string_value(json_object_get(entry, "topic")), CLUSTER_RIG_TOPIC);
    cr_expect(json_is_false(json_object_get(entry, "is_last_copy")));
    WAIT_FOR(LIFETIME_MS, count_entries() == 0);
    cr_expect_eq(upload_rig_count_keys(r, partition_dir.text), 0);
}

/* Returns the gauge of the alert CopySetAside. */
static uint64_t alerted_count(void)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < r->cluster.options.broker_count; i++) {
        for (uint32_t k = 0; k < r->cluster.options.shard_count; k++)
            count += r->cluster.brokers[i].broker.shards[k]->numbers.quarantine_last_copies;
    }
    return count;
}

static void plant_entry(uint64_t sequence, bool is_last_copy)
{
    struct kept_entry entry = {.reason = KEPT_REPLACED,
                               .is_last_copy = is_last_copy,
                               .created_ms = env_wall_ms(host_of(0)->env) + COUNTED_MS};
    struct writer bytes = writer_with(KEPT_MAX_BYTES);
    struct remote_key key = layout_entry(partition_dir.text, (struct object_id){0, sequence, 1});
    bool was_different;
    kept_encode(&entry, &bytes);
    (void)sim_bucket_put(&r->cluster.s3.bucket, key.text, writer_slice(&bytes), &was_different);
    writer_close(&bytes);
}

Test(ownership, one_broker_counts_the_last_copies_in_the_bucket_until_their_topic_is_deleted)
{
    open_with(2);
    plant_entry(2, true);
    plant_entry(3, false);
    WAIT_FOR(COUNTED_MS, alerted_count() > 0);
    cr_expect_eq(alerted_count(), 1);
    plant_entry(1, true);
    WAIT_FOR(COUNTED_MS, alerted_count() > 1);
    cr_expect_eq(alerted_count(), 2);
    run(0, "topics delete " CLUSTER_RIG_TOPIC);
    WAIT_FOR(COUNTED_MS, alerted_count() == 0);
}

Test(ownership, a_drop_erases_a_deleted_topic_at_once)
{
    open_with(1);
    run(0, "topics delete " CLUSTER_RIG_TOPIC);
    WAIT_FOR(SOON_MS, count_entries() == 1);
    drop_entry(0);
    WAIT_FOR(SOON_MS, count_entries() == 0);
    cr_expect_eq(count_objects(), 0);
}

Test(ownership, only_the_owner_drops_an_entry)
{
    open_with(1);
    run(0, "topics delete " CLUSTER_RIG_TOPIC);
    WAIT_FOR(SOON_MS, count_entries() == 1);
    restart_all(1, 1);
    drop_entry(1);
    EXPECT_SAID("does not own");
    cr_expect_eq(count_entries(), 1);
}

Test(ownership, a_deletion_in_a_copy_leaves_a_last_copy)
{
    open_with(1);
    uint32_t count = count_objects();
    restart_all(1, 1);
    run(0, "topics delete " CLUSTER_RIG_TOPIC);
    cluster_rig_run_ms(r, SOON_MS);
    run(0, "takeover --yes");
    EXPECT_SAID(CLUSTER_RIG_TOPIC "-0: only the bucket has it");
    cr_expect(json_is_true(json_object_get(list_entry(), "is_last_copy")));
    cluster_rig_run_ms(r, 2 * LIFETIME_MS);
    cr_expect_eq(count_objects(), count);
    run(1, "doctor");
    EXPECT_SAID("--entry b-");
    WAIT_FOR(COUNTED_MS, alerted_count() == 1);

    drop_entry(0);
    WAIT_FOR(SOON_MS, count_entries() == 0 && alerted_count() == 0);
    cr_expect_eq(count_objects(), 0);
}

/* As after a deletion that no running broker has applied, during the topic's first upload. */
Test(ownership, an_unfinished_upload_is_aborted_although_its_unknown_topic_has_no_object)
{
    open_with(1);
    struct sim_s3 *s3 = &r->cluster.s3;
    struct remote_dir topic = layout_topic(&bucket_dir, (struct uuid){{7}}, 3);
    struct remote_dir dir = layout_partition(&topic, 1);
    struct remote_key key = layout_object(dir.text, OBJECT_DATA, (struct object_id){0, 1, 1});
    struct sim_upload *upload = calloc(1, sizeof *upload);
    cr_assert_not_null(upload);
    upload->id = ++s3->upload_count;
    (void)snprintf(upload->key, sizeof upload->key, "%.255s", key.text);
    TAILQ_INSERT_TAIL(&s3->uploads, upload, link);
    WAIT_FOR(UPLOAD_SWEEP_MS + SOON_MS, TAILQ_EMPTY(&s3->uploads));
    cr_expect_eq(count_entries(), 0);
}
