/* Directories and replicas that were out of touch (DESIGN 6.19), and wrong wall clocks (8). */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "broker/log_dirs/last_run.h"
#include "common/wall_clock.h"
#include "controller/state/internal.h"
#include "journal/format/files.h"
#include "proto/msg/admin/create_partitions.h"
#include "proto/msg/admin/create_topics.h"
#include "proto/msg/admin/delete_topics.h"
#include "proto/msg/admin/restore_topics.h"
#include "proto/msg/cluster/alter_partition_reassignments.h"
#include "proto/msg/cluster/elect_leaders.h"
#include "proto/msg/data/produce.h"
#include "proto/msg/mirror/alter_mirror.h"
#include "tests/sim/scenarios/cluster_rig.h"
#include "tests/sim/scenarios/mirrored/source_batches.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define REPLICA_DIR CLUSTER_LOG_DIR "/" CLUSTER_RIG_TOPIC "-0"
#define CHECKPOINT CLUSTER_LOG_DIR "/offset-checkpoint"
#define MONTH_MS (30 * 86400000LL)
#define ELECTION_MS 15000 /* The controller waits 10 s for eligible replicas. */

static struct cluster_rig rig;

#define WAIT(condition)                                              \
    for (uint32_t waited_ms = 0; !(condition); waited_ms += 10) {    \
        cr_assert_lt(waited_ms, 60000, "timed out: %s", #condition); \
        cluster_rig_run_ms(&rig, 10);                                \
    }

/* ---- The cluster. Brokers are named by their IDs. ---- */

static struct cluster_node *broker(int32_t id)
{
    return &rig.cluster.brokers[id - 1];
}

static const struct meta_image *image(void)
{
    return &rig.cluster.controllers[0].controller->committed;
}

static const struct meta_partition *state(void)
{
    return meta_partition_find(image(), rig.topic_id, 0);
}

static const struct partition *replica(int32_t id)
{
    return cluster_replica(broker(id), rig.topic_id, 0);
}

static void kill_broker(int32_t id)
{
    sim_node_kill(broker(id)->node);
    WAIT(meta_broker_find(image(), id)->fenced);
    cluster_rig_run_ms(&rig, 200);
}

static void start(int32_t id)
{
    cluster_start(broker(id));
    WAIT(!meta_broker_find(image(), id)->fenced);
}

static void move_path(int32_t id, const char *from, const char *to)
{
    struct fs *fs = sim_node_fs(broker(id)->node);
    cr_assert_eq(fs->ops->rename(fs, from, to), 0);
}

static void open_cluster(uint32_t broker_count, uint32_t dir_count)
{
    struct cluster_options o = cluster_rig_options(broker_count, 1);
    o.log_dir_count = dir_count;
    o.broker.retention_check_ms = 1000;
    o.broker.cleaner_backoff_ms = 100;
    cluster_rig_open(&rig, &o);
}

/* `settings`: keys and values in turn, up to NULL. The replicas are brokers 1 to `factor`. */
static void send_create(int32_t factor, const char *const *settings)
{
    int32_t ids[] = {1, 2, 3}, count = 0;
    struct create_topics_request_config configs[8];
    for (; *settings != NULL; settings += 2) {
        configs[count++] = (struct create_topics_request_config){slice_of_text(settings[0]),
                                                                 slice_of_text(settings[1])};
    }
    struct create_topics_request_assignment assignment = {0, {ids, factor}};
    struct create_topics_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                                .num_partitions = -1,
                                                .replication_factor = -1,
                                                .assignments = {&assignment, 1},
                                                .configs = {configs, count}};
    cluster_rig_send(&rig, KAFKA_API_CREATE_TOPICS,
                     &(struct create_topics_request){.topics = {&topic, 1}, .timeout_ms = 60000});
}

static void create(int32_t factor, const char *const *settings)
{
    send_create(factor, settings);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    cluster_rig_run_ms(&rig, 100);
}

/* `value` NULL: a tombstone. */
static bool maybe_copy_from_source(struct writer *batch)
{
    struct partition *p = cluster_rig_partition(&rig, 0);
    if (!p->config.is_mirrored) return false;

    int64_t offset = mirrored_position(p).offset;
    kafka_batch_set_base_offset(batch->base, offset);
    struct mirrored_records response = {.high_watermark = offset + 1, .last_stable = offset + 1};
    cr_assert_eq(source_respond(p, writer_slice(batch), response).result, MIRRORED_OK);
    return true;
}

