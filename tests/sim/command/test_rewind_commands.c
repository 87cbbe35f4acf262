/* Empty logs that end above the cut of a rewind, the election of one that has missed it, and a
 * divergence that only a manifest shows. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "broker/partition/steps/tier.h"
#include "broker/partition/storage/executor.h"
#include "broker/partition/write/produce.h"
#include "controller/quorum/quorum.h"
#include "proto/kafka/kafka_errors.h"
#include "tests/sim/command/command.h"
#include "tests/sim/scenarios/uploads/upload_rig.h"

#define CUT 5
#define OLD_END 10
#define NEW_END 15

static struct cluster_rig rig;
static struct cluster source, *const own = &rig.cluster;

#define WAIT(condition)                                               \
    for (uint32_t waited_ms = 0; !(condition); waited_ms += 20) {     \
        cr_assert_lt(waited_ms, 100000, "timed out: %s", #condition); \
        cluster_rig_run_ms(&rig, 20);                                 \
    }

static void run(struct cluster *c, const char *line)
{
    struct command_result r = command_run(c, "%s", line);
    cr_assert_eq(r.status, 0, "%s: %d\n%s%s", line, r.status, r.out, r.err);
}

static const struct meta_image *image(const struct cluster *c)
{
    return controller_image(cluster_active(c));
}

static const struct meta_topic *topic(const struct cluster *c)
{
    return meta_topic_by_name(image(c), slice_of_text("data"));
}

static struct partition *replica(const struct cluster *c, int32_t id)
{
    return (struct partition *)(uintptr_t)cluster_replica(&c->brokers[id - 1], topic(c)->id, 0);
}

static bool has_log(int32_t id, int64_t start, int64_t end)
{
    const struct partition *p = replica(own, id);
    return p != NULL && partition_log_start(p) == start && p->replica.high_watermark == end;
}

static void kill_broker(int32_t id)
{
    sim_node_kill(own->brokers[id - 1].node);
    WAIT(meta_broker_find(image(own), id)->fenced);
}

static void start_broker(int32_t id)
{
    cluster_start(&own->brokers[id - 1]);
    WAIT(!meta_broker_find(image(own), id)->fenced);
    cluster_rig_run_ms(&rig, 1000);
}

static void write_at_source(void)
{
    struct partition *p = replica(&source, 1);
    struct record_spec record = {.timestamp_ms = env_wall_ms(p->host->env)};
    struct batch_spec spec = batch_spec_of(&record, 1);
    struct writer bytes = writer_with(1000);
    kafka_batch_build(&spec, &bytes);
    struct buf *batch = buf_of(writer_slice(&bytes));
    int64_t end;
    cr_assert_eq(partition_append_internal(p, batch, &end), KAFKA_NONE);
    buf_unref(batch);
    writer_close(&bytes);
}

/* It then names no history, like Kafka. No request can lower the level. */
static void lower_level_of_source(void)
{
    struct controller *c = source.controllers[0].controller;
    struct decision d = decision_begin(c, 4096);
    struct meta_record *record = decision_add(&d, META_FEATURE);
    record->feature.name = slice_of_text(META_FEATURE_METADATA);
    record->feature.level = META_LEVEL_HISTORY - 1;
    uint64_t index;
    decision_cause(&d, "a test");
    cr_assert_eq(quorum_propose(c, &d, &index), 0);
    decision_close(&d);
    sim_node_wake(source.controllers[0].node);
}

/* After a failover, the old side has its own records from CUT on. */
static void open_promoted(uint32_t broker_count, bool has_ids)
{
    struct cluster_options o = upload_rig_options(broker_count), other = cluster_rig_options(1, 1);
    o.world.verbose = getenv("VERBOSE") != NULL;
    upload_rig_open(&rig, &o, 1);
    upload_rig_fill(&rig, 0, CUT);
    (void)snprintf(other.prefix, sizeof other.prefix, "b.");
    cluster_open_in(&source, &other, own->sim);
    cluster_start_all(&source);
    run(&source, "health --wait 30");
    if (!has_ids) lower_level_of_source();
    run(&source, "mirror create m --from broker-1:9092 --set mirror.replication.factor=1 --wait");
    run(&source, "mirror promote m");
    upload_rig_fill(&rig, 0, OLD_END - CUT);
}

/* So has the new side. */
static void open_with(bool has_ids)
{
    open_promoted(2, has_ids);
    for (int i = CUT; i < NEW_END; i++) write_at_source();
}

static void open_diverged(void)
{
    open_with(true);
}

static void open_without_ids(void)
{
    open_with(false);
}

static void close_all(void)
{
    cluster_rig_close(&rig);
    cluster_close(&source);
}

TestSuite(rewind_commands, .init = open_diverged, .fini = close_all);
TestSuite(rewind_without_ids, .init = open_without_ids, .fini = close_all);

/* A log that begins again at the leader's start has no epoch that the source could refuse. */
static void replace_disk(void)
{
    kill_broker(2);
    sim_disk_wipe(own->brokers[1].node);
    start_broker(2);
    WAIT(topic(own)->partitions[0].isr.count == 2);
}

