/* The planner's rules, each on a small cluster. test_planner_runs.c has the random ones. */
#include <criterion/criterion.h>
#include <stdlib.h>
#include <string.h>

#include "tests/unit/proto/balance_fixture.h"

static struct planner_input c;
static struct planner_plan plan;
static uint32_t copies;

/* Plans, and carries out the plan. Returns the number of its moves between brokers. */
static uint32_t run(void)
{
    planner_plan_close(&plan);
    planner_run(&c, &plan);
    copies = 0;
    for (uint32_t i = 0; i < plan.move_count; i++) copies += cluster_copies(&c, &plan.moves[i]);
    cluster_carry_out(&c, &plan);
    return plan.move_count;
}

static void begin(const char *racks)
{
    planner_input_close(&c);
    c = cluster_of(racks);
}

/* Returns the replicas of a partition as digits. */
static const char *ids(uint32_t partition)
{
    static char text[META_REPLICAS_MAX + 1];
    const struct id_set *set = &c.partitions[partition].replicas;
    for (uint32_t i = 0; i < set->count; i++) text[i] = (char)('0' + set->ids[i]);
    text[set->count] = 0;
    return text;
}

static void give_disks(int64_t capacity, int64_t other_bytes)
{
    for (uint32_t i = 0; i < c.broker_count; i++) {
        if (c.brokers[i].dir_count == 0) cluster_disk(&c, c.brokers[i].id, capacity, other_bytes);
    }
}

static int64_t percent_used(int32_t id, uint32_t index)
{
    const struct planner_dir *dir = &c.brokers[id - 1].dirs[index];
    return dir->used_bytes * 100 / (dir->used_bytes + dir->free_bytes);
}

Test(planner, nothing_needs_no_move)
{
    begin("");
    cr_expect_eq(run(), 0);
    begin("ab");
    cr_expect_eq(run(), 0);
}

/* ---- Repairs. ---- */

Test(planner, a_lost_replica_is_rebuilt_in_its_rack_and_position)
{
    begin("abcab");
    cluster_assign(&c, "123", GIB);
    cluster_set_state(&c, 2, PLANNER_AWAY);
    cr_expect_eq(run(), 0);
    cluster_set_state(&c, 2, PLANNER_LOST);
    cr_assert_eq(run(), 1);
    cr_expect_str_eq(ids(0), "153");
    cr_expect_eq(plan.moves[0].reason, META_MOVE_HEAL);
    cr_expect_eq(plan.bytes, GIB);
}

Test(planner, a_replica_on_an_unknown_broker_stays)
{
    begin("---");
    cluster_assign(&c, "123", 0)->replicas.ids[2] = 9;
    cluster_set_state(&c, 2, PLANNER_LOST);
    cr_expect_eq(run(), 1);
    cr_expect_str_eq(ids(0), "139");
}

Test(planner, healing_breaks_racks_and_the_limit_but_the_replica_has_to_fit)
{
    begin("abca");
    cluster_assign(&c, "123", 10 * GIB);
    cluster_assign(&c, "23", 10 * GIB);
    cluster_disk(&c, 1, 100 * GIB, 85 * GIB);
    give_disks(100 * GIB, 85 * GIB);
    cluster_set_state(&c, 2, PLANNER_LOST);
    cr_expect_eq(run(), 1);
    cr_expect_str_eq(ids(1), "43", "the one with fewer in-sync replicas gets the space");
    cr_expect_eq(plan.unsolved.no_broker, 1);

    c.brokers[3].dirs[0].free_bytes = 12 * GIB;
    cr_expect_eq(run(), 1);
    cr_expect_str_eq(ids(0), "143");
}

Test(planner, the_fewest_in_sync_replicas_come_first)
{
    begin("-----");
    cluster_assign(&c, "145", 0);
    cluster_assign(&c, "123", 0);
    cluster_assign(&c, "12", 0);
    cluster_set_state(&c, 1, PLANNER_LOST);
    cluster_set_state(&c, 2, PLANNER_LOST);
    cr_assert_eq(run(), 2);
    cr_expect_eq(plan.moves[0].partition, 1);
    cr_expect_eq(plan.unsolved.no_leader, 1);
}

Test(planner, a_replica_of_a_lost_directory_goes_to_another_broker)
{
    begin("----");
    struct planner_partition *p = cluster_assign(&c, "123", 0);
    p->in_sync_mask = 3;
    p->lost_mask = 4;
    p->is_held = true;
    cr_expect_eq(run(), 1);
    cr_expect_str_eq(ids(0), "124");
}

