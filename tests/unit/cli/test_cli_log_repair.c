#include <criterion/criterion.h>
#include <criterion/redirect.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/log/log_dump.h"
#include "cli/log/log_repair.h"
#include "proto/kafka/kafka_rebatch.h"

#define FIRST "t-0/00000000000000000000"
#define SECOND "t-0/00000000000000000010"
#define THIRD "t-0/00000000000000000020"

static char dir[] = "/tmp/jackdaw-test-XXXXXX";
static const uint8_t zeros[34];

static void put(const char *path, const void *bytes, size_t size)
{
    FILE *f = fopen(path, "we");
    cr_assert_not_null(f);
    cr_assert_eq(fwrite(bytes, 1, size, f), size);
    cr_assert_eq(fclose(f), 0);
}

static void put_segment(const char *path, int64_t base)
{
    struct writer w = writer_with(4096);
    kafka_batch_build_hole(base, base + 10, 0, 1000, &w);
    put(path, w.base, w.size);
    writer_close(&w);
}

/* A log whose second segment is missing. */
static void set_up(void)
{
    cr_assert_not_null(mkdtemp(dir));
    cr_assert_eq(chdir(dir), 0);
    cr_assert_eq(mkdir("t-0", 0700), 0);
    put("meta.properties", "node.id=1\n", 10);
    put("t-0/partition.metadata", "", 0);
    put_segment(FIRST ".log", 0);
    put_segment(THIRD ".log", 20);
}

static int remove_entry(const char *path, const struct stat *is, int type, struct FTW *at)
{
    (void)is, (void)type, (void)at;
    return remove(path);
}

static void tear_down(void)
{
    (void)nftw(dir, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
}

static void assert_repair_leaves_no_error(void)
{
    struct log_dump dump = {0};
    cr_assert_eq(log_repair("t-0", true), 0);
    cr_assert(log_dump_path(&dump, "t-0"));
    cr_assert_eq(dump.error_count, 0);
}

TestSuite(cli_log_repair, .init = set_up, .fini = tear_down);

Test(cli_log_repair, removes_an_invalid_transaction_index_of_an_intact_segment)
{
    put(THIRD ".txnindex", zeros, sizeof zeros - 1);
    put(THIRD ".index", "", 0);
    assert_repair_leaves_no_error();
    cr_assert_eq(access(THIRD ".index", F_OK), 0, "a valid file stays");
}

Test(cli_log_repair, removes_the_indexes_of_a_missing_segment)
{
    static const uint8_t entry[] = {0, 0, 0, 9, 0, 0, 0, 61};
    put(SECOND ".index", entry, sizeof entry);
    assert_repair_leaves_no_error();
}

Test(cli_log_repair, removes_an_invalid_epoch_checkpoint)
{
    put("t-0/leader-epoch-checkpoint", "0\n2\n0 0\n", 8);
    assert_repair_leaves_no_error();
}

Test(cli_log_repair, finds_an_invalid_index_in_an_intact_log)
{
    put_segment(SECOND ".log", 10);
    put("t-0/leader-epoch-checkpoint", "0\n1\n0 0\n", 8);
    put(FIRST ".index", zeros, 3);
    assert_repair_leaves_no_error();
    cr_assert_eq(access("t-0/leader-epoch-checkpoint", F_OK), 0, "a valid file stays");
}

Test(cli_log_repair, a_dry_run_reports_an_invalid_index_and_keeps_it)
{
    put_segment(SECOND ".log", 10);
    put(FIRST ".index", zeros, 3);
    cr_assert_eq(log_repair("t-0", false), 1);
    cr_assert_eq(access(FIRST ".index", F_OK), 0);
}

Test(cli_log_repair, prints_one_line_for_an_intact_log)
{
    put_segment(SECOND ".log", 10);
    put("t-0/leader-epoch-checkpoint", "0\n1\n0 0\n", 8);
    cr_redirect_stdout();
    cr_assert_eq(log_repair("t-0", false), 0);
    cr_assert_eq(fflush(stdout), 0);
    cr_assert_stdout_eq_str("t-0: no errors found; nothing to do\n");
}

Test(cli_log_repair, keeps_epochs_below_the_first_segment)
{
    cr_assert_eq(unlink(FIRST ".log"), 0);
    put("t-0/leader-epoch-checkpoint", "0\n1\n0 0\n", 8);
    cr_assert_eq(log_repair("t-0", true), 0);
    cr_assert_eq(access("t-0/leader-epoch-checkpoint", F_OK), 0);
}
