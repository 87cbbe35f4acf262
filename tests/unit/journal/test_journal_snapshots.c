/* An observer whose state is saved with the segments, so that not all of a log is read again. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "journal/jobs/snapshot.h"
#include "tests/unit/journal/journal_rig.h"

/* The sum of the batches up to `end`; `seen` counts those since the last start. */
struct tally {
    int64_t end;
    uint64_t sum;
    uint32_t seen;
};

static struct rig *const r = &suite_rig;
static struct tally tally;
static uint64_t expected[1024]; /* The sum when the log ended at batch i. */

static void note(struct tally *t, const struct record_batch_header *h)
{
    cr_assert_geq(h->base_offset, t->end);
    t->end = batch_last_offset(h) + 1;
    t->sum = t->sum * 1099511628211u + (uint64_t)h->base_offset * 31 + h->crc;
    t->seen++;
}

static void observe(void *self, const struct record_batch_header *header, struct slice batch)
{
    (void)batch;
    note(self, header);
}

static void save(void *self, struct writer *out)
{
    const struct tally *t = self;
    write_i64(out, t->end);
    write_i64(out, (int64_t)t->sum);
    write_i64(out, ~(int64_t)t->sum);
}

static bool restore(void *self, struct slice snapshot)
{
    struct tally *t = self;
    uint32_t seen = t->seen;
    *t = (struct tally){.seen = seen};
    if (snapshot.data == NULL) return true;
    struct reader in = reader_of(snapshot);
    int64_t end = read_i64(&in);
    uint64_t sum = (uint64_t)read_i64(&in);
    if (read_i64(&in) != ~(int64_t)sum || !reader_ok(&in)) return false;
    t->end = end;
    t->sum = sum;
    return true;
}

static void begin(void)
{
    rig_begin();
    tally = (struct tally){0};
    r->options.segment_bytes = 3000;
    r->options.index_interval_bytes = 300;
    r->options.observe = observe;
    r->options.observer = &tally;
    r->options.restore = restore;
    r->options.save = save;
    rig_open(r);
}

TestSuite(journal_snapshots, .init = begin, .fini = rig_end);

/* Batches of three records each. */
static void fill(uint32_t batches, int32_t epoch)
{
    for (uint32_t i = 0; i < batches; i++) {
        struct record_batch_header header;
        struct rig_batch spec = {
            .offset = journal_assigned(r->j), .count = 3, .epoch = epoch, .value_bytes = 50};
        struct buf *buf = rig_build(spec, &header);
        journal_append(r->j, buf, 0, buf->size, &header);
        note(&tally, &header);
        buf_unref(buf);
        expected[tally.end / 3] = tally.sum;
        if (i % 7 == 6) journal_flush(r->j);
    }
    journal_flush(r->j);
    rig_run_all(r);
}

/* These tests do not use the observer's state in the digest. */
static void kill_without_digest(void)
{
    rig_kill(r);
    rig_remove_digest(r);
}

/* Opens again and returns the number of observed batches. */
static uint32_t seen_by_opening(void)
{
    tally.seen = 0;
    tally.sum = 1;
    rig_open(r);
    cr_assert_eq(journal_state_of(r->j), JOURNAL_OPEN, "%s", journal_error(r->j));
    int64_t end = journal_written(r->j);
    cr_assert_eq(tally.end, end);
    cr_assert_eq(tally.sum, end == 0 ? 0 : expected[end / 3]);
    return tally.seen;
}

static uint32_t count_snapshots(int64_t *newest)
{
    uint32_t count = 0;
    for (int64_t offset = 0; offset < 1000; offset++) {
        char name[64];
        snprintf(name, sizeof name, "%020ld.snapshot", (long)offset);
        if (!rig_exists(r, name)) continue;
        count++;
        *newest = offset;
    }
    return count;
}

Test(journal_snapshots, after_a_stop_nothing_is_observed_again)
{
    fill(100, 1);
    rig_stop(r);
    cr_assert_eq(seen_by_opening(), 0);
    fill(3, 1);
    rig_stop(r);
    cr_assert_eq(seen_by_opening(), 0);
}

Test(journal_snapshots, after_a_kill_only_the_last_segment_is_observed)
{
    fill(100, 1);
    kill_without_digest();
    int64_t newest = 0;
    cr_assert_gt(count_snapshots(&newest), 5);
    cr_assert_eq(seen_by_opening(), (300 - newest) / 3);
    cr_assert_lt(newest, 300);
}

/* A partition that stops at that moment does not rebuild its producer state. */
Test(journal_snapshots, a_snapshot_excludes_batches_lost_to_a_full_disk)
{
    fill(20, 1);
    r->disk.write_rc = -ERR_FULL;
    fill(3, 1);
    r->disk.write_rc = 0;
    cr_assert_eq(journal_assigned(r->j), 60);
    cr_assert_eq(tally.end, 69);
    rig_stop(r);
    rig_remove_digest(r);
    (void)seen_by_opening();
}