Test(planner, without_another_broker_a_lost_replica_is_rebuilt_in_another_directory)
{
    static const struct {
        const char *racks;
        int64_t capacity; /* Of the second directory. */
        bool is_offline;  /* The first one; else it stalls. */
        bool is_cordoned; /* The second one. */
        uint32_t dir_moves, no_broker;
    } CASES[] = {{"---", 10 * GIB, true, false, 2, 0},
                 {"---", 2 * GIB, true, false, 1, 1},
                 {"---", 10 * GIB, false, false, 0, 2},
                 {"---", 10 * GIB, true, true, 0, 2},
                 {"----", 10 * GIB, true, false, 0, 0}};
    for (size_t i = 0; i < 2 * (sizeof CASES / sizeof *CASES); i++) {
        begin(CASES[i / 2].racks);
        c.is_repair_only = i % 2 == 1;
        for (uint32_t n = 0; n < 2; n++) {
            struct planner_partition *p = cluster_assign(&c, "123", GIB);
            p->in_sync_mask = 3;
            p->lost_mask = 4;
            p->dirs[2] = 0;
        }
        cluster_disk(&c, 3, 10 * GIB, 0);
        cluster_disk(&c, 3, CASES[i / 2].capacity, 0);
        struct planner_dir *dirs = c.brokers[2].dirs;
        dirs[0].is_offline = dirs[0].is_closed = CASES[i / 2].is_offline;
        dirs[1].is_closed = CASES[i / 2].is_cordoned;
        (void)run();
        cr_expect_eq(plan.dir_move_count, CASES[i / 2].dir_moves, "case %zu", i);
        cr_expect_eq(plan.unsolved.no_broker, CASES[i / 2].no_broker, "case %zu", i);
        for (uint32_t n = 0; n < plan.dir_move_count; n++) {
            const struct planner_dir_move *m = &plan.dir_moves[n];
            cr_expect(m->broker == 3 && m->to == 1 && m->reason == META_MOVE_HEAL, "case %zu", i);
        }
    }
}

Test(planner, a_lower_factor_keeps_what_matters)
{
    static const struct {
        const char *racks;
        uint16_t in_sync_mask;
        int32_t leader;
        const char *kept;
    } CASES[] = {{"abc", 5, 1, "13"}, {"abc", 6, 2, "23"}, {"aab", 7, 1, "13"},
                 {"aab", 7, 2, "23"}, {"aab", 3, 1, "12"}, {"abc", 7, 3, "13"}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        begin(CASES[i].racks);
        c.is_repair_only = true;
        struct planner_partition *p = cluster_assign(&c, "123", GIB);
        p->in_sync_mask = CASES[i].in_sync_mask;
        p->leader = CASES[i].leader;
        p->wanted_count = 2;
        cr_expect_eq(run(), 1);
        cr_expect_str_eq(ids(0), CASES[i].kept, "case %zu", i);
    }
}

Test(planner, old_and_new_replicas_together_stay_within_the_maximum)
{
    begin("----------------");
    cluster_topic(&c, 1, META_REPLICAS_MAX - 1, 0, NULL);
    cluster_set_state(&c, c.partitions[0].replicas.ids[1], PLANNER_LEAVING);
    cluster_set_state(&c, c.partitions[0].replicas.ids[2], PLANNER_LEAVING);
    cr_expect_eq(run(), 1);
    cr_expect_eq(copies, 1);
    cr_expect_eq(plan.unsolved.no_broker, 1);
    cr_expect_eq(run(), 1);
    cr_expect_eq(plan.unsolved.no_broker, 0);
}

/* ---- Racks. ---- */

Test(planner, replicas_move_into_a_new_rack)
{
    begin("aabb");
    cluster_topic(&c, 12, 3, 0, NULL);
    c.partitions[0].is_held = true;
    c.partitions[1].is_fixed = true;
    cluster_join(&c, "c");
    run();
    cr_expect_eq(copies, 10);
    cr_expect_eq(plan.moves[0].reason, META_MOVE_RACK);
    cr_expect_eq(plan.unsolved.same_rack, 1);
    cr_expect_eq(plan.unsolved.held, 1);
    for (uint32_t i = 2; i < 12; i++) cr_expect_eq(cluster_racks(&c, &c.partitions[i].replicas), 3);
}

Test(planner, the_share_of_a_broker_is_what_the_racks_allow)
{
    begin("abccc");
    cluster_topic(&c, 120, 3, GIB, NULL);
    cr_expect_eq(run(), 0);
    cluster_join(&c, "c");
    run();
    cr_expect_eq(copies, 29);
    cr_expect_eq(cluster_load(&c, 6).replicas, 29);
    cr_expect_geq(cluster_load(&c, 6).leaders, 18);
    cr_expect_eq(run(), 0);
}

