/* The offsets of groups follow the cuts of a mirrored partition. */
#include <criterion/criterion.h>

#include "proto/kafka/kafka_errors.h"
#include "proto/msg/share/share_fetch.h"
#include "proto/msg/share/share_offsets.h"
#include "tests/sim/clients/group_requests.h"
#include "tests/sim/scenarios/mirrored/three_replicas.h"

TestSuite(mirrored_offsets, .init = open_mirror, .fini = close_mirror);

/* ---- Group offsets. ---- */

static const struct client_kind *rig_kind;
static int64_t fetched_offset;

static void on_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                        void *context)
{
    if (api == KAFKA_API_OFFSET_FETCH) {
        const struct offset_fetch_response *m = message;
        const struct offset_fetch_response_group *group = m->groups.items;
        const struct offset_fetch_response_group_topic *topic = group->topics.items;
        const struct offset_fetch_response_group_partition *p = topic->partitions.items;
        fetched_offset = p->committed_offset;
    }
    rig_kind->on_response(c, broker, api, message, context);
}

static void send_to_coordinator(int16_t api, const void *message)
{
    struct slice key = slice_of_text("g");
    for (int i = 0; i == 0 || cluster_rig_await(&rig) != KAFKA_NONE; i++) {
        cr_assert_lt(i, 100);
        cluster_rig_run_ms(&rig, 100);
        cluster_rig_send(&rig, KAFKA_API_FIND_COORDINATOR,
                         &(struct find_coordinator_request){.coordinator_keys = {&key, 1}});
    }
    cluster_rig_run_ms(&rig, SETTLE_MS);
    uint32_t own = rig.leader;
    rig.leader = (uint32_t)rig.coordinator - 1;
    cluster_rig_send(&rig, api, message);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    rig.leader = own;
}

static void commit_offset(int64_t offset)
{
    struct offset_commit_request_partition p = {.committed_offset = offset,
                                                .committed_leader_epoch = -1};
    struct offset_commit_request_topic topic = {
        .name = slice_of_text(CLUSTER_RIG_TOPIC), .topic_id = rig.topic_id, .partitions = {&p, 1}};
    struct offset_commit_request q = {.group_id = slice_of_text("g"),
                                      .generation_id_or_member_epoch = -1,
                                      .member_id = slice_of_text(""),
                                      .topics = {&topic, 1}};
    send_to_coordinator(KAFKA_API_OFFSET_COMMIT, &q);
}

static int64_t fetch_offset(void)
{
    static struct client_kind kind;
    rig_kind = rig.client.kind;
    kind = *rig_kind;
    kind.on_response = on_response;
    rig.client.kind = &kind;
    struct offset_fetch_request_group group = {
        .group_id = slice_of_text("g"), .member_epoch = -1, .topics = {NULL, -1}};
    send_to_coordinator(KAFKA_API_OFFSET_FETCH,
                        &(struct offset_fetch_request){.groups = {&group, 1}});
    rig.client.kind = rig_kind;
    return fetched_offset;
}

Test(mirrored_offsets, a_rewind_lowers_an_offset_whose_clock_was_ahead)
{
    copy(0, 20, 3);
    settle_for(SETTLE_MS);
    for (uint32_t i = 0; i < BROKER_COUNT; i++) sim_node_wall_jump(node(i), 600000);
    commit_offset(20);
    cr_assert_eq(fetch_offset(), 20);

    alter(MIRROR_REWIND, 0);
    alter(MIRROR_REWIND_TO, 12);
    finish_rewind();
    cr_expect_eq(fetch_offset(), 12);
}

/* The group is at 20, and the new copy has reached `end`. 0: the command does not know the end. */
static int64_t offset_after_promotion(int64_t end, int64_t told_end)
{
    copy_compacted();
    commit_offset(20);
    copy_again(end);
    cr_assert_eq(fetch_offset(), 20);
    alter(MIRROR_PROMOTE, told_end);
    return fetch_offset();
}

Test(mirrored_offsets, a_promotion_during_a_new_copy_lowers_the_offsets_above_its_end)
{
    cr_expect_eq(offset_after_promotion(15, 15), 15);
    commit_offset(17);
    cr_expect_eq(fetch_offset(), 17);
}

Test(mirrored_offsets, without_a_known_end_they_go_to_the_start_of_the_new_copy)
{
    cr_expect_eq(offset_after_promotion(15, 0), 0);
}

Test(mirrored_offsets, a_promotion_after_a_new_copy_keeps_the_offsets)
{
    cr_expect_eq(offset_after_promotion(21, 21), 20);
}

/* The group is at 20. The cut at 15 empties the compacted log. */
static void empty_log_by(enum mirror_action action)
{
    copy_compacted();
    journal_roll(leader()->journal);
    settle_for(3 * SETTLE_MS);
    commit_offset(20);
    alter(action, action == MIRROR_REPORT ? 15 : 0);
    if (leader()->mirror.rewind_offset == MIRROR_REWIND_UNKNOWN) alter(MIRROR_REWIND_TO, 15);
    await_rewind();
    cr_assert_eq(journal_assigned(leader()->journal), 0);
}

