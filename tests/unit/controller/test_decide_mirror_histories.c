/* The histories and links that decisions on mirrors record. */
#include "proto/msg/cluster/elect_leaders.h"
#include "tests/unit/controller/mirror_fixture.h"

TestSuite(histories, .init = open_mirror, .fini = close_fixture);

static int16_t link_to(int32_t number, int64_t id)
{
    int64_t version = meta_mirror_log_of(topic("a"), number)->version;
    return TOPIC(MIRROR_REPORT, "a",
                 .partitions = AT(
                     {number, epoch_of("a", number), -1, 0, MIRROR_REPORT_SOURCE, version, id, 0}));
}

static bool has_link(int32_t number, uint64_t id, int64_t end)
{
    struct history_link link = meta_history_side(&f->image, topic("a"), number).copied;
    return link.id == id && link.end == end;
}

Test(histories, a_promotion_forks_at_a_current_high_watermark_and_limits_the_link)
{
    const struct meta_partition *p = topic("a")->partitions;
    cr_assert(link_to(0, 77) == 0 && link_to(1, 78) == 0 && link_to(1, 0) == 0);
    cr_expect(has_link(0, 77, INT64_MAX) && has_link(1, 0, 0) && p[0].break_index == 0);
    cr_assert_eq(link_to(1, 78), 0);
    cr_assert_eq(TOPIC(MIRROR_PROMOTE, "a",
                       .partitions = AT({0, GAP + 7, .offset = 40}, {1, GAP + 8, .offset = 40})),
                 0);
    cr_expect(p[0].history.cause == HISTORY_PROMOTION && p[0].history.fork_offset == 40);
    cr_expect(has_link(0, 77, 40) && has_link(1, 78, 0) && p[0].break_index == f->image.index);
}

/* Returns the fork offset of a-1, whose high watermark was 40 in that epoch. */
static int64_t promote_from(int32_t epoch)
{
    cr_assert_lt(epoch, epoch_of("a", 1));
    cr_assert_eq(TOPIC(MIRROR_PROMOTE, "a",
                       .partitions = AT({0, -1, .offset = -1}, {1, epoch, .offset = 40})),
                 0);
    return topic("a")->partitions[1].history.fork_offset;
}

Test(histories, a_change_of_the_leader_does_not_lower_the_fork_of_a_promotion)
{
    int32_t epoch = epoch_of("a", 1);
    fixture_fence(f, topic("a")->partitions[1].leader);
    cr_expect_eq(promote_from(epoch), 40);
}

Test(histories, a_new_copy_after_the_reading_lowers_the_fork_of_a_promotion)
{
    cr_assert(report(MIRROR_REPORT_LOST_MARKER, 22, 24, 0) == 0 && rewind_to(1, 20) == 0);
    int32_t epoch = epoch_of("a", 1);
    cr_assert_eq(rewind_to(1, MIRROR_REWIND_DONE), 0);
    cr_expect_eq(promote_from(epoch), 20);
}

Test(histories, a_promotion_ignores_a_high_watermark_from_before_the_end_of_a_cut)
{
    cr_assert(TOPIC(MIRROR_REWIND, "a") == 0 && rewind_to(1, 20) == 0);
    int32_t epoch = epoch_of("a", 1);
    cr_assert_eq(rewind_to(1, MIRROR_REWIND_DONE), 0);
    cr_expect_leq(promote_from(epoch), 20);
}

Test(histories, the_next_mirror_of_a_chain_agrees_across_a_new_copy_but_not_across_a_cut)
{
    struct history_side own = meta_history_side(&f->image, topic("a"), 1);
    const struct history_side next = {{1, {{.id = 5}}}, {history_last(&own.list)->id, INT64_MAX}};
    cr_assert_eq(report(MIRROR_REPORT_LOST_TOMBSTONE, 0, 90, 0), 0);
    cr_assert(rewind_to(1, 0) == 0 && rewind_to(1, MIRROR_REWIND_DONE) == 0);
    own = meta_history_side(&f->image, topic("a"), 1);
    cr_expect(own.list.count == 3 && history_agreed_end(&own, &next) == INT64_MAX);

    cr_assert(TOPIC(MIRROR_REWIND, "a") == 0 && rewind_to(1, 50) == 0);
    own = meta_history_side(&f->image, topic("a"), 1);
    cr_expect_leq(history_agreed_end(&own, &next), 50);
}

