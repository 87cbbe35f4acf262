/* Groups whose records exceed a batch, and writes that fail. The tests only send requests. */
#include <criterion/criterion.h>
#include <stdio.h>

#include "proto/kafka/kafka_errors.h"
#include "proto/meta/topic_names.h"
#include "proto/msg/groups/consumer_group_describe.h"
#include "proto/msg/groups/consumer_group_heartbeat.h"
#include "proto/msg/groups/delete_groups.h"
#include "proto/msg/groups/heartbeat.h"
#include "proto/msg/groups/join_group.h"
#include "proto/msg/groups/list_groups.h"
#include "proto/msg/groups/offset_commit.h"
#include "proto/msg/groups/offset_delete.h"
#include "proto/msg/share/share_heartbeat.h"
#include "proto/msg/streams/streams_heartbeat.h"
#include "proto/records/group_records.h"
#include "tests/sim/scenarios/broker_rig.h"

#define TEXT slice_of_text
#define GROUP TEXT("g")
#define OFFSETS_ID 2
#define WIDE_ID 4
#define TOPIC_CONFIG 2
#define MEMBERS 190
#define TOPICS 110
#define NAME_SIZE 60
#define NAMES_MAX 20000 /* More than 1 MiB. */
#define WIDE_PARTITIONS 300

enum kind { CONSUMER, STREAMS, SHARE };

static struct rig rig;
static int32_t leader_epoch, partition_epoch;
static int32_t epochs[MEMBERS];
static char name_bytes[NAMES_MAX][NAME_SIZE + 1];
static struct slice names[NAMES_MAX]; /* Only the first topic exists. */

/* ---- The broker ---- */

static struct meta_record partition_record(uint8_t topic, int32_t partition, int32_t leader)
{
    struct meta_record r = {.kind = META_PARTITION};
    r.partition.topic_id.bytes[0] = topic;
    r.partition.partition = partition;
    r.partition.leader = leader;
    r.partition.replicas = r.partition.isr = (struct id_set){.count = 1, .ids = {1}};
    if (leader == META_NOBODY) {
        r.partition.replicas.ids[0] = 2;
        r.partition.isr.count = 0;
    }
    return r;
}

static void create_topic(const char *name, uint8_t id, int32_t count, int32_t leader)
{
    static struct meta_record r[1 + WIDE_PARTITIONS];
    r[0] = (struct meta_record){.kind = META_TOPIC, .topic = {{{id}}, TEXT(name)}};
    for (int32_t i = 0; i < count; i++) r[1 + i] = partition_record(id, i, leader);
    rig_apply(&rig, r, 1 + (uint32_t)count);
}

/* With a second replica, which is not in sync, every write fails. */
static void set_replicas(uint32_t count)
{
    struct meta_record r = partition_record(OFFSETS_ID, 0, 1);
    r.partition.leader_epoch = leader_epoch;
    r.partition.partition_epoch = ++partition_epoch;
    r.partition.replicas = (struct id_set){.count = count, .ids = {1, 2}};
    rig_apply(&rig, &r, 1);
    rig_run_ms(&rig, 100);
}

static void reload(void)
{
    leader_epoch++;
    set_replicas(1);
    rig_run_ms(&rig, 500);
}

static void set_limit(const char *bytes)
{
    rig_configure(&rig, TOPIC_CONFIG, OFFSETS_TOPIC, "max.message.bytes", bytes);
}

static void set_feature(const char *name, int32_t level)
{
    rig_apply(&rig, &(struct meta_record){.kind = META_FEATURE, .feature = {TEXT(name), level}}, 1);
}

static void begin(void)
{
    rig_open(&rig, 1, 1);
    rig.options.streams.initial_delay_ms = 0;
    rig.options.groups.initial_delay_ms = 0;
    set_feature(META_FEATURE_METADATA, META_LEVEL_SHARE);
    set_feature(META_FEATURE_GROUPS, META_GROUPS_LEVEL);
    set_feature(META_FEATURE_SHARE, 1);
    set_feature(META_FEATURE_STREAMS, META_STREAMS_LEVEL);
    create_topic(OFFSETS_TOPIC, OFFSETS_ID, 1, 1);
    create_topic(SHARE_STATE_TOPIC, 3, 1, 1);
    create_topic("wide", WIDE_ID, WIDE_PARTITIONS, META_NOBODY);
    rig_configure(&rig, TOPIC_CONFIG, OFFSETS_TOPIC, "min.insync.replicas", "2");
    rig_run_ms(&rig, 200);
    for (int i = 0; i < NAMES_MAX; i++) {
        snprintf(name_bytes[i], sizeof name_bytes[i], "%0*d", NAME_SIZE, i);
        names[i] = TEXT(i == 0 ? "t" : name_bytes[i]);
    }
}