static void put(const char *key, const char *value)
{
    struct record_spec record = {.key = slice_of_text(key),
                                 .value = value != NULL ? slice_of_text(value) : (struct slice){0},
                                 .timestamp_ms =
                                     SIM_WALL_START_MS + (int64_t)cluster_rig_now_ms(&rig)};
    struct batch_spec spec = batch_spec_of(&record, 1);
    struct writer batch = writer_with(10000);
    kafka_batch_build(&spec, &batch);
    struct produce_request_partition part = {
        .records = {.data = batch.base, .size_bytes = batch.size}};
    struct produce_request_topic topic = {.topic_id = rig.topic_id, .partition_data = {&part, 1}};
    struct produce_request q = {.acks = -1, .timeout_ms = 60000, .topic_data = {&topic, 1}};
    rig.leader = (uint32_t)state()->leader - 1;
    cluster_rig_send(&rig, KAFKA_API_PRODUCE, &q);
    bool is_copied = maybe_copy_from_source(&batch); /* The request then only starts a turn. */
    writer_close(&batch);
    cr_assert_eq(cluster_rig_await(&rig), is_copied ? KAFKA_POLICY_VIOLATION : KAFKA_NONE);
    if (is_copied) cluster_rig_run_ms(&rig, 20);
}

static void wait_for_isr(uint32_t count)
{
    WAIT(state()->isr.count == count && state()->replicas.count >= count);
    cluster_rig_run_ms(&rig, 200);
}

/* ---- Directories ---- */

static const char *const DURABLE[] = {"min.insync.replicas", "2", NULL};

static void kill_all_but_broker_1_last(void)
{
    kill_broker(3);
    kill_broker(2);
    kill_broker(1);
}

/* Broker 1 returns first. Returns the number of records when all are back. */
static int64_t count_after_return(void)
{
    start(1);
    cluster_rig_run_ms(&rig, ELECTION_MS);
    start(2);
    start(3);
    wait_for_isr(3);
    int64_t count = journal_written(replica(1)->journal);
    cluster_rig_close(&rig);
    return count;
}

/* Broker 1 runs for a while with another directory in the place of `dir`. */
static int64_t count_after_other_directory(uint32_t dir_count, const char *dir)
{
    open_cluster(3, dir_count);
    create(3, DURABLE);
    put("a", "1");
    kill_broker(1);
    move_path(1, dir, "/first");
    struct fs *fs = sim_node_fs(broker(1)->node);
    cr_assert_eq(fs->ops->mkdir(fs, dir), 0);
    cr_assert_eq(fs_replace_file(fs, files_named(dir, "jackdaw-new-disk").text, "", 0), 0);
    start(1);
    wait_for_isr(3);
    put("b", "2");
    kill_all_but_broker_1_last();
    move_path(1, dir, "/second");
    move_path(1, "/first", dir);
    return count_after_return();
}

Test(directories, one_that_the_last_run_did_not_use_is_not_elected)
{
    cr_assert_eq(count_after_other_directory(1, CLUSTER_LOG_DIR), 2);
    cr_assert_eq(count_after_other_directory(2, CLUSTER_LOG_DIR), 2);
    canary_active = CANARY_any_incarnation;
    cr_assert_eq(count_after_other_directory(1, CLUSTER_LOG_DIR), 1);
}

Test(directories, starts_that_do_not_register_cost_no_eligibility)
{
    open_cluster(3, 2);
    create(3, DURABLE);
    put("a", "1");
    kill_all_but_broker_1_last();
    int64_t intact_since = meta_broker_find(image(), 1)->intact_since;
    sim_isolate(broker(1)->node, true);
    for (uint32_t i = 0; i < 2 * RPC_INCARNATIONS_MAX; i++) {
        cluster_start(broker(1));
        cluster_rig_run_us(&rig, i % 2 == 0 ? 100000 : 50 * i);
        sim_node_kill(broker(1)->node);
        cluster_rig_run_ms(&rig, 100);
    }
    sim_heal_all(rig.cluster.sim);
    start(1);
    WAIT(state()->leader == 1);
    cr_assert_eq(meta_broker_find(image(), 1)->intact_since, intact_since);
    cr_assert(meta_broker_find(image(), 1)->is_log_verified);
    cluster_rig_close(&rig);
}

/* An earlier release stores no incarnation, in the directory or in the metadata. */
Test(directories, an_upgrade_costs_no_eligibility)
{
    open_cluster(1, 1);
    create(1, (const char *[]){NULL});
    kill_broker(1);
    struct controller *c = rig.cluster.controllers[0].controller;
    int64_t intact_since = meta_broker_find(image(), 1)->intact_since;
    meta_broker_find(&c->tentative, 1)->dir_incarnation = (struct uuid){0};
    move_path(1, CLUSTER_LOG_DIR "/" LAST_RUN_FILE, "/unused");
    start(1);
    cr_assert_eq(meta_broker_find(image(), 1)->intact_since, intact_since);
    cr_assert_not(meta_broker_find(image(), 1)->is_log_verified);
    cluster_rig_close(&rig);
}

