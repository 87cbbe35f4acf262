/* Which trim a partition has after each kind of fork, and how far it reaches other logs. */
#include <criterion/criterion.h>
#include <string.h>

#include "controller/decide/mirrors/forks.h"
#include "controller/decide/quorum_recovery.h"
#include "proto/meta/meta_history.h"
#include "proto/meta/trim.h"
#include "proto/msg/cluster/elect_leaders.h"
#include "tests/unit/controller/decide_fixture.h"

/* A log whose records are all committed. */
struct log {
    struct histories histories;
    int32_t epoch;
    int64_t end;
};

static struct fixture *f;
static bool forgets_watermark; /* The elections then fork at offset 0. */

static const struct meta_partition *state(void)
{
    return fixture_partition(f, "t", 0);
}

static struct uuid topic_id(void)
{
    return meta_topic_by_name(&f->image, slice_of_text("t"))->id;
}

/* Broker 1 leads alone. */
static void setup(void)
{
    f = fixture_open();
    *decision_add(&f->d, META_FEATURE) = (struct meta_record){
        META_FEATURE, .feature = {slice_of_text(META_FEATURE_METADATA), META_LEVEL_HISTORY}};
    fixture_commit(f);
    fixture_brokers(f, 2);
    (void)fixture_topic(f, "t", "1,2");
    fixture_fence(f, 2);
}

static void teardown(void)
{
    fixture_close(f);
}

TestSuite(decide_trims, .init = setup, .fini = teardown);

static void trim(int64_t offset)
{
    *decision_add(&f->d, META_TRIM) =
        (struct meta_record){META_TRIM, .trim = {topic_id(), 0, offset}};
    fixture_commit(f);
}

static struct log current_log(int64_t end)
{
    return (struct log){meta_histories(state()), state()->leader_epoch, end};
}

/* Also passes the image through a snapshot. */
static void elect(int32_t id, const struct log *log)
{
    if (state()->leader != META_NOBODY) fixture_fence(f, state()->leader);
    fixture_unfence(f, id);
    struct log_ends ends = {0};
    struct rpc_log_end report = {.topic_id = topic_id(),
                                 .epoch = log->end > 0 ? log->epoch : -1,
                                 .end = log->end,
                                 .high_watermark = forgets_watermark ? 0 : log->end,
                                 .history_count = log->histories.count};
    memcpy(report.histories, log->histories.list, sizeof report.histories);
    log_ends_put(&ends, &f->image, id, &report, 0);
    cr_assert_eq(fixture_elect(f, &ends, "t", ELECTION_UNCLEAN), 0);
    cr_assert_eq(state()->leader, id);
    log_ends_close(&ends);

    struct writer out = writer_with(1 << 20);
    meta_snapshot_write(&f->image, &out);
    meta_image_close(&f->image);
    cr_assert_eq(meta_snapshot_read(writer_slice(&out), &f->image), 0);
    writer_close(&out);
}

static void recover_quorum(void)
{
    cr_assert(decide_quorum_recovery(&f->image, f->image.index, &f->d));
    fixture_commit(f);
}

Test(decide_trims, a_shorter_log_forks_at_the_trim)
{
    const struct log shorter = current_log(100), full = current_log(1000);
    trim(300);
    elect(2, &shorter);
    cr_expect_eq(state()->trim, 300);
    cr_expect_eq(state()->history.fork_offset, 300);
    trim(800);
    cr_expect_eq(trim_of(state(), &full.histories), 300);
}

Test(decide_trims, each_of_two_histories_keeps_its_own)
{
    const struct log shorter = current_log(500), first = current_log(1000);
    elect(2, &shorter);
    const struct log second = current_log(900);
    trim(800);
    elect(1, &first);
    cr_expect_eq(state()->trim, 500);
    cr_expect_eq(trim_of(state(), &second.histories), 800);

    const struct log third = current_log(1000);
    trim(600);
    elect(2, &second);
    cr_expect_eq(state()->trim, 800);
    cr_expect_eq(trim_of(state(), &third.histories), 600);
    cr_expect_eq(trim_of(state(), &first.histories), 500);
}

/* Both logs have the records below 500, but no fork offset shows that. */
static struct log fork_below_shared_records(void)
{
    const struct log shorter = current_log(500), first = current_log(1000);
    forgets_watermark = true;
    meta_partition_find(&f->image, topic_id(), 0)->leader_epoch += 2; /* As after a restart. */
    elect(2, &shorter);
    cr_assert_eq(state()->history.fork_offset, 0);
    return first;
}

