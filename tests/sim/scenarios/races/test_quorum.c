/* Controllers that lose power or their disks, pause, stop, or leave the quorum and return. */
#include "controller/net/conns.h"
#include "controller/quorum/quorum.h"
#include "controller/quorum/voters.h"
#include "tests/sim/scenarios/races/race_rig.h"
#include "tests/sim/world/sim_files.h"

#define VOTE_FILE CLUSTER_LOG_DIR "/quorum-state"

TestSuite(quorum, .fini = race_close);

/* The first active controller, and two others. */
static struct cluster_node *first, *second, *third;

static void open_with(struct cluster_options o)
{
    if (o.controller_count < 3) o.controller_count = 3;
    cluster_rig_open(&rig, &o);
    struct cluster_node *all = rig.cluster.controllers;
    uint32_t at = 0;
    while (all[at].controller != cluster_active(&rig.cluster)) at++;
    first = &all[at];
    second = &all[(at + 1) % o.controller_count];
    third = &all[(at + 2) % o.controller_count];
}

static uint32_t id_of(const struct cluster_node *n)
{
    return CLUSTER_CONTROLLER_ID(n->index);
}

static bool is_up(const struct cluster_node *n)
{
    return n->controller != NULL && controller_is_up(n->controller);
}

/* Returns whether the set of `judge` has the node as a voter, with its current disk. */
static bool is_voter(const struct cluster_node *judge, const struct cluster_node *n)
{
    if (!is_up(judge) || !is_up(n)) return false;

    const struct raft_member *m =
        raft_members_find(raft_members(&judge->controller->raft), id_of(n));
    return m != NULL && m->voter && memcmp(m->disk, n->controller->disk.bytes, sizeof m->disk) == 0;
}

static void propose(struct cluster_node *leader, struct decision *d)
{
    uint64_t index;
    cr_assert_eq(quorum_propose(leader->controller, d, &index), 0);
    decision_close(d);
    sim_node_wake(leader->node);
    cluster_rig_run_ms(&rig, 50);
}

static void decide(struct cluster_node *leader, int count)
{
    for (int i = 0; i < count; i++) {
        struct decision d = decision_begin(leader->controller, 0);
        int64_t next = leader->controller->tentative.next_producer_id + 1;
        decision_cause(&d, "a producer ID is allocated");
        decision_add(&d, META_PRODUCER_IDS)->producer_ids.next = next;
        propose(leader, &d);
    }
}

static void remove_voter(struct cluster_node *leader, const struct cluster_node *n)
{
    struct slice why;
    struct decision d = decision_begin(leader->controller, 0);
    cr_assert_eq(voters_remove(leader->controller, id_of(n), (struct uuid){0}, &d, &why), 0);
    propose(leader, &d);
}

static void add_voter(struct cluster_node *leader, const struct cluster_node *n)
{
    struct slice why;
    const struct node_voter *at = &rig.cluster.options.controller.voters[n->index];
    struct decision d = decision_begin(leader->controller, 0);
    cr_assert_eq(voters_add(leader->controller, at, n->controller->disk, &d, &why), 0);
    propose(leader, &d);
    AWAIT(is_voter(leader, n));
    cluster_rig_run_ms(&rig, 100);
}

static void hand_over(struct cluster_node *from, struct cluster_node *to)
{
    quorum_hand_over(from->controller, id_of(to));
    sim_node_wake(from->node);
    AWAIT(to->controller->is_leading);
    cluster_rig_run_ms(&rig, 100);
}

/* The other controllers do not notice that its connections have ended. */
static void replace_disk(struct cluster_node *n)
{
    sim_node_power_fail(n->node);
    sim_disk_wipe(n->node);
    cluster_start(n);
}

/* ---- A new cluster ---- */

static bool may_vote(const struct cluster_node *n)
{
    return is_up(n) && n->controller->may_vote;
}

static bool is_leader(const struct cluster_node *n)
{
    return is_up(n) && n->controller->raft.role == RAFT_LEADER;
}

static const struct raft_member *third_in_set(void)
{
    return raft_members_find(raft_members(&first->controller->raft), id_of(third));
}

/* The controllers begin a new cluster, and die at its first election. The third loses its disk.
 * Returns that disk. */
static struct uuid interrupt_first_election(void)
{
    open_with(race_options(1));
    sim_node_kill(race_node(1));
    sim_disk_wipe(race_node(1));
    struct cluster_node *all = rig.cluster.controllers;
    for (int i = 0; i < 3; i++) sim_node_kill(all[i].node);
    for (int i = 0; i < 3; i++) sim_disk_wipe(all[i].node);
    for (int i = 0; i < 3; i++) cluster_start(&all[i]);
    AWAIT(is_leader(&all[0]) || is_leader(&all[1]) || is_leader(&all[2]));
    int at = 0;
    while (!is_leader(&all[at])) at++;
    first = &all[at];
    second = &all[(at + 1) % 3];
    third = &all[(at + 2) % 3];
    cr_assert(may_vote(second) && may_vote(third));
    cr_assert_not(raft_disk_is_known(third_in_set()->disk));