Test(planner, the_replicas_in_the_racks_for_leaders_come_first)
{
    begin("aabbcc");
    cluster_topic(&c, 12, 3, GIB, NULL);
    cluster_topic(&c, 12, 1, GIB, NULL);
    for (uint32_t t = 0; t < 2; t++) c.topics[t].leader_racks = strdup("x, c ,b");
    run();
    cr_expect_eq(copies, 8);
    for (uint32_t i = 0; i < 24; i++) cr_expect_geq(ids(i)[0], '5');
    for (uint32_t i = 0; i < 12; i++) cr_expect_geq(ids(i)[1], '3');
    cr_expect_leq(llabs(cluster_load(&c, 5).leaders - 12), 1);
    cr_expect_eq(run(), 0);
}

/* ---- Disks. ---- */

Test(planner, a_full_directory_is_relieved_within_its_broker)
{
    begin("--");
    cluster_topic(&c, 180, 1, GIB, NULL);
    cluster_disk(&c, 1, 100 * GIB, 0);
    cluster_disk(&c, 1, 100 * GIB, 0);
    give_disks(1000 * GIB, 0);
    cr_expect_eq(run(), 0);
    cr_expect_eq(plan.dir_move_count, 14);
    cr_expect_eq(percent_used(1, 0), 76);
}

Test(planner, a_full_disk_is_relieved_and_not_filled_again)
{
    begin("----");
    cluster_topic(&c, 120, 3, GIB, NULL);
    cluster_disk(&c, 1, 100 * GIB, 0);
    give_disks(1000 * GIB, 0);
    c.brokers[0].dirs[0].leaving_bytes = 14 * GIB;
    cr_expect_eq(run(), 0, "moves in progress relieve it");
    c.brokers[0].dirs[0].leaving_bytes = 0;
    run();
    cr_expect_eq(copies, 14);
    cr_expect_eq(plan.moves[0].reason, META_MOVE_DISK);
    cr_expect_eq(plan.unsolved.full_dirs, 0);
    cr_expect_eq(run(), 0);
}

Test(planner, a_disk_that_other_files_fill_causes_no_move)
{
    begin("----");
    cluster_topic(&c, 12, 3, MIB, NULL);
    cluster_disk(&c, 1, 100 * GIB, 90 * GIB);
    give_disks(100 * GIB, 0);
    cr_expect_eq(run(), 0);
    cr_expect_eq(plan.unsolved.full_dirs, 1);
}

Test(planner, a_new_broker_on_a_shared_file_system_takes_its_share)
{
    for (int64_t percent = 50; percent < 100; percent += 9) {
        begin("---");
        cluster_topic(&c, 12, 3, 10 * MIB, NULL);
        give_disks(100 * GIB, percent * GIB);
        cr_expect_eq(run(), 0);
        cluster_join(&c, "-");
        give_disks(100 * GIB, percent * GIB + 200 * MIB);
        run();
        cr_expect_eq(cluster_load(&c, 4).replicas, 9, "at %lld %%", (long long)percent);
    }
}

Test(planner, a_new_broker_takes_no_more_than_its_disk_and_memory_allow)
{
    begin("---");
    cluster_topic(&c, 100, 3, GIB, NULL);
    give_disks(1000 * GIB, 0);
    cluster_join(&c, "---");
    cluster_disk(&c, 4, 20 * GIB, 0);
    c.brokers[4].replicas_max = 7;
    c.brokers[5].state = PLANNER_CORDONED;
    run();
    cr_expect_eq(percent_used(4, 0), 70);
    cr_expect_eq(cluster_load(&c, 5).replicas, 7);
    cr_expect_eq(cluster_load(&c, 6).replicas, 0);
}

/* ---- Counts. ---- */

Test(planner, one_broker_that_joins_twenty_takes_its_share)
{
    begin("--------------------");
    cluster_topic(&c, 700, 3, 0, NULL);
    cluster_join(&c, "-");
    run();
    cr_expect_eq(copies, 95);
    cr_expect_eq(cluster_load(&c, 21).replicas, 95);
    cr_expect_geq(cluster_load(&c, 21).leaders, 30);
}

Test(planner, a_new_broker_takes_its_share_of_few_partitions)
{
    static const struct {
        const char *racks, *joined;
        uint32_t partitions, factor, copies;
    } CASES[] = {{"---", "-", 1, 3, 0}, {"---", "-", 2, 3, 1}, {"---", "-", 3, 3, 2},
                 {"-", "-", 2, 1, 1},   {"abc", "a", 2, 3, 1}, {"aabbcc", "d", 4, 3, 1}};
    for (size_t i = 0; i < sizeof CASES / sizeof *CASES; i++) {
        begin(CASES[i].racks);
        cluster_topic(&c, CASES[i].partitions, CASES[i].factor, GIB, NULL);
        cluster_join(&c, CASES[i].joined);
        run();
        cr_expect_eq(copies, CASES[i].copies, "case %zu: %u", i, copies);
    }
}

