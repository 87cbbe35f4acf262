/* The free space of a disk between two probes (log.reserve.bytes). */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "broker/partition/storage/space.h"

#define MIB ((uint64_t)1024 * 1024)

struct logged {
    struct env env; /* First. */
    uint32_t count;
    enum log_level level;
    char text[256];
};

static struct logged logged;
static struct broker_options options;
static struct partition_host host;

static void note(struct env *env, enum log_level level, const char *text)
{
    struct logged *t = (struct logged *)(void *)env;
    t->count++;
    t->level = level;
    (void)snprintf(t->text, sizeof t->text, "%s", text);
}

static const struct env_ops ops = {.log = note};

static void begin(void)
{
    memset(&logged, 0, sizeof logged);
    memset(&host, 0, sizeof host);
    logged.env.ops = &ops;
    broker_options_default(&options);
    options.shard_count = 1;
    options.reserve_bytes = 10 * MIB;
    options.log_dir_count = 2;
    (void)snprintf(options.log_dirs[0], sizeof options.log_dirs[0], "/one");
    (void)snprintf(options.log_dirs[1], sizeof options.log_dirs[1], "/two");
    host.env = &logged.env;
    host.options = &options;
}

TestSuite(space, .init = begin);

/* As in disks_on_probe(): the result includes all bytes that were appended before. */
static void probe(uint32_t dir, uint64_t total_bytes, uint64_t free_bytes)
{
    struct host_dir *d = &host.dirs[dir];
    d->space = (struct fs_space){.total_bytes = total_bytes, .free_bytes = free_bytes};
    d->known_bytes = space_appended(&host, dir);
    space_update(&host, dir);
}

Test(space, nothing_is_refused_before_the_first_probe)
{
    space_consume(&host, 0, 1000 * MIB);
    cr_expect_not(host.dirs[0].is_full);
    cr_expect_eq(logged.count, 0);
}

Test(space, the_reserve_has_the_configured_size)
{
    probe(0, 1000 * MIB, 10 * MIB);
    cr_expect_not(host.dirs[0].is_full, "exactly the reserve is enough");
    probe(0, 1000 * MIB, 10 * MIB - 1);
    cr_expect(host.dirs[0].is_full);
    cr_expect_eq(logged.level, LOG_ERROR);
    cr_expect_not_null(strstr(logged.text, "/one"), "%s", logged.text);
    cr_expect_not_null(strstr(logged.text, "log.reserve.bytes"), "%s", logged.text);
    cr_expect_not(host.dirs[1].is_full, "another disk");
}

Test(space, the_reserve_is_at_most_a_twentieth_of_the_disk)
{
    probe(0, 100 * MIB, 6 * MIB);
    cr_expect_not(host.dirs[0].is_full);
    probe(0, 100 * MIB, 5 * MIB - 1);
    cr_expect(host.dirs[0].is_full);
}

Test(space, appended_bytes_count_until_the_next_probe)
{
    probe(0, 1000 * MIB, 30 * MIB);
    space_consume(&host, 0, 20 * MIB);
    cr_expect_not(host.dirs[0].is_full);
    space_consume(&host, 0, 1);
    cr_expect(host.dirs[0].is_full);
    /* A probe replaces the estimate. */
    probe(0, 1000 * MIB, 25 * MIB);
    cr_expect_not(host.dirs[0].is_full);
    cr_expect_eq(logged.count, 2);
}

Test(space, the_appends_of_each_shard_count_once)
{
    static struct log_dirs shared;
    static struct partition_host other;
    options.shard_count = 16;
    host.log_dirs = &shared;
    probe(0, 1000 * MIB, 30 * MIB);
    other = host;
    space_consume(&other, 0, 12 * MIB);
    space_consume(&host, 0, 8 * MIB);
    cr_expect_not(host.dirs[0].is_full);
    space_consume(&host, 0, 1);
    cr_expect(host.dirs[0].is_full);
    probe(0, 1000 * MIB, 25 * MIB);
    cr_expect_not(host.dirs[0].is_full);
}

Test(space, a_disk_stays_full_until_a_quarter_more_than_the_reserve_is_free)
{
    probe(0, 1000 * MIB, 9 * MIB);
    cr_expect(host.dirs[0].is_full);
    probe(0, 1000 * MIB, 12 * MIB);
    cr_expect(host.dirs[0].is_full);
    cr_expect_eq(logged.count, 1, "it is logged once");
    probe(0, 1000 * MIB, 12 * MIB + MIB / 2);
    cr_expect_not(host.dirs[0].is_full);
    cr_expect_eq(logged.level, LOG_INFO);
    probe(0, 1000 * MIB, 11 * MIB);
    cr_expect_not(host.dirs[0].is_full, "it is not full again above the reserve");
}

