/* The broker follows each change of the topics, whether a decision or a snapshot has it. */
#include <criterion/criterion.h>

#include "broker/mirror/fetch/types.h"
#include "broker/share/state/coordinator.h"
#include "broker/state/state.h"
#include "proto/kafka/kafka_errors.h"
#include "proto/meta/topic_names.h"
#include "proto/msg/groups/consumer_group_heartbeat.h"
#include "proto/msg/groups/offset_commit.h"
#include "proto/msg/share/share_state.h"
#include "tests/sim/scenarios/broker_rig.h"

#define TEXT slice_of_text
#define MIRROR_ID ((struct uuid){{7}})

enum { OFFSETS_ID = 2, OLD_ID, NEW_ID, STATES_ID };

static struct rig rig;
static int32_t member_epoch;

static struct meta_record partition_of(uint8_t topic, int32_t number)
{
    struct meta_record r = {.kind = META_PARTITION};
    r.partition.topic_id.bytes[0] = topic;
    r.partition.partition = number;
    r.partition.leader = 1;
    r.partition.replicas = r.partition.isr = (struct id_set){.count = 1, .ids = {1}};
    return r;
}

static struct meta_record topic_of(uint8_t id, const char *name)
{
    return (struct meta_record){META_TOPIC, .topic = {{{id}}, TEXT(name)}};
}

static struct meta_record deletion_of(uint8_t id)
{
    return (struct meta_record){META_TOPIC_SOFT_DELETED, .topic_soft_deleted = {.id = {{id}}}};
}

static void create_topic(uint8_t id, const char *name)
{
    rig_apply(&rig, (struct meta_record[]){topic_of(id, name), partition_of(id, 0)}, 2);
}

static void set_feature(const char *name, int32_t level)
{
    rig_apply(&rig, &(struct meta_record){META_FEATURE, .feature = {TEXT(name), level}}, 1);
}

static void begin(void)
{
    rig_open_with_two_dirs(&rig, 1, 1);
    set_feature(META_FEATURE_METADATA, META_LEVEL_MIRROR);
    set_feature(META_FEATURE_GROUPS, META_GROUPS_LEVEL);
    create_topic(OFFSETS_ID, OFFSETS_TOPIC);
    create_topic(OLD_ID, "a");
    rig_run_ms(&rig, 200);
}

static void end(void)
{
    rig_close(&rig);
}

TestSuite(broker_topics, .init = begin, .fini = end);

/* The only member of a group subscribes to "a" and "b", and owns nothing. */
static void expect_assignment(uint8_t topic, int32_t partition_count)
{
    struct slice names[] = {TEXT("a"), TEXT("b")};
    struct consumer_group_heartbeat_request q = {.group_id = TEXT("g"),
                                                 .member_id = TEXT("m"),
                                                 .rebalance_timeout_ms = 60000,
                                                 .subscribed_topic_names = {names, 2}};
    const struct consumer_group_heartbeat_response *a = NULL;
    for (int i = 0; i < 2; i++) { /* The first response may only revoke. */
        q.member_epoch = member_epoch;
        uint32_t request = rig_send(&rig, KAFKA_API_CONSUMER_GROUP_HEARTBEAT, 1, &q);
        a = rig_answer(&rig, request, KAFKA_API_CONSUMER_GROUP_HEARTBEAT, 1);
        cr_assert_eq(a->error_code, KAFKA_NONE);
        member_epoch = a->member_epoch;
    }
    cr_assert_not_null(a->assignment);
    cr_assert_eq(a->assignment->topic_partitions.count, 1);
    const struct consumer_group_heartbeat_partitions *t = a->assignment->topic_partitions.items;
    cr_expect_eq(t->topic_id.bytes[0], topic);
    cr_expect_eq(t->partitions.count, partition_count);
}

Test(broker_topics, a_group_gets_a_restored_topic_that_replaces_one_of_the_same_size)
{
    rig_apply(&rig, (struct meta_record[]){deletion_of(OLD_ID)}, 1);
    create_topic(NEW_ID, "a");
    expect_assignment(NEW_ID, 1);
    struct meta_record restore = {META_TOPIC_RESTORED, .topic_restored = {.id = {{OLD_ID}}}};
    rig_apply(&rig, (struct meta_record[]){deletion_of(NEW_ID), restore}, 2);
    expect_assignment(OLD_ID, 1);
}

Test(broker_topics, a_group_gets_a_new_partition_while_another_topic_is_deleted)
{
    create_topic(NEW_ID, "other");
    expect_assignment(OLD_ID, 1);
    rig_apply(&rig, (struct meta_record[]){deletion_of(NEW_ID)}, 1);
    rig_apply(&rig, (struct meta_record[]){partition_of(OLD_ID, 1)}, 1);
    expect_assignment(OLD_ID, 2);
}

Test(broker_topics, a_group_gets_a_topic_that_a_snapshot_replaces)
{
    expect_assignment(OLD_ID, 1);
    struct meta_record all[] = {deletion_of(OLD_ID), topic_of(NEW_ID, "a"),
                                partition_of(NEW_ID, 0)};
    rig_apply_by_snapshot(&rig, all, 3);
    expect_assignment(NEW_ID, 1);
}

/* Only the ID of the term proves that the snapshot contains the broker's image. */
static void purge_by_snapshot(uint8_t id, bool has_proof)
{
    if (has_proof) rig_apply(&rig, &(struct meta_record){META_NOOP, .noop = {7, 1}}, 1);
    struct meta_record purge = {META_TOPIC_DELETED, .topic_deleted = {{{id}}}};
    rig_apply_by_snapshot(&rig, &purge, 1);
    rig_run_ms(&rig, 200);
}

