/* canaries.h -- the canaries (common/canary.h) that the simulator enables, one at a time. An
 * oracle must detect each. The journal's tests enable the others.
 *
 *   X(name, scenario, seed, the bug)
 *
 * `seed` detected the bug in the last search (tests/sim/reseed). The test tries it first, and then
 * all seeds from 1 to 3,000.
 */
#ifndef TESTS_SIM_CANARIES_H
#define TESTS_SIM_CANARIES_H

#include "common/canary.h"
#include "tests/sim/cluster.h"

/* clang-format off */
#define CANARIES(X) \
    X(truncate_to_watermark, DEFAULT, \
      5, "a new follower truncates to its high watermark (KIP-101)") \
    X(committed_isr, DEFAULT, \
      49, "the high watermark counts the committed ISR, not the maximal one (KIP-497)") \
    X(ack_unwritten, DEFAULT, \
      2, "a produce is acknowledged before its write is done") \
    X(send_before_durable, DEFAULT, \
      32, "Raft messages do not wait for the writes they stand on") \
    X(decide_on_committed, DEFAULT, \
      1, "decisions are made on the committed image, not on the tentative one") \
    X(isr_any_broker_epoch, DEFAULT, \
      52, "an old incarnation of a broker may join an ISR (KIP-903)") \
    X(elect_outside_isr, DEFAULT, \
      5, "any living replica may be elected") \
    X(no_leader_epoch_bump, DEFAULT, \
      1, "the leader epoch does not rise with a new leader") \
    X(snapshot_forgets_elr, DEFAULT, \
      2, "snapshots of the metadata carry no eligible leader replicas (KIP-966)") \
    X(join_early, DEFAULT, \
      2, "a follower joins the ISR below the high watermark") \
    X(under_min_isr, DEFAULT, \
      9, "the high watermark moves while fewer than min.insync.replicas are in sync") \
    X(no_lease, DEFAULT, \
      3, "a leader that nobody answers acknowledges acks=1") \
    X(own_pace, SLOW_HEARTBEATS, \
      1, "heartbeats are as rare as the broker's own configuration says") \
    X(fenced_lease, DEFAULT, \
      1, "the answer to a fenced broker renews its lease") \
    X(ignore_follower, DEFAULT, \
      2, "the high watermark is the leader's own end") \
    X(hand_over_early, DEFAULT, \
      3, "a leader hands over to a successor that lacks the last records") \
    X(reopen_early, DEFAULT, \
      10, "a leader whose handover was not answered goes on appending") \
    X(no_epoch_fence, DEFAULT, \
      1, "fetches of another leader epoch are served (KIP-320)") \
    X(no_dedupe, DEFAULT, \
      1, "producers' sequences are not looked at") \
    X(forget_epochs, DEFAULT, \
      10, "clients are told of no epoch that has no record (KIP-320)") \
    X(fetch_uncommitted, DEFAULT, \
      2, "consumers read past the high watermark") \
    X(ring_forgets, DEFAULT, \
      2, "what followers ask for is left out of the ring of events") \
    X(join_below_epoch, DEFAULT, \
      34, "a follower joins the ISR that lacks what the leader began its epoch with") \
    X(always_whole, DEFAULT, \
      34, "a broker says that its log is whole, whatever happened to its disk") \
    X(no_divergence, DEFAULT, \
      3, "a follower is not told where its log parts from the leader's (KIP-279)") \
    X(forget_producers, DEFAULT, \
      5, "followers do not note producers' sequences") \
    X(fold_differently, DEFAULT, \
      1, "a broker's image leaves out a record of a decision") \
    X(isr_fenced, DEFAULT, \
      13, "a fenced broker may join an ISR (KIP-841)") \
    X(register_keeps, DEFAULT, \
      3, "a new incarnation keeps its leaderships and its places in ISRs") \
    X(any_last_hope, DEFAULT, \
      73, "when nobody is known to have everything, whoever is there first leads") \
    X(shortest, DEFAULT, \
      24, "when nobody is known to have everything, whoever reaches least far leads") \
    X(take_any_log, DISK_FAULTS, \
      4, "a controller cuts its log where a bit has turned over, and votes with the rest") \
    X(leave_at_once, SHUTDOWNS, \
      10, "controllers that are told to stop with the brokers do not wait for them") \
    X(push_uncommitted, DEFAULT, \
      2, "brokers are told decisions that are not committed") \
    X(push_skips, DEFAULT, \
      4, "the stream to the brokers leaves decisions out") \
    X(delete_early, DEFAULT, \
      8, "a deleted topic's files go while its deletion can still be undone") \
    X(forget_watermark, DEFAULT, \
      1, "a replica that gets a new role begins with its log's start as watermark") \
    X(lead_on, DEFAULT, \
      1, "a leader leads on in an epoch that has none") \
    X(append_twice, DEFAULT, \
      1, "some batches of producers that are not idempotent are appended twice") \
    X(ack_unstored, DEFAULT, \
      1, "some batches are acknowledged (acks=1) and not appended") \
    X(any_partition, DEFAULT, \
      3, "batches end in another partition of their topic") \
    X(any_directory, DEFAULT, \
      180, "a folder of the topic's name is taken for its own, whatever its id") \
    X(no_gap_grace, DEFAULT, \
      3, "a gap that a refusal has made is told as a wrong sequence at once") \
    X(remove_beyond, DEFAULT, \
      6, "the file of a segment more goes than lies below the log's start") \
    X(early_clock, DEFAULT, \
      2, "a new leader's followers have been silent since long before its epoch") \
    X(full_halts, DISK_FAULTS, \
      3, "a full disk ends the broker") \
    X(full_leads_on, DISK_FAULTS, \
      2, "a leader whose disk is full asks for no other one") \
    X(cut_corruption, DISK_FAULTS, \
      8, "a start cuts the log at a bad batch, and says that it is whole") \
    X(lead_unvoted, DEFAULT, \
      7, "Raft: a candidate leads without being elected") \
    X(groups_commit_early, CLASSIC_GROUPS, \
      3, "what groups write counts when it is appended, not when it is committed") \
    X(groups_no_fence, CLASSIC_GROUPS, \
      4, "members of an old generation may commit offsets") \
    X(groups_same_generation, CLASSIC_GROUPS, \
      8, "a rebalance does not raise the generation") \
    X(groups_no_expiry, CLASSIC_GROUPS, \
      4, "members that say nothing any more stay in their group") \
    X(groups_no_wait, CONSUMER_GROUPS, \
      4, "a member is assigned a partition that another one holds still (KIP-848)") \
    X(groups_no_session, CONSUMER_GROUPS, \
      3, "members of the consumer protocol that say nothing any more stay in their group") \
    X(vote_blindly, DEFAULT, \
      3, "Raft: votes are given without comparing logs") \
    X(forget_vote, DEFAULT, \
      7, "Raft: a voter votes again in the same term") \
    X(never_truncate, DEFAULT, \
      10, "Raft: a follower keeps entries that conflict") \
    X(ignore_prev, DEFAULT, \
      20, "Raft: entries are taken whatever comes before them") \
    X(commit_old_term, RAFT, \
      570, "Raft: entries of older terms are committed by counting") \
    X(count_undurable, RAFT, \
      1, "Raft: a leader counts its own entries before they are durable") \
    X(skip_prevote, RAFT, \
      1, "Raft: whoever hears nothing campaigns at once")
/* clang-format on */

/* The kind of run in which a canary's bug shows. */
enum canary_scenario {
    SCENARIO_DEFAULT, /* No groups and no disk faults. */
    SCENARIO_CLASSIC_GROUPS,
    SCENARIO_CONSUMER_GROUPS,
    SCENARIO_DISK_FAULTS,
    SCENARIO_SHUTDOWNS,
    SCENARIO_SLOW_HEARTBEATS,
    SCENARIO_RAFT, /* Raft alone (raft_sim.h), where terms change a thousand times faster. */
};

struct canary_case {
    const char *name;
    enum canary id;
    enum canary_scenario scenario;
    uint64_t seed;
    const char *text;
};

extern const struct canary_case canary_cases[]; /* The last one has no name. */

const struct canary_case *canary_find(const char *name); /* NULL: unknown. */
/* Changes the options that a seed has drawn to those of the scenario. */
void canary_set_scenario(enum canary_scenario scenario, struct cluster_options *options);

#endif