Test(decide_trims, it_reaches_the_shared_records_above_the_fork_offset)
{
    const struct log first = fork_below_shared_records();
    trim(300);
    cr_expect_eq(trim_of_epoch(state(), &first.histories, first.epoch, 1000), 300);
    trim(800);
    cr_expect_eq(trim_of_epoch(state(), &first.histories, first.epoch, 200), 200);
    cr_expect_eq(trim_of_epoch(state(), &first.histories, first.epoch + 1, 1000), 0);
    cr_expect_eq(trim_shared_end(state(), &first.histories, first.epoch, 1000), 500);
    cr_expect_eq(trim_shared_end(state(), &first.histories, first.epoch, 200), 200);
    cr_expect_eq(trim_shared_end(state(), &first.histories, first.epoch + 1, 400), 0);
    cr_expect_eq(trim_shared_end(state(), &first.histories, -1, 1000), 500);
    elect(1, &first);
    cr_expect_eq(state()->trim, 500);
}

Test(decide_trims, only_an_epoch_that_the_metadata_may_have_dropped_is_in_doubt)
{
    const struct log first = fork_below_shared_records();
    struct inherited_epochs *all = state()->inherited;
    *all = (struct inherited_epochs){4, {{9, 500, 0}, {8, 400, 0}, {6, 300, 0}, {5, 200, 0}}};
    cr_expect_eq(trim_shared_end(state(), &first.histories, 4, 150), 150);
    cr_expect_eq(trim_shared_end(state(), &first.histories, 7, 400), 0);
    cr_expect_eq(trim_shared_end(state(), &first.histories, -1, 1000), 1000);
}

Test(decide_trims, the_shared_records_outlast_a_recovery_and_their_deletion)
{
    const struct log first = fork_below_shared_records();
    trim(800);
    const struct log second = current_log(900);
    recover_quorum();
    elect(2, &second);
    cr_assert_eq(state()->trim, 800);
    elect(1, &first);
    cr_expect_eq(state()->trim, 500);
}

Test(decide_trims, it_spares_an_epoch_that_a_rewind_has_used_again)
{
    struct log rewound = fork_below_shared_records();
    history_fork(&rewound.histories, (struct log_history){7, 100, 1, HISTORY_REWIND});
    trim(300);
    cr_expect_eq(trim_of_epoch(state(), &rewound.histories, rewound.epoch, 1000), 100);
}

Test(decide_trims, a_log_with_nothing_left_continues_at_the_trim_of_another_history)
{
    const struct log shorter = current_log(500), first = current_log(1000), old = current_log(400);
    elect(2, &shorter);
    trim(800);
    elect(1, &old);
    cr_expect_eq(state()->trim, 800);
    cr_expect_eq(trim_of(state(), &first.histories), 500);
}

/* A mirror copies the source's records to the offsets that its rewind has taken from the trim. */
static void expect_trim_after_rewind(int64_t cut, int64_t elected_end, int64_t expected)
{
    const struct log first = current_log(1000), old = current_log(elected_end);
    trim(300);
    mirror_fork_rewind(meta_topic_by_id(&f->image, topic_id()), 0, cut, &f->d);
    fixture_commit(f);
    cr_assert_eq(state()->trim, cut);
    elect(2, &old);
    cr_expect_eq(state()->trim, expected);
    cr_expect_eq(trim_of(state(), &first.histories), 300);
}

Test(decide_trims, a_new_disk_does_not_bring_back_the_trim_that_a_rewind_has_given_up)
{
    expect_trim_after_rewind(0, 0, 0);
}

Test(decide_trims, a_log_below_the_cut_does_not_bring_back_the_trim_that_a_rewind_has_given_up)
{
    expect_trim_after_rewind(100, 80, 100);
}

Test(decide_trims, a_log_above_the_cut_brings_back_the_trim_of_only_its_own_records)
{
    expect_trim_after_rewind(100, 200, 200);
}

Test(decide_trims, a_recovery_of_the_quorum_keeps_it)
{
    const struct log log = current_log(1000);
    trim(300);
    recover_quorum();
    cr_expect_eq(trim_of(state(), &log.histories), 300);
    elect(2, &log);
    cr_expect_eq(state()->trim, 300);
    cr_expect_eq(trim_of(state(), &log.histories), 300);
}

Test(decide_trims, recovered_metadata_do_not_trim_a_history_that_they_lack)
{
    const struct log known = current_log(1000);
    struct log later = current_log(1000);
    history_fork(&later.histories, (struct log_history){7, 200, ++later.epoch, HISTORY_COPY});
    trim(300);
    recover_quorum();
    elect(2, &later);
    cr_expect_eq(state()->trim, 200);
    cr_expect_eq(trim_of(state(), &known.histories), 300);
}

Test(decide_trims, an_undeleted_topic_has_it)
{
    struct uuid id = topic_id();
    trim(300);
    decision_add(&f->d, META_TOPIC_SOFT_DELETED)->topic_soft_deleted.id = id;
    fixture_commit(f);
    decision_add(&f->d, META_TOPIC_RESTORED)->topic_restored.id = id;
    fixture_commit(f);
    cr_expect_eq(state()->trim, 300);
}
