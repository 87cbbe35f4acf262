/* The limit on open files: a closed file is opened again on demand. */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "tests/unit/journal/journal_rig.h"

static struct rig *const r = &suite_rig;
static struct descriptors files;

static void begin(void)
{
    rig_begin();
    descriptors_init(&files, 1, UINT32_MAX);
    r->options.descriptors = &files;
    r->options.segment_bytes = 1200;
}

TestSuite(journal_descriptors, .init = begin, .fini = rig_end);

/* Ten segments, all synced, and all but one closed. */
static void fill_and_sync(void)
{
    rig_open(r);
    rig_fill(r, 100, 1, 10);
    journal_sync(r->j);
    rig_run_all(r);
    descriptors_turn(&files);
    cr_assert_leq(files.count, 1);
}

/* Closes everything that may be closed. */
static void close_all(void)
{
    journal_sync(r->j);
    rig_run_all(r);
    files.max = 0;
    descriptors_turn(&files);
    files.max = 1;
    cr_assert_eq(files.count, 0);
    cr_assert_eq(r->open_files, 0);
}

static void read_all(int64_t end)
{
    for (int64_t at = 0; at < end;) {
        struct journal_range range;
        uint8_t *bytes = NULL;
        cr_assert_eq(rig_read(r, at, end, 4096, true, &range, &bytes), JOURNAL_READ_OK);
        cr_assert_gt(range.size, 0);
        free(bytes);
        at = range.first_offset + 3;
        descriptors_turn(&files);
        cr_assert_leq(files.count, 1, "the bound holds after each turn");
    }
}

Test(journal_descriptors, a_reader_of_old_segments_closes_none_that_is_unsynced)
{
    rig_open(r);
    rig_fill(r, 100, 1, 10);
    rig_kill(r);
    r->options.is_complete = true;
    r->options.recovery_point = 0;
    rig_open(r);
    for (int64_t at = 0; at < 300; at += 3) {
        struct journal_range range;
        uint8_t *bytes = NULL;
        cr_assert_eq(rig_read(r, at, 300, 4096, true, &range, &bytes), JOURNAL_READ_OK);
        free(bytes);
    }
    cr_assert_eq(journal_durable(r->j), 0);
    cr_expect_geq(files.count, 9);
}

Test(journal_descriptors, many_segments_are_read_with_one_file_open)
{
    fill_and_sync();
    read_all(300);
    cr_assert_leq(r->open_files, 1);
    cr_assert_gt(files.closed_count, 5);
}

Test(journal_descriptors, a_closed_active_segment_is_opened_by_the_next_write)
{
    fill_and_sync();
    close_all();
    rig_fill(r, 3, 1, 10);
    cr_assert_eq(journal_written(r->j), 309);
    close_all();
    cr_assert_eq(files.count, 0);
    read_all(309);
    rig_fill(r, 1, 1, 10);
    cr_assert_eq(journal_written(r->j), 312, "what a reader has opened can be written");
}

Test(journal_descriptors, a_dirty_file_is_synced_before_it_is_closed)
{
    fill_and_sync();
    rig_fill(r, 1, 1, 10);
    uint32_t syncs = r->disk.syncs;
    files.max = 0;
    descriptors_turn(&files);
    cr_assert_eq(files.count, 1, "it is asked to sync first");
    rig_run_all(r);
    cr_assert_gt(r->disk.syncs, syncs);
    cr_assert_eq(journal_durable(r->j), journal_written(r->j));
    descriptors_turn(&files);
    cr_assert_eq(files.count, 0);
    files.max = 1;
}

Test(journal_descriptors, a_file_that_is_being_sent_stays_open)
{
    fill_and_sync();
    struct journal_range range;
    uint8_t *bytes = NULL;
    cr_assert_eq(rig_read(r, 0, 300, 4096, true, &range, &bytes), JOURNAL_READ_OK);
    free(bytes);
    while (journal_read(r->j, 0, 300, 4096, true, &range) == JOURNAL_READ_WAIT) rig_run_all(r);
    files.max = 0;
    descriptors_turn(&files);
    cr_assert_eq(files.count, 1);
    env_file_unref(&r->env, range.file);
    descriptors_turn(&files);
    cr_assert_eq(files.count, 0);
    files.max = 1;
}

