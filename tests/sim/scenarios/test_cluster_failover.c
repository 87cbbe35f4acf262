/* Brokers find a new active controller soon after its election. Until then, they do not learn the
 * new leaders of the partitions of a broker that has died with the previous one. No response
 * depends on a decision that such a failover could lose, and no election on a vote for another log.
 */
#include <criterion/criterion.h>

#include "controller/controller.h"
#include "controller/quorum/quorum.h"
#include "proto/msg/admin/create_partitions.h"
#include "proto/msg/admin/delete_topics.h"
#include "tests/sim/scenarios/cluster_rig.h"
#include "tests/sim/world/sim_files.h"

#define SEED_COUNT 20
#define LIMIT_MS 10000
#define FAILOVER_MS 50   /* DESIGN 7 */
#define RETRY_MAX_MS 200 /* Between two attempts of a broker to reach a controller. */

static void open_cluster(struct cluster_rig *r, uint32_t controller_count, uint64_t seed)
{
    struct cluster_options o = cluster_rig_options(2, 1);
    o.seed = o.world.seed = seed;
    o.controller_count = controller_count;
    cluster_rig_open(r, &o);
    cluster_rig_create_topic(r, 1);
}

static struct cluster_node *active_node(struct cluster *c)
{
    for (uint32_t i = 0; i < c->options.controller_count; i++) {
        const struct controller *one = c->controllers[i].controller;
        if (one != NULL && one == cluster_active(c)) return &c->controllers[i];
    }
    return NULL;
}

/* Returns the time from the election of a controller until the follower leads the partition. */
static uint64_t await_new_leader_ms(struct cluster_rig *r)
{
    uint64_t limit_ms = cluster_rig_now_ms(r) + LIMIT_MS;
    while (active_node(&r->cluster) == NULL) {
        cr_assert_lt(cluster_rig_now_ms(r), limit_ms);
        cluster_rig_run_ms(r, 1);
    }
    uint64_t elected_ms = cluster_rig_now_ms(r);
    r->leader = 1;
    cr_assert(!partition_leads(cluster_rig_partition(r, 0)));
    while (!partition_leads(cluster_rig_partition(r, 0))) {
        cr_assert_lt(cluster_rig_now_ms(r), limit_ms);
        cluster_rig_run_ms(r, 1);
    }
    return cluster_rig_now_ms(r) - elected_ms;
}

Test(cluster_failover, a_leader_that_dies_with_the_active_controller_is_replaced_after_the_election)
{
    for (uint32_t count = 3; count <= 5; count += 2) {
        for (uint32_t seed = 1; seed <= SEED_COUNT; seed++) {
            struct cluster_rig r;
            open_cluster(&r, count, seed);
            uint64_t term = controller_term(cluster_active(&r.cluster));
            sim_node_kill(active_node(&r.cluster)->node);
            sim_node_kill(r.cluster.brokers[0].node);
            uint64_t ms = await_new_leader_ms(&r), limit_ms = FAILOVER_MS;
            /* After a split vote, the pauses between a broker's attempts have grown. */
            if (controller_term(cluster_active(&r.cluster)) > term + 1)
                limit_ms += (uint64_t)count * RETRY_MAX_MS;
            cr_expect_leq(ms, limit_ms, "%u controllers, seed %u: %d ms", count, seed, (int)ms);
            cluster_rig_close(&r);
        }
    }
}

Test(cluster_failover, a_broker_without_controllers_slows_its_attempts)
{
    struct cluster_rig r;
    open_cluster(&r, 3, 1);
    for (uint32_t i = 0; i < 3; i++) sim_node_kill(r.cluster.controllers[i].node);
    cluster_rig_run_ms(&r, 2000);

    uint64_t before = sim_counts(r.cluster.sim)->dials;
    cluster_rig_run_ms(&r, 10 * RETRY_MAX_MS);
    uint64_t per_broker = (sim_counts(r.cluster.sim)->dials - before) / 2;
    cr_expect(per_broker >= 9 && per_broker <= 11, "%d attempts", (int)per_broker);
    cluster_rig_close(&r);
}

static void send_creation(struct cluster_rig *r)
{
    cluster_rig_send_create(r, 1);
}

