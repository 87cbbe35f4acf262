/* Early write-back, and eviction of unread data from the page cache. */
#include <criterion/criterion.h>

#include "tests/unit/journal/journal_rig.h"

#define PAGE 4096u

static struct rig *const r = &suite_rig;

TestSuite(journal_write_out, .init = rig_begin, .fini = rig_end);

/* As a follower does: after every write. */
static void follow(uint32_t writes, uint64_t keep_bytes)
{
    for (uint32_t i = 0; i < writes; i++) {
        rig_fill(r, 1, 1, 1000);
        journal_write_out(r->j, keep_bytes);
        rig_run_all(r);
    }
}

Test(journal_write_out, all_but_the_end_is_written_out_and_then_dropped)
{
    rig_open(r);
    follow(100, 0);
    uint64_t size = journal_size_bytes(r->j);
    cr_expect_gt(r->disk.out_bytes, size - 3 * PAGE);
    cr_expect_leq(r->disk.out_bytes, size);
    cr_expect_gt(r->disk.uncached_bytes, size - 6 * PAGE);
    cr_expect_eq(rig_events(r) & JOURNAL_EVENT_FAILED, 0);
}

Test(journal_write_out, keep_cached_evicts_nothing)
{
    rig_open(r);
    follow(10, 64 * 1024);
    cr_expect_gt(r->disk.out_bytes, 0);
    cr_expect_eq(r->disk.uncached_bytes, 0);
    follow(90, 64 * 1024);
    uint64_t size = journal_size_bytes(r->j);
    cr_expect_leq(r->disk.uncached_bytes, size - 64 * 1024);
    cr_expect_gt(r->disk.uncached_bytes, size - 64 * 1024 - 3 * PAGE);
}

Test(journal_write_out, write_out_continues_across_segments)
{
    r->options.segment_bytes = 16 * 1024;
    rig_open(r);
    follow(200, 0);
    uint64_t size = journal_size_bytes(r->j);
    cr_assert_gt(size, 10 * r->options.segment_bytes);
    cr_expect_gt(r->disk.uncached_bytes, size - 2 * r->options.segment_bytes);
    cr_expect_leq(r->disk.uncached_bytes, size);
}

Test(journal_write_out, data_written_during_reads_stays_cached)
{
    rig_open(r);
    follow(100, JOURNAL_KEEP_CACHED);
    uint64_t led = journal_size_bytes(r->j);
    cr_expect_gt(r->disk.out_bytes, led - 3 * PAGE, "a leader's log is written out as well");
    cr_expect_eq(r->disk.uncached_bytes, 0);
    follow(50, 0);
    uint64_t followed = journal_size_bytes(r->j) - led;
    cr_expect_gt(r->disk.uncached_bytes, followed - 3 * PAGE);
    cr_expect_leq(r->disk.uncached_bytes, followed + PAGE);
}

Test(journal_write_out, a_start_leaves_old_segments_alone)
{
    r->options.segment_bytes = 16 * 1024;
    rig_open(r);
    rig_fill(r, 100, 1, 1000);
    rig_stop(r);
    rig_open(r);
    follow(1, 0);
    cr_expect_lt(r->disk.out_bytes, 2 * r->options.segment_bytes);
}

Test(journal_write_out, a_truncation_rewinds_the_write_out_position)
{
    rig_open(r);
    follow(100, 0);
    (void)journal_truncate(r->j, 30);
    rig_run_all(r);
    uint64_t before = r->disk.out_bytes, size = journal_size_bytes(r->j);
    follow(50, 0);
    uint64_t more = journal_size_bytes(r->j) - size;
    cr_expect_gt(r->disk.out_bytes - before, more - 4 * PAGE);
    cr_expect_leq(r->disk.out_bytes - before, more + PAGE);
}

/* The kernel has dropped the pages that it could not write: the content on disk is unknown. */
Test(journal_write_out, a_failed_write_out_fails_the_journal)
{
    rig_open(r);
    follow(10, 0);
    r->disk.write_out_rc = -ERR_IO;
    for (int i = 0; i < 3 && journal_state_of(r->j) == JOURNAL_OPEN; i++) follow(1, 0);
    cr_expect_neq(rig_events(r) & JOURNAL_EVENT_FAILED, 0);
    cr_expect_eq(journal_state_of(r->j), JOURNAL_FAILED);
    cr_expect_neq(journal_error(r->j)[0], 0);
}