    struct uuid disk = third->controller->disk;
    for (int i = 0; i < 3; i++) sim_node_power_fail(all[i].node);
    sim_disk_wipe(third->node);
    return disk;
}

Test(quorum, a_controller_remembers_the_initial_disks_after_a_restart)
{
    struct uuid original = interrupt_first_election();
    cluster_start_all(&rig.cluster);
    AWAIT(is_up(first) && raft_disk_is_known(third_in_set()->disk));
    cr_expect_arr_eq(third_in_set()->disk, original.bytes, sizeof original.bytes);
    AWAIT(is_voter(first, third));
}

/* The lost disk may have voted, and may have acknowledged the first entries. */
Test(quorum, a_new_disk_does_not_create_the_cluster_after_an_election_has_begun)
{
    (void)interrupt_first_election();
    sim_block_both(first->node, second->node, true);
    cluster_start_all(&rig.cluster);
    HOLDS_FOR_MS(3000, !may_vote(third));
    sim_block_both(first->node, second->node, false);
    AWAIT(is_voter(first, third));
}

/* ---- New disks ---- */

Test(quorum, a_log_directory_that_the_first_start_creates_has_a_durable_name)
{
    open_with(race_options(1));
    struct sim_node *archive = sim_files_archive(rig.cluster.sim);
    cr_assert(sim_files_copy(first->node, "/", archive, "/synced", SIM_COPY_SYNCED));
    cr_expect(sim_files_exist(archive, "/synced" VOTE_FILE));
}

Test(quorum, a_new_disk_is_admitted_although_the_connection_of_the_old_one_is_open)
{
    open_with(race_options(1));
    replace_disk(third);
    AWAIT(is_voter(first, third));
}

/* Otherwise it could not vote after a power failure, although the majority counts on it. */
Test(quorum, a_learner_is_promoted_only_when_it_has_stored_that_it_may_vote)
{
    open_with(race_options(1));
    const struct raft *leader = &first->controller->raft;
    uint64_t index = raft_last_index(leader) + 1; /* Of the set with the new disk. */
    sim_disk_stall(second->node, 250000);         /* It is committed only then. */
    sim_node_kill(third->node);
    sim_disk_wipe(third->node);
    cluster_start(third);
    AWAIT(raft_peer(leader, id_of(third))->match_index == index);
    sim_disk_stall(third->node, 1000000);
    HOLDS_FOR_MS(900, !is_voter(first, third));
    cr_assert(third->controller->is_storing_may_vote);
    AWAIT(is_voter(first, third));
}

/* The write of the cluster ID to the same file ends first. */
Test(quorum, a_new_disk_reports_that_it_may_vote_only_when_that_is_durable)
{
    open_with(race_options(1));
    sim_disk_stall(second->node, 250000); /* The set with the new disk is committed only then. */
    sim_node_kill(third->node);
    sim_disk_wipe(third->node);
    cluster_start(third);
    AWAIT(is_up(third) && third->controller->cluster_id[0] != 0);
    cr_assert_not(third->controller->is_storing_may_vote);
    sim_disk_stall(third->node, 1000000);
    AWAIT(may_vote(third));
    const struct file_job *f;
    LIST_FOREACH(f, &third->controller->jobs, link)
    cr_expect_neq(f->job.link.kind, JOB_PROPERTIES);
}

/* The second controller has only the connection of the old disk. */
Test(quorum, a_new_leader_does_not_take_a_disk_id_from_a_silent_connection)
{
    open_with(race_options(1));
    sim_block_both(second->node, third->node, true);
    replace_disk(third);
    AWAIT(is_voter(second, third));
    cluster_rig_run_ms(&rig, 100);
    const struct controller_conn *old = conn_of(second->controller, CONN_VOTER_IN, id_of(third));
    cr_assert(old != NULL && !uuid_equal(old->incarnation, third->controller->disk));
    hand_over(first, second);
    HOLDS_FOR_MS(1000, is_voter(second, third));
}

Test(quorum, a_voter_that_returns_from_a_power_failure_has_one_connection)
{
    open_with(race_options(1));
    sim_node_power_fail(third->node);
    cluster_start(third);
    cluster_rig_run_ms(&rig, 1000);
    uint32_t count = 0;
    for (const struct controller_conn *c = second->controller->conns; c != NULL; c = c->hh.next)
        count += c->kind == CONN_VOTER_IN && c->node_id == id_of(third);
    cr_expect_eq(count, 1);
}

/* An append has the entries of one term, so the new disk stays in the set without the leader. */
Test(quorum, a_new_disk_reads_past_a_set_that_lacks_the_leader)
{
    open_with(race_options(1));
    remove_voter(first, second);
    hand_over(first, third);
    add_voter(third, second);
    hand_over(third, second);
    replace_disk(third);
    AWAIT(is_voter(second, third));
}

