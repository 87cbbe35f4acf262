/* Retention, segment rolling, and delayed file removal. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "journal/format/files.h"
#include "tests/unit/journal/journal_rig.h"

static struct rig *const r = &suite_rig;
static struct removals synced_removals = {.must_sync = true};

TestSuite(journal_retention, .init = rig_begin, .fini = rig_end);

static struct journal_retention keep(int64_t wall_ms, int64_t ms, uint64_t bytes)
{
    return (struct journal_retention){
        .wall_ms = wall_ms, .retention_ms = ms, .retention_bytes = bytes, .limit = INT64_MAX};
}

static uint32_t count_files(const char *pattern)
{
    char command[FS_PATH_MAX + 64];
    char text[32] = "";
    snprintf(command, sizeof command, "ls '%s'/%s 2>/dev/null | wc -l", r->options.dir, pattern);
    FILE *f = popen(command, "r");
    cr_assert_not_null(f);
    cr_assert_not_null(fgets(text, sizeof text, f));
    pclose(f);
    return (uint32_t)atoi(text);
}

/* Ten segments of ten batches; the record at offset n has the timestamp 1000 + 10 n ms. */
static void fill_ten(void)
{
    r->options.segment_bytes = 1200;
    rig_open(r);
    rig_fill(r, 100, 1, 10);
    cr_assert_gt(count_files("*.log"), 8);
}

Test(journal_retention, segments_whose_newest_record_is_too_old_are_removed)
{
    fill_ten();
    struct journal_retention rule = keep(100000, 100000 - 2500, UINT64_MAX);
    int64_t start = journal_apply_retention(r->j, &rule);
    /* The record at 150 has the timestamp 2500 ms. */
    cr_assert_gt(start, 100);
    cr_assert_leq(start, 150);
    uint32_t before = count_files("*.log");
    journal_set_start(r->j, start);
    journal_remove_below(r->j, start);
    rig_run_all(r);
    cr_assert_lt(count_files("*.log"), before);
    cr_assert_eq(journal_apply_retention(r->j, &rule), start, "no more of them");
    rule.retention_ms = -1;
    cr_assert_eq(journal_apply_retention(r->j, &rule), start);
}

Test(journal_retention, retention_bytes_removes_entire_segments)
{
    fill_ten();
    uint64_t size = journal_size_bytes(r->j);
    struct journal_retention rule = keep(0, -1, size);
    cr_assert_eq(journal_apply_retention(r->j, &rule), 0);
    rule.retention_bytes = size / 2;
    int64_t new_start = journal_apply_retention(r->j, &rule);
    journal_set_start(r->j, new_start);
    journal_remove_below(r->j, new_start);
    rig_run_all(r);
    cr_assert_geq(journal_size_bytes(r->j), size / 2);
    cr_assert_lt(journal_size_bytes(r->j), size / 2 + 1300);
    rule.retention_bytes = 0;
    cr_assert_eq(journal_apply_retention(r->j, &rule), 300, "all of it");
}

Test(journal_retention, retention_takes_nothing_past_the_limit)
{
    fill_ten();
    struct journal_retention rule = keep(INT64_MAX, 1, 0);
    for (int64_t limit = 0; limit <= 300; limit += 25) {
        rule.limit = limit;
        int64_t start = journal_apply_retention(r->j, &rule);
        cr_assert_leq(start, limit);
        cr_assert_gt(start, limit - 45);
    }
}

Test(journal_retention, when_all_segments_expire_a_new_segment_begins_and_the_end_stays)
{
    fill_ten();
    struct journal_retention rule = keep(INT64_MAX, 1, UINT64_MAX);
    int64_t start = journal_apply_retention(r->j, &rule);
    cr_assert_eq(start, 300);
    journal_set_start(r->j, start);
    journal_remove_below(r->j, start);
    rig_run_all(r);
    cr_assert_eq(count_files("*.log"), 1);
    cr_assert(rig_exists(r, "00000000000000000300.log"));
    cr_assert_eq(journal_start(r->j), 300);
    cr_assert_eq(journal_assigned(r->j), 300);
    cr_assert_eq(journal_apply_retention(r->j, &rule), 300, "an empty one stays");
    rig_fill(r, 2, 1, 10);
    rig_stop(r);
    rig_open(r);
    cr_assert_eq(journal_start(r->j), 300);
    cr_assert_eq(journal_written(r->j), 306);
}

