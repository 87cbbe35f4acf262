/* Elections while a leader downloads the copy of a compacted log. */
#include <criterion/criterion.h>

#include "broker/partition/steps/tier.h"
#include "proto/msg/cluster/elect_leaders.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define COMPACT "cleanup.policy=compact min.compaction.lag.ms=10000000"
#define LIMIT_MS 120000
#define AWAIT(condition)                                     \
    for (uint32_t ms = 0; !(condition); ms += 10) {          \
        cr_assert_lt(ms, LIMIT_MS, "never: %s", #condition); \
        cluster_rig_run_ms(r, 10);                           \
    }

static struct cluster_rig rig, *const r = &rig;
static struct sim_s3 *const s3 = &rig.cluster.s3;

static void close_rig(void)
{
    cluster_rig_close(r);
}

TestSuite(downloads, .fini = close_rig);

static struct partition *first(void)
{
    return cluster_rig_partition(r, 0);
}

static const struct meta_tier *tier(void)
{
    return upload_rig_tier(r, 0);
}

static uint32_t count_saved(void)
{
    return upload_rig_entries(r, 0, UPLOAD_ANY_REASON).object_count;
}

static void open_with(uint32_t broker_count, const char *settings)
{
    struct cluster_options o = upload_rig_options(broker_count);
    upload_rig_open(r, &o, 1);
    upload_rig_set(r, settings);
}

static bool has_leader(void)
{
    for (r->leader = 0; r->leader < r->cluster.options.broker_count; r->leader++) {
        if (sim_node_state(r->cluster.brokers[r->leader].node) != SIM_RUNNING) continue;
        struct shard *s = cluster_rig_owner(r, 0);
        const struct partition *p = s != NULL ? shard_partition(s, r->topic_id, 0) : NULL;
        if (p != NULL && partition_leads(p) && p->state == PARTITION_READY) return true;
    }
    return false;
}

static void start_broker(uint32_t index)
{
    cluster_start(&r->cluster.brokers[index]);
    r->client.conns[index].retry_ms = 0; /* The client has no turns, so its clock stands still. */
}

static void reboot(struct sim_node *node)
{
    sim_node_kill(node);
    struct fs *fs = sim_node_fs(node);
    cr_assert_eq(fs->ops->sync_all(fs, CLUSTER_LOG_DIR), 0);
    sim_node_power_fail(node);
}

static void wipe(struct sim_node *node)
{
    sim_node_kill(node);
    sim_disk_wipe(node);
}

static void elect_uncleanly(void)
{
    struct elect_leaders_request q = {
        .election_type = 1, .topic_partitions.count = -1, .timeout_ms = 30000};
    cluster_rig_send(r, KAFKA_API_ELECT_LEADERS, &q);
    cr_assert_eq(cluster_rig_await(r), KAFKA_NONE);
    AWAIT(has_leader());
}

static void elect_instead(uint32_t index, void (*fault)(struct sim_node *node))
{
    fault(r->cluster.brokers[r->leader].node);
    cluster_rig_run_ms(r, 3000);
    start_broker(index);
    cluster_rig_run_ms(r, 3000);
    if (has_leader()) return;

    r->leader = index;
    elect_uncleanly();
}

/* Broker 0 has 10 records of the copy, and then `tail_count` others. The copy has 35. Broker 1 has
 * lost its disk and begun to download it, when broker 0 replaces it. */
static void elect_old_log_during_download(int tail_count)
{
    open_with(2, COMPACT " min.insync.replicas=1 remote.upload.interval.ms=200");
    for (int key = 0; key < 10; key++) upload_rig_put(r, 0, key, false);
    AWAIT(first()->tier.committed != NULL && tier()->end == 10);
    s3->outage = OUTAGE_DENIES;
    sim_node_kill(r->cluster.brokers[1].node);
    AWAIT(first()->replica.isr.count == 1);
    for (int key = 0; key < tail_count; key++) upload_rig_put(r, 0, key, false);
    elect_instead(1, sim_node_kill);
    s3->outage = OUTAGE_NONE;
    AWAIT(tier()->check_epoch == 0 && partition_access(first()) == TIER_ACCESS_ALL);
    for (int key = 10; key < 35; key++) upload_rig_put(r, 0, key, false);
    AWAIT(tier()->end == 35);

    s3->outage = OUTAGE_DENIES;
    elect_instead(1, wipe);
    AWAIT(tier()->needs_download);
    elect_instead(0, sim_node_kill);
    cr_assert_eq(journal_assigned(first()->journal), 10 + tail_count);
    s3->outage = OUTAGE_NONE;
    cluster_rig_run_ms(r, LIMIT_MS);
    cr_assert(!partition_needs_download(first()) && partition_access(first()) == TIER_ACCESS_ALL);
}

static void expect_saved_copy(int64_t log_end)
{
    struct bucket_entries entries = upload_rig_entries(r, 0, KEPT_REPLACED);
    cr_expect(entries.last_copy_count == 1 && entries.end == 35);
    cr_expect(journal_assigned(first()->journal) == log_end && tier()->end == log_end);
}

Test(downloads, a_download_does_not_continue_a_log_of_another_history)
{
    elect_old_log_during_download(5);
    expect_saved_copy(15);
}

Test(downloads, a_longer_log_of_another_history_does_not_count_as_downloaded)
{
    elect_old_log_during_download(30);
    expect_saved_copy(40);
}

Test(downloads, a_download_continues_an_old_log_that_is_a_prefix_of_the_copy)
{
    elect_old_log_during_download(0);
    cr_expect(journal_assigned(first()->journal) == 35 && count_saved() == 0);
}

static void restart_broker(void (*fault)(struct sim_node *node))
{
    fault(r->cluster.brokers[0].node);
    cluster_rig_run_ms(r, 3000);
    start_broker(0);
    AWAIT(has_leader());
}

Test(downloads, a_download_continues_after_a_power_failure)
{
    open_with(1, COMPACT " remote.upload.interval.ms=200");
    for (int key = 0; key < 35; key++) upload_rig_put(r, 0, key, false);
    AWAIT(first()->tier.committed != NULL && tier()->end == 35);
    restart_broker(wipe);
    for (uint32_t ms = 0; journal_written(first()->journal) == 0; ms++) {
        cr_assert_lt(ms, LIMIT_MS);
        cluster_rig_run_ms(r, 1);
    }
    cr_assert_lt(journal_assigned(first()->journal), 35);
    restart_broker(reboot);
    cr_assert_gt(journal_assigned(first()->journal), 0);
    cluster_rig_run_ms(r, LIMIT_MS);
    cr_expect(journal_assigned(first()->journal) == 35 && count_saved() == 0);
}