static void reverse(void)
{
    run(own, "mirror create back --from b.broker-1:9092 --set mirror.replication.factor=2 "
             "--reverse --yes --accept-missing");
    WAIT(replica(own, 1) != NULL && replica(own, 1)->replica.high_watermark == NEW_END);
}

static void miss_rewind(void)
{
    cluster_rig_run_ms(&rig, 10000);
    cr_assert(has_log(2, OLD_END, OLD_END));
    kill_broker(2);
    reverse();
    cr_assert_leq(partition_log_start(replica(own, 1)), CUT);
}

static void elect_broker_2(void)
{
    kill_broker(1);
    start_broker(2);
    run(own, "partitions recover data-0 --yes");
    cluster_rig_run_ms(&rig, 20000);
}

static void expect_stop_and_rewind(void)
{
    miss_rewind();
    elect_broker_2();
    const struct partition *p = replica(own, 2);
    cr_assert_eq(topic(own)->mirror->stop, MIRROR_STOP_TRUNCATED,
                 "it has the offsets %ld to %ld, and its link ends at %ld",
                 (long)partition_log_start(p), (long)p->replica.high_watermark,
                 (long)p->mirror.copied.end);
    run(own, "mirror resume back data --rewind --yes");
    WAIT(replica(own, 2) != NULL && replica(own, 2)->replica.high_watermark == NEW_END);
    cr_expect_leq(partition_log_start(replica(own, 2)), CUT);
}

Test(rewind_commands, a_log_that_is_trimmed_up_to_its_end_does_not_skip_the_records_of_the_source)
{
    run(own, "topics trim data-0 --before-offset 10");
    expect_stop_and_rewind();
}

Test(rewind_commands, nor_does_one_without_an_epoch)
{
    run(own, "topics trim data-0 --before-offset 10");
    replace_disk();
    expect_stop_and_rewind();
}

Test(rewind_commands, nor_does_one_that_retention_has_emptied)
{
    executor_raise_start(replica(own, 1), OLD_END, PROOF_REQUESTED);
    replace_disk();
    expect_stop_and_rewind();
}

Test(rewind_without_ids, an_empty_log_without_an_epoch_does_not_skip_the_records_of_the_source)
{
    run(own, "topics trim data-0 --before-offset 10");
    replace_disk();
    expect_stop_and_rewind();
}

Test(rewind_without_ids, nor_does_it_after_a_resume_without_a_rewind)
{
    executor_raise_start(replica(own, 1), OLD_END, PROOF_REQUESTED);
    replace_disk();
    miss_rewind();
    elect_broker_2();
    (void)command_run(own, "mirror resume back data");
    cluster_rig_run_ms(&rig, 20000);
    cr_expect(topic(own)->mirror->stop == MIRROR_STOP_TRUNCATED && has_log(2, OLD_END, OLD_END));
}

static void expect_copy_after_trims(void)
{
    run(own, "topics trim data-0 --before-offset 10");
    replace_disk();
    miss_rewind();
    run(&source, "topics trim data-0 --before-offset 12");
    cluster_rig_run_ms(&rig, 10000);
    run(own, "topics trim data-0 --before-offset 12");
    elect_broker_2();
    cr_expect(topic(own)->mirror->state == MIRROR_COPYING && has_log(2, 12, NEW_END));
}

Test(rewind_commands, it_continues_if_those_records_are_trimmed_too)
{
    expect_copy_after_trims();
}

Test(rewind_without_ids, it_continues_if_those_records_are_trimmed_too)
{
    expect_copy_after_trims();
    cr_expect_eq(topic(own)->mirror->logs[0].copied.id, 0);
}

/* The link reaches that start, which cannot decrease. */
static void expect_copy_from_start_of_objects(const char *settings)
{
    upload_rig_set(&rig, settings);
    cluster_rig_run_ms(&rig, 10000);
    run(own, "topics trim data-0 --before-offset 10");
    cluster_rig_run_ms(&rig, 10000);
    const struct meta_tier *t = topic(own)->partitions[0].tier;
    cr_assert(t != NULL && t->start == OLD_END);
    reverse();
    cr_expect(topic(own)->mirror->state == MIRROR_COPYING && has_log(1, OLD_END, NEW_END));
}

Test(rewind_commands, an_empty_log_continues_after_a_cut_below_the_start_of_the_objects)
{
    expect_copy_from_start_of_objects("remote.upload.interval.ms=200 remote.storage.enable=true");
}

Test(rewind_commands, so_it_does_below_the_start_of_a_copy)
{
    run(&source, "configs set topic data cleanup.policy=compact,delete");
    expect_copy_from_start_of_objects(
        "remote.upload.interval.ms=200 cleanup.policy=compact,delete");
}

