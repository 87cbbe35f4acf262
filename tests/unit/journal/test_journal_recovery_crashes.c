/* A crash during the recovery of a directory. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>

#include "journal/format/quarantine.h"
#include "tests/unit/journal/journal_rig.h"

static struct rig *const r = &suite_rig;

TestSuite(journal_recovery_crashes, .init = rig_begin, .fini = rig_end);

#define LOG0 "00000000000000000000.log"

/* The batch at offset 9 is corrupt, and a segment with another leader epoch begins at `base`.
 * Returns whether the first start has ended before the crash. */
static bool crash_in_recovery(int64_t base, bool is_repair, uint32_t names)
{
    rig_close(r);
    rig_init(r);
    rig_open(r);
    rig_fill(r, 10, 1, 50);
    rig_stop(r);
    size_t size = 0;
    uint8_t *bytes = rig_load(r, LOG0, &size);
    bytes[3 * (size / 10) + BATCH_HEADER_SIZE + 1] ^= 0x40;
    rig_store(r, LOG0, bytes, size);
    free(bytes);

    char name[32];
    snprintf(name, sizeof name, "%020lld.log", (long long)base);
    struct record_batch_header header;
    struct buf *batch = rig_build((struct rig_batch){base, 3, 2, .value_bytes = 50}, &header);
    rig_store(r, name, batch->data, batch->size);
    buf_unref(batch);

    r->options.truncates_corrupt = r->options.is_complete = is_repair;
    r->options.recovery_point = 0;
    r->disk.names_left = names;
    rig_open(r);
    bool is_done = journal_state_of(r->j) == JOURNAL_OPEN;
    rig_kill(r);
    r->disk.names_left = 0;
    cr_assert_eq(quarantine_recover(&r->disk.fs, r->root), 0);
    return is_done;
}

/* No gap shows that the first segment is stale, or that records are missing before the second. */
Test(journal_recovery_crashes, a_crash_during_a_truncation_does_not_join_a_later_segment_to_the_log)
{
    static const int64_t bases[] = {9, (int64_t)INT32_MAX + 1};
    for (uint32_t i = 0; i < 4; i++) {
        bool is_done = false;
        for (uint32_t names = 1; !is_done; names++) {
            cr_assert_lt(names, 100);
            is_done = crash_in_recovery(bases[i / 2], i % 2 == 1, names);
            cr_assert(!is_done || names > 1);
            rig_open(r);
            cr_assert_eq(journal_state_of(r->j), JOURNAL_OPEN, "%s", journal_error(r->j));
            cr_expect_eq(journal_written(r->j), 9, "case %u, %u names: the log ends at %lld", i,
                         names, (long long)journal_written(r->j));
        }
    }
}

/* Another shard may still send the range. A reset does not wait for that. */
Test(journal_recovery_crashes, a_reset_does_not_change_a_range_that_was_read)
{
    for (int create_rc = 0; create_rc >= -ERR_FULL; create_rc -= ERR_FULL) {
        rig_open(r);
        rig_fill(r, 2, 3, 50);
        struct journal_range range;
        uint8_t before[1024], after[1024];
        size_t got = 0;
        struct fs *fs = &r->disk.fs;
        cr_assert_eq(journal_read(r->j, 0, 6, sizeof before, true, &range), JOURNAL_READ_OK);
        cr_assert_eq(fs->ops->pread(fs, range.file, before, range.size, range.at, &got), 0);

        r->disk.create_rc = create_rc;
        journal_reset(r->j, 900);
        rig_run_all(r);
        if (create_rc == 0) rig_fill(r, 2, 4, 50);
        cr_assert_eq(fs->ops->pread(fs, range.file, after, range.size, range.at, &got), 0);
        cr_assert_eq(got, range.size);
        cr_assert_arr_eq(after, before, range.size);
        env_file_unref(&r->env, range.file);
        rig_end();
        rig_begin();
    }
}

/* Under its earlier name, the segment would look as if compaction had removed the offsets. */
Test(journal_recovery_crashes, a_power_failure_after_a_reset_leaves_no_gap)
{
    rig_open(r);
    journal_reset(r->j, 900);
    rig_run_all(r);
    rig_fill(r, 2, 3, 50);
    rig_kill(r);
    struct path old = files_segment(r->options.dir, 0, ".log");
    if (r->disk.has_new_name)
        cr_assert_eq(rename(rig_path(r, "00000000000000000900.log"), old.text), 0);

    r->options.is_complete = false;
    rig_open(r);
    cr_assert_eq(journal_state_of(r->j), JOURNAL_OPEN, "%s", journal_error(r->j));
    cr_assert_eq(journal_start(r->j), 900, "the log has offsets %lld to %lld",
                 (long long)journal_start(r->j), (long long)journal_written(r->j));
}