Test(space, the_estimate_does_not_underflow)
{
    probe(0, 1000 * MIB, 30 * MIB);
    space_consume(&host, 0, 500 * MIB);
    cr_expect(host.dirs[0].is_full);
}

Test(space, a_reserve_of_nothing_refuses_nothing)
{
    options.reserve_bytes = 0;
    probe(0, 1000 * MIB, 0);
    cr_expect_not(host.dirs[0].is_full);
}

Test(space, a_move_leaves_the_reserve_and_needs_a_quarter_more_to_start)
{
    cr_expect_eq(space_for_moves(&host, 0, false), UINT64_MAX, "before the first probe");
    probe(0, 1000 * MIB, 30 * MIB);
    cr_expect_eq(space_for_moves(&host, 0, true), 20 * MIB);
    cr_expect_eq(space_for_moves(&host, 0, false), 17 * MIB + MIB / 2);
    space_consume(&host, 0, 15 * MIB);
    cr_expect_eq(space_for_moves(&host, 0, true), 5 * MIB);
    space_consume(&host, 0, 6 * MIB);
    cr_expect_eq(space_for_moves(&host, 0, true), 0, "the others have none left");
}

Test(space, compaction_leaves_more_free_space_than_the_producer_limit)
{
    cr_expect_eq(space_compaction_floor(&host, 0), 12 * MIB + MIB / 2, "before the first probe");
    probe(0, 100 * MIB, 30 * MIB);
    cr_expect_eq(space_compaction_floor(&host, 0), 6 * MIB + MIB / 4,
                 "a small disk has a small reserve");
    probe(0, 1000 * MIB, 30 * MIB);
    cr_expect_eq(space_for_compaction(&host, 0), 17 * MIB + MIB / 2);
    probe(0, 1000 * MIB, 11 * MIB);
    cr_expect_eq(space_for_compaction(&host, 0), 0);
}

Test(space, compaction_may_use_half_of_the_reserve_of_a_full_disk)
{
    probe(0, 1000 * MIB, 9 * MIB);
    cr_expect_eq(space_compaction_floor(&host, 0), 5 * MIB);
    cr_expect_eq(space_for_compaction(&host, 0), 4 * MIB);
    options.reserve_bytes = 0;
    cr_expect_eq(space_compaction_floor(&host, 0), 0, "there is none");
}

Test(space, a_new_replica_goes_below_the_limit_or_else_where_there_is_most_room)
{
    /* Directory 0 has fewer replicas. The sizes are in MiB. */
    static const struct {
        uint64_t used[2], free[2], id;
        bool is_cordoned[2];
        uint32_t chosen;
    } cases[] = {
        {.chosen = 0}, /* Before the first probe. */
        {{800, 100}, {200, 900}, .chosen = 0},
        {{801, 100}, {199, 900}, .chosen = 1},
        {{8500, 700}, {1500, 300}, .chosen = 1},
        {{850, 9000}, {150, 1000}, .chosen = 1},
        {{9000, 850}, {1000, 150}, .chosen = 0},
        {{901, 900}, {99, 100}, .id = 7, .chosen = 0}, /* Two probes of one file system. */
        {{999, 900}, {1, 100}, .chosen = 1},
        {{100, 999}, {900, 1}, .is_cordoned = {true, false}, .chosen = 1},
    };
    static struct log_dirs dirs;
    host.log_dirs = &dirs;
    count_set(&dirs.dirs[1].replicas, 1);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        for (uint32_t dir = 0; dir < 2; dir++) {
            probe(dir, (cases[i].used[dir] + cases[i].free[dir]) * MIB, cases[i].free[dir] * MIB);
            host.dirs[dir].space.used_bytes = cases[i].used[dir] * MIB;
            host.dirs[dir].space.id = cases[i].id;
            host.dirs[dir].is_cordoned = cases[i].is_cordoned[dir];
        }
        cr_expect_eq(space_choose_dir(&host, 80), cases[i].chosen, "case %zu", i);
    }
    host.dirs[0].is_offline = host.dirs[1].is_offline = true;
    cr_expect_eq(space_choose_dir(&host, 80), DIR_NONE);
}