/* The third controller reads both changes after a pause. As a leader, it would never promote a
 * member that it takes for disconnected. */
Test(quorum, a_member_that_leaves_and_returns_in_one_turn_counts_as_connected)
{
    struct cluster_options o = race_options(1);
    o.controller_count = 5;
    open_with(o);
    sim_node_pause(third->node);
    remove_voter(first, second);
    add_voter(first, second);
    sim_node_resume(third->node);
    AWAIT(third->controller->committed.index == race_image()->index);
    cr_expect(raft_peer(&third->controller->raft, id_of(second))->connected);
}

/* ---- The order of writes ---- */

/* The third controller misses an election, and so many decisions that it needs a snapshot. */
static void miss_term_and_snapshot(void)
{
    struct cluster_options o = race_options(1);
    o.controller.snapshot_entries = 4;
    open_with(o);
    sim_isolate(third->node, true);
    hand_over(first, second);
    decide(second, 12);
}

Test(quorum, a_pulled_snapshot_is_stored_after_its_term)
{
    miss_term_and_snapshot();
    const struct controller *c = third->controller;
    sim_heal_all(rig.cluster.sim);
    AWAIT(quorum_is_vote_pending(c));
    sim_disk_stall(third->node, 1000000);
    AWAIT(c->pull.is_complete);
    cr_assert(quorum_is_vote_pending(c));
    AWAIT(c->pull.is_stored);
    cr_expect_not(quorum_is_vote_pending(c));
}

Test(quorum, a_controller_starts_with_a_snapshot_of_a_later_term_than_its_vote)
{
    miss_term_and_snapshot();
    struct sim_node *archive = sim_files_archive(rig.cluster.sim);
    cr_assert(sim_files_copy(third->node, VOTE_FILE, archive, "/vote", SIM_COPY_CURRENT));
    sim_heal_all(rig.cluster.sim);
    AWAIT(third->controller->committed.index == race_image()->index);
    sim_node_kill(third->node);
    cr_assert(sim_files_copy(archive, "/vote", third->node, VOTE_FILE, SIM_COPY_CURRENT));
    cluster_start(third);
    AWAIT(is_up(third) && third->controller->raft.leader_id == id_of(second));
}

/* Its disk still has its own entry at that index. A start would take the truncation for a loss. */
Test(quorum, an_entry_that_is_being_replaced_is_not_noted_as_reached)
{
    open_with(race_options(1));
    const struct controller *c = first->controller;
    uint64_t common = c->committed.index;
    sim_isolate(first->node, true);
    decide(first, 1);
    AWAIT(second->controller->is_leading || third->controller->is_leading);
    cluster_rig_run_ms(&rig, 2000);
    sim_disk_stall(first->node, 1000000); /* The truncation waits for the write of the term. */
    sim_heal_all(rig.cluster.sim);
    HOLDS_FOR_MS(900, c->reached.index <= common);
    cr_assert_gt(c->committed.index, common);
    AWAIT(c->reached.index > common);
}

/* ---- A leader that pauses or stops ---- */

/* A reply would renew the lease of a broker that the next leader may have fenced. */
Test(quorum, a_leader_does_not_answer_the_heartbeats_that_came_during_its_pause)
{
    open_with(race_options(1));
    const struct partition_host *host = &rig.cluster.brokers[0].broker.shards[0]->host;
    sim_node_pause(first->node);
    sim_isolate(first->node, true);
    sim_isolate(race_node(1), true);
    sim_block_both(race_node(1), first->node, false);
    AWAIT(second->controller->is_leading || third->controller->is_leading);
    uint64_t session_ms = host->session_ms;
    sim_node_resume(first->node);
    HOLDS_FOR_MS(1000, host->session_ms == session_ms);
}

/* The successor does not take over, so the leader waits past the deadlines of its ended tasks. */
Test(quorum, a_leader_that_stops_waits_for_its_successor_without_a_busy_loop)
{
    struct cluster_options o = race_options(1);
    o.controller.election_timeout_min_ms = 3000;
    o.controller.election_timeout_max_ms = 6000;
    open_with(o);
    sim_node_stop(first->node);
    AWAIT(first->controller->phase == PHASE_STOPPING);
    uint64_t stopping_ms = cluster_rig_now_ms(&rig);
    uint64_t turns = sim_counts(rig.cluster.sim)->turns;
    sim_node_pause(second->node);
    sim_node_pause(third->node);
    AWAIT(sim_node_state(first->node) == SIM_DOWN);
    cr_expect_gt(cluster_rig_now_ms(&rig) - stopping_ms, o.controller.broker_session_timeout_ms);
    cr_expect_lt(sim_counts(rig.cluster.sim)->turns - turns, 2000);
}
