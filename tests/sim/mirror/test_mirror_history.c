/* Tests which gaps [prefix] accepts in a log that a reversal has kept. The metadata no longer say
 * that it keeps its records. Also tests what a rewind leaves of the committed log. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/mirror/mirror_history.h"
#include "tests/sim/mirror/rewinds.h"

static struct cluster cluster;
static struct history source_history, own_history;
static struct oracles source, own;
static struct mirror_counts counts;
static struct mirror_history mirror = {.own = &own, .source = &source, .counts = &counts};
static struct writer batches[3];

static struct record_batch_header header_of(uint32_t offset)
{
    struct record_batch_header header;
    cr_assert_eq(kafka_batch_peek(writer_slice(&batches[offset]), &header), BATCH_OK);
    return header;
}

static void commit_copy(uint32_t offset)
{
    struct record_batch_header header = header_of(offset);
    mirror_history_batch(&mirror, 0, writer_slice(&batches[offset]), &header, "broker-1");
}

static void open_history(struct oracles *o, struct history *h, struct history *peer)
{
    history_init(h, &cluster);
    h->peer = peer;
    h->record_count = 3;
    h->records = calloc(h->record_count, sizeof h->records[0]);
    o->cluster = &cluster;
    o->history = o->txns.history = h;
    cr_assert_eq(history_part(h, (struct uuid){0}, "t0", 0), 0);
}

/* The source has offsets 0 to 2, and the copy has offset 0. */
static void open_world(void)
{
    cluster.options.world = sim_options_default(1);
    cluster.sim = sim_open(&cluster.options.world);
    open_history(&source, &source_history, &own_history);
    open_history(&own, &own_history, &source_history);
    for (uint32_t offset = 0; offset < 3; offset++) {
        struct batch_spec spec = {.base_offset = offset, .producer_id = -1, .record_count = 1};
        batches[offset] = history_build(&source_history, spec, offset, 0);
        struct record_batch_header header = header_of(offset);
        struct committed_batch b = history_batch_of(writer_slice(&batches[offset]), &header);
        b.first_id = offset;
        history_append(&source_history, 0, b);
    }
    own_history.parts[0].copy.is_mirrored = true;
    commit_copy(0);
    cr_assert_null(sim_violated(cluster.sim));
}

static void close_world(void)
{
    for (uint32_t offset = 0; offset < 3; offset++) writer_close(&batches[offset]);
    txn_history_close(&own.txns);
    txn_history_close(&source.txns);
    history_free(&own_history);
    history_free(&source_history);
    sim_close(cluster.sim);
}

TestSuite(mirror_history, .init = open_world, .fini = close_world);

/* Commits offset 2. Returns the violation, or "". */
static const char *pass_gap(int64_t source_start, int64_t retained_end)
{
    source_history.parts[0].delete_before = source_start;
    own_history.parts[0].copy.retained_end = retained_end;
    commit_copy(2);
    return sim_violated(cluster.sim) != NULL ? sim_violated(cluster.sim) : "";
}

Test(mirror_history, a_gap_may_be_committed_after_the_log_has_stopped_keeping_its_records)
{
    cr_expect_str_empty(pass_gap(2, 3));
    cr_expect_eq(own_history.parts[0].committed_end, 3);
}

Test(mirror_history, a_gap_must_not_be_appended_after_that)
{
    cr_expect_not_null(strstr(pass_gap(2, 1), "[prefix] broker-1 lacks offsets 1-1"));
}

Test(mirror_history, a_gap_has_only_what_the_source_has_deleted)
{
    cr_expect_not_null(strstr(pass_gap(1, 3), "[prefix] broker-1 lacks offsets 1-1"));
}

/* Rewinds the copy from 3 to 2, in a run that fills disks. */
static void rewind_without_space(struct meta_tier *tier)
{
    commit_copy(1);
    commit_copy(2);
    cluster.options.weights[FAULT_fill_target] = 1;
    own_history.parts[0].tier_end = tier != NULL ? 3 : 0;
    own_history.parts[0].copy.rewind_offset = MIRROR_REWIND_UNKNOWN;

    struct meta_partition partition = {.tier = tier};
    struct meta_topic topic = {.partition_count = 1, .partitions = &partition};
    HASH_ADD(by_id, own.committed_image.topics_by_id, id, sizeof topic.id, &topic);
    rewinds_follow(&mirror, 0, 2);
    HASH_CLEAR(by_id, own.committed_image.topics_by_id);
    cr_assert_null(sim_violated(cluster.sim));
}

Test(mirror_history, a_rewind_without_space_keeps_what_the_bucket_has)
{
    rewind_without_space(&(struct meta_tier){.end = 1});
    cr_expect_eq(own_history.parts[0].committed_end, 1);
}

Test(mirror_history, a_rewind_without_space_or_objects_may_keep_nothing)
{
    rewind_without_space(NULL);
    cr_expect_eq(own_history.parts[0].committed_end, 0);
}
