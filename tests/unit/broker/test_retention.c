/* Which local segments a replica of a tiered partition removes, and when a new leader resets. */
#include <criterion/criterion.h>

#include "broker/partition/partition.h"
#include "broker/partition/read/replica_start.h"
#include "broker/partition/steps/stable.h"
#include "broker/partition/steps/tier.h"
#include "broker/partition/steps/waiters.h"
#include "broker/partition/storage/retention.h"
#include "tests/unit/journal/journal_rig.h"

#define EPOCH 2
#define END 30 /* Ten segments of three records. */

static struct rig *const r = &suite_rig;
static struct broker_options options;
static struct meta_image image;
static struct partition_host host;
static struct partition p;
static struct meta_tier tier;

static void begin(void)
{
    rig_begin();
    r->options.segment_bytes = 100;
    partition_observer_options(&p.producers, &r->options);
    rig_open(r);
    rig_fill(r, END / 3, EPOCH, 50);
    broker_options_default(&options);
    options.id = 1;
    options.shard_count = 1;
    partition_host_init(&host, &r->env, &options, &image);
    tier = (struct meta_tier){.end = 14, .end_epoch = EPOCH};
    p = (struct partition){.host = &host, .state = PARTITION_READY, .journal = r->j};
    waiters_init(&p);
    p.fetcher = PARTITION_FETCHER_INIT;
    p.tier.committed = &tier;
    p.config.flush_messages = INT64_MAX;
    p.config.tier = (struct tier_config){
        .is_enabled = true, .local_retention_ms = -1, .local_retention_bytes = -1};
    replica_init(&p.replica, &(struct replica_options){.self = options.id}, 0, END, END);
}

TestSuite(retention, .init = begin, .fini = rig_end);

static int64_t local_start(void)
{
    retention_apply(&p);
    while (rig_run_one(r)) {
        if ((rig_events(r) & JOURNAL_EVENT_SNAPSHOT) != 0) replica_start_on_snapshot(&p);
    }
    return journal_start(r->j);
}

Test(retention, local_retention_stops_at_the_tier_end_and_at_the_high_watermark)
{
    cr_assert_eq(local_start(), 0);
    p.config.tier.local_retention_bytes = 1;
    p.replica.high_watermark = 7;
    cr_assert_eq(local_start(), 6);
    p.replica.high_watermark = END;
    cr_assert_eq(local_start(), 12);
    cr_assert_eq(partition_log_start(&p), 0);
}

Test(retention, a_full_disk_removes_the_closed_segments_that_are_in_the_bucket)
{
    host.dirs[0].is_full = true;
    cr_assert_eq(local_start(), 12);
    tier.end = END;
    cr_assert_eq(local_start(), END - 3);
}

Test(retention, a_copy_or_a_log_that_contradicts_the_bucket_keeps_its_segments)
{
    p.config.tier.local_retention_bytes = 1;
    host.dirs[0].is_full = true;
    tier.is_copy = true;
    cr_assert_eq(local_start(), 0);
    tier.is_copy = false;
    tier.end_epoch = EPOCH + 1;
    cr_assert_eq(local_start(), 0);
}

Test(retention, a_follower_applies_the_log_start_offset_up_to_its_high_watermark)
{
    static struct meta_partition state = {.leader_epoch = EPOCH};
    static struct meta_topic topic = {.partition_count = 1, .partitions = &state};
    HASH_ADD(by_id, image.topics_by_id, id, sizeof topic.id, &topic);
    tier.start = 10;
    tier.start_epoch = EPOCH;
    p.replica.high_watermark = 4;
    cr_assert_eq(local_start(), 4);
    p.replica.high_watermark = END;
    cr_assert_eq(local_start(), 10);
}

Test(retention, only_a_new_leader_that_disagrees_with_the_bucket_resets_its_log)
{
    struct meta_partition state = {.leader = options.id, .leader_epoch = EPOCH + 2};
    cr_assert_not(retention_maybe_reset_leader(&p, &state));
    tier.end_epoch = EPOCH + 1;
    tier.is_copy = true;
    cr_assert_not(retention_maybe_reset_leader(&p, &state));
    tier.is_copy = false;
    state.leader = options.id + 1;
    cr_assert_not(retention_maybe_reset_leader(&p, &state));

    state.leader = options.id;
    p.mover.is_swapping = true;
    cr_assert(retention_maybe_reset_leader(&p, &state));
    cr_assert_eq(journal_assigned(r->j), END);
    p.mover.is_swapping = false;
    cr_assert(retention_maybe_reset_leader(&p, &state));
    rig_run_all(r);
    cr_assert_eq(journal_assigned(r->j), tier.end);
    cr_assert_eq(partition_last_epoch(&p), EPOCH + 1);
}
