/* The reassignment plans that empty brokers, change a replication factor, and balance the brokers.
 */
#include <criterion/criterion.h>
#include <stdlib.h>

#include "cli/cluster/plan.h"

/* Partitions as "replicas", brokers as "id rack state", sizes as bytes by broker. */
struct fixture {
    struct view v;
    json_t *brokers;
    json_t *sizes;
    json_t *unplaced;
};

static struct fixture fixture_of(const char *partitions, const char *brokers, const char *sizes)
{
    struct fixture s = {
        .v = {.topics = json_array(), .partitions = json_loads(partitions, 0, NULL)},
        .brokers = json_loads(brokers, 0, NULL),
        .sizes = json_loads(sizes, 0, NULL),
        .unplaced = json_array()};
    cr_assert_not_null(s.v.partitions);
    cr_assert_not_null(s.brokers);
    cr_assert_not_null(s.sizes);
    return s;
}

static void fixture_close(struct fixture *s)
{
    view_close(&s->v);
    json_decref(s->brokers);
    json_decref(s->sizes);
    json_decref(s->unplaced);
}

static struct plan_facts facts_of(const struct fixture *s)
{
    return (struct plan_facts){.view = &s->v, .brokers = s->brokers, .sizes = s->sizes};
}

/* "t-0 [4,2,3]; t-1 [...]": the new replicas, or the unplaced partitions. */
static void expect_rows(struct fixture *s, json_t *plan, const char *wanted)
{
    json_t *row = NULL;
    char text[512] = "";
    size_t i = 0, used = 0;
    json_array_foreach(plan != NULL ? plan : s->unplaced, i, row)
    {
        char ids[IDS_SIZE];
        used += (size_t)snprintf(text + used, sizeof text - used, "%s%s-%lld %s", i ? "; " : "",
                                 text_in(row, "topic"), number_in(row, "partition"),
                                 plan != NULL ? ids_text(row, "to", ids) : "is unplaced");
    }
    cr_expect_str_eq(text, wanted);
    json_decref(plan);
    fixture_close(s);
}

static void expect_plan(struct fixture *s, json_int_t broker, const char *wanted)
{
    struct plan_facts facts = facts_of(s);
    json_t *ids = json_pack("[I]", broker);
    expect_rows(s, plan_removal(&facts, ids, s->unplaced), wanted);
    json_decref(ids);
}

static void expect_factor(struct fixture *s, uint32_t count, const char *wanted)
{
    struct plan_facts facts = facts_of(s);
    expect_rows(s, plan_factor(&facts, &(struct strings){0}, count, s->unplaced), wanted);
}

#define SERVES "\"fenced\": false, \"stopping\": false"
#define BROKER(id, rack, leads, holds)                                                      \
    "{\"id\": " id ", \"rack\": \"" rack "\", \"leaders\": " leads ", \"replicas\": " holds \
    ", \"drained\": false, " SERVES "}"
#define PARTITION(n, leader, replicas, removing)                                                \
    "{\"topic\": \"t\", \"partition\": " n ", \"leader\": " leader ", \"replicas\": [" replicas \
    "], \"adding\": [], \"removing\": [" removing "]}"

Test(plan, a_replica_moves_to_the_emptiest_broker_and_keeps_its_position)
{
    struct fixture s =
        fixture_of("[" PARTITION("0", "1", "1,2", "") "," PARTITION("1", "2", "2,1", "") "]",
                   "[" BROKER("1", "", "1", "2") "," BROKER("2", "", "1", "2") "," BROKER(
                       "3", "", "0", "0") "," BROKER("4", "", "0", "0") "]",
                   "{\"1\": {\"t-0\": 10}, \"2\": {\"t-0\": 10, \"t-1\": 5}}");
    expect_plan(&s, 1, "t-0 3,2; t-1 2,4");
}

Test(plan, another_rack_is_better_than_an_empty_broker)
{
    struct fixture s =
        fixture_of("[" PARTITION("0", "2", "2,1", "") "]",
                   "[" BROKER("1", "a", "0", "1") "," BROKER("2", "b", "1", "1") "," BROKER(
                       "3", "b", "0", "0") "," BROKER("4", "a", "9", "90") "]",
                   "{}");
    expect_plan(&s, 1, "t-0 2,4");
}

Test(plan, fenced_and_drained_brokers_are_skipped_and_unplaced_replicas_reported)
{
    struct fixture s = fixture_of(
        "[" PARTITION("0", "1", "1,2", "") "," PARTITION("1", "1", "1", "") "]",
        "[" BROKER("1", "", "2", "2") "," BROKER(
            "2", "", "0", "1") ","
                               "{\"id\": 3, \"rack\": \"\", \"fenced\": true},"
                               "{\"id\": 4, \"rack\": \"\", \"fenced\": false, \"drained\": true}]",
        "{}");
    expect_plan(&s, 1, "t-0 is unplaced");
}

