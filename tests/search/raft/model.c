#include "tests/search/models.h"
#include "tests/search/raft/checks.h"
#include "tests/search/raft/steps.h"
#include "tests/search/raft/words.h"

struct raft_bounds raft_bounds;

/* clang-format off */
static const struct search_kind KINDS[] = {
#define X(name, is_fault, text) {text, is_fault},
    RAFT_STEPS(X)
#undef X
    {0},
};

#define P(name, preset, help) {#name, &raft_bounds.name, preset, help}
static const struct search_parameter PARAMETERS[] = {
    P(nodes,      3, "nodes, at most 4"),
    P(voters,     3, "the first nodes are the configured voters"),
    P(start,      1, "0: a new cluster; 1: node 1 leads term 1; 2: and a disk has been replaced"),
    P(terms,      2, "the highest term"),
    P(proposals,  0, "decisions, besides each leader's first entry and the sets of members"),
    P(changes,    0, "members that an operator adds or removes"),
    P(wipes,      0, "starts with an empty disk"),
    P(returns,    0, "starts with the previous disk"),
    P(snapshots,  0, "snapshots that nodes take"),
    P(crashes,    0, "1: any number of crashes"),
    P(transfers,  0, "1: any number of transfers of the leadership"),
    P(reconnects, 0, "1: any number of broken connections"),
    P(slow_disks, 0, "nodes that have unsynced writes at one time"),
    P(unsynced,   2, "unsynced writes of such a node, at most 3"),
    P(late,       0, "late messages at one time"),
    P(duplicates, 0, "1: a late message may arrive any number of times"),
    P(batch,      3, "entries in an append, at most 3"),
    P(window,     2, "unacknowledged appends for a follower, at most 2"),
    P(steady,     0, "1: only the last node has faults, and node 1 must remain the leader"),
    P(entries,    0, "the highest index; 0: any"),
    P(founders,   0, "the nodes that campaign for term 1; 13: nodes 1 and 3; 0: all"),
    P(candidates, 0, "the nodes that campaign for later terms"),
    P(unstable,   0, "the nodes that crash, or have unsynced writes"),
    P(wiped,      0, "the nodes that may start with an empty disk"),
    P(no_log_end, 0, "1: a canary; a grant lacks the end of the voter's log"),
    P(no_retry,   0, "1: a canary; a leader never repeats an append"),
    P(no_initial, 0, "1: a canary; a start forgets the disks with which the cluster was created"),
    P(no_term,    0, "1: a canary; an empty disk creates the cluster although terms have begun"),
    {0},
};

#define EARLY_WIPE "start=0 terms=1 entries=2 wipes=1 "
#define EARLY_CRASH \
    "start=0 entries=2 wipes=1 crashes=1 founders=1 candidates=2 unstable=1 wiped=3 "