/* No checkpoint lists the record yet. Broker 1 also fails once before it can report the loss. */
static int64_t count_after_deleting(const char *segment)
{
    open_cluster(3, 1);
    create(3, DURABLE);
    put("a", "1");
    kill_all_but_broker_1_last();
    struct fs *fs = sim_node_fs(broker(1)->node);
    cr_assert_eq(segment != NULL ? fs->ops->unlink(fs, segment) : fs_remove_tree(fs, REPLICA_DIR),
                 0);
    (void)fs->ops->unlink(fs, CLUSTER_LOG_DIR "/offset-checkpoint");
    (void)fs->ops->unlink(fs, CLUSTER_LOG_DIR "/replication-offset-checkpoint");
    (void)fs->ops->unlink(fs, CLUSTER_LOG_DIR "/recovery-point-offset-checkpoint");
    cluster_start(broker(1));
    const struct shard *s = broker(1)->broker.shards[0];
    while (s->partitions == NULL || s->partitions->state == PARTITION_PREPARING)
        cr_assert(sim_step(rig.cluster.sim));
    sim_reset_connections(broker(1)->node, rig.cluster.controllers[0].node);
    kill_broker(1);
    return count_after_return();
}

Test(directories, a_deleted_one_is_not_elected)
{
    cr_assert_eq(count_after_deleting(NULL), 1);
    canary_active = CANARY_unreported_directory;
    cr_assert_eq(count_after_deleting(NULL), 0);
}

Test(directories, nor_is_one_without_segments)
{
    cr_assert_eq(count_after_deleting(files_segment(REPLICA_DIR, 0, ".log").text), 1);
}

static void find_replica_dir(void *path, const struct fs_entry *entry)
{
    if (strstr(entry->name, CLUSTER_RIG_TOPIC "-0") == entry->name)
        *(struct path *)path = files_named(CLUSTER_LOG_DIR, entry->name);
}

static void remove_replica_dir(void)
{
    struct fs *fs = sim_node_fs(broker(1)->node);
    struct path dir = {0};
    cr_assert_eq(fs->ops->list(fs, CLUSTER_LOG_DIR, find_replica_dir, &dir), 0);
    cr_assert_eq(fs_remove_tree(fs, dir.text), 0);
}

/* The topic is created, deleted and restored in one run of the broker. */
static void restore_without_directory(bool is_removed_first)
{
    open_cluster(2, 1);
    create(2, (const char *[]){NULL});
    put("a", "1");
    WAIT(replica(1)->checkpoint.stored.watermark == 1);
    if (is_removed_first) remove_replica_dir();
    struct delete_topics_request_topic deleted = {.topic_id = rig.topic_id};
    cluster_rig_send(&rig, KAFKA_API_DELETE_TOPICS,
                     &(struct delete_topics_request){.topics = {&deleted, 1}, .timeout_ms = 60000});
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    cluster_rig_run_ms(&rig, 200);
    if (!is_removed_first) remove_replica_dir();

    struct restore_topics_request_topic topic = {.topic_id = rig.topic_id};
    struct restore_topics_request q = {
        .action = DELETED_RESTORE, .topics = {&topic, 1}, .timeout_ms = 60000};
    cluster_rig_send(&rig, KAFKA_API_RESTORE_TOPICS, &q);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    cluster_rig_run_ms(&rig, 1000);
    wait_for_isr(2);
    for (int32_t id = 1; id <= 2; id++) cr_expect_eq(journal_written(replica(id)->journal), 1);
    cluster_rig_close(&rig);
}

Test(directories, nor_is_one_that_is_missing_when_its_topic_is_restored)
{
    restore_without_directory(false);
}

Test(directories, one_that_is_missing_when_its_topic_is_deleted_does_not_stop_the_broker)
{
    restore_without_directory(true);
}

Test(directories, a_partition_without_any_starts_again_by_itself)
{
    for (int32_t count = 1; count <= 3; count += 2) {
        open_cluster((uint32_t)count, 1);
        create(count, DURABLE);
        for (int32_t id = count; id >= 1; id--) {
            kill_broker(id);
            cr_assert_eq(fs_remove_tree(sim_node_fs(broker(id)->node), REPLICA_DIR), 0);
        }
        for (int32_t id = 1; id <= count; id++) start(id);
        cluster_rig_run_ms(&rig, 5000);
        wait_for_isr((uint32_t)count);
        sim_node_wake(rig.client.node); /* Its pause after the lost connection has ended. */
        cluster_rig_run_ms(&rig, 10);
        put("a", "1");
        cr_assert_lt(state()->leader_epoch, 10);
        cluster_rig_close(&rig);
    }
}

