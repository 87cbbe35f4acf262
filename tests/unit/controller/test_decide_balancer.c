/* When the balancer may begin a move, and how moves in progress end. */
#include <criterion/criterion.h>

#include "common/base/canary.h"
#include "controller/balancer/loads.h"
#include "controller/balancer/moves.h"
#include "controller/decide/disks.h"
#include "controller/decide/topics/reassign.h"
#include "proto/config/topic_configs.h"
#include "tests/unit/controller/decide_fixture.h"

#define MINUTE_MS 60000

static struct fixture *f;
static struct tracker tracker;
static struct balancer_settings settings;
static uint64_t now_ms;
static bool heals_wait;

static void pass(uint64_t ms)
{
    settings = balancer_settings_of(&f->image);
    (void)tracker_update(&tracker, &f->image, &settings, now_ms);
    now_ms += ms;
    (void)tracker_update(&tracker, &f->image, &settings, now_ms);
}

/* Each of six brokers has a replica. */
static void open_six(void)
{
    f = fixture_with(6, "1,2,3");
    (void)fixture_topic(f, "u", "4,5,6");
    now_ms = 1;
    pass(MINUTE_MS);
    cr_assert_eq(tracker.allows, TRACKER_ALL, "%s", tracker.why);
}

static void close_all(void)
{
    tracker_close(&tracker);
    fixture_close(f);
}

TestSuite(balancer, .init = open_six, .fini = close_all);

static enum planner_state state_of(int32_t id)
{
    return tracker_find(&tracker, id)->state;
}

static void restart(int32_t id, uint8_t incarnation)
{
    cr_assert_eq(fixture_register(f, id, incarnation, NULL, true), 0);
    fixture_commit(f);
    pass(0);
    fixture_unfence(f, id);
    pass(0);
}

static void begin(const char *replicas, enum meta_move_reason reason)
{
    struct id_set target = fixture_ids(replicas);
    const struct meta_topic *t = meta_topic_by_name(&f->image, slice_of_text("t"));
    cr_assert(decide_balancer_move(&f->image, t, 0, &target, reason, &f->d));
    fixture_commit(f);
}

static bool review(void)
{
    (void)moves_review(&f->image, &tracker, heals_wait, &f->d);
    bool has_changed = f->d.count > 0;
    if (has_changed) fixture_commit(f);
    return has_changed;
}

static bool has_replicas(const char *replicas)
{
    struct id_set set = fixture_ids(replicas);
    return id_set_equal(&fixture_partition(f, "t", 0)->replicas, &set);
}

static void reassign(const char *replicas, int64_t wall_ms)
{
    struct id_set set = fixture_ids(replicas == NULL ? "1" : replicas);
    struct alter_reassignments_request_partition partition = {
        .replicas = {set.ids, replicas == NULL ? -1 : (int32_t)set.count}};
    struct alter_reassignments_request_topic topic = {.name = slice_of_text("t"),
                                                      .partitions = {&partition, 1}};
    struct alter_reassignments_request request = {.allow_replication_factor_change = true,
                                                  .topics = {&topic, 1}};
    struct alter_reassignments_response reply;
    f->d.wall_ms = wall_ms;
    cr_assert_eq(decide_alter_reassignments(&f->image, &request, &f->d, &reply), 0);
    fixture_commit(f);
}

Test(balancer, it_is_on_in_a_new_cluster_and_proposes_in_an_upgraded_one)
{
    cr_expect_eq(settings.mode, BALANCER_MODE_ON);
    cr_expect_eq(balancer_settings_of(&(struct meta_image){0}).mode, BALANCER_MODE_PROPOSE);
}

Test(balancer, a_broker_is_lost_after_the_delay_unless_it_is_drained)
{
    fixture_fence(f, 3);
    pass(15 * MINUTE_MS - 1);
    cr_expect_eq(state_of(3), PLANNER_AWAY);
    cr_expect_eq(tracker.allows, TRACKER_HEALING);
    cr_expect_eq(tracker.due_ms, now_ms + 1);
    pass(1);
    cr_expect_eq(state_of(3), PLANNER_LOST);

    fixture_config(f, CONFIG_RESOURCE_BROKER, "3", BROKER_DRAINED, "true");
    pass(60 * MINUTE_MS);
    cr_expect_eq(state_of(3), PLANNER_AWAY);
}