static const struct search_bounds BOUNDS[] = {
    {"elections",        SEARCH_SMALLEST, "crashes=1 transfers=1"},
    {"two_nodes",        SEARCH_SMALLEST, "nodes=2 voters=1 changes=2 crashes=1"},
    {"new_cluster",      SEARCH_STANDARD, "start=0 terms=1"},
    {"early_wipe",       SEARCH_STANDARD, EARLY_WIPE},
    {"early_crash",      SEARCH_STANDARD, EARLY_CRASH},
    {"three_terms",      SEARCH_STANDARD, "terms=3"},
    {"decisions",        SEARCH_STANDARD, "proposals=1"},
    {"steady",           SEARCH_STANDARD, "steady=1 proposals=1 crashes=1 reconnects=1"},
    {"late",             SEARCH_STANDARD, "late=1"},
    {"duplicates",       SEARCH_STANDARD, "terms=1 proposals=2 batch=1 late=1 duplicates=1"},
    {"unsynced",         SEARCH_STANDARD, "crashes=1 slow_disks=1"},
    {"unsynced_log",     SEARCH_STANDARD, "terms=1 proposals=1 snapshots=1 crashes=1 slow_disks=2"},
    {"snapshots",        SEARCH_STANDARD, "snapshots=1"},
    {"removal",          SEARCH_STANDARD, "changes=1"},
    {"addition",         SEARCH_STANDARD, "voters=2 changes=1"},
    {"fourth_node",      SEARCH_STANDARD, "nodes=4 terms=1 changes=1"},
    {"three_changes",    SEARCH_STANDARD, "terms=1 changes=3"},
    {"wipe",             SEARCH_STANDARD, "wipes=1"},
    {"wipe_snapshot",    SEARCH_STANDARD, "terms=1 wipes=1 snapshots=1 crashes=1"},
    {"wipe_unsynced",    SEARCH_STANDARD, "terms=1 wipes=1 returns=1 crashes=1 slow_disks=1"},
    {"wipe_removal",     SEARCH_STANDARD, "terms=1 wipes=1 changes=1"},
    {"old_disk",         SEARCH_STANDARD, "start=2 returns=1"},
    {"figure_8",         SEARCH_LARGE,    "terms=3 proposals=1"},
    {"new_cluster_wipe", SEARCH_LARGE,    "start=0 entries=3 wipes=1 founders=1"},
    {"old_disk_late",    SEARCH_LARGE,    "start=2 entries=5 returns=1 late=1"},
    {"two_changes",      SEARCH_LARGE,    "changes=2"},
    {"wipe_return",      SEARCH_LARGE,    "wipes=1 returns=1 wiped=13"},
    {"wipe_change",      SEARCH_LARGE,    "wipes=1 changes=1"},
    {"four_voters",      SEARCH_LARGE,    "nodes=4 changes=1 candidates=4"},
    {"compaction",       SEARCH_LARGE,    "proposals=1 snapshots=1"},
    {"connections",      SEARCH_LARGE,    "crashes=1 transfers=1 reconnects=1"},
    {"two_late",         SEARCH_LARGE,    "late=2 duplicates=1"},
    {"two_slow_disks",   SEARCH_LARGE,    "proposals=1 crashes=1 slow_disks=2 unsynced=1 "
                                          "unstable=12"},
    {0},
};

static const struct search_canary CANARIES[] = {
    {"forget_vote",         CANARY_forget_vote,         "",                    "two leaders"},
    {"lead_unvoted",        CANARY_lead_unvoted,        "",                    "two leaders"},
    {"replaced_disk_votes", CANARY_replaced_disk_votes, "start=2 returns=1",   "two leaders"},
    {"vote_blindly",        CANARY_vote_blindly,        "proposals=1",         "a leader lacks"},
    {"never_truncate",      CANARY_never_truncate,      "changes=1",           "has changed"},
    {"ignore_prev",         CANARY_ignore_prev,         "terms=3 proposals=1", "log matching"},
    {"commit_old_term",     CANARY_commit_old_term,     "terms=3 proposals=1", "could be elected"},
    {"count_undurable",     CANARY_count_undurable,     "slow_disks=1",        "could be elected"},
    {"send_before_durable", CANARY_send_before_durable, "slow_disks=1",        "could be elected"},
    {"skip_prevote",        CANARY_skip_prevote,        "steady=1",            "deposed"},
    {"no_log_end",    CANARY_NONE, "no_log_end=1 start=2 returns=1 late=2",    "a leader lacks"},
    {"no_initial",    CANARY_NONE, EARLY_CRASH "no_initial=1",                "a leader lacks"},
    {"no_term",       CANARY_NONE, EARLY_WIPE "no_term=1",                    "two leaders"},
    {"no_retry",      CANARY_NONE, "no_retry=1 proposals=1 steady=1",          "cannot reach"},
    {0},
};
/* clang-format on */

const struct search_model raft_model = {
    .name = "raft",
    .state_size = sizeof(struct world),
    .kinds = KINDS,
    .parameters = PARAMETERS,
    .bounds = BOUNDS,
    .canaries = CANARIES,
    .initial = steps_initial,
    .successors = steps_successors,
    .check = checks_find_violation,
    .distance = checks_distance,
    .goal = "all members are voters, and have committed the whole log of a leader",
    .print = words_print,
};