/* An empty group is freed with its last offset. */
static bool has_offsets(void)
{
    const struct group_entry *e = group_coordinator_of(rig.shards[0]->groups.base.table)->entries;
    return e != NULL && e->offsets.topics != NULL;
}

static void commit_and_delete_topic(void)
{
    struct offset_commit_request_partition p = {.committed_offset = 1};
    struct offset_commit_request_topic t = {.name = TEXT("a"), .partitions = {&p, 1}};
    struct offset_commit_request q = {
        .group_id = TEXT("g"), .generation_id_or_member_epoch = -1, .topics = {&t, 1}};
    (void)rig_answer(&rig, rig_send(&rig, KAFKA_API_OFFSET_COMMIT, 8, &q), KAFKA_API_OFFSET_COMMIT,
                     8);
    rig_apply_by_snapshot(&rig, (struct meta_record[]){deletion_of(OLD_ID)}, 1);
    rig_run_ms(&rig, 200);
    cr_assert(has_offsets());
}

Test(broker_topics, a_snapshot_without_proof_deletes_no_offsets)
{
    commit_and_delete_topic();
    purge_by_snapshot(OLD_ID, false);
    cr_expect(has_offsets());
}

Test(broker_topics, offsets_go_with_a_topic_that_a_snapshot_lacks)
{
    commit_and_delete_topic();
    purge_by_snapshot(OLD_ID, true);
    cr_expect_not(has_offsets());
}

Test(broker_topics, so_do_share_states)
{
    set_feature(META_FEATURE_SHARE, 1);
    create_topic(STATES_ID, SHARE_STATE_TOPIC);
    rig_run_ms(&rig, 200);
    struct share_initialize_topic t = {{{OLD_ID}},
                                       {&(struct share_initialize_partition){0, 1, 0}, 1}};
    struct share_initialize_request q = {TEXT("g"), {&t, 1}};
    (void)rig_answer(&rig, rig_send(&rig, KAFKA_API_SHARE_INITIALIZE, 0, &q),
                     KAFKA_API_SHARE_INITIALIZE, 0);
    rig_apply_by_snapshot(&rig, (struct meta_record[]){deletion_of(OLD_ID)}, 1);
    rig_run_ms(&rig, 200);
    cr_assert_gt(share_states_bytes(rig.shards[0]->share_states), 0);

    purge_by_snapshot(OLD_ID, true);
    cr_expect_eq(share_states_bytes(rig.shards[0]->share_states), 0);
}

/* As after a start, the broker has never opened the replica of the deleted topic. */
static void expect_no_empty_replica(void (*apply)(struct rig *, struct meta_record *, uint32_t))
{
    struct meta_record past[] = {topic_of(NEW_ID, "b"), partition_of(NEW_ID, 0),
                                 deletion_of(NEW_ID)};
    rig_apply_by_snapshot(&rig, past, 3);
    rig.shards[0]->host.dirs[1].is_offline = true;
    struct meta_record all[] = {{META_TOPIC_RESTORED, .topic_restored = {.id = {{NEW_ID}}}},
                                partition_of(NEW_ID, 0),
                                topic_of(STATES_ID, "new"),
                                partition_of(STATES_ID, 0)};
    all[1].partition.leader_epoch = all[1].partition.partition_epoch = 1;
    apply(&rig, all, 4);
    cr_expect_eq(shard_partition(rig.shards[0], (struct uuid){{NEW_ID}}, 0)->dir, DIR_NONE);
    cr_expect_eq(shard_partition(rig.shards[0], (struct uuid){{STATES_ID}}, 0)->dir, 0);
}

Test(broker_topics, a_restored_replica_may_be_in_an_offline_directory)
{
    expect_no_empty_replica(rig_apply);
}

Test(broker_topics, also_if_a_snapshot_restores_it)
{
    expect_no_empty_replica(rig_apply_by_snapshot);
}

static struct meta_record setting_of(const char *key, const char *value)
{
    return (struct meta_record){META_MIRROR_SETTING,
                                .mirror_setting = {MIRROR_ID, TEXT(key), TEXT(value)}};
}

Test(broker_topics, a_mirror_pauses_when_a_snapshot_says_so)
{
    struct meta_record all[] = {
        {META_MIRROR, .mirror = {MIRROR_ID, TEXT("old"), TEXT("source"), false}},
        setting_of("bootstrap.servers", "source:9092"),
        {META_MIRROR_TOPIC, .mirror_topic = {.topic_id = {{OLD_ID}},
                                             .mirror_id = MIRROR_ID,
                                             .source_cluster_id = TEXT("source"),
                                             .message = TEXT(""),
                                             .state = MIRROR_COPYING}},
        partition_of(OLD_ID, 0)};
    all[3].partition.leader_epoch = MIRROR_EPOCH_GAP;
    all[3].partition.partition_epoch = 1;
    rig_apply(&rig, all, 4);
    rig_run_ms(&rig, 200);
    const struct partition *p = shard_partition(rig.shards[0], (struct uuid){{OLD_ID}}, 0);
    cr_assert_not_null(p->mirror.fetch->topic->mirror->source);

    rig_apply_by_snapshot(&rig, (struct meta_record[]){setting_of("mirror.paused", "true")}, 1);
    cr_expect_null(p->mirror.fetch->topic->mirror->source);
}