Test(balancer, nothing_is_lost_while_a_third_of_the_brokers_is_away)
{
    fixture_fence(f, 3);
    fixture_fence(f, 6);
    pass(60 * MINUTE_MS);
    cr_expect_eq(tracker.allows, TRACKER_NOTHING);
    cr_expect_eq(state_of(3), PLANNER_AWAY);
    fixture_unfence(f, 6);
    pass(0);
    cr_expect_eq(state_of(3), PLANNER_LOST);
}

Test(balancer, a_drained_broker_is_no_part_of_an_outage)
{
    fixture_config(f, CONFIG_RESOURCE_BROKER, "2", BROKER_DRAINED, "true");
    fixture_fence(f, 2);
    fixture_fence(f, 3);
    pass(15 * MINUTE_MS);
    cr_expect_eq(state_of(2), PLANNER_AWAY);
    cr_expect_eq(state_of(3), PLANNER_LOST);
}

Test(balancer, a_broker_that_was_lost_earlier_is_no_part_of_an_outage)
{
    fixture_fence(f, 3);
    pass(16 * MINUTE_MS);
    fixture_fence(f, 6);
    pass(15 * MINUTE_MS);
    cr_expect_eq(state_of(3), PLANNER_LOST);
    cr_expect_eq(state_of(6), PLANNER_LOST);
}

Test(balancer, an_outage_that_lasts_is_healed)
{
    fixture_fence(f, 3);
    fixture_fence(f, 6);
    pass(150 * MINUTE_MS - 1);
    cr_expect_eq(tracker.allows, TRACKER_NOTHING);
    cr_expect_eq(tracker.due_ms, now_ms + 1);
    pass(1);
    cr_expect_eq(state_of(3), PLANNER_LOST);
    cr_expect_eq(state_of(6), PLANNER_LOST);
}

Test(balancer, a_rolling_restart_delays_healing_but_one_crashing_broker_does_not)
{
    fixture_fence(f, 3);
    for (uint8_t i = 0; i < 10; i++) {
        restart(4 + i % 3, 2 + i);
        pass(4 * MINUTE_MS);
        cr_expect_eq(tracker.allows, TRACKER_NOTHING);
    }
    for (uint8_t i = 0; i < 2; i++) {
        restart(4, 20 + i);
        pass(MINUTE_MS);
    }
    cr_expect_eq(state_of(3), PLANNER_LOST);
}

Test(balancer, brokers_that_register_in_one_turn_are_not_one_crashing_broker)
{
    uint8_t incarnation = 2;
    for (int32_t next = 4; next <= 6; next++) {
        for (int32_t id = 6; id >= 4; id--) {
            cr_assert_eq(fixture_register(f, id, incarnation++, NULL, true), 0);
            fixture_commit(f);
            fixture_unfence(f, id);
        }
        pass(10 * MINUTE_MS);
        cr_assert_eq(tracker.allows, TRACKER_ALL, "%s", tracker.why);

        restart(next, incarnation++);
        cr_expect_eq(tracker.allows, TRACKER_NOTHING, "the restart of broker %d counts", next);
        pass(10 * MINUTE_MS);
        restart(next, incarnation++);
        cr_expect_neq(tracker.allows, TRACKER_NOTHING, "broker %d counts only once", next);
    }
}

static bool is_cancelled_by_a_return(void)
{
    fixture_fence(f, 3);
    pass(15 * MINUTE_MS);
    begin("1,2,4", META_MOVE_HEAL);
    fixture_unfence(f, 3);
    pass(0);
    cr_expect_not(review(), "the replica that has returned is not in sync yet");
    cr_assert_eq(fixture_alter_isr(f, "t", 1, "1,2,3"), 0);
    return review();
}

Test(balancer, a_return_cancels_the_healing)
{
    cr_expect(is_cancelled_by_a_return());
    cr_expect(has_replicas("1,2,3"));
    cr_expect_eq(f->image.totals.balancing, 0);
    canary_active = CANARY_balancer_never_cancels;
    cr_expect_not(is_cancelled_by_a_return());
}

Test(balancer, a_move_to_a_broker_that_stays_away_is_cancelled)
{
    begin("1,2,4", META_MOVE_REPLICAS);
    fixture_fence(f, 4);
    pass(MINUTE_MS);
    cr_expect_not(review());
    pass(4 * MINUTE_MS);
    cr_expect(review());
    cr_expect(has_replicas("1,2,3"));
}

