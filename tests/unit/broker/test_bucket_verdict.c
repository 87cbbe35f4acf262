/* The verdict on a manifest that the metadata lack: one test for each row. */
#include <criterion/criterion.h>

#include "broker/tier/recovery/bucket_verdict.h"

#define WATERMARK 29
#define SHARED_END 20

static struct meta_tier committed, found;
static struct epochs log_epochs, found_epochs;
static struct bucket_facts f;

/* The log has [10, 30), the committed manifest [0, 20), and the found one [0, 50). */
static void set_up(void)
{
    committed = (struct meta_tier){.end = 20, .object_count = 2, .manifest_size = 1};
    found = (struct meta_tier){.end = 50, .object_count = 5, .manifest_size = 1};
    epochs_note(&log_epochs, 3, 10);
    epochs_note(&found_epochs, 3, 0);
    f = (struct bucket_facts){.committed = &committed,
                              .found = &found,
                              .relation = META_CONTAINS,
                              .match = {HISTORY_SAME, INT64_MAX, INT32_MAX},
                              .log_epochs = &log_epochs,
                              .found_epochs = &found_epochs,
                              .local_start = 10,
                              .local_end = 30,
                              .high_watermark = WATERMARK,
                              .shared_end = SHARED_END,
                              .mode = TIER_TIERED,
                              .is_owner = true,
                              .may_adopt = true};
}

static void tear_down(void)
{
    epochs_close(&log_epochs);
    epochs_close(&found_epochs);
}

TestSuite(bucket_verdict, .init = set_up, .fini = tear_down);