/* The limit is in bytes, not time, which keeps the disk's queue short. */
Test(journal_write_out, little_is_dirty_at_any_time)
{
    static struct dirty_budget dirty = {.max_bytes = 256 * 1024};
    r->options.dirty = &dirty;
    r->options.write_out_step = 64 * 1024;
    r->options.segment_bytes = 1024 * 1024;
    rig_open(r);
    for (uint32_t i = 0; i < 1500; i++) {
        rig_fill(r, 1, 1, 3300);
        journal_write_out(r->j, JOURNAL_KEEP_CACHED);
        cr_assert_lt(dirty.bytes, (uint64_t)(64 + 10 + 4) * 1024);
        rig_run_all(r);
    }
    cr_expect_gt(r->disk.out_bytes, journal_size_bytes(r->j) - 80 * 1024);
    cr_expect_gt(r->disk.flushed_bytes, 0);
    cr_expect_lt(r->disk.out_bytes - r->disk.flushed_bytes, (uint64_t)(8192 + 64 + 10) * 1024);
    rig_fill(r, 10, 1, 3300); /* More than a step, so that it counts. */
    cr_expect_gt(dirty.bytes, 0);
    cr_expect_eq(dirty.bytes, journal_dirty_bytes(r->j));
    rig_stop(r);
    cr_expect_eq(dirty.bytes, 0);
}

/* Write-back falls behind (here it does not run), so the write itself waits for the disk. */
Test(journal_write_out, past_the_bound_a_write_waits_for_the_disk)
{
    static struct dirty_budget dirty = {.max_bytes = 256 * 1024};
    r->options.dirty = &dirty;
    r->options.write_out_step = 64 * 1024;
    rig_open(r);
    for (uint32_t i = 0; i < 20; i++) rig_fill(r, 1, 1, 3300);
    cr_expect_eq(r->disk.out_bytes, 0);
    for (uint32_t i = 0; i < 80; i++) rig_fill(r, 1, 1, 3300);
    uint64_t size = journal_size_bytes(r->j);
    cr_expect_gt(r->disk.out_bytes, size - 270 * 1024);
    cr_expect_lt(r->disk.out_bytes, size - 240 * 1024);
}

/* Its own write-out may be late, too: it waits behind those of others. */
Test(journal_write_out, a_small_write_never_waits_for_the_disk)
{
    static struct dirty_budget dirty = {.bytes = 1024 * 1024, .max_bytes = 256 * 1024};
    r->options.dirty = &dirty;
    r->options.write_out_step = 64 * 1024;
    r->options.has_small_lane = true;
    r->options.small_lane = r->options.lane + 1;
    rig_open(r);
    for (uint32_t i = 0; i < 100; i++) rig_fill(r, 1, 1, 3300);
    cr_expect_gt(journal_dirty_bytes(r->j), 64 * 1024);
    cr_expect_eq(r->disk.out_bytes, 0);
}

/* Other logs have exhausted the budget; a log with few dirty bytes does not wait. */
Test(journal_write_out, a_small_log_never_waits_for_the_disk)
{
    static struct dirty_budget dirty = {.bytes = 1024 * 1024, .max_bytes = 256 * 1024};
    r->options.dirty = &dirty;
    r->options.write_out_step = 64 * 1024;
    rig_open(r);
    for (uint32_t i = 0; i < 50; i++) rig_fill(r, 1, 1, 300);
    cr_expect_eq(r->disk.out_bytes, 0);
}

Test(journal_write_out, the_backlog_is_written_out_after_the_last_write)
{
    r->options.segment_bytes = 16 * 1024;
    rig_open(r);
    rig_fill(r, 100, 1, 1000);
    follow(1, 0);
    cr_expect_gt(r->disk.out_bytes, journal_size_bytes(r->j) - 2 * PAGE);
}

/* ---- The dirty target ---- */

static struct count until_ms;
static struct dirty_budget budget = {.max_bytes = UINT64_MAX,
                                     .target_bytes = 32 * 1024,
                                     .delay_max_ms = 400,
                                     .target_until_ms = &until_ms};