Test(histories, a_recovery_ends_the_link_and_a_promotion_does_not_hide_the_recovery)
{
    cr_assert_eq(link_to(0, 77), 0);
    recover_quorum();
    cr_assert_eq(TOPIC(MIRROR_PROMOTE, "a"), 0);
    cr_expect(has_link(0, 77, 0) && topic("a")->partitions[0].history.cause == HISTORY_RECOVERY);
}

Test(histories, a_copy_that_is_undeleted_after_its_mirror_has_no_link)
{
    cr_assert(link_to(0, 77) == 0 && set("mirror.paused", "true") == 0 && delete_topic("a") == 0);
    cr_assert(ALTER(.action = MIRROR_FINISH) == 0 && undelete("a", DELETED_RESTORE) == 0);
    cr_expect(has_link(0, 77, 0));
}

static const struct meta_mirror_log *rewind_without_broker_3(void)
{
    fixture_config(f, 2, "a", "min.insync.replicas", "3");
    fixture_fence(f, 3);
    cr_assert_eq(TOPIC(MIRROR_REWIND, "a"), 0);
    cr_assert_eq(TOPIC(MIRROR_REWIND_TO, "a",
                       .partitions = AT({0, epoch_of("a", 0), .offset = 50, .history_id = 77})),
                 0);
    cr_assert_eq(fixture_partition(f, "a", 0)->elr.count, 1);
    cr_assert_eq(rewind_to(0, MIRROR_REWIND_DONE), 0);
    return meta_mirror_log_of(topic("a"), 0);
}

Test(histories, no_epoch_of_a_replica_that_has_missed_a_new_copy_is_comparable)
{
    const struct meta_mirror_log *log = rewind_without_broker_3();
    const struct meta_partition *p = fixture_partition(f, "a", 0);
    struct history_match m = meta_log_match(p, NULL, 7);
    cr_expect(p->history.cause == HISTORY_RECOPY && m.common_end == 50 && m.comparable_end == 0);
    cr_expect(p->elr.count == 0 && id_set_has(&p->last_known_elr, 3) && has_link(0, 77, 50));
    cr_expect(log->outdated_epoch == 0 && log->cut_epoch == p->leader_epoch);
}

/* Broker 3 is fenced. Its log ends at 90, and it knows that 10 records are committed. */
static void elect_broker_3(const struct histories *histories)
{
    fixture_fence(f, 2);
    fixture_fence(f, 1);
    fixture_unfence(f, 3);
    struct log_ends ends = {0};
    struct rpc_log_end log = {.topic_id = topic("a")->id,
                              .epoch = 7,
                              .end = 90,
                              .high_watermark = 10,
                              .history_count = histories->count};
    memcpy(log.histories, histories->list, sizeof log.histories);
    log_ends_put(&ends, &f->image, 3, &log, 0);
    cr_assert_eq(fixture_elect(f, &ends, "a", ELECTION_UNCLEAN), 0);
    cr_assert_eq(fixture_partition(f, "a", 0)->history.cause, HISTORY_ELECTION);
    log_ends_close(&ends);
}

Test(histories, an_election_among_copies_keeps_the_link)
{
    const struct histories current = meta_histories(fixture_partition(f, "a", 0));
    cr_assert_eq(link_to(0, 77), 0);
    fixture_fence(f, 3);
    elect_broker_3(&current);
    cr_expect_lt(fixture_partition(f, "a", 0)->history.fork_offset, 90);
    cr_expect(has_link(0, 77, INT64_MAX));
}

Test(histories, the_election_of_a_log_from_before_a_rewind_limits_the_link)
{
    const struct histories before = meta_histories(fixture_partition(f, "a", 0));
    (void)rewind_without_broker_3();
    cr_assert_eq(rewind_to(1, 0), 0);
    cr_assert(rewind_to(1, MIRROR_REWIND_DONE) == 0 && link_to(0, 77) == 0);
    elect_broker_3(&before);
    cr_expect_leq(meta_mirror_log_of(topic("a"), 0)->copied.end, 50);
}