static void end(void)
{
    rig_close(&rig);
}

TestSuite(large_groups, .init = begin, .fini = end);

static const void *ask(int16_t api, int16_t version, const void *q)
{
    return rig_answer(&rig, rig_send(&rig, api, version, q), api, version);
}

/* ---- Members ---- */

static struct slice id_of(int member)
{
    static char id[16];
    snprintf(id, sizeof id, "m%d", member);
    return TEXT(id);
}

static int16_t beat_consumer(int member, struct slice_array topics, int32_t *epoch)
{
    struct consumer_group_heartbeat_request q = {.group_id = GROUP,
                                                 .member_id = id_of(member),
                                                 .member_epoch = *epoch,
                                                 .rebalance_timeout_ms = 60000,
                                                 .subscribed_topic_names = topics};
    const struct consumer_group_heartbeat_response *a =
        ask(KAFKA_API_CONSUMER_GROUP_HEARTBEAT, 1, &q);
    if (a->error_code == KAFKA_NONE) *epoch = a->member_epoch;
    return a->error_code;
}

static int16_t beat_share(int member, struct slice_array topics, int32_t *epoch)
{
    struct share_heartbeat_request q = {.group_id = GROUP,
                                        .member_id = id_of(member),
                                        .member_epoch = *epoch,
                                        .subscribed_topic_names = topics};
    const struct share_heartbeat_response *a = ask(KAFKA_API_SHARE_HEARTBEAT, 1, &q);
    if (a->error_code == KAFKA_NONE) *epoch = a->member_epoch;
    return a->error_code;
}

/* The member reads the first topic, and has a tag for each. */
static int16_t beat_streams(int member, struct slice_array topics, int32_t *epoch)
{
    static struct streams_key_value tags[TOPICS + 1];
    for (int32_t i = 0; i < topics.count; i++)
        tags[i] = (struct streams_key_value){names[i], TEXT("v")};
    struct streams_heartbeat_subtopology subtopology = {.subtopology_id = TEXT("0"),
                                                        .source_topics = {topics.items, 1}};
    struct streams_heartbeat_topology topology = {.subtopologies = {&subtopology, 1}};
    struct streams_heartbeat_request q = {.group_id = GROUP,
                                          .member_id = id_of(member),
                                          .member_epoch = *epoch,
                                          .rebalance_timeout_ms = 60000,
                                          .topology = *epoch == 0 ? &topology : NULL,
                                          .process_id = id_of(member),
                                          .client_tags = {tags, topics.count}};
    const struct streams_heartbeat_response *a = ask(KAFKA_API_STREAMS_HEARTBEAT, 1, &q);
    if (a->error_code == KAFKA_NONE) *epoch = a->member_epoch;
    return a->error_code;
}

static int16_t beat_with(enum kind kind, int member, struct slice_array topics)
{
    if (kind == CONSUMER) return beat_consumer(member, topics, &epochs[member]);
    if (kind == SHARE) return beat_share(member, topics, &epochs[member]);
    return beat_streams(member, topics, &epochs[member]);
}

static int16_t beat(enum kind kind, int member, int32_t topic_count)
{
    return beat_with(kind, member, (struct slice_array){names, topic_count});
}

static void expect_beats(enum kind kind, int count, int32_t topic_count, int16_t error)
{
    for (int i = 0; i < count; i++) {
        int16_t got = beat(kind, i, topic_count);
        cr_assert_eq(got, error, "member %d gets %s", i, kafka_error_name(got));
    }
}

static const struct consumer_group_describe_group *describe(void)
{
    struct slice id = GROUP;
    struct consumer_group_describe_request q = {.group_ids = {&id, 1}};
    const struct consumer_group_describe_response *a =
        ask(KAFKA_API_CONSUMER_GROUP_DESCRIBE, 1, &q);
    return a->groups.items;
}

/* NULL: there is no group. */
static const struct list_groups_response_group *listed(void)
{
    struct list_groups_request q = {.include_faults = true};
    const struct list_groups_response *a = ask(KAFKA_API_LIST_GROUPS, 5, &q);
    cr_assert_eq(a->error_code, KAFKA_NONE);
    return a->groups.count > 0 ? a->groups.items : NULL;
}

static void expect_fault(int16_t error)
{
    cr_assert_eq(listed()->write_error_code, error);
}

/* ---- Failed writes ---- */