Test(balancer, a_move_for_balance_makes_room_for_healing)
{
    begin("1,2,4", META_MOVE_REPLICAS);
    heals_wait = true;
    cr_expect(review());
    cr_expect(has_replicas("1,2,3"));
    fixture_fence(f, 3);
    begin("1,2,4", META_MOVE_HEAL);
    cr_expect_not(review());
}

Test(balancer, a_move_keeps_an_in_sync_replica_while_another_is_away)
{
    begin("1,2,4", META_MOVE_REPLICAS);
    fixture_fence(f, 2);
    cr_assert_eq(fixture_alter_isr(f, "t", 1, "1,3,4"), 0);
    cr_expect(has_replicas("1,2,3,4"));
    pass(15 * MINUTE_MS);
    cr_expect(review());
    cr_expect(has_replicas("1,3,4"));
    cr_expect_eq(fixture_partition(f, "t", 0)->isr.count, 3);
}

Test(balancer, a_move_ends_although_a_replica_that_stays_is_offline)
{
    begin("1,2,4", META_MOVE_REPLICAS);
    const struct meta_topic *t = meta_topic_by_name(&f->image, slice_of_text("t"));
    struct rpc_replica_disk report = {
        .topic_id = t->id, .disk = RPC_DISK_LOST, .successor = META_NOBODY};
    struct rpc_msg msg = {.kind = RPC_DISKS, .disks = {.id = 2, .count = 1, .replicas = &report}};
    decide_disks(&f->image, &msg, &f->d);
    fixture_commit(f);
    cr_assert_eq(fixture_alter_isr(f, "t", 1, "1,3,4"), 0);
    tracker_count_offline(&tracker, &f->image, &settings, now_ms);
    pass(15 * MINUTE_MS - 1);
    cr_expect_not(review());
    pass(1);
    cr_expect(review());
    cr_expect(has_replicas("1,3,4"));
}

static bool begins_healing(void)
{
    const struct meta_topic *t = meta_topic_by_name(&f->image, slice_of_text("t"));
    struct planner_topic topic = {.id = t->id};
    struct planner_partition planned = {
        .leader = 1, .replicas = fixture_ids("1,2,3"), .in_sync_mask = 5, .lost_mask = 2};
    struct planner_move move = {.reason = META_MOVE_HEAL, .to = fixture_ids("1,4,3")};
    struct balancer_view view = {.input = {.topics = &topic, .partitions = &planned},
                                 .plan = {.move_count = 1, .moves = &move}};
    struct input_sources from = {.image = &f->image, .tracker = &tracker, .settings = &settings};
    (void)moves_begin(&from, &view, 1, &f->d);
    bool has_begun = f->d.count > 0;
    fixture_drop(f);
    return has_begun;
}

Test(balancer, an_earlier_plan_does_not_rebuild_a_replica_that_is_healthy_again)
{
    const struct meta_topic *t = meta_topic_by_name(&f->image, slice_of_text("t"));
    struct rpc_replica_disk report = {.topic_id = t->id, .successor = META_NOBODY};
    struct rpc_msg msg = {.kind = RPC_DISKS, .disks = {.id = 2, .count = 1, .replicas = &report}};
    for (int is_healthy = 0; is_healthy <= 1; is_healthy++) {
        report.disk = is_healthy ? RPC_DISK_HEALTHY : RPC_DISK_LOST;
        decide_disks(&f->image, &msg, &f->d);
        fixture_commit(f);
        cr_expect_eq(begins_healing(), !is_healthy);
    }
}

Test(balancer, the_preferred_leader_takes_over_after_a_move)
{
    begin("4,1,2", META_MOVE_REPLICAS);
    cr_assert_eq(fixture_alter_isr(f, "t", 1, "1,2,3,4"), 0);
    cr_expect(has_replicas("1,2,4"));
    cr_expect(id_set_has(&fixture_partition(f, "t", 0)->successor, 4));
}

