/* shell.h -- the model of controller/quorum/: passes events to the real core, and carries out its
 * effects on the model's disks and network. `s` is NULL while the initial state is built. */
#ifndef TESTS_SEARCH_RAFT_SHELL_H
#define TESTS_SEARCH_RAFT_SHELL_H

#include "tests/search/raft/world.h"

/* Returns the node's core, until the next call. The caller may make timers expire in it. */
struct raft *shell_load(const struct world *w, int id);

/* Passes an event to the core that was loaded last. */
void shell_step(struct search *s, struct world *w, struct raft_event *event);

void shell_receive(struct search *s, struct world *w, const struct message *m);

/* `set` is the number of a set of members, or 0 for another decision. */
void shell_propose(struct search *s, struct world *w, int id, uint8_t set);

/* Starts the node from its disk. Unsynced writes and held messages are lost. */
void shell_start(struct search *s, struct world *w, int id);

/* An empty disk. Index 0 of its log has the configured voters. */
struct disk shell_new_disk(uint8_t disk_id);

/* The rules of voters_reconcile(). Returns the set that the leader would propose, or 0. */
uint8_t shell_decide_members(const struct world *w, int id, enum step_kind *kind);

/* Returns what the leader `n` keeps about the sender of `m`. */
struct heard shell_heard(const struct node *n, const struct message *m);

void shell_offer_snapshot(struct search *s, struct world *w, int id);

#endif