#define EXPECT(expected_action, expected_fork)            \
    do {                                                  \
        struct bucket_verdict v = bucket_verdict_of(&f);  \
        cr_expect_eq(v.action, BUCKET_##expected_action); \
        cr_expect_eq(v.fork, TIER_FORK_##expected_fork);  \
    } while (0)

static void keep_bucket(void)
{
    f.relation = META_LACKS;
    f.is_takeover = f.keeps_bucket = true;
}

static void make_compacted(void)
{
    f.mode = TIER_COPY;
    committed.is_copy = found.is_copy = true;
}

Test(bucket_verdict, without_other_objects_only_a_takeover_forks_at_the_high_watermark)
{
    found = (struct meta_tier){.manifest_size = 1};
    EXPECT(CONTINUE, NONE);
    keep_bucket();
    EXPECT(CONTINUE, KEEP);
    f.found = NULL;
    EXPECT(CONTINUE, KEEP);
    cr_expect_eq(bucket_verdict_of(&f).common_end, WATERMARK);
}

static void make_empty(int64_t offset)
{
    found = (struct meta_tier){.start = offset, .end = offset, .manifest_size = 1};
    epochs_close(&found_epochs);
}

Test(bucket_verdict, an_empty_foreign_manifest_says_where_the_partition_continues)
{
    make_empty(50);
    keep_bucket();
    EXPECT(ADOPT, ADOPT);
    make_empty(30);
    EXPECT(ADOPT, ADOPT);
    make_empty(29);
    EXPECT(CONTINUE, KEEP);
    f.is_lost = true;
    EXPECT(ADOPT, ADOPT);
    f.local_start = 0;
    EXPECT(CONTINUE, KEEP);
    make_empty(50);
    f.keeps_bucket = false;
    EXPECT(CONTINUE, KEEP);
}

Test(bucket_verdict, after_the_end_of_tiering_its_high_watermark_says_that)
{
    make_empty(10);
    keep_bucket();
    found.is_copy = true;
    f.found_watermark = 30;
    EXPECT(CONTINUE, KEEP);
    f.found_watermark = 50;
    EXPECT(ADOPT, ADOPT);
    cr_expect_eq(bucket_found_end(&f), 50);
    make_compacted();
    EXPECT(CONTINUE, KEEP);
}

Test(bucket_verdict, an_empty_own_manifest_is_adopted_only_if_the_partition_needs_it)
{
    make_empty(25);
    EXPECT(CONTINUE, NONE);
    f.is_lost = true;
    EXPECT(ADOPT, NONE);
    f.is_lost = false;
    f.local_start = 25;
    EXPECT(ADOPT, NONE);
    f.local_start = 10;
    make_empty(50);
    EXPECT(ADOPT, NONE);
    committed.check_epoch = 3;
    EXPECT(CONTINUE, NONE);
}

Test(bucket_verdict, the_histories_prove_that_a_log_from_copied_files_is_a_prefix)
{
    keep_bucket();
    committed.check_epoch = 5;
    cr_expect_eq(bucket_verdict_of(&f).common_end, SHARED_END);
    f.is_from_files = true;
    cr_expect_eq(bucket_verdict_of(&f).common_end, 30);
    epochs_note(&log_epochs, 5, 28);
    cr_expect_eq(bucket_verdict_of(&f).common_end, 28);
    f.match.common_end = 26;
    cr_expect_eq(bucket_verdict_of(&f).common_end, 26);
    epochs_note(&found_epochs, 4, 25);
    cr_expect_eq(bucket_verdict_of(&f).common_end, SHARED_END);
    make_empty(50);
    cr_expect_eq(bucket_verdict_of(&f).common_end, 26);
    committed.check_epoch = 0;
    cr_expect_eq(bucket_verdict_of(&f).common_end, SHARED_END);
}

Test(bucket_verdict, the_end_of_tiering_does_not_continue_a_log_with_records)
{
    keep_bucket();
    committed.check_epoch = 5;
    f.is_from_files = true;
    make_empty(0);
    found.is_copy = true;
    f.found_watermark = 50;
    f.shared_end = 0;
    EXPECT(ADOPT, ADOPT);
    cr_expect_eq(bucket_verdict_of(&f).common_end, 0);
    f.local_start = 30;
    cr_expect_eq(bucket_verdict_of(&f).common_end, 30);
}

Test(bucket_verdict, a_damaged_manifest_does_not_continue_even_the_shared_objects)
{
    keep_bucket();
    f.local_end = SHARED_END;
    f.is_damaged = true;
    EXPECT(ADOPT, ADOPT);
    cr_expect_eq(bucket_verdict_of(&f).common_end, 0);
}

Test(bucket_verdict, an_unproved_manifest_is_own_only_for_an_owner_without_a_takeover)
{
    const enum meta_relation unproved[] = {META_UNPROVEN, META_RECOVERED};
    for (size_t i = 0; i < 2; i++) {
        cr_expect_not(bucket_is_foreign(unproved[i], true, false));
        cr_expect(bucket_is_foreign(unproved[i], true, true));
        cr_expect(bucket_is_foreign(unproved[i], false, false));
    }
    cr_expect_not(bucket_is_foreign(META_CONTAINS, false, true));
    cr_expect(bucket_is_foreign(META_LACKS, true, false));
}

Test(bucket_verdict, a_foreign_manifest_is_adopted_only_on_request_and_with_a_fork)
{
    f.relation = META_LACKS;
    f.keeps_bucket = true;
    EXPECT(SET_ASIDE, NONE);
    keep_bucket();
    EXPECT(ADOPT, ADOPT);
    cr_expect_eq(bucket_verdict_of(&f).common_end, SHARED_END);
    f.keeps_bucket = false;
    EXPECT(SET_ASIDE, KEEP);
    cr_expect_eq(bucket_verdict_of(&f).common_end, SHARED_END);
}

Test(bucket_verdict, it_must_reach_the_end_of_the_log_unless_the_committed_one_is_lost)
{
    keep_bucket();
    found.end = 30;
    EXPECT(ADOPT, ADOPT);
    found.end = 29;
    EXPECT(SET_ASIDE, KEEP);
    f.is_lost = true;
    EXPECT(ADOPT, ADOPT);
    committed.start = 29;
    EXPECT(SET_ASIDE, KEEP);
}

Test(bucket_verdict, it_must_have_the_mode_of_a_partition_that_may_adopt)
{
    keep_bucket();
    found.is_copy = true;
    EXPECT(SET_ASIDE, KEEP);
    make_compacted();
    EXPECT(ADOPT, ADOPT);
    f.may_adopt = false;
    EXPECT(SET_ASIDE, KEEP);
    f.may_adopt = true;
    f.mode = TIER_OFF;
    EXPECT(SET_ASIDE, KEEP);
}

Test(bucket_verdict, the_same_objects_are_adopted_only_if_the_other_cluster_has_deleted_some)
{
    keep_bucket();
    found.end = f.local_end = SHARED_END;
    EXPECT(SET_ASIDE, KEEP);
    found.start = 10;
    EXPECT(ADOPT, ADOPT);
}

Test(bucket_verdict, an_own_manifest_is_adopted_if_the_log_lacks_its_records)
{
    EXPECT(ADOPT, NONE);
    found.end = 30;
    EXPECT(CONTINUE, NONE);
    f.local_start = 25;
    EXPECT(ADOPT, NONE);
    f.is_takeover = true;
    EXPECT(ADOPT, NONE);
}

Test(bucket_verdict, it_replaces_a_lost_one)
{
    found.end = 30;
    f.is_lost = true;
    EXPECT(ADOPT, NONE);
}

Test(bucket_verdict, an_own_copy_is_adopted_only_by_its_prefix)
{
    make_compacted();
    EXPECT(SET_ASIDE, NONE);
    f.is_prefix = true;
    EXPECT(ADOPT, NONE);
    found.end = 30;
    EXPECT(CONTINUE, NONE);
}

Test(bucket_verdict, objects_below_the_log_are_set_aside_if_the_metadata_may_lack_their_tiering)
{
    committed = (struct meta_tier){.is_copy = true};
    f.mode = TIER_OFF;
    found.end = 10;
    f.relation = META_RECOVERED;
    EXPECT(SET_ASIDE, NONE);
    f.relation = META_UNPROVEN;
    EXPECT(SET_ASIDE, NONE);
}

/* A replaced leader has stored the manifest, and retention has deleted the records since. */
Test(bucket_verdict, the_end_of_tiering_has_deleted_only_the_records_below_the_log)
{
    committed = (struct meta_tier){.is_copy = true};
    const enum tier_mode modes[] = {TIER_OFF, TIER_COPY, TIER_TIERED};
    for (size_t i = 0; i < 3; i++) {
        f.mode = modes[i];
        found.end = 7;
        EXPECT(CONTINUE, NONE);
        found.end = 30;
        EXPECT(CONTINUE, NONE);
        found.end = 31;
        EXPECT(SET_ASIDE, NONE);
    }
}

Test(bucket_verdict, above_a_fork_only_a_comparable_equal_epoch_agrees)
{
    f.match = (struct history_match){25, INT64_MAX, 4};
    EXPECT(ADOPT, NONE);
    f.match.comparable_epoch_end = 3;
    EXPECT(SET_ASIDE, NONE);
    f.match.comparable_epoch_end = 4;
    epochs_note(&log_epochs, 4, 28);
    EXPECT(SET_ASIDE, NONE);
}

Test(bucket_verdict, another_epoch_disagrees_also_within_one_history)
{
    epochs_note(&found_epochs, 4, 28);
    EXPECT(SET_ASIDE, NONE);
}

Test(bucket_verdict, records_that_were_accepted_before_the_comparison_stay)
{
    committed.check_epoch = 4;
    EXPECT(ADOPT, NONE);
    committed.check_epoch = 3;
    EXPECT(SET_ASIDE, NONE);
}

/* The recovered metadata are from before the search, and the log has since deleted [20, 25). */
Test(bucket_verdict, a_demand_that_a_recovery_brings_back_does_not_contradict_later_uploads)
{
    committed.check_epoch = found.manifest.leader_epoch = 3;
    found.end = 28;
    f.local_start = 25;
    f.relation = META_RECOVERED;
    f.match = (struct history_match){WATERMARK, INT64_MAX, 9};
    EXPECT(SET_ASIDE, NONE);
    f.has_histories = true;
    EXPECT(ADOPT, NONE);
    found.manifest.leader_epoch = 2;
    EXPECT(SET_ASIDE, NONE);
    found.manifest.leader_epoch = 4;
    EXPECT(ADOPT, NONE);
    f.match = (struct history_match){20, INT64_MAX, 3};
    EXPECT(SET_ASIDE, NONE);
}

Test(bucket_verdict, records_that_were_accepted_after_that_recovery_stay)
{
    make_empty(50);
    committed.check_epoch = found.manifest.leader_epoch = 3;
    f.relation = META_RECOVERED;
    f.has_histories = true;
    f.match = (struct history_match){30, INT64_MAX, 9};
    EXPECT(ADOPT, NONE);
    epochs_note(&log_epochs, 9, 30);
    f.local_end = 35;
    EXPECT(CONTINUE, NONE);
    found = (struct meta_tier){.end = 50, .object_count = 5, .manifest = {.leader_epoch = 3}};
    EXPECT(SET_ASIDE, NONE);
}

Test(bucket_verdict, an_empty_log_adopts_after_an_election_but_not_after_a_rewind)
{
    epochs_close(&log_epochs);
    f.local_start = f.local_end = 20;
    f.match = (struct history_match){20, INT64_MAX, 4};
    EXPECT(ADOPT, NONE);
    f.match.comparable_end = 20;
    EXPECT(SET_ASIDE, NONE);
}