Test(directories, one_that_was_never_created_is_no_loss)
{
    open_cluster(2, 1);
    sim_node_pause(broker(1)->node);
    rig.leader = 1;
    send_create(1, (const char *[]){NULL});
    WAIT(image()->topic_count == 1);
    kill_broker(1);
    (void)cluster_rig_await(&rig);
    rig.topic_id = image()->topics_by_id->id;
    cluster_start(broker(1));
    const struct shard *s = broker(1)->broker.shards[0];
    while (s->partitions == NULL || s->partitions->state != PARTITION_OPENING)
        cr_assert(sim_step(rig.cluster.sim));
    cr_assert_eq(s->partitions->loss.stage, LOSS_NONE);
    wait_for_isr(1);
    cr_assert_eq(state()->leader_epoch, 2);
    put("a", "1");
    cluster_rig_close(&rig);
}

/* The broker first reports a full disk, which leaves it eligible, and then a missing directory. */
Test(directories, one_that_a_full_disk_has_delayed_is_created)
{
    open_cluster(2, 1);
    create(2, DURABLE);
    cluster_rig_run_ms(&rig, 5000);
    kill_broker(2);
    start(2);
    wait_for_isr(2);
    sim_disk_limit(broker(2)->node, sim_disk_used(broker(2)->node));
    struct create_partitions_request_topic topic = {
        .name = slice_of_text(CLUSTER_RIG_TOPIC), .count = 2, .assignments = {NULL, -1}};
    cluster_rig_send(&rig, KAFKA_API_CREATE_PARTITIONS,
                     &(struct create_partitions_request){.topics = {&topic, 1}, .timeout_ms = 100});
    WAIT(meta_partition_find(image(), rig.topic_id, 1) != NULL);
    WAIT(id_set_has(&meta_partition_find(image(), rig.topic_id, 1)->elr, 2));
    sim_disk_limit(broker(2)->node, 1ull << 40);
    WAIT(meta_partition_find(image(), rig.topic_id, 1)->isr.count == 2);
    cluster_rig_close(&rig);
}

/* ---- Compaction ---- */

enum key_state { KEY_ABSENT, KEY_PRESENT, KEY_DELETED };

static void add_segment(void *bases, const struct fs_entry *entry)
{
    int64_t base;
    if (files_parse_as(entry->name, ".log", &base)) bases_add(bases, base);
}

static void find_key(struct slice rest, enum key_state *found)
{
    struct slice batch;
    struct record_batch_header header;
    struct record record;
    while (kafka_batch_next(&rest, &batch, &header)) {
        struct record_cursor cursor = kafka_batch_records(batch);
        while (kafka_record_next(&cursor, &record)) {
            if (slice_equal(record.key, slice_of_text("key")))
                *found = record.value.data != NULL ? KEY_PRESENT : KEY_DELETED;
        }
    }
}

static enum key_state key_on(int32_t id)
{
    struct fs *fs = sim_node_fs(broker(id)->node);
    struct bases bases = {0};
    enum key_state found = KEY_ABSENT;
    cr_assert_eq(fs->ops->list(fs, REPLICA_DIR, add_segment, &bases), 0);
    for (uint32_t i = 0; i < bases.count; i++) {
        uint8_t *bytes = NULL;
        size_t size = 0;
        struct path path = files_segment(REPLICA_DIR, bases.items[i], ".log");
        cr_assert_eq(fs_read_file(fs, path.text, 1 << 20, &bytes, &size), 0);
        find_key(slice_of(bytes, size), &found);
        free(bytes);
    }
    bases_close(&bases);
    return found;
}

/* Each record ends a segment, and each segment causes a pass. */
static void compact(void)
{
    for (uint32_t i = 0; i < 8; i++) {
        cluster_rig_run_ms(&rig, 700);
        put("filler", "x");
    }
    cluster_rig_run_ms(&rig, 700);
}