Test(journal_retention, a_synced_removal_is_durable_before_any_other_file_goes)
{
    r->options.removals = &synced_removals;
    fill_ten();
    journal_set_start(r->j, 150);
    uint32_t syncs = r->disk.syncs;
    r->disk.names_left = 2; /* Only the first log is renamed. */
    journal_remove_below(r->j, 150);
    rig_run_all(r);
    cr_assert_eq(count_files("*.log.deleted"), 1);
    cr_assert_eq(r->disk.syncs, syncs + 1);
}

Test(journal_retention, an_active_segment_below_the_start_is_removed_like_the_others)
{
    r->options.delete_delay_ms = 1000;
    fill_ten();
    journal_set_start(r->j, 299);
    journal_remove_below(r->j, 299);
    journal_roll_if_expired(r->j);
    rig_run_all(r);
    cr_assert_eq(count_files("*.log"), 1);
    cr_assert_not(rig_exists(r, "00000000000000000300.log"), "a record is left");
    uint32_t renamed = count_files("*.log.deleted");

    /* As on a follower, which does not apply retention itself. */
    journal_set_start(r->j, 300);
    journal_remove_below(r->j, 300);
    for (int i = 0; i < 3; i++) {
        journal_roll_if_expired(r->j);
        rig_run_all(r);
        cr_assert_eq(count_files("*.log"), 1);
        cr_assert(rig_exists(r, "00000000000000000300.log"));
        cr_assert_eq(count_files("*.log.deleted"), renamed + 1, "once, and not while it is idle");
    }
    rig_fill(r, 1, 1, 10);
    journal_roll_if_expired(r->j);
    rig_stop(r);
    rig_open(r);
    cr_assert_eq(journal_start(r->j), 300);
    cr_assert_eq(journal_written(r->j), 303);
}

/* A segment for each; written at 5000 ms. */
static void fill_five(int64_t timestamp_ms)
{
    r->options.segment_bytes = 1;
    r->wall_ms = 5000;
    rig_open(r);
    for (int64_t i = 0; i < 5; i++) {
        rig_append(r, (struct rig_batch){.offset = i, .count = 1, .timestamp_ms = timestamp_ms});
    }
    journal_flush(r->j);
    rig_run_all(r);
    cr_assert_eq(count_files("*.log"), 5);
}

static void expect_all_removed_after(int64_t wall_ms)
{
    struct journal_retention rule = keep(wall_ms, 100, UINT64_MAX);
    cr_assert_eq(journal_apply_retention(r->j, &rule), 0);
    rule.wall_ms++;
    cr_assert_eq(journal_apply_retention(r->j, &rule), 5, "all of them at once");
}

Test(journal_retention, records_without_a_time_age_from_their_write_time)
{
    fill_five(-1);
    expect_all_removed_after(5100);
}

Test(journal_retention, records_from_the_future_age_from_their_write_time)
{
    fill_five(999999999);
    expect_all_removed_after(5100);
}

Test(journal_retention, after_a_restart_the_file_reports_when_it_was_written)
{
    fill_five(-1);
    rig_stop(r);
    const struct timespec then[2] = {{.tv_sec = 7}, {.tv_sec = 7}};
    for (int64_t i = 0; i < 5; i++) {
        char name[32];
        snprintf(name, sizeof name, "%020lld.log", (long long)i);
        cr_assert_eq(utimensat(AT_FDCWD, rig_path(r, name), then, 0), 0);
    }
    rig_open(r);
    expect_all_removed_after(7100);
}

Test(journal_retention, a_timestamp_counts_once_it_is_in_the_past)
{
    /* The broker's clock was wrong when it was written. */
    fill_five(900000);
    expect_all_removed_after(900100);
}