/* Broker 3 misses a new copy of a-0, which is then proved. */
static void copy_again_without_broker_3(void)
{
    fixture_fence(f, 3);
    cr_assert_eq(TOPIC(MIRROR_REPORT, "a",
                       .partitions =
                           AT({0, epoch_of("a", 0), 0, 90, MIRROR_REPORT_LOST_TOMBSTONE, 0, 0, 0})),
                 0);
    cr_assert(rewind_to(0, 0) == 0 && rewind_to(0, MIRROR_REWIND_DONE) == 0);
    const struct meta_mirror_log *log = meta_mirror_log_of(topic("a"), 0);
    cr_assert(log->is_unproved);
    cr_assert_eq(TOPIC(MIRROR_REPORT, "a",
                       .partitions = AT(
                           {0, epoch_of("a", 0), 0, 0, MIRROR_REPORT_PROOF, log->version, 0, 0})),
                 0);
    cr_assert_not(meta_mirror_log_of(topic("a"), 0)->is_unproved);
}

Test(histories, the_proof_of_a_new_copy_does_not_hold_for_a_log_that_has_missed_it)
{
    const struct histories before = meta_histories(fixture_partition(f, "a", 0));
    copy_again_without_broker_3();
    elect_broker_3(&before);
    cr_expect(meta_mirror_log_of(topic("a"), 0)->is_unproved);
}

Test(histories, nor_does_it_if_only_the_source_compacts)
{
    const struct histories before = meta_histories(fixture_partition(f, "a", 0));
    fixture_config(f, 2, "a", "cleanup.policy", "delete");
    copy_again_without_broker_3();
    elect_broker_3(&before);
    cr_expect(meta_mirror_log_of(topic("a"), 0)->is_unproved);
}

Test(histories, a_missed_new_copy_is_no_cut_for_a_source_without_ids)
{
    const struct histories before = meta_histories(fixture_partition(f, "a", 0));
    copy_again_without_broker_3();
    elect_broker_3(&before);
    cr_expect(has_link(0, 0, 0));
}

/* The leader may have copied the records below the cut again, too. */
Test(histories, a_log_that_ends_at_the_cut_has_missed_only_the_proof)
{
    const struct histories before = meta_histories(fixture_partition(f, "a", 0));
    fixture_fence(f, 3);
    cr_assert(TOPIC(MIRROR_REWIND, "a") == 0 && rewind_to(0, 90) == 0);
    cr_assert_eq(rewind_to(0, MIRROR_REWIND_DONE), 0);
    elect_broker_3(&before);
    cr_expect(has_link(0, 0, 0) && meta_mirror_log_of(topic("a"), 0)->is_unproved);
}

Test(histories, a_missed_cut_holds_until_a_leader_has_compared_the_log_with_the_source)
{
    const struct histories before = meta_histories(fixture_partition(f, "a", 0));
    fixture_fence(f, 3);
    cr_assert(TOPIC(MIRROR_REWIND, "a") == 0 && rewind_to(0, 50) == 0 && rewind_to(1, 0) == 0);
    cr_assert(rewind_to(0, MIRROR_REWIND_DONE) == 0 && rewind_to(1, MIRROR_REWIND_DONE) == 0);
    elect_broker_3(&before);
    const struct history_link *link = &meta_mirror_log_of(topic("a"), 0)->copied;
    cr_assert(link->id == HISTORY_UNNAMED && link->end <= 50);
    cr_assert(TOPIC(MIRROR_REWIND, "a") == 0 && rewind_to(0, 70) == 0);
    cr_expect(has_link(0, 0, 0));
}

Test(histories, a_cut_keeps_the_old_link_only_if_its_leader_has_not_asked_the_source)
{
    cr_assert(link_to(0, 77) == 0 && link_to(1, 78) == 0 && TOPIC(MIRROR_REWIND, "a") == 0);
    cr_assert_eq(rewind_to(0, 50), 0);
    cr_assert_eq(TOPIC(MIRROR_REWIND_TO, "a",
                       .partitions = AT({1, epoch_of("a", 1), .offset = 50,
                                         .history_id = MIRROR_HISTORY_UNASKED})),
                 0);
    cr_expect(has_link(0, 0, 0) && has_link(1, 78, 50));
}

Test(histories, a_cut_that_is_still_committed_is_not_missed)
{
    const struct histories before = meta_histories(fixture_partition(f, "a", 0));
    fixture_fence(f, 3);
    cr_assert(TOPIC(MIRROR_REWIND, "a") == 0 && rewind_to(0, 50) == 0);
    elect_broker_3(&before);
    cr_expect(has_link(0, 0, 0) && meta_mirror_rewind_offset(topic("a"), 0) == 50);
}