Test(plan, a_running_reassignment_keeps_its_target)
{
    struct fixture s = fixture_of("[" PARTITION("0", "2", "3,2,1", "1") "]",
                                  "[" BROKER("1", "", "0", "1") "," BROKER(
                                      "2", "", "1", "1") "," BROKER("3", "", "0", "1") "]",
                                  "{}");
    expect_plan(&s, 1, "t-0 3,2");
}

/* Broker 3 went down before it caught up. */
static struct fixture fixture_with_target_down(const char *leader, const char *brokers)
{
    char partitions[256];
    (void)snprintf(partitions, sizeof partitions,
                   "[{\"topic\": \"t\", \"partition\": 0, \"leader\": %s, \"replicas\": [3, 2, 1], "
                   "\"adding\": [3], \"removing\": [1]}]",
                   leader);
    return fixture_of(partitions, brokers, "{}");
}

#define DOWN "{\"id\": 3, \"rack\": \"\", \"fenced\": true}"
#define RUNNING BROKER("1", "", "0", "1") "," BROKER("2", "", "1", "1")

Test(plan, a_target_that_is_down_is_replaced)
{
    struct fixture s =
        fixture_with_target_down("2", "[" RUNNING "," DOWN "," BROKER("4", "", "0", "0") "]");
    expect_plan(&s, 1, "t-0 4,2");
}

Test(plan, a_target_that_is_down_is_kept_if_there_is_no_other)
{
    struct fixture s = fixture_with_target_down("2", "[" RUNNING "," DOWN "]");
    expect_plan(&s, 1, "t-0 3,2");
}

Test(plan, a_leaderless_partition_keeps_its_target)
{
    struct fixture s =
        fixture_with_target_down("-1", "[" RUNNING "," DOWN "," BROKER("4", "", "0", "0") "]");
    expect_plan(&s, 1, "t-0 3,2");
}

Test(plan, no_replica_goes_to_a_broker_that_also_leaves_or_is_cordoned)
{
    struct fixture s =
        fixture_of("[" PARTITION("0", "1", "1", "") "," PARTITION("1", "5", "5", "") "]",
                   "[{\"id\": 1}, {\"id\": 2}, {\"id\": 3, \"cordoned\": true},"
                   " {\"id\": 4, \"dirs\": [{\"cordoned\": true}]}, {\"id\": 5}]",
                   "{}");
    struct plan_facts facts = facts_of(&s);
    json_t *ids = json_pack("[i, i]", 1, 2);
    expect_rows(&s, plan_removal(&facts, ids, s.unplaced), "t-0 5");
    json_decref(ids);
}

Test(plan, a_move_to_the_leaving_broker_gets_another_target)
{
    struct fixture s = fixture_with_target_down("2", "[" RUNNING ", {\"id\": 3}]");
    expect_plan(&s, 3, "t-0 1,2");
}

/* ---- The replication factor. ---- */

static struct fixture in_racks(const char *leader, const char *replicas, const char *isr)
{
    char partitions[256];
    (void)snprintf(
        partitions, sizeof partitions,
        "[{\"topic\": \"t\", \"partition\": 0, \"leader\": %s, \"replicas\": [%s], \"isr\": [%s]}]",
        leader, replicas, isr);
    return fixture_of(partitions,
                      "[{\"id\": 1, \"rack\": \"a\"}, {\"id\": 2, \"rack\": \"a\"},"
                      " {\"id\": 3, \"rack\": \"b\"}]",
                      "{}");
}