static void alter_mirror(enum mirror_action action)
{
    struct mirror_setting_entry settings[] = {
        {slice_of_text("bootstrap.servers"), slice_of_text("source:9092")},
        {slice_of_text("mirror.topics"), slice_of_text(CLUSTER_RIG_TOPIC)},
        {slice_of_text("mirror.paused"), slice_of_text("true")}};
    struct alter_mirror_partition part = {.leader_epoch = state()->leader_epoch,
                                          .offset = journal_assigned(replica(1)->journal)};
    struct alter_mirror_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                       .partitions = {&part, action == MIRROR_REWIND_TO}};
    struct alter_mirror_request q = {.timeout_ms = 100,
                                     .action = (int8_t)action,
                                     .name = slice_of_text("old"),
                                     .source_cluster_id = slice_of_text("source"),
                                     .settings = {settings, action == MIRROR_CREATE ? 3 : 0},
                                     .topics = {&topic, action != MIRROR_CREATE}};
    cluster_rig_send(&rig, KAFKA_API_ALTER_MIRROR, &q);
    (void)cluster_rig_await(&rig); /* It may time out, because there is no source. */
    cluster_rig_run_ms(&rig, 100);
}

/* After the rewind of a compacted topic, no restored log would be used at all. */
static void become_mirror(void)
{
    upload_rig_set(&rig, "cleanup.policy=delete");
    alter_mirror(MIRROR_CREATE);
    alter_mirror(MIRROR_REWIND);
    alter_mirror(MIRROR_REWIND_TO);
    WAIT(replica(1)->mirror.state == MIRROR_COPYING);
    upload_rig_set(&rig, "cleanup.policy=compact");
}

static const char *min_isr = "1";
static bool is_mirrored;

static void open_compacted(uint32_t broker_count)
{
    open_cluster(broker_count, 1);
    create(3, (const char *[]){"cleanup.policy", "compact", "delete.retention.ms", "100",
                               "segment.ms", "100", "min.cleanable.dirty.ratio", "0.01",
                               "min.insync.replicas", min_isr, NULL});
    put("key", "value");
    if (is_mirrored) become_mirror();
}

static enum key_state key_after_absence(void)
{
    open_compacted(3);
    kill_broker(1);
    put("key", NULL);
    compact();
    bool is_held = key_on(2) == KEY_DELETED && key_on(3) == KEY_DELETED;
    cr_assert_eq(is_held, canary_active == CANARY_NONE);
    cr_assert_eq(cluster_rig_owner(&rig, 0)->numbers.tombstones_held, 1);
    start(1);
    wait_for_isr(3);
    compact();
    cr_assert_eq(key_on(2), KEY_ABSENT);
    enum key_state found = key_on(1);
    cluster_rig_close(&rig);
    return found;
}

Test(compaction, tombstones_wait_for_all_replicas)
{
    cr_assert_eq(key_after_absence(), KEY_ABSENT);
    canary_active = CANARY_tombstones_early;
    cr_assert_eq(key_after_absence(), KEY_PRESENT);
}

static void reassign(int32_t first)
{
    int32_t ids[] = {first, 2, 3};
    struct alter_reassignments_request_partition part = {0, {ids, 3}};
    struct alter_reassignments_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC),
                                                      .partitions = {&part, 1}};
    struct alter_reassignments_request q;
    kafka_defaults(&schema_alter_reassignments_request, &q);
    q.topics = (struct alter_reassignments_request_topic_array){&topic, 1};
    rig.leader = 1;
    cluster_rig_send(&rig, KAFKA_API_ALTER_PARTITION_REASSIGNMENTS, &q);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
}

/* As if earlier releases had compacted the partition. */
static void forget_removals(struct cluster_rig *r, const struct shard *s)
{
    (void)r;
    if (s->partitions != NULL) s->partitions->cleaned.removed_below = 0;
}

static enum key_state key_after_move_back(bool crashes)
{
    open_compacted(4);
    kill_broker(1);
    move_path(1, REPLICA_DIR, "/old");
    reassign(4);
    WAIT(state()->replicas.count == 3);
    put("key", NULL);
    compact();
    cr_assert_eq(key_on(2), KEY_ABSENT);
    start(1);
    move_path(1, "/old", REPLICA_DIR);
    sim_block_both(broker(1)->node, broker(state()->leader)->node, true);
    reassign(1);
    rig.leader = (uint32_t)state()->leader - 1;
    rig.after_turn = forget_removals;
    WAIT(replica(1) != NULL);
    if (crashes) kill_broker(1);
    cluster_rig_run_ms(&rig, 1000);
    sim_heal_all(rig.cluster.sim);
    start(1);
    WAIT(id_set_has(&state()->isr, 1));
    enum key_state found = key_on(1);
    cr_assert_eq(journal_written(replica(1)->journal), 10);
    cluster_rig_close(&rig);
    return found;
}

Test(compaction, a_new_replica_does_not_continue_a_log_that_has_missed_a_tombstone)
{
    cr_assert_eq(key_after_move_back(false), KEY_ABSENT);
    cr_assert_eq(key_after_move_back(true), KEY_ABSENT);
    canary_active = CANARY_unproven_log_kept;
    cr_assert_eq(key_after_move_back(false), KEY_PRESENT);
}