static void send_growth(struct cluster_rig *r)
{
    struct create_partitions_request_topic topic = {
        .name = slice_of_text(CLUSTER_RIG_TOPIC), .count = 2, .assignments.count = -1};
    struct create_partitions_request q = {.topics = {&topic, 1}, .timeout_ms = LIMIT_MS};
    cluster_rig_send(r, KAFKA_API_CREATE_PARTITIONS, &q);
}

static void send_deletion(struct cluster_rig *r)
{
    struct delete_topics_request_topic topic = {.name = slice_of_text(CLUSTER_RIG_TOPIC)};
    struct delete_topics_request q = {.topics = {&topic, 1}, .timeout_ms = LIMIT_MS};
    cluster_rig_send(r, KAFKA_API_DELETE_TOPICS, &q);
}

/* Commands take these errors for success, for example with --if-not-exists. */
Test(cluster_failover, a_repeated_request_is_answered_when_the_first_one_is_committed)
{
    static const struct {
        void (*send)(struct cluster_rig *r);
        int16_t error;
    } cases[] = {{send_deletion, KAFKA_UNKNOWN_TOPIC_OR_PARTITION},
                 {send_creation, KAFKA_TOPIC_ALREADY_EXISTS},
                 {send_growth, KAFKA_INVALID_PARTITIONS}};
    struct cluster_rig r;
    open_cluster(&r, 1, 1);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        sim_disk_stall(r.cluster.controllers[0].node, 300000);
        for (r.leader = 0; r.leader < 2; r.leader++) {
            cases[i].send(&r);
            cluster_rig_run_ms(&r, 100);
        }
        r.leader = 0;
        cr_expect_eq(r.pending, 2, "case %zu", i);
        cr_expect_eq(cluster_rig_await(&r), cases[i].error);
    }
    cluster_rig_close(&r);
}

/* Each response to a heartbeat of the new term waits until that term is stored. */
Test(cluster_failover, a_controller_with_a_hung_disk_keeps_a_bounded_number_of_responses)
{
    struct cluster_rig r;
    open_cluster(&r, 3, 1);
    struct cluster_node *all = r.cluster.controllers, *active = active_node(&r.cluster);
    struct cluster_node *hung = active == &all[0] ? &all[1] : &all[0];
    sim_disk_stall(hung->node, 150000000);
    sim_node_kill(active->node);
    cluster_rig_run_ms(&r, 2000);
    cluster_start(active);
    cluster_rig_run_ms(&r, 140000);

    uint32_t count = 0;
    const struct held *h;
    STAILQ_FOREACH(h, &hung->controller->held, link) count++;
    cr_assert_eq(count, QUORUM_HELD_MAX, "%u", count);

    cluster_rig_run_ms(&r, 15000);
    cr_expect(STAILQ_EMPTY(&hung->controller->held) && hung->controller->held_count == 0);
    cr_expect_eq(hung->controller->committed.index, cluster_active(&r.cluster)->committed.index);
    cluster_rig_close(&r);
}

/* Controller 1 becomes a voter with its disk unmounted, and then returns with its real disk. The
 * requests of the run without it reach controller 2 only now, which sends the grants to that ID. */
Test(cluster_failover, a_vote_for_the_successor_of_a_disk_does_not_elect_that_disk)
{
    struct cluster_rig r;
    open_cluster(&r, 3, 1);
    struct cluster_node *all = r.cluster.controllers;
    sim_node_kill(all[0].node);
    sim_files_unmount(all[0].node, CLUSTER_LOG_DIR);
    cluster_start(&all[0]);
    cluster_rig_run_ms(&r, 3000);
    const struct raft *successor = &all[0].controller->raft;
    cr_assert(raft_is_disk_registered(successor));
    struct raft_event late = {.kind = RAFT_RECV,
                              .msg = {.from = successor->config.self_id,
                                      .to = all[1].controller->raft.config.self_id,
                                      .last_index = raft_last_index(successor),
                                      .last_term = successor->vote.term}};
    for (uint32_t i = 0; i < 3; i++) sim_node_kill(all[i].node);
    sim_files_mount(all[0].node, CLUSTER_LOG_DIR);
    for (uint32_t i = 0; i < 2; i++) cluster_start(&all[i]);

    uint32_t requests = 0;
    for (uint32_t ms = 0; ms < 3000; ms++) {
        cluster_rig_run_ms(&r, 1);
        const struct raft *old = &all[0].controller->raft;
        cr_assert_neq(old->role, RAFT_LEADER);
        late.msg.kind = old->role == RAFT_CANDIDATE ? RAFT_MSG_VOTE : RAFT_MSG_PREVOTE;
        late.msg.term = old->vote.term + (old->role != RAFT_CANDIDATE);
        if (old->role == RAFT_FOLLOWER || !raft_msg_is_valid(&late.msg)) continue;

        quorum_step(all[1].controller, &late);
        requests++;
    }
    cr_expect_gt(requests, 0);
    cluster_rig_close(&r);
}