/* Returns the error of the first heartbeat after the failure. */
static int16_t fail_writes(enum kind kind, int changed_count)
{
    expect_beats(kind, MEMBERS, TOPICS, KAFKA_NONE);
    set_replicas(2);
    expect_beats(kind, changed_count, TOPICS + 1, KAFKA_COORDINATOR_NOT_AVAILABLE);
    expect_fault(KAFKA_NOT_ENOUGH_REPLICAS);
    set_replicas(1);
    return beat(kind, 0, TOPICS + 1);
}

static void expect_recovery(enum kind kind, int changed_count)
{
    int16_t error = fail_writes(kind, changed_count);
    cr_assert_eq(error, KAFKA_NONE, "%s", kafka_error_name(error));
    expect_fault(KAFKA_NONE);
    reload();
    expect_beats(kind, MEMBERS, TOPICS + 1, KAFKA_NONE);
}

Test(large_groups, a_consumer_group_recovers_from_one_failed_write)
{
    expect_recovery(CONSUMER, 1);
}

Test(large_groups, a_streams_group_recovers_from_one_failed_write)
{
    expect_recovery(STREAMS, 1);
}

Test(large_groups, a_share_group_recovers_from_a_failed_write_of_each_member)
{
    expect_recovery(SHARE, MEMBERS);
}

Test(large_groups, a_failed_write_is_repeated_without_a_request)
{
    expect_beats(CONSUMER, 1, 1, KAFKA_NONE);
    set_replicas(2);
    epochs[0] = -1;
    expect_beats(CONSUMER, 1, 1, KAFKA_COORDINATOR_NOT_AVAILABLE);
    set_replicas(1);
    rig_run_ms(&rig, 2000);
    expect_fault(KAFKA_NONE);
    reload();
    cr_assert(slice_equal(describe()->group_state, TEXT("Empty")));
}

/* ---- Writes of several batches ---- */

Test(large_groups, a_target_may_exceed_a_batch)
{
    expect_beats(CONSUMER, 40, 2, KAFKA_NONE);
    set_limit("1000");
    create_topic(name_bytes[1], 5, WIDE_PARTITIONS, META_NOBODY);
    expect_beats(CONSUMER, 40, 2, KAFKA_NONE);
    reload();
    expect_beats(CONSUMER, 40, 2, KAFKA_NONE);
}

Test(large_groups, the_canary_of_one_batch_is_detected)
{
    canary_active = CANARY_coordinator_one_batch;
    expect_beats(CONSUMER, 40, 2, KAFKA_NONE);
    set_limit("1000");
    create_topic(name_bytes[1], 5, WIDE_PARTITIONS, META_NOBODY);
    expect_beats(CONSUMER, 1, 2, KAFKA_UNKNOWN_SERVER_ERROR);
}

Test(large_groups, the_tombstones_of_expired_members_may_exceed_a_batch)
{
    expect_beats(CONSUMER, 40, 1, KAFKA_NONE);
    reload(); /* All sessions end at once. */
    set_limit("1000");
    rig_run_ms(&rig, 46000);
    reload();
    cr_assert_eq(describe()->error_code, KAFKA_NONE);
    cr_assert_eq(describe()->members.count, 0);
}

static void commit_all(void)
{
    static struct offset_commit_request_partition partitions[WIDE_PARTITIONS];
    for (int32_t i = 0; i < WIDE_PARTITIONS; i++)
        partitions[i] = (struct offset_commit_request_partition){i, 7, -1, {0}};
    struct offset_commit_request_topic topic = {.name = TEXT("wide"),
                                                .partitions = {partitions, WIDE_PARTITIONS}};
    struct offset_commit_request q = {.group_id = GROUP,
                                      .generation_id_or_member_epoch = -1,
                                      .member_id = TEXT(""),
                                      .retention_time_ms = -1,
                                      .topics = {&topic, 1}};
    (void)ask(KAFKA_API_OFFSET_COMMIT, 9, &q);
    cr_assert_not_null(listed());
    set_limit("1000");
}

static void expect_no_group(void)
{
    rig_run_ms(&rig, 200);
    cr_assert_null(listed());
    reload();
    cr_assert_null(listed());
}

Test(large_groups, the_deletion_of_a_group_may_exceed_a_batch)
{
    commit_all();
    struct slice id = GROUP;
    (void)ask(KAFKA_API_DELETE_GROUPS, 2, &(struct delete_groups_request){{&id, 1}});
    expect_no_group();
}