/* Returns the histories of the replicas that miss the rewind of a-0. */
static struct histories rewind_with_election(bool elects_follower)
{
    const struct histories before = meta_histories(fixture_partition(f, "a", 0));
    fixture_config(f, 2, "a", "cleanup.policy", "delete");
    fixture_fence(f, 3);
    cr_assert(TOPIC(MIRROR_REWIND, "a") == 0 && rewind_to(0, 50) == 0);
    const struct histories after = meta_histories(fixture_partition(f, "a", 0));
    elect_broker_3(elects_follower ? &after : &before);
    cr_assert_eq(rewind_to(0, MIRROR_REWIND_DONE), 0);
    return before;
}

Test(histories, an_election_during_a_rewind_does_not_hide_the_cut_from_other_replicas)
{
    const struct histories before = rewind_with_election(false);
    const struct histories all = meta_histories(fixture_partition(f, "a", 0));
    cr_expect_leq(history_compare(&all, &before).comparable_end, 50);
    cr_expect_eq(history_missed_cut(&all, &before), 50);
}

Test(histories, one_that_keeps_the_fork_of_the_rewind_needs_no_other)
{
    (void)rewind_with_election(true);
    cr_expect_eq(fixture_partition(f, "a", 0)->history.cause, HISTORY_ELECTION);
}

Test(histories, a_rewind_that_the_deletion_of_the_source_has_stopped_must_be_repeated)
{
    fixture_config(f, 2, "a", "min.insync.replicas", "3");
    fixture_fence(f, 3);
    cr_assert(TOPIC(MIRROR_REWIND, "a") == 0 && rewind_to(0, 50) == 0);
    cr_assert_eq(TOPIC(MIRROR_STOP, "a", .stop = MIRROR_STOP_DELETED), 0);
    cr_assert(id_set_has(&fixture_partition(f, "a", 0)->elr, 3), "it would lead with its tail");
    cr_assert_eq(TOPIC(MIRROR_RESUME, "a"), KAFKA_INVALID_REQUEST);
    cr_expect_not_null(strstr(message, "`jackdaw mirror resume m a --rewind`"), "%s", message);
    cr_expect(TOPIC(MIRROR_REWIND, "a") == 0 && !topic("a")->mirror->must_not_cut);
}

Test(histories, the_proof_of_a_new_copy_holds_for_a_log_that_has_followed_it)
{
    copy_again_without_broker_3();
    const struct histories after = meta_histories(fixture_partition(f, "a", 0));
    elect_broker_3(&after);
    cr_expect_not(meta_mirror_log_of(topic("a"), 0)->is_unproved);
}

Test(histories, fewer_holes_do_not_elect_a_log_that_has_missed_a_rewind)
{
    const struct histories before = meta_histories(fixture_partition(f, "a", 0));
    copy_again_without_broker_3();
    const struct histories after = meta_histories(fixture_partition(f, "a", 0));
    fixture_unfence(f, 3);
    struct log_ends ends = {0};
    for (int32_t id = 1; id <= 3; id++) {
        const struct histories *h = id == 3 ? &before : &after;
        struct rpc_log_end log = {
            .topic_id = topic("a")->id, .epoch = 7, .end = 90, .history_count = h->count};
        memcpy(log.histories, h->list, sizeof log.histories);
        if (id != 3) holes_add(&log.holes, 10 * id, 30);
        log_ends_put(&ends, &f->image, id, &log, 0);
    }
    cr_expect_eq(log_ends_best_replica(&ends, &f->image, topic("a"), 0, NULL), 2);
    log_ends_close(&ends);
}

Test(histories, level_7_lists_that_replica_and_has_neither_links_nor_fences)
{
    go_to_level_7();
    cr_expect_eq(link_to(0, 77), KAFKA_INVALID_REQUEST);
    const struct meta_mirror_log *log = rewind_without_broker_3();
    cr_expect(id_set_has(&log->outdated, 3) && log->outdated_epoch == epoch_of("a", 0));
    cr_expect(log->copied.id == 0 && log->cut_epoch == 0);
    cr_assert_eq(TOPIC(MIRROR_PROMOTE, "a"), 0);
    cr_expect_eq(fixture_partition(f, "a", 0)->history.cause, HISTORY_REWIND);
    cr_expect_eq(TOPIC(MIRROR_FENCE, "t"), KAFKA_UNSUPPORTED_VERSION);
}