/* What has compacted the partition, and so could not say what it has removed. */
enum compactor { THIS_RELEASE, KILLED_AT_ONCE, BEFORE_UPGRADE };

/* Only Kafka's files remain. Like those of earlier releases, they have only the compacted offset.
 */
static void remove_checkpoint(int32_t id)
{
    struct fs *fs = sim_node_fs(broker(id)->node);
    cr_assert_eq(fs->ops->unlink(fs, CLUSTER_LOG_DIR "/offset-checkpoint"), 0);
}

/* Returns as soon as brokers 2 and 3 have removed the tombstone. */
static void compact_until_removal(void)
{
    for (uint32_t i = 0; key_on(2) != KEY_ABSENT || key_on(3) != KEY_ABSENT; i++) {
        cr_assert_lt(i, 10000);
        if (i % 120 == 0) put("filler", "x");
        cluster_rig_run_ms(&rig, 1);
    }
}

static void delete_key_after_copy(void)
{
    open_compacted(3);
    kill_broker(1);
    move_path(1, CLUSTER_LOG_DIR, "/copy");
    start(1);
    wait_for_isr(3);
    cluster_rig_run_ms(&rig, 1000); /* The next segment causes a checkpoint at once. */
    put("key", NULL);
}

static enum key_state key_after_restored_copy(enum compactor compactor)
{
    delete_key_after_copy();
    if (compactor == KILLED_AT_ONCE) {
        compact_until_removal();
        for (int32_t id = 2; id <= 3; id++) sim_node_kill(broker(id)->node);
    } else {
        compact();
        cr_assert_eq(key_on(1), KEY_ABSENT);
        cluster_rig_run_ms(&rig, 6000); /* Until the next checkpoint. */
    }
    for (int32_t id = 1; id <= 3; id++) kill_broker(id);
    move_path(1, CLUSTER_LOG_DIR, "/newer");
    move_path(1, "/copy", CLUSTER_LOG_DIR);
    for (int32_t id = 3; id >= 2; id--) {
        if (compactor == BEFORE_UPGRADE) remove_checkpoint(id);
        start(id);
    }
    if (compactor == KILLED_AT_ONCE) start(1); /* It may have been the last one in the ISR. */
    WAIT(state()->leader != META_NOBODY);
    rig.leader = (uint32_t)state()->leader - 1;
    if (compactor != KILLED_AT_ONCE) cluster_start(broker(1));
    wait_for_isr(3);
    enum key_state found = key_on(1);
    cluster_rig_close(&rig);
    return found;
}

Test(compaction, nor_does_a_restored_broker)
{
    cr_expect_eq(key_after_restored_copy(THIS_RELEASE), KEY_ABSENT);
    cr_expect_eq(key_after_restored_copy(KILLED_AT_ONCE), KEY_ABSENT);
    cr_expect_eq(key_after_restored_copy(BEFORE_UPGRADE), KEY_ABSENT);
    canary_active = CANARY_unproven_log_kept;
    cr_assert_eq(key_after_restored_copy(THIS_RELEASE), KEY_PRESENT);
}

/* Broker 2 has copied the compacted log, and leads before it has written a checkpoint. */
static enum key_state key_after_leader_without_checkpoint(void)
{
    delete_key_after_copy();
    compact();
    cr_assert_eq(key_on(1), KEY_ABSENT);
    kill_broker(1);
    move_path(1, CLUSTER_LOG_DIR, "/newer");
    move_path(1, "/copy", CLUSTER_LOG_DIR);
    kill_broker(2);
    move_path(2, CLUSTER_LOG_DIR, "/lost");
    start(2);
    WAIT(state()->isr.count == 2);
    sim_node_kill(broker(3)->node);
    WAIT(state()->leader == 2);
    cr_assert_eq(replica(2)->checkpoint.stored.removed_below, 0);
    kill_broker(2);
    start(2);
    WAIT(state()->leader == 2);
    start(1);
    wait_for_isr(2);
    enum key_state found = key_on(1);
    cluster_rig_close(&rig);
    return found;
}

Test(compaction, a_leader_without_a_checkpoint_does_not_vouch_for_a_restored_broker)
{
    cr_expect_eq(key_after_leader_without_checkpoint(), KEY_ABSENT);
    min_isr = "2"; /* Its high watermark stays at 0, below the end of the restored log. */
    cr_expect_eq(key_after_leader_without_checkpoint(), KEY_ABSENT);
}