Test(large_groups, the_deletion_of_offsets_may_exceed_a_batch)
{
    commit_all();
    static struct offset_delete_request_partition partitions[WIDE_PARTITIONS];
    for (int32_t i = 0; i < WIDE_PARTITIONS; i++) partitions[i].partition_index = i;
    struct offset_delete_request_topic topic = {TEXT("wide"), {partitions, WIDE_PARTITIONS}};
    (void)ask(KAFKA_API_OFFSET_DELETE, 0, &(struct offset_delete_request){GROUP, {&topic, 1}});
    expect_no_group();
}

Test(large_groups, the_offsets_of_a_deleted_topic_may_exceed_a_batch)
{
    commit_all();
    struct meta_record r = {.kind = META_TOPIC_DELETED};
    r.topic_deleted.id.bytes[0] = WIDE_ID;
    rig_apply(&rig, &r, 1);
    expect_no_group();
}

/* ---- A record that exceeds a batch ---- */

static void expect_refusal(enum kind kind, int32_t topic_count)
{
    expect_beats(kind, 2, 1, KAFKA_NONE);
    rig_run_ms(&rig, 200);
    expect_beats(kind, 2, 1, KAFKA_NONE);
    int32_t epoch = epochs[0];
    cr_assert_eq(beat(kind, 2, topic_count), KAFKA_UNKNOWN_SERVER_ERROR);
    cr_assert_eq(beat(kind, 1, topic_count), KAFKA_UNKNOWN_SERVER_ERROR);
    expect_beats(kind, 2, 1, KAFKA_NONE);
    cr_assert_eq(epochs[0], epoch, "the group has rebalanced");
    expect_beats(kind, 3, 1, KAFKA_NONE);
}

Test(large_groups, only_the_request_with_a_huge_subscription_fails)
{
    expect_refusal(CONSUMER, NAMES_MAX);
}

Test(large_groups, only_the_request_with_huge_tags_fails)
{
    set_limit("2000");
    expect_refusal(STREAMS, TOPICS);
}

Test(large_groups, only_the_request_for_too_many_share_partitions_fails)
{
    set_limit("1000");
    create_topic(name_bytes[1], 5, WIDE_PARTITIONS, META_NOBODY);
    expect_refusal(SHARE, 2);
}

Test(large_groups, only_the_member_with_a_huge_assignment_fails)
{
    set_limit("1000");
    struct slice wide = TEXT("wide");
    expect_beats(CONSUMER, 1, 1, KAFKA_NONE);
    cr_assert_eq(beat_with(CONSUMER, 3, (struct slice_array){&wide, 1}),
                 KAFKA_UNKNOWN_SERVER_ERROR);
    expect_beats(CONSUMER, 3, 1, KAFKA_NONE);
    expect_fault(KAFKA_MESSAGE_TOO_LARGE);

    set_limit(NULL);
    rig_run_ms(&rig, 2000);
    expect_fault(KAFKA_NONE);
    cr_assert_eq(beat_with(CONSUMER, 3, (struct slice_array){&wide, 1}), KAFKA_NONE);
}

/* ---- Classic members ---- */

static int16_t join_classic(int32_t topic_count)
{
    struct writer w = writer_with(2u << 20);
    write_i16(&w, 0);
    write_i32(&w, topic_count);
    for (int32_t i = 0; i < topic_count; i++) {
        write_i16(&w, (int16_t)names[i].size);
        write_slice(&w, names[i]);
    }
    write_i32(&w, -1);
    struct join_group_request_protocol protocol = {TEXT("range"), writer_slice(&w)};
    struct join_group_request q = {.group_id = GROUP,
                                   .session_timeout_ms = 60000,
                                   .rebalance_timeout_ms = 60000,
                                   .member_id = TEXT(""),
                                   .protocol_type = TEXT("consumer"),
                                   .protocols = {&protocol, 1}};
    const struct join_group_response *a = ask(KAFKA_API_JOIN_GROUP, 3, &q);
    writer_close(&w);
    return a->error_code;
}

Test(large_groups, a_huge_classic_member_is_refused)
{
    cr_assert_eq(join_classic(NAMES_MAX), KAFKA_UNKNOWN_SERVER_ERROR);
    cr_assert_null(listed());
}

Test(large_groups, an_upgrade_may_exceed_a_batch)
{
    set_limit("16000");
    cr_assert_eq(join_classic(TOPICS), KAFKA_NONE);
    expect_beats(CONSUMER, 1, TOPICS, KAFKA_NONE);
    reload();
    cr_assert_eq(describe()->members.count, 2);
}

Test(large_groups, a_group_that_exceeds_a_classic_record_is_not_downgraded)
{
    set_limit("20000");
    expect_beats(CONSUMER, 1, 1, KAFKA_NONE);
    for (int i = 0; i < 4; i++) cr_assert_eq(join_classic(TOPICS), KAFKA_NONE);
    epochs[0] = -1;
    expect_beats(CONSUMER, 1, 1, KAFKA_NONE);
    reload();
    cr_assert_eq(describe()->members.count, 4);
}