Test(journal_descriptors, a_closed_log_is_truncated_reset_and_stopped)
{
    fill_and_sync();
    close_all();
    (void)journal_truncate(r->j, 150);
    rig_run_all(r);
    cr_assert_eq(journal_assigned(r->j), 150);
    journal_sync(r->j);
    rig_run_all(r);
    close_all();
    journal_reset(r->j, 500);
    rig_run_all(r);
    rig_fill(r, 1, 1, 10);
    cr_assert_eq(journal_written(r->j), 503);
    journal_sync(r->j);
    rig_run_all(r);
    close_all();
    rig_stop(r);
    rig_open(r);
    cr_assert_eq(journal_written(r->j), 503);
}

/* ---- More journals than files may be open ---- */

static struct rig many[3];

static void begin_many(void)
{
    descriptors_init(&files, 1, 2);
    for (uint32_t i = 0; i < 3; i++) {
        rig_init(&many[i]);
        many[i].options.descriptors = &files;
        many[i].options.segment_bytes = 1200;
    }
}

static void end_many(void)
{
    for (uint32_t i = 0; i < 3; i++) rig_close(&many[i]);
    cr_assert_eq(files.opening, 0);
    cr_assert(TAILQ_EMPTY(&files.waiting));
}

TestSuite(journal_descriptors_many, .init = begin_many, .fini = end_many);

/* Runs turns and jobs until all are idle. */
static void take_turns(void)
{
    bool any = true;
    while (any) {
        descriptors_turn(&files);
        any = false;
        for (uint32_t i = 0; i < 3; i++) any |= many[i].j != NULL && rig_run_one(&many[i]);
    }
}

Test(journal_descriptors_many, an_open_waits_until_another_is_synced_and_closed)
{
    for (uint32_t i = 0; i < 2; i++) {
        rig_open(&many[i]);
        rig_fill(&many[i], 1, 1, 10);
    }
    rig_open(&many[2]);
    cr_assert_eq(journal_state_of(many[2].j), JOURNAL_RECOVERING);
    cr_assert_eq(files.count, 2);

    descriptors_turn(&files);
    cr_assert_eq(many[2].queued, 0, "nothing is closed before it is synced");
    rig_run_all(&many[0]);
    descriptors_turn(&files);
    cr_assert_eq(files.count, 1);
    rig_run_all(&many[2]);
    cr_assert_eq(journal_state_of(many[2].j), JOURNAL_OPEN);
}

Test(journal_descriptors_many, all_are_written_in_turn)
{
    for (uint32_t i = 0; i < 3; i++) rig_open(&many[i]);
    take_turns();
    for (uint32_t round = 1; round <= 20; round++) {
        for (uint32_t i = 0; i < 3; i++) rig_fill(&many[i], 1, 1, 10);
        take_turns();
        for (uint32_t i = 0; i < 3; i++) cr_assert_eq(journal_written(many[i].j), 3 * round);
    }
}

Test(journal_descriptors_many, journals_that_hold_all_files_do_not_wait_for_each_other)
{
    for (uint32_t i = 0; i < 2; i++) {
        rig_open(&many[i]);
        rig_fill(&many[i], 1, 1, 10);
    }
    /* Each write closes a segment whose file is open, and starts new ones. */
    for (uint32_t i = 0; i < 2; i++) rig_fill(&many[i], 30, 1, 10);
    cr_assert_lt(journal_written(many[0].j), 93);
    cr_assert_lt(journal_written(many[1].j), 93);
    take_turns();
    for (uint32_t i = 0; i < 2; i++) cr_assert_eq(journal_written(many[i].j), 93);
}

Test(journal_descriptors_many, resets_do_not_wait_for_a_sync_that_waits_for_them)
{
    for (uint32_t i = 0; i < 2; i++) {
        rig_open(&many[i]);
        rig_fill(&many[i], 1, 1, 10);
    }
    for (uint32_t i = 0; i < 2; i++) journal_reset(many[i].j, 500);
    cr_assert(!TAILQ_EMPTY(&files.waiting));
    take_turns();
    for (uint32_t i = 0; i < 2; i++) cr_assert_eq(journal_written(many[i].j), 500);
}

Test(journal_descriptors_many, a_holder_of_files_learns_that_another_one_must_wait)
{
    rig_open(&many[0]);
    cr_assert(!journal_must_open(many[0].j, 0));
    cr_assert(!descriptors_at_limit(&files));
    rig_open(&many[1]);
    cr_assert(descriptors_at_limit(&files));
    cr_assert_eq(files.short_count, 1);
    take_turns();
    cr_assert(!descriptors_at_limit(&files), "the turn makes space again");
    cr_assert_neq(journal_must_open(many[0].j, 0), journal_must_open(many[1].j, 0));
}