Test(compaction, nor_does_the_leader_of_a_mirrored_topic)
{
    min_isr = "2";
    is_mirrored = true;
    cr_expect_eq(key_after_leader_without_checkpoint(), KEY_ABSENT);
}

Test(compaction, a_replica_that_was_only_away_continues_its_log)
{
    open_compacted(3);
    compact();
    kill_broker(1);
    compact();
    start(1);
    wait_for_isr(3);
    cr_assert_gt(replica(1)->cleaned.removed_below, 0);
    cr_assert_eq(replica(1)->steps.truncation_count, 0);
    cluster_rig_close(&rig);
}

static enum key_state key_after_unclean_election(bool has_old_checkpoint)
{
    open_compacted(3);
    put("other", "value");
    kill_broker(3);
    WAIT(replica(1)->checkpoint.stored.watermark == 2 && !replica(1)->checkpoint.is_writing);
    if (has_old_checkpoint) move_path(1, CHECKPOINT, "/old");
    put("key", NULL);
    compact();
    kill_broker(2);
    kill_broker(1);
    if (has_old_checkpoint) move_path(1, "/old", CHECKPOINT);
    start(3);
    int32_t number = 0;
    struct elect_leaders_request_topic topic = {.topic = slice_of_text(CLUSTER_RIG_TOPIC),
                                                .partitions = {&number, 1}};
    struct elect_leaders_request q = {
        .election_type = 1, .topic_partitions = {&topic, 1}, .timeout_ms = 60000};
    cluster_rig_run_ms(&rig, 1000);
    rig.leader = 2;
    cluster_rig_send(&rig, KAFKA_API_ELECT_LEADERS, &q);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    WAIT(state()->leader == 3);
    start(1);
    wait_for_isr(2);
    cr_assert_eq(key_on(3), KEY_PRESENT);
    enum key_state found = key_on(1);
    cluster_rig_close(&rig);
    return found;
}

Test(compaction, an_unclean_election_brings_back_what_the_lost_tail_had_replaced)
{
    cr_assert_eq(key_after_unclean_election(false), KEY_PRESENT);
    cr_assert_eq(key_after_unclean_election(true), KEY_PRESENT);
    canary_active = CANARY_unproven_log_kept;
    cr_assert_eq(key_after_unclean_election(false), KEY_ABSENT);
}

/* ---- Clocks ---- */

enum { BROKER = 1, CONTROLLER = 2, RESTARTS = 4 };

static void jump(unsigned how, int64_t ms)
{
    struct cluster_node *nodes[] = {broker(1), &rig.cluster.controllers[0]};
    for (uint32_t i = 0; i < 2; i++) {
        if ((how >> i & 1) == 0) continue;
        if ((how & RESTARTS) != 0) sim_node_kill(nodes[i]->node);
        sim_node_wall_jump(nodes[i]->node, ms);
    }
    cluster_rig_run_ms(&rig, 100);
    cluster_start_all(&rig.cluster);
    cluster_rig_run_ms(&rig, 5000);
}

static bool has_record(void)
{
    return journal_start(replica(1)->journal) == 0;
}

static void open_with_record(void)
{
    open_cluster(1, 1);
    create(1, (const char *[]){"file.delete.delay.ms", "60000", NULL});
    put("a", "1");
}

static uint8_t doubt(void)
{
    return broker(1)->broker.shards[0]->env->wall.doubt;
}

Test(clocks, a_jump_deletes_nothing)
{
    static const unsigned cases[] = {BROKER, BROKER | CONTROLLER, BROKER | RESTARTS,
                                     BROKER | CONTROLLER | RESTARTS};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        open_with_record();
        jump(cases[i], MONTH_MS);
        jump(cases[i], 0);
        cr_assert(has_record(), "case %zu", i);
        cr_assert_neq(doubt(), WALL_DOUBT_NONE);
        jump(cases[i], -MONTH_MS);
        cr_assert_eq(doubt(), WALL_DOUBT_NONE);
        cluster_rig_close(&rig);
    }
    canary_active = CANARY_clock_unchecked;
    open_with_record();
    jump(BROKER, MONTH_MS);
    cr_assert_not(has_record());
    cluster_rig_close(&rig);
}

Test(clocks, a_lasting_jump_counts_when_the_controller_agrees)
{
    open_with_record();
    jump(BROKER, MONTH_MS);
    cluster_rig_run_ms(&rig, WALL_JUMP_WAIT_MS);
    cr_assert(has_record());
    cr_assert_eq(doubt(), WALL_DOUBT_PEER);
    jump(CONTROLLER, MONTH_MS);
    cr_assert_not(has_record());
    cr_assert_eq(doubt(), WALL_DOUBT_NONE);
    cluster_rig_close(&rig);
}