/* ---- The memory of requests ---- */

Test(large_groups, a_waiting_join_does_not_pause_the_member_that_it_waits_for)
{
    struct join_group_request_protocol protocol = {TEXT("range"), TEXT("metadata")};
    struct join_group_request q = {.group_id = GROUP,
                                   .session_timeout_ms = 6000,
                                   .rebalance_timeout_ms = 6000,
                                   .member_id = TEXT(""),
                                   .protocol_type = TEXT("other"),
                                   .protocols = {&protocol, 1}};
    const struct join_group_response *a = ask(KAFKA_API_JOIN_GROUP, 3, &q);
    cr_assert_eq(a->error_code, KAFKA_NONE);
    char id[128];
    snprintf(id, sizeof id, "%.*s", (int)a->member_id.size, (const char *)a->member_id.data);
    struct heartbeat_request beat = {
        .group_id = GROUP, .generation_id = a->generation_id, .member_id = TEXT(id)};

    rig.options.queued_request_max_bytes = 1;
    uint64_t first = rig_dial(&rig);
    (void)rig_send(&rig, KAFKA_API_JOIN_GROUP, 3, &q);
    rig_run_ms(&rig, 100);
    rig.client.conn = first;
    const struct heartbeat_response *b = ask(KAFKA_API_HEARTBEAT, 2, &beat);
    cr_assert_eq(b->error_code, KAFKA_REBALANCE_IN_PROGRESS);
    q.member_id = TEXT(id);
    a = ask(KAFKA_API_JOIN_GROUP, 3, &q);
    cr_assert_eq(a->error_code, KAFKA_NONE, "%s", kafka_error_name(a->error_code));
    cr_expect_eq(a->members.count, 2);
}

Test(large_groups, only_one_waiting_join_of_a_connection_is_not_counted)
{
    static uint8_t metadata[(1 << 20) - 5]; /* With the name, the most that a member may have. */
    struct join_group_request_protocol protocol = {TEXT("range"), {metadata, 20000}};
    struct join_group_request q = {.group_id = GROUP,
                                   .session_timeout_ms = 6000,
                                   .rebalance_timeout_ms = 6000,
                                   .member_id = TEXT(""),
                                   .protocol_type = TEXT("other"),
                                   .protocols = {&protocol, 1}};
    (void)ask(KAFKA_API_JOIN_GROUP, 3, &q); /* The others wait for this member. */

    (void)rig_dial(&rig);
    (void)rig_send(&rig, KAFKA_API_JOIN_GROUP, 3, &q);
    rig_run_ms(&rig, 100);
    cr_expect_eq(rig.shards[0]->frame_bytes, 0);
    (void)rig_send(&rig, KAFKA_API_JOIN_GROUP, 3, &q);
    rig_run_ms(&rig, 100);
    cr_expect_gt(rig.shards[0]->frame_bytes, 20000);

    set_limit("2000000"); /* Otherwise the join is refused at once. */
    protocol.metadata.size = sizeof metadata;
    (void)rig_dial(&rig);
    (void)rig_send(&rig, KAFKA_API_JOIN_GROUP, 3, &q);
    rig_run_ms(&rig, 1000);
    cr_expect_gt(rig.shards[0]->frame_bytes, sizeof metadata);
}

/* A consumer does not wait for the response to an asynchronous commit before it joins. */
Test(large_groups, a_waiting_join_is_not_counted_although_it_has_followed_a_pending_request)
{
    struct join_group_request_protocol protocol = {TEXT("range"), TEXT("metadata")};
    struct join_group_request q = {.group_id = GROUP,
                                   .session_timeout_ms = 6000,
                                   .rebalance_timeout_ms = 6000,
                                   .member_id = TEXT(""),
                                   .protocol_type = TEXT("other"),
                                   .protocols = {&protocol, 1}};
    (void)ask(KAFKA_API_JOIN_GROUP, 3, &q); /* The others wait for this member. */

    (void)rig_dial(&rig);
    struct rig_fetch pending = rig_fetch_of_all(5000, 1000);
    (void)rig_fetch(&rig, &pending);
    rig_run_ms(&rig, 100);
    cr_assert_gt(rig.shards[0]->frame_bytes, 0);
    (void)rig_send(&rig, KAFKA_API_JOIN_GROUP, 3, &q);
    rig_run_ms(&rig, 100);
    cr_expect_eq(rig.shards[0]->frame_bytes, 0);
}