Test(journal_snapshots, batches_in_the_digest_are_not_observed_again)
{
    for (int i = 0; i < 30; i++) {
        fill(11, 1);
        rig_kill(r);
        int64_t newest = 0;
        (void)count_snapshots(&newest);
        uint32_t seen = seen_by_opening();
        cr_expect_leq(seen, (journal_written(r->j) - newest) / 3);
    }
}

Test(journal_snapshots, an_invalid_snapshot_falls_back_to_an_older_one)
{
    fill(100, 1);
    kill_without_digest();
    int64_t newest = 0;
    uint32_t count = count_snapshots(&newest);
    char name[64];
    snprintf(name, sizeof name, "%020ld.snapshot", (long)newest);
    rig_truncate(r, name, 11);
    cr_assert_gt(seen_by_opening(), (300 - newest) / 3);
    cr_assert_not(rig_exists(r, name));
    kill_without_digest();
    while (count_snapshots(&newest) > 0) {
        snprintf(name, sizeof name, "%020ld.snapshot", (long)newest);
        cr_assert_eq(remove(rig_path(r, name)), 0);
    }
    cr_assert_eq(seen_by_opening(), 100, "all of %u segments", count);
}

Test(journal_snapshots, a_truncation_restores_the_state_as_of_its_offset)
{
    for (int64_t new_end = 297; new_end >= 0; new_end -= 3) {
        fill((uint32_t)(300 - journal_assigned(r->j)) / 3, 1);
        if (new_end % 2 == 0) {
            /* An orderly stop leaves a snapshot in the middle of a segment. */
            rig_stop(r);
            seen_by_opening();
        }
        cr_assert_eq(journal_truncate(r->j, new_end), new_end);
        rig_run_all(r);
        cr_assert_eq(journal_assigned(r->j), new_end);
        cr_assert_eq(tally.end, new_end);
        cr_assert_eq(tally.sum, new_end == 0 ? 0 : expected[new_end / 3], "truncated at %ld",
                     (long)new_end);
        int64_t newest = 0;
        (void)count_snapshots(&newest);
        cr_assert_leq(newest, new_end);
        kill_without_digest();
        (void)seen_by_opening();
    }
}

Test(journal_snapshots, snapshots_from_before_a_truncation_are_not_reused)
{
    fill(60, 1);
    rig_stop(r);
    (void)seen_by_opening();
    (void)journal_truncate(r->j, 120);
    rig_run_all(r);
    fill(20, 2); /* The same length, with different batches. */
    kill_without_digest();
    (void)seen_by_opening();
}

Test(journal_snapshots, snapshots_are_removed_with_their_segments)
{
    fill(100, 1);
    int64_t newest = 0;
    uint32_t before = count_snapshots(&newest);
    journal_set_start(r->j, 200);
    journal_remove_below(r->j, 200);
    rig_run_all(r);
    uint32_t after = count_snapshots(&newest);
    cr_assert_lt(after, before);
    cr_assert_gt(after, 0);
    cr_assert_eq(tally.sum, expected[100], "nothing was forgotten");
    rig_stop(r);
    cr_assert_eq(seen_by_opening(), 0);

    journal_reset(r->j, 900);
    rig_run_all(r);
    cr_assert_eq(count_snapshots(&newest), 0);
    cr_assert_eq(tally.end, 0);
}

Test(journal_snapshots, snapshots_of_a_stop_do_not_pile_up)
{
    r->options.segment_bytes = 1 << 20;
    rig_stop(r);
    for (int i = 0; i < 20; i++) {
        (void)seen_by_opening();
        fill(2, 1);
        rig_stop(r);
    }
    int64_t newest = 0;
    cr_assert_leq(count_snapshots(&newest), 2);
    cr_assert_eq(newest, 120);
}

Test(journal_snapshots, a_full_disk_leaves_no_snapshot_for_an_uncreated_segment)
{
    fill(30, 1);
    int64_t newest = 0;
    uint32_t before = count_snapshots(&newest);
    struct tally was = tally;
    r->disk.write_rc = -ERR_FULL;
    fill(60, 1);
    r->disk.write_rc = 0;
    cr_assert_neq(rig_events(r) & JOURNAL_EVENT_FULL, 0);
    cr_assert_eq(count_snapshots(&newest), before);
    /* The owner requests that the observer be restored. */
    cr_assert_eq(journal_truncate(r->j, journal_assigned(r->j)), 90);
    rig_run_all(r);
    cr_assert_eq(tally.end, 90);
    cr_assert_eq(tally.sum, was.sum);
    fill(10, 1);
    kill_without_digest();
    (void)seen_by_opening();
}