Test(journal_retention, removed_files_stay_renamed_until_the_delay_is_over)
{
    r->options.delete_delay_ms = 1000;
    fill_ten();
    r->env.now_ms = 5000;
    journal_set_start(r->j, 150);
    journal_remove_below(r->j, 150);
    rig_run_all(r);
    uint32_t renamed = count_files("*.log.deleted");
    cr_assert_gt(renamed, 2);
    cr_assert_eq(count_files("*.index.deleted"), renamed);
    r->env.now_ms = 5999;
    journal_purge_deleted(r->j);
    rig_run_all(r);
    cr_assert_eq(count_files("*.log.deleted"), renamed);
    r->env.now_ms = 6000;
    journal_purge_deleted(r->j);
    rig_run_all(r);
    cr_assert_eq(count_files("*.deleted"), 0);
}

/* A directory may need another block for another name, and the disk is full. */
Test(journal_retention, where_a_file_cannot_be_renamed_the_file_is_removed_at_once)
{
    r->options.delete_delay_ms = 1000;
    fill_ten();
    r->disk.is_directory_full = true;
    journal_set_start(r->j, 150);
    journal_remove_below(r->j, 150);
    rig_run_all(r);
    cr_expect_eq(journal_state_of(r->j), JOURNAL_OPEN, "%s", journal_error(r->j));
    cr_expect_not(rig_exists(r, "00000000000000000000.log"));
    cr_expect_gt(count_files("*.log.deleted"), 1, "then there is space for names");
    rig_stop(r);
    rig_open(r);
    cr_expect_eq(journal_state_of(r->j), JOURNAL_OPEN, "%s", journal_error(r->j));
}

Test(journal_retention, a_shorter_delay_counts_for_files_that_wait_already)
{
    r->options.delete_delay_ms = INT64_MAX;
    fill_ten();
    r->env.now_ms = 5000;
    journal_set_start(r->j, 150);
    journal_remove_below(r->j, 150);
    rig_run_all(r);
    cr_assert_gt(count_files("*.log.deleted"), 2);
    r->options.delete_delay_ms = 1000;
    journal_set_options(r->j, &r->options);
    r->env.now_ms = 5999;
    journal_purge_deleted(r->j);
    rig_run_all(r);
    cr_assert_gt(count_files("*.log.deleted"), 2);
    r->env.now_ms = 6000;
    journal_purge_deleted(r->j);
    rig_run_all(r);
    cr_assert_eq(count_files("*.deleted"), 0);
}

Test(journal_retention, a_segment_rolls_on_demand_and_only_if_it_holds_something)
{
    rig_open(r);
    journal_roll(r->j);
    rig_run_all(r);
    cr_assert_eq(count_files("*.log"), 1);
    rig_fill(r, 2, 1, 10);
    journal_roll(r->j);
    journal_roll(r->j);
    rig_run_all(r);
    cr_assert_eq(count_files("*.log"), 2);
    rig_fill(r, 2, 1, 10);
    rig_kill(r);
    rig_open(r);
    cr_assert_eq(journal_written(r->j), 12);
}

Test(journal_retention, jitter_rolls_earlier_but_never_later)
{
    r->options.segment_ms = 1000;
    r->options.segment_jitter_ms = 400;
    rig_open(r);
    for (int64_t i = 0; i < 40; i++) {
        rig_append(r, (struct rig_batch){.offset = i, .count = 1, .timestamp_ms = i * 100});
    }
    journal_flush(r->j);
    rig_run_all(r);
    cr_assert_geq(count_files("*.log"), 4);
    cr_assert_leq(count_files("*.log"), 7);
}

/* ---- Segments that go to the quarantine ---- */

#define KEPT_SEGMENTS "../quarantine/*/*.log"

static struct kept_range range(int64_t from, int64_t end)
{
    return (struct kept_range){from, end, {"of a test", false, -1}};
}

/* Counts the segments with offsets of [from, end). */
static uint32_t count_segments(int64_t from, int64_t end)
{
    uint32_t count = 0;
    for (; from < end; count++) from = journal_segment_at(r->j, from).end_offset;
    return count;
}

static void raise_start(int64_t start, int64_t keep_from)
{
    journal_keep(r->j, range(keep_from, start));
    journal_set_start(r->j, start);
}