/* A new leader cannot change the voters before its first commit. Controller 1 has its disk
 * unmounted then, and the third controller dies. Those two later form a majority of their own. */
Test(cluster_failover, a_disk_that_is_not_the_voters_does_not_count_for_a_commit)
{
    struct cluster_rig r;
    open_cluster(&r, 3, 1);
    struct cluster_node *all = r.cluster.controllers;
    for (uint32_t i = 0; i < 3; i++) sim_node_kill(all[i].node);
    sim_files_unmount(all[0].node, CLUSTER_LOG_DIR);
    for (uint32_t i = 0; i < 3; i++) cluster_start(&all[i]);
    uint32_t leader = 0;
    for (uint32_t ms = 0; leader == 0; ms++) {
        cr_assert_lt(ms, LIMIT_MS);
        cluster_rig_run_ms(&r, 1);
        for (uint32_t i = 1; i < 3; i++) {
            if (all[i].controller != NULL && all[i].controller->is_leading) leader = i;
        }
    }
    struct cluster_node *third = &all[3 - leader];
    const struct raft *first = &all[leader].controller->raft;
    cr_assert_not(raft_can_change_members(first));
    sim_node_kill(third->node);
    cluster_rig_run_ms(&r, 3000);
    cr_expect_neq(first->role, RAFT_LEADER);
    uint64_t index = first->commit_index;
    uint64_t term = raft_term_map_term(&first->terms, index);

    sim_node_kill(all[leader].node);
    sim_node_kill(all[0].node);
    sim_files_mount(all[0].node, CLUSTER_LOG_DIR);
    cluster_start(&all[0]);
    cluster_start(third);
    cluster_rig_run_ms(&r, 3000);
    const struct raft *second = &third->controller->raft;
    cr_assert(raft_term_map_has(&second->terms, index));
    cr_expect_eq(raft_term_map_term(&second->terms, index), term, "a committed entry was lost");
    cr_expect_gt(second->commit_index, index);
    cluster_rig_close(&r);
}

/* The first leader's log does not name the disks yet. The voter that has elected it starts with an
 * empty disk, and the third one is down. Those two could elect another leader with their own. */
Test(cluster_failover, a_new_cluster_does_not_take_an_empty_disk_for_a_voters)
{
    struct cluster_rig r = {0};
    struct cluster_options o = cluster_rig_options(1, 1);
    o.controller_count = 3;
    cluster_open(&r.cluster, &o);
    struct cluster_node *all = r.cluster.controllers;
    for (uint32_t i = 0; i < 3; i++) cluster_start(&all[i]);
    uint32_t leader = 0;
    while (all[leader].controller == NULL || !all[leader].controller->is_leading) {
        cr_assert_lt(cluster_rig_now_ms(&r), LIMIT_MS);
        cluster_rig_run_us(&r, 10);
        leader = (leader + 1) % 3;
    }
    const struct raft *first = &all[leader].controller->raft;
    struct cluster_node *wiped = &all[(leader + 1) % 3], *third = &all[(leader + 2) % 3];
    uint32_t id = wiped->controller->raft.config.self_id;
    cr_assert_eq(first->commit_index, 0);
    sim_node_kill(third->node);
    sim_node_kill(wiped->node);
    sim_files_unmount(wiped->node, CLUSTER_LOG_DIR);
    cluster_start(wiped);
    cluster_rig_run_ms(&r, 3000);
    cr_expect_eq(first->commit_index, 0, "the empty disk has counted for a commit");

    cluster_start(third);
    bool was_learner = false;
    for (uint32_t ms = 0; ms < 3000; ms++) {
        cluster_rig_run_ms(&r, 1);
        was_learner |= !raft_members_has_voter(raft_members(first), id);
    }
    cr_expect(was_learner);
    cr_expect(raft_members_has_voter(raft_members(first), id));
    cr_expect(wiped->controller->may_vote);
    cr_assert_null(sim_violated(r.cluster.sim));
    cluster_close(&r.cluster);
}
