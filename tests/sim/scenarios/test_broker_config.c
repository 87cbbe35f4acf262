/* When a partition reads its configuration (broker/partition/storage/config.h). */
#include <criterion/criterion.h>

#include "broker/state/state.h"
#include "proto/config/topic_configs.h"
#include "tests/sim/scenarios/broker_rig.h"

static struct partition_config *config_of(struct rig *r, int32_t number)
{
    return &shard_partition(r->shards[rig_owner(r, number) - 1], r->topic_id, number)->config;
}

static void expect_retention(struct rig *r, int64_t ms)
{
    for (int32_t i = 0; i < RIG_PARTITIONS; i++) cr_expect_eq(config_of(r, i)->retention_ms, ms);
}

Test(broker_config, all_partitions_follow_the_topic_and_the_cluster_default)
{
    struct rig r;
    rig_open(&r, 2, 1);
    rig_configure(&r, CONFIG_RESOURCE_BROKER, "", "log.retention.ms", "50000");
    expect_retention(&r, 50000);
    rig_configure(&r, CONFIG_RESOURCE_TOPIC, "t", "retention.ms", "60000");
    expect_retention(&r, 60000);
    rig_configure(&r, CONFIG_RESOURCE_TOPIC, "t", "retention.ms", NULL);
    expect_retention(&r, 50000);
    rig_close(&r);
}

Test(broker_config, only_the_listed_replicas_are_throttled)
{
    struct rig r;
    rig_open(&r, 2, 1);
    cr_assert_eq(r.options.id, 1);
    struct meta_record records[] = {
        rig_config_record(CONFIG_RESOURCE_TOPIC, "t", "leader.replication.throttled.replicas",
                          "2:1,3:2,7:1,8:1,2147483647:1"),
        rig_config_record(CONFIG_RESOURCE_TOPIC, "t", "follower.replication.throttled.replicas",
                          "*"),
    };
    rig_apply(&r, records, 2);
    for (int32_t i = 0; i < RIG_PARTITIONS; i++) {
        cr_expect_eq(config_of(&r, i)->throttles_leading, i == 2 || i == 7, "%d", i);
        cr_expect(config_of(&r, i)->throttles_following);
    }
    rig_close(&r);
}

Test(broker_config, a_new_state_of_the_partition_does_not_read_it_again)
{
    struct rig r;
    rig_open(&r, 1, 1);
    const struct partition *p = shard_partition(r.shards[0], r.topic_id, 0);
    int32_t epoch = p->replica.partition_epoch;
    config_of(&r, 0)->retention_ms = 12345;
    struct meta_record record = {.kind = META_PARTITION};
    record.partition.topic_id = r.topic_id;
    record.partition.partition_epoch = epoch + 1;
    record.partition.leader_epoch = p->replica.leader_epoch + 1;
    record.partition.leader = r.options.id;
    record.partition.replicas = record.partition.isr = p->replica.isr;
    rig_apply(&r, &record, 1);
    cr_assert_gt(p->replica.partition_epoch, epoch);
    cr_expect_eq(p->config.retention_ms, 12345);
    rig_close(&r);
}

/* A new min.insync.replicas changes all partitions with an ELR in one decision. */
Test(broker_config, a_decision_may_be_larger_than_the_scratch_memory_of_a_shard)
{
    const uint32_t count = 30000;
    struct rig r;
    rig_open(&r, 1, 1);
    struct meta_record *records = calloc(count, sizeof *records);
    for (uint32_t i = 0; i < count; i++) {
        records[i].kind = META_PARTITION;
        records[i].partition.topic_id = r.topic_id;
        records[i].partition.partition = RIG_PARTITIONS + (int32_t)i;
        records[i].partition.leader = META_NOBODY;
        records[i].partition.replicas = (struct id_set){.count = 1, .ids = {2}};
    }
    cr_assert_gt(count * sizeof *records, r.shards[0]->scratch.size / 2);
    rig_apply(&r, records, count);
    cr_expect_eq(r.shards[0]->image.partition_count, RIG_PARTITIONS + count);
    free(records);
    rig_close(&r);
}