Test(journal_retention, only_the_segments_of_the_kept_range_go_to_the_quarantine)
{
    fill_ten();
    int64_t end = journal_segment_at(r->j, 200).base, first = journal_segment_at(r->j, 100).base;
    uint32_t count = count_segments(100, end);
    raise_start(end, 100);
    journal_set_start(r->j, 299); /* As the local retention of a tiered log does. */
    journal_remove_below(r->j, 299);
    rig_run_all(r);
    cr_assert_eq(count_files("*.log"), 1);
    cr_assert_eq(count_files(KEPT_SEGMENTS), count);
    cr_assert(rig_exists(r, rig_kept(0, first)));
}

Test(journal_retention, a_later_request_reaches_the_kept_records_that_are_still_in_the_log)
{
    fill_ten();
    raise_start(100, 0);
    raise_start(110, 0);
    cr_assert(journal_kept(r->j).from == 0 && journal_kept(r->j).end == 110);
    raise_start(200, 200);
    journal_remove_below(r->j, 200);
    rig_run_all(r);
    cr_assert_eq(count_files(KEPT_SEGMENTS), 0);
}

Test(journal_retention, a_recovery_completes_the_move_to_the_quarantine)
{
    fill_ten();
    int64_t end = journal_segment_at(r->j, 200).base;
    uint32_t count = count_segments(100, end);
    raise_start(end, 100);
    r->options.start_offset = end;
    r->options.kept = journal_kept(r->j);
    rig_kill(r);
    rig_open(r);
    cr_assert_eq(journal_start(r->j), end);
    cr_assert_eq(count_files(KEPT_SEGMENTS), count);
}

/* Removes the segments below offset 200, and keeps those from `keep_from` on. The process dies
 * after `steps` changes of names. Returns whether all were removed by then. */
static bool remove_until_crash(bool in_recovery, int64_t keep_from, uint32_t steps)
{
    r->options.removals = &synced_removals;
    fill_ten();
    int64_t bases[16], end = journal_segment_at(r->j, 200).base;
    uint32_t count = 0, gone = 0;
    for (int64_t at = 0; at < end; at = journal_segment_at(r->j, at).end_offset)
        bases[count++] = at;
    raise_start(end, keep_from);
    r->options.start_offset = end;
    r->options.kept = journal_kept(r->j);
    uint32_t syncs = r->disk.syncs;
    r->disk.names_left = steps + 1;
    if (in_recovery) {
        rig_kill(r);
        rig_open(r);
    } else {
        journal_remove_below(r->j, end);
        rig_run_all(r);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (rig_exists(r, files_segment(".", bases[i], ".log").text)) continue;
        cr_assert_eq(gone++, i, "a gap after %u steps", steps);
    }
    cr_assert_geq(r->disk.syncs - syncs, gone);
    if (gone == count && keep_from < end) cr_assert_gt(count_files(KEPT_SEGMENTS), 0);
    rig_end();
    rig_begin();
    return gone == count;
}

/* Without a stored start offset, recovery would truncate the log at a gap. */
Test(journal_retention, synced_removals_take_the_oldest_segment_first_also_if_later_ones_are_kept)
{
    for (uint32_t steps = 0; !remove_until_crash(false, 100, steps); steps++)
        cr_assert_lt(steps, 100);
}

Test(journal_retention, a_recovery_removes_segments_in_the_same_way)
{
    for (int64_t keep_from = 100; keep_from <= 200; keep_from += 100) {
        for (uint32_t steps = 0; !remove_until_crash(true, keep_from, steps); steps++)
            cr_assert_lt(steps, 100);
    }
}

Test(journal_retention, a_reset_keeps_such_segments_although_they_are_below_the_start)
{
    fill_ten();
    uint32_t count = count_segments(100, 300);
    raise_start(300, 100);
    journal_reset(r->j, 500);
    rig_run_all(r);
    cr_assert_eq(count_files(KEPT_SEGMENTS), count);
    cr_assert_eq(journal_kept(r->j).end, 0);
}

Test(journal_retention, the_first_retained_offset_does_not_depend_on_the_start)
{
    fill_ten();
    struct journal_retention rule = keep(100000, 100000 - 2500, UINT64_MAX);
    int64_t first = journal_apply_retention(r->j, &rule);
    journal_set_start(r->j, 250);
    cr_assert_eq(journal_retained_from(r->j, &rule), first);
    rule = keep(INT64_MAX, 1, UINT64_MAX);
    cr_assert_eq(journal_retained_from(r->j, &rule), 300);
}