Test(journal_descriptors_many, waiters_are_dropped_when_the_process_ends)
{
    for (uint32_t i = 0; i < 3; i++) rig_open(&many[i]);
    cr_assert(!TAILQ_EMPTY(&files.waiting));
}

/* ---- A file system that keeps write errors (unsynced_closes.h) ---- */

static struct unsynced_closes closes = {.path = "logs"};

static uint32_t count_syncs(bool only_sync_alls)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < 3; i++)
        count += only_sync_alls ? many[i].disk.sync_alls : many[i].disk.syncs;
    return count;
}

static void write_each(void)
{
    for (uint32_t i = 0; i < 3; i++) {
        rig_fill(&many[i], 1, 1, 10);
        take_turns();
    }
}

/* The first two journals have closed their files with unsynced records. */
static void begin_unsynced(void)
{
    begin_many();
    for (uint32_t i = 0; i < 3; i++) {
        many[i].options.unsynced_closes = &closes;
        many[i].options.segment_bytes = 1000000;
        rig_open(&many[i]);
        take_turns();
    }
    write_each();
    cr_assert_eq(count_get(&closes.closed), 2);
}

TestSuite(journal_unsynced_closes, .init = begin_unsynced, .fini = end_many);

Test(journal_unsynced_closes, writes_to_more_journals_than_files_need_no_sync)
{
    uint32_t syncs = count_syncs(false);
    for (uint32_t round = 0; round < 10; round++) write_each();

    cr_expect_eq(count_syncs(false), syncs);
    cr_expect_eq(files.count, 1);
    for (uint32_t i = 0; i < 3; i++) {
        cr_expect_eq(journal_written(many[i].j), 33);
        cr_expect_eq(journal_durable(many[i].j), 0);
    }
}

Test(journal_unsynced_closes, records_are_durable_only_after_a_shared_sync_of_the_file_system)
{
    for (uint32_t i = 0; i < 2; i++) {
        journal_sync(many[i].j);
        cr_assert(rig_run_one(&many[i]));
        cr_expect_eq(journal_durable(many[i].j), 0);
    }
    take_turns();
    for (uint32_t i = 0; i < 2; i++) cr_expect_eq(journal_durable(many[i].j), 3);
    cr_expect_eq(count_syncs(true), 1);
}

Test(journal_unsynced_closes, a_file_that_has_stayed_open_needs_only_its_own_sync)
{
    journal_sync(many[2].j);
    take_turns();
    cr_expect_eq(journal_durable(many[2].j), 3);
    cr_expect_eq(count_syncs(true), 0);
}

Test(journal_unsynced_closes, a_close_after_the_check_needs_another_one)
{
    for (uint32_t round = 1; round <= 2; round++) {
        journal_sync(many[0].j);
        take_turns();
        cr_expect_eq(count_syncs(true), round);
        write_each();
    }
}

Test(journal_unsynced_closes, a_write_error_that_only_the_file_system_has_kept_fails_the_sync)
{
    many[0].disk.sync_all_rc = -ERR_IO;
    rig_fill(&many[0], 1, 1, 10); /* The new descriptor knows of no error. */
    journal_sync(many[0].j);
    take_turns();
    cr_expect_eq(journal_state_of(many[0].j), JOURNAL_FAILED);
    cr_expect_eq(journal_durable(many[0].j), 0);
    cr_expect_eq(count_get(&closes.checked), 0);
}

Test(journal_unsynced_closes, a_stop_checks_the_close_first)
{
    many[0].disk.sync_all_rc = -ERR_IO;
    for (uint32_t i = 0; i < 2; i++) {
        journal_stop(many[i].j);
        take_turns();
    }
    cr_expect_eq(journal_state_of(many[0].j), JOURNAL_FAILED);
    cr_expect_eq(journal_durable(many[0].j), 0);
    cr_expect_eq(journal_state_of(many[1].j), JOURNAL_STOPPED);
    cr_expect_eq(journal_durable(many[1].j), 3);
}

Test(journal_unsynced_closes, a_journal_that_is_opened_again_still_checks_its_close)
{
    journal_sync(many[0].j);
    take_turns();
    write_each();
    rig_kill(&many[0]);
    many[0].options.is_complete = true;
    many[0].options.recovery_point = 3;
    rig_open(&many[0]);
    take_turns();
    files.max = 3;

    many[0].disk.sync_all_rc = -ERR_IO;
    journal_sync(many[0].j);
    take_turns();
    cr_expect_eq(journal_state_of(many[0].j), JOURNAL_FAILED);
    cr_expect_eq(journal_durable(many[0].j), 3);
}