static void open_with_target(uint32_t bulk_bytes, bool applies)
{
    count_set(&until_ms, applies ? UINT64_MAX : 0);
    r->options.dirty = &budget;
    r->options.bulk_bytes = bulk_bytes;
    rig_open(r);
}

static void write_out_backlog(void)
{
    rig_fill(r, 20, 1, 1000);
    journal_write_out(r->j, JOURNAL_KEEP_CACHED);
    cr_assert_gt(budget.bytes, budget.target_bytes);
    cr_assert_eq(r->queued, 1);
}

/* Appends a batch while a backlog above the target is being written out. */
static bool is_write_delayed(void)
{
    write_out_backlog();
    (void)rig_append(r,
                     (struct rig_batch){.offset = journal_assigned(r->j), .count = 1, .epoch = 1});
    journal_flush(r->j);
    return r->queued == 1;
}

Test(journal_write_out, above_the_target_a_bulk_write_waits_for_the_write_out)
{
    open_with_target(1024, true);
    cr_assert(is_write_delayed());
    rig_run_all(r);
    cr_expect_eq(journal_written(r->j), journal_assigned(r->j));
    cr_expect_lt(budget.bytes, 2 * PAGE);
}

Test(journal_write_out, the_delay_ends_although_the_disk_hangs)
{
    open_with_target(1024, true);
    cr_assert(is_write_delayed());
    r->env.now_ms += 399;
    journal_tick(r->j);
    cr_expect_eq(r->queued, 1);
    r->env.now_ms += 1;
    journal_tick(r->j);
    cr_expect_eq(r->queued, 2);
    rig_run_all(r);
}

/* Retention rolls the logs of idle partitions, which get no ticks. */
Test(journal_write_out, a_roll_without_batches_is_not_delayed)
{
    open_with_target(1024, true);
    write_out_backlog();
    journal_roll(r->j);
    cr_expect_not(journal_needs_tick(r->j));
    cr_expect_eq(r->queued, 2);
    rig_run_all(r);
}

Test(journal_write_out, bulk_journals_alone_are_not_delayed)
{
    open_with_target(1024, false);
    rig_fill(r, 1, 1, 10);
    r->env.now_ms += 1000;
    cr_expect_not(is_write_delayed());
    rig_run_all(r);
}

Test(journal_write_out, a_low_volume_journal_enables_the_target_and_is_not_delayed)
{
    open_with_target(0, false);
    rig_fill(r, 1, 1, 10);
    cr_expect_eq(count_get(&until_ms), 0, "one write may be the start of a burst");
    r->env.now_ms += 1000;
    cr_expect_not(is_write_delayed());
    cr_expect_geq(count_get(&until_ms), r->env.now_ms + 10000);
    rig_run_all(r);
}

Test(journal_write_out, an_internal_journal_does_not_enable_the_target)
{
    r->options.is_internal = true;
    open_with_target(0, false);
    rig_fill(r, 1, 1, 10);
    r->env.now_ms += 1000;
    rig_fill(r, 1, 1, 10);
    cr_expect_eq(count_get(&until_ms), 0);
}

Test(journal_write_out, less_than_a_step_does_not_use_the_budget)
{
    r->options.write_out_step = 64 * 1024;
    open_with_target(0, true);
    follow(10, 0);
    cr_expect_eq(budget.bytes, 0);
}

Test(journal_write_out, large_batches_are_bulk_only_on_a_busy_disk)
{
    open_with_target(0, true);
    rig_fill(r, 30, 1, 4000);
    cr_expect_not(journal_is_bulk(r->j));
    rig_fill(r, 50, 1, 10);
    budget.appended.bytes = 1u << 30;
    rig_fill(r, 1, 1, 4000);
    cr_expect_not(journal_is_bulk(r->j), "one large batch among small ones");
    rig_fill(r, 30, 1, 4000);
    cr_expect(journal_is_bulk(r->j));
    r->env.now_ms += 10000;
    cr_expect_not(journal_is_bulk(r->j));
}

Test(journal_write_out, the_disk_flushes_its_cache_every_2_mib_while_the_target_applies)
{
    open_with_target(0, true);
    follow(1000, 0);
    cr_assert_gt(r->disk.out_bytes, 2 * 1024 * 1024);
    cr_expect_lt(r->disk.out_bytes - r->disk.flushed_bytes, 2 * 1024 * 1024);
}