Test(plan, a_factor_keeps_racks_and_replicas_in_sync_or_is_refused)
{
    static const struct {
        const char *leader, *replicas, *isr;
        uint32_t count;
        const char *wanted;
    } rows[] = {
        {"1", "1", "1", 2, "t-0 1,3"},
        {"1", "1,2,3", "1,2,3", 2, "t-0 1,3"},
        {"1", "1,2,3", "1,2", 2, "t-0 1,2"},
        {"3", "1,3", "3", 1, "t-0 3"},
        {"1", "1,2", "1,2", 2, ""},
        {"1", "1,2", "1,2", 4, "t-0 is unplaced"},
        {"-1", "1,2", "", 1, "t-0 is unplaced"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fixture s = in_racks(rows[i].leader, rows[i].replicas, rows[i].isr);
        expect_factor(&s, rows[i].count, rows[i].wanted);
    }
}

Test(plan, a_factor_that_is_on_its_way_is_planned_again)
{
    struct fixture s = fixture_of("[{\"topic\": \"t\", \"partition\": 0, \"leader\": 1, "
                                  "\"replicas\": [1, 2], \"adding\": [2]}]",
                                  "[" RUNNING "]", "{}");
    expect_factor(&s, 2, "t-0 1,2");
}

/* ---- Balancing. ---- */

#define BROKERS_MAX 6

/* Broker i is in rack i % 2. Each partition begins on brokers 1 and 2, or only on 1. */
static struct fixture crowded(int brokers, int partitions, bool has_follower, bool has_racks)
{
    struct fixture s = fixture_of("[]", "[]", "{}");
    for (int id = 1; id <= brokers; id++) {
        const char *rack = !has_racks ? "" : id % 2 == 0 ? "even" : "odd";
        json_array_append_new(s.brokers, json_pack("{s:i, s:s}", "id", id, "rack", rack));
    }
    for (int i = 0; i < partitions; i++) {
        json_array_append_new(
            s.v.partitions,
            json_pack("{s:s, s:i, s:o}", "topic", "t", "partition", i, "replicas",
                      has_follower ? json_pack("[i, i]", 1, 2) : json_pack("[i]", 1)));
    }
    return s;
}

/* Returns the number of partitions that have changed. */
static size_t balance(struct fixture *s, const json_t *ids)
{
    struct plan_facts facts = facts_of(s);
    json_t *plan = plan_balance(&facts, &(struct strings){0}, ids);
    cr_assert_not_null(plan);
    size_t count = json_array_size(plan);
    for (size_t i = 0; i < count; i++) {
        json_t *row = json_array_get(plan, i);
        json_object_set(json_array_get(s->v.partitions, (size_t)number_in(row, "partition")),
                        "replicas", json_object_get(row, "to"));
    }
    json_decref(plan);
    return count;
}

static json_int_t replica(const struct fixture *s, int partition, size_t position)
{
    const json_t *row = json_array_get(s->v.partitions, (size_t)partition);
    return json_integer_value(json_array_get(json_object_get(row, "replicas"), position));
}

Test(plan, balancing_spreads_replicas_evenly_and_then_rests)
{
    for (int brokers = 2; brokers <= BROKERS_MAX; brokers++) {
        for (int partitions = 1; partitions < 30; partitions++) {
            struct fixture s = crowded(brokers, partitions, true, false);
            int holds[BROKERS_MAX + 1] = {0};
            (void)balance(&s, NULL);
            for (int i = 0; i < partitions; i++) {
                cr_assert_neq(replica(&s, i, 0), replica(&s, i, 1));
                holds[replica(&s, i, 0)]++;
                holds[replica(&s, i, 1)]++;
            }
            for (int id = 1; id <= brokers; id++) {
                cr_assert_geq(holds[id], 2 * partitions / brokers);
                cr_assert_leq(holds[id], 2 * partitions / brokers + 1);
            }
            cr_assert_eq(balance(&s, NULL), 0);
            fixture_close(&s);
        }
    }
}

Test(plan, balancing_moves_only_what_is_needed)
{
    struct fixture s = crowded(3, 9, false, false);
    cr_expect_eq(balance(&s, NULL), 6);
    fixture_close(&s);
}

Test(plan, balancing_keeps_the_racks_apart_and_spreads_the_leaders)
{
    struct fixture s = crowded(4, 12, true, true);
    int leads[BROKERS_MAX + 1] = {0};
    cr_assert_gt(balance(&s, NULL), 0);
    for (int i = 0; i < 12; i++) {
        cr_expect_neq(replica(&s, i, 0) % 2, replica(&s, i, 1) % 2);
        leads[replica(&s, i, 0)]++;
    }
    for (int id = 1; id <= 4; id++) cr_expect_eq(leads[id], 3);
    fixture_close(&s);
}

Test(plan, balancing_spreads_each_topic_also_if_the_sums_are_even)
{
    struct fixture s = crowded(2, 4, false, false);
    for (size_t i = 2; i < 4; i++) {
        json_t *row = json_array_get(s.v.partitions, i);
        json_object_set_new(row, "topic", json_string("u"));
        json_object_set_new(row, "replicas", json_pack("[i]", 2));
    }
    cr_expect_eq(balance(&s, NULL), 2);
    cr_expect_neq(replica(&s, 0, 0), replica(&s, 1, 0));
    cr_expect_neq(replica(&s, 2, 0), replica(&s, 3, 0));
    fixture_close(&s);
}

Test(plan, balancing_uses_only_the_named_brokers)
{
    struct fixture s = crowded(4, 4, true, false);
    json_t *two = json_pack("[i, i]", 3, 4), *one = json_pack("[i]", 3);
    cr_expect_eq(balance(&s, two), 4);
    for (int i = 0; i < 4; i++) cr_expect_eq(replica(&s, i, 0) + replica(&s, i, 1), 7);
    struct plan_facts facts = facts_of(&s);
    cr_expect_null(plan_balance(&facts, &(struct strings){0}, one));
    json_decref(two);
    json_decref(one);
    fixture_close(&s);
}