Test(journal_snapshots, after_a_power_failure_snapshots_past_the_end_are_not_trusted)
{
    fill(100, 1);
    rig_stop(r);
    r->options.is_complete = false;
    /* The first segment is corrupt: nothing after it counts. */
    size_t size = 0;
    uint8_t *bytes = rig_load(r, "00000000000000000000.log", &size);
    bytes[size / 2] ^= 1;
    rig_store(r, "00000000000000000000.log", bytes, size);
    free(bytes);
    (void)seen_by_opening();
    int64_t newest = 0;
    (void)count_snapshots(&newest);
    cr_assert_leq(newest, journal_written(r->j));
    cr_assert_lt(journal_written(r->j), 60);
    fill(30, 2);
    kill_without_digest();
    (void)seen_by_opening();
}

static void begin_build(int64_t offset, bool stores)
{
    journal_build_snapshot(r->j, offset, stores, calloc(1, sizeof(struct tally)), free);
}

static struct built_snapshot *build(int64_t offset)
{
    begin_build(offset, false);
    rig_run_all(r);
    cr_assert_neq(rig_events(r) & JOURNAL_EVENT_SNAPSHOT, 0);
    return journal_take_snapshot(r->j);
}

static struct slice bytes_of(const struct built_snapshot *built)
{
    cr_assert_eq(built->rc, 0);
    return slice_of(built->snapshot.bytes, built->snapshot.size);
}

Test(journal_snapshots, a_snapshot_is_built_at_every_offset_and_includes_removed_segments)
{
    fill(60, 1);
    journal_set_start(r->j, 100);
    journal_remove_below(r->j, 100);
    rig_run_all(r);
    cr_assert_not(rig_exists(r, "00000000000000000000.log"));
    for (int64_t offset = 100; offset <= 180; offset++) {
        struct built_snapshot *built = build(offset);
        struct tally t = {0};
        cr_assert(restore(&t, bytes_of(built)));
        cr_assert_eq(t.end, offset / 3 * 3);
        cr_assert_eq(t.sum, expected[offset / 3]);
        built_snapshot_free(built);
    }
}

Test(journal_snapshots, a_snapshot_of_a_log_that_has_changed_is_not_used)
{
    fill(60, 1);
    begin_build(150, false);
    (void)journal_truncate(r->j, 90);
    rig_run_all(r);
    struct built_snapshot *built = journal_take_snapshot(r->j);
    cr_assert_eq(built->rc, -ERR_AGAIN);
    built_snapshot_free(built);
}

Test(journal_snapshots, a_log_continues_from_the_snapshot_of_its_reset)
{
    fill(60, 1);
    struct built_snapshot *built = build(120);
    journal_reset_to_snapshot(r->j, 120, INT64_MAX, (struct quarantine_cause){0}, bytes_of(built));
    built_snapshot_free(built);
    rig_run_all(r);
    cr_assert_eq(tally.sum, expected[40]);
    kill_without_digest();
    cr_assert_eq(seen_by_opening(), 0);
    cr_assert_eq(journal_start(r->j), 120);
    fill(3, 2);
    kill_without_digest();
    cr_assert_eq(seen_by_opening(), 3);
}

Test(journal_snapshots, a_reset_creates_no_segment_before_its_snapshot_is_stored)
{
    fill(60, 1);
    struct built_snapshot *built = build(120);
    r->disk.create_rc = -ERR_IO;
    struct quarantine_cause cause = {"of a test", true, -1}; /* No segment is left to rename. */
    journal_reset_to_snapshot(r->j, 120, 0, cause, bytes_of(built));
    built_snapshot_free(built);
    rig_run_all(r);
    cr_assert_eq(journal_state_of(r->j), JOURNAL_FAILED);
    cr_assert(rig_exists(r, "00000000000000000120.snapshot"));
    cr_assert_not(rig_exists(r, "00000000000000000120.log"));
}

Test(journal_snapshots, a_torn_snapshot_is_stored_again_before_earlier_segments_are_removed)
{
    fill(60, 1);
    int64_t base = journal_active_base(r->j);
    char name[64];
    snprintf(name, sizeof name, "%020ld.snapshot", (long)base);
    rig_truncate(r, name, 5);
    uint32_t syncs = r->disk.syncs;
    begin_build(base, true);
    rig_run_all(r);
    cr_assert_gt(r->disk.syncs, syncs);
    journal_set_start(r->j, base);
    journal_remove_below(r->j, base);
    rig_run_all(r);
    kill_without_digest();
    cr_assert_eq(seen_by_opening(), (180 - base) / 3);
}