Test(balancer, a_users_reassignment_replaces_a_move_and_is_held)
{
    begin("1,2,4", META_MOVE_REPLICAS);
    reassign("1,2,5", 1000);
    pass(MINUTE_MS);
    cr_expect_eq(f->image.totals.balancing, 0);
    cr_expect_eq(tracker.allows, TRACKER_HEALING);

    cr_assert_eq(fixture_alter_isr(f, "t", 1, "1,2,3,5"), 0);
    pass(0);
    cr_expect_eq(tracker.allows, TRACKER_ALL);
    const struct meta_partition *p = fixture_partition(f, "t", 0);
    cr_expect(input_is_held(p, &settings, 999 + 24 * 60 * MINUTE_MS));
    cr_expect_not(input_is_held(p, &settings, 1000 + 24 * 60 * MINUTE_MS));
}

Test(balancer, a_users_reassignment_to_a_lost_broker_gets_another_target)
{
    reassign("4,2,3", 1000);
    fixture_fence(f, 4);
    pass(15 * MINUTE_MS);

    struct balancer_view view = {0};
    struct input_sources from = {&f->image, &tracker, &(struct liveness){0}, &settings, 0, 2000};
    input_build(&from, &view.input);
    planner_run(&view.input, &view.plan);
    while (view.next_move < view.plan.move_count) {
        view.next_move = moves_begin(&from, &view, 10, &f->d).next_move;
        if (f->d.count > 0) fixture_commit(f);
    }
    const struct meta_partition *p = fixture_partition(f, "t", 0);
    cr_expect_not(id_set_has(&p->replicas, 4));
    cr_expect_eq(input_target(p).count, 3);
    cr_expect_eq(p->isr.count, 3);
    cr_expect_eq(p->move_reason, META_MOVE_NONE);
    planner_plan_close(&view.plan);
    planner_input_close(&view.input);
}

Test(balancer, a_new_factor_or_an_emptied_broker_holds_nothing)
{
    reassign("1,2", 1000);
    fixture_config(f, CONFIG_RESOURCE_BROKER, "2", BROKER_CORDONED, "*");
    reassign("1,3", 1000);
    cr_expect_eq(fixture_partition(f, "t", 0)->assigned_ms, 0);
}

Test(balancer, a_disk_counts_as_it_will_be_after_the_moves_in_progress)
{
    begin("1,2,4", META_MOVE_DISK);
    struct loads loads = {0};
    for (int32_t id = 2; id <= 4; id++) {
        struct rpc_dir_load dir = {.used_bytes = 900, .free_bytes = 100};
        struct rpc_replica_load replica = {
            .topic_id = meta_topic_by_name(&f->image, slice_of_text("t"))->id,
            .size_bytes = id == 4 ? 100 : 300};
        loads_add(&loads, &(struct rpc_msg){.loads = {id, 0, 1, true, 1, &dir, 1, &replica}}, 10);
    }
    struct planner_input input;
    input_build(
        &(struct input_sources){&f->image, &tracker, &(struct liveness){0}, &settings, 0, 0},
        &input);
    loads_fill(&loads, &input);
    cr_expect_eq(input.partitions[0].size_bytes, 300);
    cr_expect_eq(input.brokers[1].dirs[0].used_bytes, 900);
    cr_expect_eq(input.brokers[2].dirs[0].leaving_bytes, 300);
    cr_expect_eq(input.brokers[3].dirs[0].used_bytes, 800);
    planner_input_close(&input);
    loads_close(&loads);
}

/* Returns the rate of t-0 in the next input, which replaces `input`. */
static int64_t report_rate(struct planner_input *input, int64_t rate)
{
    struct loads loads = {0};
    struct rpc_replica_load replica = {
        .topic_id = meta_topic_by_name(&f->image, slice_of_text("t"))->id, .in_rate = rate};
    loads_add(&loads, &(struct rpc_msg){.loads = {1, 0, 1, true, 0, NULL, 1, &replica}}, 10);
    loads_keep_rates(&loads, input, 100, 900);
    planner_input_close(input);
    input_build(
        &(struct input_sources){&f->image, &tracker, &(struct liveness){0}, &settings, 0, 0},
        input);
    loads_fill(&loads, input);
    loads_close(&loads);
    return input->partitions[0].in_rate;
}

Test(balancer, a_burst_counts_in_part_and_a_steady_rate_in_full)
{
    struct planner_input input = {0};
    cr_expect_eq(report_rate(&input, 100000), 10000);
    cr_expect_eq(report_rate(&input, 0), 9000);
    for (int i = 0; i < 50; i++) (void)report_rate(&input, 100000);
    cr_expect_gt(report_rate(&input, 100000), 99000);
    planner_input_close(&input);
}