Test(clocks, a_long_downtime_delays_retention_for_a_bounded_time)
{
    open_with_record();
    jump(BROKER | CONTROLLER | RESTARTS, MONTH_MS);
    cluster_rig_run_ms(&rig, WALL_JUMP_WAIT_MS - 10000);
    cr_assert(has_record());
    cluster_rig_run_ms(&rig, 10000);
    cr_assert_not(has_record());
    cluster_rig_close(&rig);
}

/* A laptop is switched off or suspended after 25 minutes, each time for a month. */
Test(clocks, short_runs_add_up)
{
    static const unsigned cases[] = {BROKER | CONTROLLER | RESTARTS, BROKER | CONTROLLER};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        open_with_record();
        for (int run = 1; run <= 3; run++) {
            jump(cases[i], MONTH_MS);
            cluster_rig_run_ms(&rig, 25 * 60000);
            cr_assert_eq(has_record(), run < 3, "case %zu, run %d", i, run);
        }
        cluster_rig_close(&rig);
    }
}

Test(clocks, a_corrected_clock_ends_the_wait)
{
    open_with_record();
    for (int run = 1; run <= 2; run++) {
        jump(BROKER | CONTROLLER | RESTARTS, MONTH_MS);
        cluster_rig_run_ms(&rig, 35 * 60000);
        jump(BROKER | CONTROLLER | RESTARTS, -MONTH_MS);
        cr_assert(has_record(), "run %d", run);
    }
    cluster_rig_close(&rig);
}

/* Broker 1 has an empty disk, so it has no stored time. It leads the partition at the end. */
static void return_with_wrong_clock(uint32_t count, int64_t ms, const char *const *settings)
{
    open_cluster(count, 1);
    create((int32_t)count, settings);
    put("a", "1");
    kill_broker(1);
    move_path(1, CLUSTER_LOG_DIR, "/old");
    jump(BROKER | CONTROLLER | RESTARTS, ms);
    wait_for_isr(count);
    for (int32_t id = 2; id <= (int32_t)count; id++) kill_broker(id);
    for (int32_t id = 2; id <= (int32_t)count; id++) start(id);
    wait_for_isr(count);
    cr_assert_eq(state()->leader, 1);
    cluster_rig_run_ms(&rig, 5000);
}

Test(clocks, a_host_with_the_controller_and_a_broker_deletes_nothing)
{
    for (uint32_t count = 2; count <= 3; count++) {
        return_with_wrong_clock(count, MONTH_MS, (const char *[]){NULL});
        cr_assert(has_record(), "%u brokers", count);
        cr_assert_neq(doubt(), WALL_DOUBT_NONE);
        cluster_rig_close(&rig);
    }
}

Test(clocks, a_host_that_is_behind_does_not_stop_retention)
{
    return_with_wrong_clock(3, -MONTH_MS, (const char *[]){"retention.ms", "120000", NULL});
    cr_assert_eq(journal_start(replica(2)->journal), 0);
    kill_broker(1);
    start(1);
    cluster_rig_run_ms(&rig, 125000);
    cr_assert_eq(journal_start(replica(state()->leader)->journal), 1);
    cluster_rig_close(&rig);
}

Test(clocks, one_that_is_behind_neither_ages_nor_refuses_records)
{
    static const char *const types[] = {"LogAppendTime", "CreateTime"};
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        open_cluster(1, 1);
        create(1, (const char *[]){"message.timestamp.type", types[i], NULL});
        jump(BROKER, -MONTH_MS);
        put("a", "1");
        cr_assert_geq(journal_segment_at(replica(1)->journal, 0).written_ms, SIM_WALL_START_MS);
        jump(BROKER, MONTH_MS);
        cr_assert(has_record(), "%s", types[i]);
        cluster_rig_close(&rig);
    }
}

Test(clocks, a_deleted_topic_stays_restorable_for_its_whole_time)
{
    open_with_record();
    jump(CONTROLLER, -MONTH_MS);
    struct delete_topics_request_topic topic = {.topic_id = rig.topic_id};
    cluster_rig_send(&rig, KAFKA_API_DELETE_TOPICS,
                     &(struct delete_topics_request){.topics = {&topic, 1}, .timeout_ms = 60000});
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    jump(CONTROLLER, MONTH_MS);
    jump(CONTROLLER | RESTARTS, MONTH_MS);
    cr_assert_not_null(meta_deleted_find(image(), rig.topic_id));
    WAIT(meta_deleted_find(image(), rig.topic_id) == NULL);
    cluster_rig_close(&rig);
}