Test(planner, new_brokers_take_their_share_of_each_topic)
{
    for (int64_t rate = 0; rate <= MIB; rate = rate * 32 + 1024) {
        begin("---");
        struct planner_partition *p = cluster_topic(&c, 50, 3, MIB / 2, NULL);
        for (uint32_t i = 0; i < 50; i++) p[i].in_rate = rate;
        cluster_topic(&c, 50, 3, 0, NULL);
        cluster_join(&c, "--");
        run();
        c.partition_count = 50;
        for (int32_t id = 1; id <= 5; id++) {
            struct cluster_load load = cluster_load(&c, id);
            cr_expect_leq(llabs(load.replicas - 30), 3, "%d replicas", (int)load.replicas);
            cr_expect_leq(llabs(load.leaders - 10), 2, "%d leaders", (int)load.leaders);
        }
    }
}

Test(planner, leaders_are_evened_out_without_a_copy)
{
    begin("---");
    cluster_assign(&c, "12", GIB);
    cluster_assign(&c, "12", GIB);
    cluster_assign(&c, "23", GIB);
    cluster_assign(&c, "1", GIB);
    cluster_assign(&c, "23", GIB);
    cluster_assign(&c, "3", GIB);
    c.tolerance_percentage = 40;
    cr_expect_eq(run(), 2, "broker 1 passes one to broker 3, through broker 2");
    cr_expect_eq(copies, 0);
    for (int32_t id = 1; id <= 3; id++) cr_expect_eq(cluster_load(&c, id).leaders, 2);
}

/* ---- Bytes and traffic. ---- */

/* Broker 1 has 20 partitions of one size, and broker 2 has 20 of another. */
static void begin_uneven(int64_t large, int64_t small)
{
    begin("--");
    for (uint32_t i = 0; i < 40; i++)
        cluster_assign(&c, i < 20 ? "1" : "2", i < 20 ? large : small);
}

Test(planner, bytes_are_evened_out_by_swaps)
{
    begin_uneven(3 * GIB, GIB);
    cr_expect_leq(run(), 16);
    cr_expect_eq(plan.moves[0].reason, META_MOVE_BYTES);
    cr_expect_leq(llabs(cluster_load(&c, 1).bytes - 40 * GIB), 2 * GIB);
    cr_expect_leq(llabs(cluster_load(&c, 1).replicas - 20), 2);
}

Test(planner, small_differences_cause_no_move)
{
    begin_uneven(5 * MIB, 0);
    for (uint32_t i = 0; i < 20; i++) c.partitions[i].in_rate = 50000;
    cr_expect_eq(run(), 0);
    begin_uneven(109 * GIB, 91 * GIB);
    cr_expect_eq(run(), 0);
}

Test(planner, a_giant_causes_no_move_but_two_on_one_broker_do)
{
    begin("------");
    cluster_topic(&c, 120, 3, GIB, NULL);
    c.partitions[0].size_bytes = 500 * GIB;
    c.partitions[1].out_rate = 500 * MIB;
    cr_expect_eq(run(), 0);

    begin_uneven(GIB, GIB);
    c.partitions[0].size_bytes = c.partitions[1].size_bytes = 500 * GIB;
    cr_expect_eq(run(), 1);
    cr_expect_str_eq(ids(0), "2");
}

Test(planner, traffic_is_evened_out_by_leaders)
{
    begin("---");
    struct planner_partition *p = cluster_topic(&c, 90, 3, GIB, NULL);
    for (uint32_t i = 0; i < 90; i++) p[i].out_rate = p[i].leader == 1 ? 4 * MIB : MIB;
    cr_expect_gt(run(), 0);
    cr_expect_eq(copies, 0);
    cr_expect_eq(plan.moves[0].reason, META_MOVE_TRAFFIC);
    for (int32_t id = 1; id <= 3; id++)
        cr_expect_leq(llabs(cluster_load(&c, id).traffic - 60 * MIB), 6 * MIB);
}

Test(planner, a_copy_that_would_not_catch_up_is_not_planned)
{
    begin("-");
    struct planner_partition *p = cluster_topic(&c, 10, 1, GIB, NULL);
    for (uint32_t i = 0; i < 10; i++) p[i].in_rate = c.move_rate / 2 + 1;
    cluster_join(&c, "-");
    cr_expect_eq(run(), 0);
    cr_expect_eq(plan.unsolved.too_busy, 10);
    c.move_rate = 0;
    cr_expect_eq(run(), 5);
}