/* The source has written nothing, so broker 2 seems to continue the log of broker 3. */
Test(rewind_plan, it_names_the_log_that_the_controller_elects, .fini = close_all)
{
    open_promoted(3, true);
    kill_broker(2);
    run(own, "mirror create back --from b.broker-1:9092 --reverse --yes --accept-missing");
    WAIT(topic(own)->mirror->state == MIRROR_COPYING);
    cluster_rig_run_ms(&rig, 10000);
    cr_assert(has_log(3, 0, CUT));
    kill_broker(3);
    kill_broker(1);
    start_broker(2);
    start_broker(3);

    json_t *rows = command_json(command_run(own, "partitions recover data-0 --json"));
    json_int_t planned = json_integer_value(json_object_get(json_array_get(rows, 0), "would_lead"));
    run(own, "partitions recover data-0 --yes");
    cr_expect_eq(topic(own)->partitions[0].leader, 3);
    cr_expect_eq(planned, 3);
}

/* This cluster is promoted at 10, and writes 45 records. Only its manifest shows the first. */
static void open_with_tail_in_bucket(void)
{
    open_promoted(1, true);
    for (int i = CUT; i < 10; i++) write_at_source();
    run(own, "mirror create back --from b.broker-1:9092 --set mirror.replication.factor=1 "
             "--reverse --yes --accept-missing --wait");
    run(own, "mirror promote back data");
    upload_rig_fill(&rig, 0, 45);
    run(own, "configs set topic data remote.storage.enable=true remote.upload.interval.ms=200 "
             "local.retention.bytes=1");
    WAIT(journal_start(replica(own, 1)->journal) > 20);
}

Test(rewind_chain, the_next_mirror_cuts_no_more_than_its_plan, .init = open_with_tail_in_bucket)
{
    static struct cluster last;
    struct cluster_options o = cluster_rig_options(1, 1);
    (void)snprintf(o.prefix, sizeof o.prefix, "c.");
    cluster_open_in(&last, &o, own->sim);
    cluster_start_all(&last);
    run(&last, "health --wait 30");
    run(&last, "mirror create next --from broker-1:9092 --set mirror.replication.factor=1 --wait");
    for (int i = 0; i < 50; i++) write_at_source();
    run(own, "mirror resume back data --rewind --yes");
    WAIT(topic(&last)->mirror->state == MIRROR_STOPPED && has_log(1, 0, 60));
    WAIT(journal_start(replica(own, 1)->journal) >= 10);

    struct command_result r = command_run(&last, "mirror resume next data --rewind --yes");
    cr_expect(strstr(r.out, "lacks 45 records from offset 10 on"), "%s%s", r.out, r.err);
    WAIT(topic(&last)->mirror->state == MIRROR_COPYING);
    cr_expect_eq(topic(&last)->mirror->cut_offsets[0], 10);
    run(&last, "mirror verify next");
    close_all();
    cluster_close(&last);
}

/* The broker cannot read that manifest. */
static void open_with_unread_manifest(void)
{
    open_with_tail_in_bucket();
    own->s3.outage = OUTAGE_DENIES;
    kill_broker(1);
    start_broker(1);
}

TestSuite(unread_manifest, .init = open_with_unread_manifest, .fini = close_all);

/* The command fails until the bucket is back. Returns its result then. */
static struct command_result run_through_outage(const char *line)
{
    struct command_result r = command_run(own, "%s", line);
    cr_assert_eq(r.status, 1, "%s%s", r.out, r.err);
    cr_assert(strstr(r.out, "cannot be read") || strstr(r.err, "cannot be read"), "%s%s", r.out,
              r.err);
    own->s3.outage = OUTAGE_NONE;
    cluster_rig_run_ms(&rig, 10000);
    return command_run(own, "%s", line);
}

Test(unread_manifest, the_plan_of_a_rewind_does_not_overlook_the_new_records)
{
    for (int i = 0; i < 50; i++) write_at_source();
    struct command_result r = run_through_outage("mirror resume back data --rewind");
    cr_expect(strstr(r.out, "lacks 45 records from offset 10 on"), "%s%s", r.out, r.err);
    cr_expect_eq(topic(own)->mirror->state, MIRROR_PROMOTED);
}

Test(unread_manifest, a_reset_to_the_promotion_skips_no_record)
{
    struct command_result r = run_through_outage("groups reset g data --to-promotion --export");
    cr_expect_str_eq(r.out, "data,0,10\n");
}

static struct command_result run_with_slow_bucket(const char *line)
{
    own->s3.outage = OUTAGE_NONE;
    own->s3.faults.slow_ppm = 1000000;
    kill_broker(1);
    start_broker(1);
    return command_run(own, "%s", line);
}

Test(unread_manifest, the_plan_waits_for_a_slow_bucket)
{
    for (int i = 0; i < 50; i++) write_at_source();
    struct command_result r = run_with_slow_bucket("mirror resume back data --rewind");
    cr_expect(strstr(r.out, "lacks 45 records from offset 10 on"), "%s%s", r.out, r.err);
}

Test(unread_manifest, verify_does_not_take_new_records_for_copies)
{
    struct command_result r = run_with_slow_bucket("mirror verify back");
    cr_expect_eq(r.status, 0, "%s%s", r.out, r.err);
}