Test(mirrored_offsets, without_a_known_end_offsets_go_back_after_a_lost_marker)
{
    empty_log_by(MIRROR_REPORT);
    alter(MIRROR_PROMOTE, 0);
    cr_expect_eq(fetch_offset(), 0);
}

Test(mirrored_offsets, without_a_known_end_offsets_go_below_the_cut_that_has_emptied_the_log)
{
    empty_log_by(MIRROR_REWIND);
    alter(MIRROR_PROMOTE, 0);
    cr_expect_eq(fetch_offset(), 0);
}

Test(mirrored_offsets, without_a_known_end_offsets_stay_when_the_log_has_its_records_again)
{
    empty_log_by(MIRROR_REPORT);
    copy(0, 21, 3);
    settle_for(SETTLE_MS + 1000);
    alter(MIRROR_PROMOTE, 0);
    cr_expect_eq(fetch_offset(), 20);
}

Test(mirrored_offsets, canary_a_promotion_keeps_offsets_above_the_end)
{
    canary_active = CANARY_mirror_promotes_ahead;
    cr_expect_eq(offset_after_promotion(15, 15), 20);
}

/* ---- Share groups. ---- */

static int64_t acquired_offset;

static void on_share_response(struct client *c, uint32_t broker, int16_t api, const void *message,
                              void *context)
{
    if (api == KAFKA_API_ALTER_SHARE_OFFSETS) {
        const struct alter_share_response *a = message;
        const struct alter_share_response_topic *topic = a->responses.items;
        cr_assert_eq(a->error_code, KAFKA_NONE, "error %d", a->error_code);
        const struct alter_share_response_partition *p = topic->partitions.items;
        rig.error = p->error_code;
        rig.pending--;
    } else if (api == KAFKA_API_SHARE_FETCH) {
        const struct share_fetch_response *a = message;
        const struct share_fetch_response_topic *topic = a->responses.items;
        cr_assert_eq(a->responses.count, 1, "error %d", a->error_code);
        const struct share_fetch_response_partition *p = topic->partitions.items;
        const struct share_acquired *acquired = p->acquired_records.items;
        cr_assert_gt(p->acquired_records.count, 0, "error %d", p->error_code);
        acquired_offset = acquired->first_offset;
        rig.pending--;
    } else {
        rig_kind->on_response(c, broker, api, message, context);
    }
}

/* It stores the state in the same way as a mirror does. */
static void set_share_start(int64_t offset)
{
    static struct client_kind kind;
    if (rig.client.kind != &kind) rig_kind = rig.client.kind;
    kind = *rig_kind;
    kind.on_response = on_share_response;
    rig.client.kind = &kind;
    struct alter_share_request_partition p = {.start_offset = offset};
    struct alter_share_request_topic topic = {slice_of_text(CLUSTER_RIG_TOPIC), {&p, 1}};
    send_to_coordinator(KAFKA_API_ALTER_SHARE_OFFSETS,
                        &(struct alter_share_request){slice_of_text("g"), {&topic, 1}});
}

static int64_t first_shared_offset(void)
{
    struct share_request_partition p = {0};
    struct share_request_topic topic = {rig.topic_id, {&p, 1}};
    struct share_fetch_request q = {.group_id = slice_of_text("g"),
                                    .member_id = slice_of_text("AAAAAAAAAAAAAAAAAAAAAQ"),
                                    .max_wait_ms = 5000,
                                    .min_bytes = 1,
                                    .max_bytes = INT32_MAX,
                                    .max_records = 100,
                                    .batch_size = 100,
                                    .topics = {&topic, 1}};
    cluster_rig_send(&rig, KAFKA_API_SHARE_FETCH, &q);
    cr_assert_eq(cluster_rig_await(&rig), KAFKA_NONE);
    return acquired_offset;
}

/* The group is at 20, and the new copy has reached `end`. Ten records follow the promotion. */
static void promote_with_share_group(int64_t end)
{
    copy_compacted();
    set_share_start(20);
    copy_again(end);
    alter(MIRROR_PROMOTE, end);
    set_policy("delete"); /* The rig's records have no keys. */
    cluster_rig_run_ms(&rig, SETTLE_MS);
    for (int i = 0; i < 10; i++) cluster_rig_write(&rig, 0);
}

Test(mirrored_offsets, a_share_group_gets_the_records_after_a_promotion_during_a_new_copy)
{
    promote_with_share_group(15);
    cr_expect_eq(first_shared_offset(), 15);
}

Test(mirrored_offsets, a_promotion_after_a_new_copy_keeps_the_start_of_a_share_group)
{
    promote_with_share_group(21);
    cr_expect_eq(first_shared_offset(), 20);
}

Test(mirrored_offsets, a_start_that_is_set_after_the_promotion_is_not_lowered)
{
    promote_with_share_group(15);
    set_share_start(22);
    cr_expect_eq(first_shared_offset(), 22);
}
